/** One workload between everything that can call it and everything that it can call. */
import { Plus } from 'lucide-react'
import { type ReactNode, useState } from 'react'
import type { AccessEdge, AccessQuestion, OpenAccess } from '#query/inbox/describe-access'
import { useServer } from '../api/use-server'
import { Completion } from '../parts/completion'
import { SegmentedControl } from '../parts/controls'
import { Panel } from '../parts/panel'
import { EmptyState, QueryResultView } from '../parts/states'
import { RangeSelect } from '../parts/time-range'
import { FactList } from '../review/fact-list'
import { GuaranteeList } from '../review/guarantee-list'
import { PatternDialog } from '../review/pattern-dialog'
import { PendingNotice, RefusalNotices, ReviewFrame } from '../review/review-frame'
import { withAllChecked, withDecision } from '../review/session'
import { useSession } from '../review/session-store'
import { type Screen, useAccess } from '../review/use-review'
import { useUrl } from '../shell/use-url'
import { AccessSide } from './access-side'

export function AccessView(): ReactNode {
  const { params } = useUrl()
  return (
    <ReviewFrame>
      {(screen) => {
        const workload = selectedWorkloadOf(screen, params)
        if (workload !== undefined) return <AccessPage screen={screen} workload={workload} />
        return <EmptyState title="No workloads">Neither the objects nor the record have a workload.</EmptyState>
      }}
    </ReviewFrame>
  )
}

/** Returns the workload that the filters name. Otherwise it is one of their namespace, if possible with an unexplained call. */
function selectedWorkloadOf({ cards, replay, workloads }: Screen, params: URLSearchParams): string | undefined {
  const named = params.get('workload') ?? params.get('from.workload') ?? params.get('to.workload')
  if (named !== null) return workloads.find((key) => key.replace(/\/[^/]+\//, '/') === named) ?? named
  const suspects = cards.map(({ section, client }) => (section === 'suspicious' ? client?.workload : undefined))
  const interesting = [...suspects, ...replay.rows.map(({ workload }) => workload)]
  const candidates = [...interesting.flatMap((one) => workloads.find((key) => key === one) ?? []), ...workloads]
  return candidates.find((key) => key.split('/')[0] === params.get('namespace')) ?? candidates[0]
}

function AccessPage({ screen, workload }: { readonly screen: Screen; readonly workload: string }): ReactNode {
  const { params, range, update } = useUrl()
  // The server of `policy review --web` has no other view of the traffic, and its record can be an old file.
  const hasPeriod = useServer().data?.review !== 'checkout'
  const [search, setSearch] = useState('')
  const usualState = screen.isExposureOpen ? 'applied' : 'files'
  const question: AccessQuestion = {
    workload,
    hops: params.get('hops') === '2' ? 2 : 1,
    under: screen.hasFiles && (params.get('under') ?? usualState) === 'files' ? 'files' : 'applied',
  }
  const access = useAccess(question, hasPeriod ? range : undefined)
  const center = (name: string): void => {
    setSearch('')
    update({ workload: name, edge: null })
  }
  const selected = [...(access.data?.callers.edges ?? []), ...(access.data?.servers.edges ?? [])].find(
    ({ title }) => title === params.get('edge'),
  )
  return (
    <>
      <div className="toolbar chips access-bar">
        <Completion
          label="Workload"
          value={search}
          names={screen.workloads}
          placeholder={workload}
          onChange={setSearch}
          onPick={center}
        />
        <SegmentedControl
          label="Policies"
          value={question.under}
          onChange={(under) => update({ under })}
          options={[
            { value: 'applied', label: 'Now' },
            { value: 'files', label: 'With these files', disabled: !screen.hasFiles },
          ]}
        />
        <SegmentedControl
          label="Distance"
          value={String(question.hops)}
          onChange={(hops) => update({ hops })}
          options={[
            { value: '1', label: 'One hop' },
            { value: '2', label: 'Two hops' },
          ]}
        />
        {hasPeriod && <RangeSelect />}
      </div>
      <div className="split">
        <div className="page stack access-page" aria-busy={access.isPlaceholderData}>
          <PendingNotice />
          <RefusalNotices />
          <QueryResultView query={access}>
            {(result) => (
              <AccessFan access={result} selected={selected} select={({ title }) => update({ edge: title })} />
            )}
          </QueryResultView>
          <Guarantees screen={screen} client={access.data?.title ?? ''} />
        </div>
        {selected && (
          <Panel title={selected.title} subtitle={`On ${selected.ports}`} onClose={() => update({ edge: null })}>
            <FactList facts={selected.facts} />
            {selected.workload !== null && (
              <button type="button" className="button" onClick={() => center(selected.workload ?? workload)}>
                Start from {selected.peer}
              </button>
            )}
          </Panel>
        )}
      </div>
    </>
  )
}

type FanProps = {
  readonly access: OpenAccess
  readonly selected: AccessEdge | undefined
  readonly select: (edge: AccessEdge) => void
}

function AccessFan({ access: { title, callers, servers }, ...selection }: FanProps): ReactNode {
  const arms = `${callers.edges.length > 0 ? 'has-callers' : ''} ${servers.edges.length > 0 ? 'has-servers' : ''}`
  return (
    <section className="box padded stack" aria-label={`Access of ${title}`}>
      <div className="fan-headings">
        <div>
          <h2>Who can call it</h2>
          <p className="muted">{callers.summary}</p>
        </div>
        <div>
          <h2>What it can call</h2>
          <p className="muted">{servers.summary}</p>
        </div>
      </div>
      <div className="fan access-fan" key={title}>
        <AccessSide side="callers" list={callers} {...selection} />
        <b className={`node center ${arms}`}>{title}</b>
        <AccessSide side="servers" list={servers} {...selection} />
      </div>
      <small>
        A dashed peer is allowed, and was not used. Select a peer for its rules and its last use. The ports of cluster
        DNS are left out.
      </small>
    </section>
  )
}

function Guarantees({ screen, client }: { readonly screen: Screen; readonly client: string }): ReactNode {
  const [, store] = useSession()
  const [isAdding, setIsAdding] = useState(false)
  return (
    <section className="box padded stack tight" aria-label="Guarantees">
      <div className="row">
        <h2 className="spacer">Guarantees</h2>
        <button type="button" className="button" disabled={!screen.hasFiles} onClick={() => setIsAdding(true)}>
          <Plus /> State a guarantee
        </button>
      </div>
      {screen.guarantees.length === 0 ? (
        <p className="muted">A guarantee names what must never connect. Every later review tests it.</p>
      ) : (
        <GuaranteeList guarantees={screen.guarantees} />
      )}
      {isAdding && (
        <PatternDialog
          draft={{ verb: 'deny', pattern: `${client} -> ` }}
          workloads={screen.workloads}
          decide={(decision) => store.update((session) => withAllChecked(withDecision(session, decision)))}
          onClose={() => setIsAdding(false)}
        />
      )}
    </section>
  )
}
