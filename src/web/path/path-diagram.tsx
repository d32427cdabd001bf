/** A path: the verdict and its cause, then the request and the reply, node by node. */
import { ArrowRight, Cable, Server } from 'lucide-react'
import { Fragment, type ReactNode } from 'react'
import type { PathRecord } from '#wire/analysis-record'
import { EvidenceList } from '../parts/evidence-list'
import { Panel } from '../parts/panel'
import { toneOf, Verdict } from '../parts/verdict'
import { useUrl } from '../shell/use-url'

type Leg = PathRecord['legs'][number]
type Step = Leg['steps'][number] & { readonly number: number }

/** `children` come first, and the path follows them when it is known. */
export function PathDiagram({
  path,
  children,
}: {
  readonly path: PathRecord | undefined
  readonly children?: ReactNode
}): ReactNode {
  const { params, update } = useUrl()
  const [legName, number] = (params.get('step') ?? '').split('-')
  const step = path?.legs.find(({ name }) => name === legName)?.steps[Number(number) - 1]
  return (
    <div className="split">
      <div className="page stack">
        {children}
        {path && <PathVerdict path={path} isMain={children === undefined} />}
        {path?.legs.map((leg) => (
          <LegDiagram key={leg.name} leg={leg} />
        ))}
      </div>
      {step && (
        <Panel
          title={`${legName} step ${number}`}
          subtitle={`${step.node} ${step.place}`}
          onClose={() => update({ step: null })}
        >
          <div>
            <b>{step.action}</b>
            <p>{step.reason}</p>
          </div>
          {step.packet !== '' && (
            <section>
              <h3>Packet after this step</h3>
              <code>{step.packet}</code>
            </section>
          )}
          <div>
            <EvidenceList items={step.evidence} isOpen />
          </div>
        </Panel>
      )}
    </div>
  )
}

function PathVerdict({ path, isMain }: { readonly path: PathRecord; readonly isMain: boolean }): ReactNode {
  return (
    <>
      {!isMain && <h2>Predicted path of one packet</h2>}
      <section
        className={isMain ? 'box outcome stack tight' : 'stack tight'}
        data-tone={toneOf(path.verdict)}
        aria-label="Verdict"
      >
        {isMain ? (
          <h2>{path.verdict}</h2>
        ) : (
          <span>
            <Verdict value={path.verdict} />
          </span>
        )}
        {path.causes.map(({ text, evidence }) => (
          <div key={text}>
            <p>{text}</p>
            <EvidenceList items={evidence} />
          </div>
        ))}
        <div>
          <small>Computed for the {path.datapath} datapath. No packet was sent.</small>
          {path.notes.slice(path.recorded.length).map((note) => (
            <small key={note}>{note}</small>
          ))}
        </div>
      </section>
    </>
  )
}

function LegDiagram({ leg }: { readonly leg: Leg }): ReactNode {
  const { params, update } = useUrl()
  return (
    <section className="stack tight" aria-label={leg.name}>
      <div className="row">
        <h2>{leg.name}</h2>
        <Verdict value={leg.verdict} />
      </div>
      <div className={leg.name === 'Reply' ? 'hops reversed' : 'hops'}>
        {byNode(leg).map(({ node, steps }, index) => (
          <Fragment key={steps[0]?.number}>
            {index > 0 && <ArrowRight />}
            <div className={node === '' ? 'box hop wire' : 'box hop'}>
              <h3 className="row">
                {node === '' ? <Cable /> : <Server />} {node || 'Network'}
              </h3>
              {steps.map(({ number, action, place, packet }) => (
                <button
                  key={number}
                  type="button"
                  className="item"
                  aria-pressed={params.get('step') === `${leg.name}-${number}`}
                  onClick={() => update({ step: `${leg.name}-${number}` })}
                >
                  <span className={`step-number ${number === leg.steps.length ? toneOf(leg.verdict) : 'plain'}`}>
                    {number}
                  </span>
                  <span className="step">
                    {action}
                    <small>{place}</small>
                    {packet !== leg.steps[number - 2]?.packet && <code>{packet}</code>}
                  </span>
                </button>
              ))}
            </div>
          </Fragment>
        ))}
      </div>
    </section>
  )
}

function byNode({ steps }: Leg): readonly { readonly node: string; readonly steps: readonly Step[] }[] {
  const visits: { node: string; steps: Step[] }[] = []
  for (const [index, step] of steps.entries()) {
    if (visits.at(-1)?.node !== step.node) visits.push({ node: step.node, steps: [] })
    visits.at(-1)?.steps.push({ ...step, number: index + 1 })
  }
  return visits
}
