/** The page of a workload: everything that can call it, everything that it can call, and the changes to both. */
import { Plus } from 'lucide-react'
import { type ReactNode, useEffect, useState } from 'react'
import { Link } from 'wouter'
import type { AccessAction } from '#query/inbox/access/access-change'
import type { AccessEdge, AccessQuestion } from '#query/inbox/describe-access'
import {
  pendingOf,
  stepsOf,
  type UndoStep,
  type WordedDecision,
  withAllChecked,
  withOwnRound,
  withoutDecision,
} from '#query/inbox/review-session'
import { useServer } from '../api/use-server'
import { Completion } from '../parts/completion'
import { SegmentedControl } from '../parts/controls'
import { Folded } from '../parts/folded'
import { EmptyState, Notice, QueryResultView } from '../parts/states'
import { RangeSelect } from '../parts/time-range'
import { GuaranteeDialog } from '../review/guarantee-dialog'
import { GuaranteeList } from '../review/guarantee-list'
import { FilesNotice, PendingNotice, RefusalNotices, ReviewFrame } from '../review/review-frame'
import { useSession } from '../review/session-store'
import { useKeys } from '../review/use-keys'
import { type Screen, useAccess } from '../review/use-review'
import { useUrl } from '../shell/use-url'
import { AccessDiagram, type SideName } from './access-diagram'
import { AccessTable } from './access-table'
import { ChangeDialog, type ChangeDraft } from './change-dialog'
import { ChangeList } from './change-list'
import { proposedPorts } from './connection-fields'
import { type ShownRow, showRows } from './shown-rows'

export function AccessView(): ReactNode {
  const { params } = useUrl()
  return (
    <ReviewFrame>
      {(screen, isCurrent) => {
        const workload = selectedWorkloadOf(screen, params)
        if (workload !== undefined) return <AccessPage screen={screen} isCurrent={isCurrent} workload={workload} />
        return <EmptyState title="No workloads">Neither the objects nor the record have a workload.</EmptyState>
      }}
    </ReviewFrame>
  )
}

/** Returns the workload that the filters name. Otherwise it is one of their namespace, if possible with an unexplained call. */
function selectedWorkloadOf({ cards, replay, workloads }: Screen, params: URLSearchParams): string | undefined {
  const named = params.get('workload') ?? params.get('from.workload') ?? params.get('to.workload')
  if (named !== null) return named
  const suspects = cards.map(({ section, client }) => (section === 'suspicious' ? client?.workload : undefined))
  const interesting = [...suspects, ...replay.rows.map(({ workload }) => workload)]
  const candidates = [...interesting.flatMap((one) => workloads.find((key) => key === one) ?? []), ...workloads]
  return candidates.find((key) => key.split('/')[0] === params.get('namespace')) ?? candidates[0]
}

type AccessPageProps = { readonly screen: Screen; readonly isCurrent: boolean; readonly workload: string }

function AccessPage({ screen, isCurrent, workload }: AccessPageProps): ReactNode {
  const { params, range, update, link } = useUrl()
  const [session, store] = useSession()
  // The record of `policy review --web` can be an old file.
  const hasPeriod = useServer().data?.review !== 'checkout'
  const [draft, setDraft] = useState<ChangeDraft>()
  const [selected, setSelected] = useState<{ readonly side: SideName; readonly peer: string; readonly of: string }>()
  // Before the first decision, the files allow nothing.
  const usualState = screen.isExposureOpen && !screen.hasAccessLines ? 'applied' : 'files'
  const question: AccessQuestion = {
    workload,
    hops: params.get('hops') === '2' ? 2 : 1,
    under: screen.hasFiles && (params.get('under') ?? usualState) === 'files' ? 'files' : 'applied',
  }
  const access = useAccess(question, hasPeriod ? range : undefined)
  const isNamed = ({ key, name }: Screen['workloadChoices'][number]): boolean => [key, name].includes(workload)
  const known = screen.workloadChoices.find(isNamed)
  const name = known?.name ?? access.data?.title ?? workload
  const key = known?.key ?? access.data?.workload ?? workload
  const steps = stepsOf(session)
  const hasUncheckedChange = pendingOf(session).some(({ change }) => change !== undefined)
  useEffect(() => {
    // The refusal of one change leaves the later ones unchecked.
    if (hasUncheckedChange) store.update(withAllChecked)
  }, [hasUncheckedChange, store])

  const hrefOf = (other: string): string =>
    link('/access', { workload: other, under: params.get('under'), hops: params.get('hops') })
  const decide = (decisions: readonly WordedDecision[]): void => {
    // A change can alter which workload the page would choose, and under which policies.
    update({ workload, under: 'files' }, { replace: true })
    store.update((one) => withOwnRound(one, decisions))
  }
  const undo = (step: UndoStep | undefined): void =>
    step && store.update((one) => withAllChecked(step.reduce(withoutDecision, one)))
  const allowBetween = (client: string, server: string): void => {
    const ports = proposedPorts(screen.workloadChoices, server)
    setDraft({ action: 'allow', asked: screen.assumesDefaultDeny ? [] : undefined, client, server, ports })
  }
  const allow = (): void => allowBetween('', name)
  const change = ({ state, connection, ids, actions, rules }: ShownRow, action: AccessAction): void => {
    if (connection === null) return
    const asked = screen.assumesDefaultDeny || state === 'undecided' || state === 'removed' ? ids : undefined
    // A denial of every port does not say which port the client needs.
    if (action === 'allow' && /^(\*|1-65535(\/\w+)?)?$/.test(connection.ports))
      allowBetween(connection.client, connection.server)
    else setDraft({ ...connection, action, asked, row: { canBlock: actions.includes('block'), rules } })
  }
  const select = (side: SideName, { peer, through, workload: other }: AccessEdge): void => {
    if (through === null) setSelected({ side, peer, of: workload })
    else update({ workload: other ?? through })
  }
  useKeys({ a: screen.hasFiles ? allow : undefined, u: () => undo(steps.at(-1)) })
  return (
    <>
      <AccessBar screen={screen} question={question} hasPeriod={hasPeriod} />
      <div className="split access-split">
        <div className="page stack access-page" aria-busy={access.isPlaceholderData}>
          <WorkloadHeader
            screen={screen}
            workload={{ key, name, team: access.data?.team }}
            hrefOf={hrefOf}
            allow={allow}
          />
          <PendingNotice />
          <RefusalNotices />
          {!screen.hasFiles && <FilesNotice />}
          {screen.hasFiles && question.under === 'applied' && (
            <Notice tone="info">
              These are the policies that the cluster has now.{' '}
              <button type="button" className="link" onClick={() => update({ under: 'files' })}>
                Show the files, to change a connection
              </button>
            </Notice>
          )}
          <QueryResultView query={access} doing={`Evaluating the policies around ${name}…`}>
            {(result) => (
              <>
                <AccessDiagram access={result} select={select} />
                {(['callers', 'servers'] as const).map((side) => (
                  <AccessTable
                    key={`${side} ${result.workload}`}
                    side={side}
                    name={result.title}
                    rows={showRows(result[side].rows, {
                      name: result.title,
                      side,
                      steps: question.under === 'files' ? steps : [],
                      isChecked: !access.isPlaceholderData,
                    })}
                    morePeers={result[side].morePeers}
                    selected={selected?.side === side && selected.of === workload ? selected.peer : undefined}
                    hrefOf={hrefOf}
                    change={change}
                    undo={undo}
                  />
                ))}
              </>
            )}
          </QueryResultView>
          <Guarantees screen={screen} client={name} decide={decide} />
        </div>
        {screen.hasFiles && <ChangeList screen={screen} isCurrent={isCurrent} steps={steps} undo={undo} />}
      </div>
      {draft && (
        <ChangeDialog
          draft={draft}
          workloads={screen.workloadChoices}
          decide={decide}
          onClose={() => setDraft(undefined)}
        />
      )}
    </>
  )
}

