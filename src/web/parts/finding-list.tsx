/** Findings with their fixes. */
import type { ReactNode } from 'react'
import { Link } from 'wouter'
import { type ObjectRef, printRef } from '#base/finding'
import type { FindingRecord } from '#wire/analysis-record'
import type { ProblemRecord } from '#wire/dependency-record'
import { useUrl } from '../shell/use-url'
import { explainParams } from './explain-link'
import { Badge } from './verdict'

const severities = { error: ['bad', 'Error'], warning: ['warn', 'Warning'], info: ['plain', 'Note'] } as const

export function FindingList({
  findings,
  showsObject,
  said,
}: {
  readonly findings: readonly (FindingRecord & Partial<ProblemRecord>)[]
  readonly showsObject: boolean
  /** On the page of a dependency: its result. A message that repeats it is left out, as are the links to such pages. */
  readonly said?: string
}): ReactNode {
  const { link } = useUrl()
  return (
    <ul className="findings">
      {findings.map(
        ({ severity, code, object, path, message, hint, command, evidence = [], also = [], dependencies = [] }) => (
          <li key={`${code} ${object && printRef(object)} ${path} ${message}`}>
            <span>
              <Badge tone={severities[severity][0]}>{severities[severity][1]}</Badge>
            </span>
            <div>
              {/* The object of a recorded failure is the client, which is rarely at fault. */}
              {showsObject && code.startsWith('flow.') && dependencies[0] ? (
                <b>{dependencies[0].title}</b>
              ) : (
                showsObject && object && <ObjectLink object={object} />
              )}
              {(said === undefined || findings.length > 1 || !(message.includes(said) || said.includes(message))) && (
                <p>{message}</p>
              )}
              {[...evidence, ...also].slice(0, 6).map((text) => (
                <small key={text}>{text}</small>
              ))}
              {hint && (
                <p className="fix">
                  <b>Fix:</b> {hint}
                </p>
              )}
              {command && <pre>{command}</pre>}
              {said === undefined &&
                dependencies.map(({ title, question, observed }) => (
                  <p key={title}>
                    <Link className="link" href={link('/path', explainParams(question))}>
                      Explain {title}
                    </Link>{' '}
                    {observed && !evidence.some((text) => text.includes(observed.split(';')[0] ?? '')) && (
                      <span className="muted">{observed}</span>
                    )}
                  </p>
                ))}
              <small className="mono">
                {code} {path}
              </small>
            </div>
          </li>
        ),
      )}
    </ul>
  )
}

/** Links a policy to its rules, and a workload to its card on the map. */
function ObjectLink({ object }: { readonly object: ObjectRef }): ReactNode {
  const { link } = useUrl()
  const { kind, namespace, name } = object
  const href = kind.endsWith('NetworkPolicy')
    ? link('/policy', { show: 'policies', find: printRef(object) })
    : /^(Deployment|StatefulSet|DaemonSet|CronJob)$/.test(kind) &&
      link('/', { in: namespace, select: `${namespace}/${kind}/${name}` })
  const title = <b>{printRef(object)}</b>
  return href ? (
    <Link className="link wraps" href={href}>
      {title}
    </Link>
  ) : (
    title
  )
}
