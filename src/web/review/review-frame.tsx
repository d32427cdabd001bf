/** What Overview, Review and Access share: the wait for the review, its errors, and the decisions that are not checked yet. */
import { RefreshCw } from 'lucide-react'
import { type ReactNode, useEffect } from 'react'
import { Link, useLocation } from 'wouter'
import { pluralize } from '#base/text'
import type { Connection } from '#query/inbox/access/access-change'
import {
  hasOutdatedPending,
  pendingOf,
  stepsOf,
  withAllChecked,
  withoutRefusal,
  withRepeated,
} from '#query/inbox/review-session'
import { useServer } from '../api/use-server'
import { CommandLine } from '../parts/command-line'
import { printTime, timeZone } from '../parts/format'
import { ErrorState, Loading, Notice } from '../parts/states'
import { useUrl } from '../shell/use-url'
import { PausedReview } from './paused-review'
import { ContradictionQuestion, ResumeOffer, SavingNotice } from './saved-answers'
import { useSession } from './session-store'
import { type Screen, useRefresh, useScreen } from './use-review'

/**
 * Loads the screen and passes it to `children`, or shows why there is none.
 * With `isCurrent` unset, the screen is that of earlier decisions, and the server is checking the new ones.
 */
export function ReviewFrame({
  children,
}: {
  readonly children: (screen: Screen, isCurrent: boolean) => ReactNode
}): ReactNode {
  const { data, error, refetch, isPlaceholderData } = useScreen()
  const [session, store] = useSession()
  const hasObjects = useServer().data?.hasObjects === true
  // An answer that the new files contradict must not keep its tick until the summary checks it.
  const isCheckDue = hasOutdatedPending(session)
  useEffect(() => {
    if (isCheckDue) store.update(withAllChecked)
  }, [isCheckDue, store])
  if (!session.isLoaded && session.serverProblem !== undefined)
    return <ErrorState error={new Error(session.serverProblem)} retry={store.sync} />
  if (session.hasOffer) return <ResumeOffer />
  const contradicted = session.unfit.find(({ isContradicted }) => isContradicted)
  if (contradicted !== undefined) return <ContradictionQuestion answer={contradicted} />
  if (data !== undefined)
    return (
      <>
        {!hasObjects && (
          <Notice>
            The input has no cluster objects, so the applied policies are unknown. "Now" assumes that there are none.
          </Notice>
        )}
        <SavingNotice />
        {children(data, !isPlaceholderData)}
      </>
    )
  return error ? <PausedReview error={error} retry={refetch} /> : <Loading>Reviewing the recorded traffic…</Loading>
}

export function PendingNotice(): ReactNode {
  const [session, store] = useSession()
  const { length } = stepsOf({ ...session, decisions: pendingOf(session) })
  if (length === 0) return null
  return (
    <Notice tone="info">
      This page does not include {pluralize(length, 'answer')} that the review has not checked yet.{' '}
      <button type="button" className="link" onClick={() => store.update(withAllChecked)}>
        Check now
      </button>
    </Notice>
  )
}

export function RefreshButton({ readAt }: Pick<Screen, 'readAt'>): ReactNode {
  const refresh = useRefresh()
  const [{ readProblem }] = useSession()
  return (
    <span className="row wrap muted">
      As of {printTime(readAt, 'minute')} {timeZone}
      <button type="button" className="link" disabled={refresh.isPending} onClick={() => refresh.mutate()}>
        <RefreshCw className={refresh.isPending ? 'spin' : ''} /> Read again
      </button>
      {readProblem && <span className="bad-text">{readProblem}</span>}
    </span>
  )
}

export function RefusalNotices(): ReactNode {
  const [{ refused }, store] = useSession()
  return refused.map((refusal) => (
    <Notice key={`${refusal.decision.round} ${refusal.decision.id}`} tone="bad">
      Your decision about <b>{refusal.decision.title}</b> was refused, and your other decisions are kept:{' '}
      <span className="refusal-message">{refusal.message}</span>
      <div>
        Your answer: {refusal.decision.text}
        {refusal.decision.reason && ` (${refusal.decision.reason})`}
      </div>
      <div className="row wrap">
        {refusal.again && (
          <button type="button" className="link" onClick={() => store.update((one) => withRepeated(one, refusal))}>
            Give the same answer again
          </button>
        )}
        {refusal.decision.change && <DecideAgainLink connection={refusal.decision.change} />}
        <button type="button" className="link" onClick={() => store.update((one) => withoutRefusal(one, refusal))}>
          Dismiss
        </button>
      </div>
    </Notice>
  ))
}

/** A refused answer is asked again. A change that was made on Access has no question, so its notice leads back there. */
function DecideAgainLink({ connection: { client, server } }: { readonly connection: Connection }): ReactNode {
  const { link } = useUrl()
  const [location] = useLocation()
  const workloads = useScreen().data?.workloadChoices ?? []
  const workload = [server, client].find((end) => workloads.some(({ name }) => name === end))
  if (workload === undefined || location === '/access') return null
  return (
    <Link className="link" href={link('/access', { workload, under: 'files' })}>
      Decide it on the page of {workload}
    </Link>
  )
}

export function FilesNotice(): ReactNode {
  return (
    <section className="box padded stack tight" aria-label="Files">
      <p>
        <b>This is the review of the applied policies.</b> Its summary has the command that makes your decisions in a
        checkout. To change any other connection, and to write the files from this page, run this there:
      </p>
      <CommandLine command="portolan policy review policies --web --broker" />
    </section>
  )
}