type AccessBarProps = { readonly screen: Screen; readonly question: AccessQuestion; readonly hasPeriod: boolean }

function AccessBar({ screen, question, hasPeriod }: AccessBarProps): ReactNode {
  const { update } = useUrl()
  const [search, setSearch] = useState('')
  const open = (workload: string): void => {
    setSearch('')
    update({ workload })
  }
  return (
    <div className="toolbar chips access-bar">
      <Completion
        label="Workload"
        value={search}
        names={screen.workloadChoices.map(({ name }) => name)}
        placeholder="namespace/name"
        onChange={setSearch}
        onPick={open}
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
  )
}

type WorkloadHeaderProps = {
  readonly screen: Screen
  readonly workload: { readonly key: string; readonly name: string; readonly team: string | undefined }
  readonly hrefOf: (workload: string) => string
  readonly allow: () => void
}

const maxNeighbors = 8

function WorkloadHeader({ screen, workload: { key, name, team }, hrefOf, allow }: WorkloadHeaderProps): ReactNode {
  const { link } = useUrl()
  const hasBuilder = useServer().data?.review === 'broker'
  const [namespace = '', kind, rest] = key.split('/')
  const neighbors = screen.workloadChoices.filter((one) => one.key !== key && one.key.startsWith(`${namespace}/`))
  return (
    <header className="workload-header">
      <div className="row wrap">
        <h2>{name}</h2>
        <span className="muted spacer">
          {rest !== undefined && [kind, team && `team ${team}`].filter(Boolean).join(', ')}
        </span>
        {hasBuilder && rest !== undefined && (
          <>
            <Link className="link" href={link('/policy', { show: 'policies', namespace })}>
              Policies of {namespace}
            </Link>
            <Link className="link" href={link('/policy', { target: key })}>
              Build policy
            </Link>
          </>
        )}
        <button
          type="button"
          className="button primary"
          disabled={!screen.hasFiles}
          aria-keyshortcuts="a"
          onClick={allow}
        >
          <Plus /> Allow a connection
        </button>
      </div>
      {neighbors.length > 0 && (
        <Folded key={namespace} items={neighbors} limit={maxNeighbors}>
          {(shown, more) => (
            <nav className="row wrap muted" aria-label={`Other workloads of ${namespace}`}>
              Also in {namespace}:
              {shown.map((one) => (
                <Link key={one.key} className="link" href={hrefOf(one.name)}>
                  {one.name.slice(namespace.length + 1)}
                </Link>
              ))}
              {more}
            </nav>
          )}
        </Folded>
      )}
    </header>
  )
}

type GuaranteesProps = {
  readonly screen: Screen
  readonly client: string
  readonly decide: (decisions: readonly WordedDecision[]) => void
}

function Guarantees({ screen, client, decide }: GuaranteesProps): ReactNode {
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
        <GuaranteeList screen={screen} />
      )}
      {isAdding && (
        <GuaranteeDialog
          start={{ client, server: '', ports: '' }}
          workloads={screen.workloadChoices}
          decide={decide}
          onClose={() => setIsAdding(false)}
        />
      )}
    </section>
  )
}
