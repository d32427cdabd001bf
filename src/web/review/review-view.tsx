/** The inbox of the whole cluster: one question at a time, and then the summary. */
import { List, Plus, Settings2, Undo2 } from 'lucide-react'
import { type ReactNode, useEffect, useLayoutEffect, useState } from 'react'
import { pluralize } from '#base/text'
import {
  pendingOf,
  stepsOf,
  type UndoStep,
  type WordedDecision,
  withAllChecked,
  withDecision,
  withoutDecision,
  withSkipped,
} from '#query/inbox/review-session'
import { ChangeDialog, type ChangeDraft } from '../access/change-dialog'
import { fieldsOfPattern } from '../access/connection-fields'
import { useServer } from '../api/use-server'
import { Loading, Notice } from '../parts/states'
import { useUrl } from '../shell/use-url'
import { GuaranteeDialog } from './guarantee-dialog'
import { type CardListOptions, hasId, isRefused, placeInReview, withUnexplainedFirst } from './place-in-review'
import { QuestionCard } from './question-card'
import { QuestionList } from './question-list'
import { FilesNotice, RefusalNotices, ReviewFrame } from './review-frame'
import { ScopeDialog } from './scope-dialog'
import { useSession } from './session-store'
import { SummaryScreen } from './summary-screen'
import { useKeys } from './use-keys'
import type { Screen } from './use-review'

export function ReviewView(): ReactNode {
  return <ReviewFrame>{(screen, isCurrent) => <Inbox screen={screen} isCurrent={isCurrent} />}</ReviewFrame>
}

const summaryId = 'summary'
const noConnection = { client: '', server: '', ports: '' }

function Inbox({ screen, isCurrent }: { readonly screen: Screen; readonly isCurrent: boolean }): ReactNode {
  const [session, store] = useSession()
  const { params, update } = useUrl()
  const [draft, setDraft] = useState<ChangeDraft>()
  const [showsGuarantee, setShowsGuarantee] = useState(false)
  const [showsScope, setShowsScope] = useState(false)
  const [showsList, setShowsList] = useState(false)
  const listing = { search: params.get('find') ?? '', isByOwner: params.get('by') === 'owner' }
  const wanted = params.get('item')
  const cards = useServer().data?.isSample ? withUnexplainedFirst(screen.cards) : screen.cards
  const { listed, due } = placeInReview(cards, session, listing)
  const pending = pendingOf(session)
  const steps = stepsOf(session)
  const refused = due.filter((card) => isRefused(session, card))
  const named =
    screen.cards.find(({ id }) => id === wanted) ?? screen.cards.find((card) => wanted && hasId(card, wanted))
  const current = wanted === summaryId ? refused[0] : (named ?? due[0])
  const position = current === undefined ? -1 : listed.indexOf(current)
  const isDone = current === undefined
  useEffect(() => {
    if (isCurrent && isDone && pending.length > 0) store.update(withAllChecked)
  }, [isCurrent, isDone, pending.length, store])
  useLayoutEffect(() => {
    if (isCurrent && current !== undefined && current.id !== wanted) update({ item: current.id }, { replace: true })
  }, [isCurrent, current, wanted, update])

  const list = ({ search, isByOwner }: CardListOptions): void =>
    update({ find: search || null, by: isByOwner ? 'owner' : null, item: null }, { replace: true })
  const show = (item: string | null): void => {
    setShowsList(false)
    update({ item }, { replace: true })
  }
  const moveOn = (): void => {
    // The optional items of one section are usually decided together.
    const following = listed.slice(position + 1)
    const next = current?.isOptional ? following.find(({ section }) => section === current.section) : undefined
    show(next?.id ?? null)
  }
  const decide = (decisions: readonly WordedDecision[]): void => {
    store.update((one) => decisions.reduce(withDecision, one))
    if (decisions.some(({ saw }) => saw !== undefined)) moveOn()
  }
  const undo = (decisions: UndoStep | undefined): void => {
    if (decisions === undefined) return
    store.update((one) => decisions.reduce(withoutDecision, one))
    show(decisions[0].saw?.id ?? null)
  }
  const showSummary = (): void => {
    store.update((one) => refused.reduce((all, { id }) => withSkipped(all, id), one))
    show(summaryId)
  }
  const step = (offset: number): void => {
    const next = listed[position < 0 && offset < 0 ? listed.length - 1 : position + offset]
    if (next !== undefined || offset > 0) show(next?.id ?? summaryId)
  }
  const allow = screen.hasFiles
    ? (): void => setDraft({ action: 'allow', asked: screen.assumesDefaultDeny ? [] : undefined, ...noConnection })
    : undefined
  useKeys({ u: () => undo(steps.at(-1)), p: allow, j: () => step(1), k: () => step(-1) })

  const decided = steps.length
  const answered = session.written?.answers ?? decided
  return (
    <>
      <div className="toolbar chips inbox-bar">
        <button
          type="button"
          className="button only-narrow"
          aria-expanded={showsList}
          onClick={() => setShowsList(!showsList)}
        >
          <List /> List
        </button>
        <progress aria-label="Progress" value={answered} max={answered + due.length || 1} />
        <span role="status">
          {due.length === 0 ? `${answered} answered` : `${answered} answered, ${due.length} left`}
        </span>
        <span className="spacer" />
        <button type="button" className="button" disabled={decided === 0} onClick={() => undo(steps.at(-1))}>
          <Undo2 /> Undo <kbd>u</kbd>
        </button>
        <button type="button" className="button" disabled={allow === undefined} onClick={allow}>
          <Plus /> Allow a connection <kbd>p</kbd>
        </button>
        <button type="button" className="button" disabled={!screen.hasFiles} onClick={() => setShowsGuarantee(true)}>
          <Plus /> State a guarantee
        </button>
        <button type="button" className="button" onClick={() => setShowsScope(true)}>
          <Settings2 /> Scope
        </button>
        <button type="button" className="button" aria-pressed={isDone} onClick={showSummary}>
          Summary
        </button>
      </div>
      <div className={`inbox ${showsList ? 'shows-list' : ''}`}>
        <QuestionList
          cards={isCurrent ? listed : []}
          current={current}
          session={session}
          listing={listing}
          onListing={list}
          show={show}
          undo={undo}
        />
        <div className="inbox-main stack">
          <RefusalNotices />
          {!screen.hasFiles && !isDone && <FilesNotice />}
          {!isCurrent || (isDone && pending.length > 0) ? (
            <Loading>{decided === 0 ? 'Reviewing the files…' : `Checking ${pluralize(decided, 'answer')}…`}</Loading>
          ) : current === undefined ? (
            <SummaryScreen screen={screen} show={show} />
          ) : (
            <>
              {session.checkedRounds > 0 && pending.length === 0 && current === due[0] && (
                <Notice tone="info">
                  Your answers are checked. {pluralize(due.length, 'question is', 'questions are')} left.
                </Notice>
              )}
              <QuestionCard
                key={current.id}
                card={current}
                screen={screen}
                moveOn={moveOn}
                editPattern={(pattern) =>
                  setDraft({ action: 'allow', asked: [], ...fieldsOfPattern(pattern), saw: current.subjects[0] })
                }
              />
              <small className="key-help">
                {current.answers.some(({ isProposed }) => isProposed) && (
                  <>
                    <kbd>t</kbd> takes the proposal,{' '}
                  </>
                )}
                {current.rows.length > 0 && (
                  <>
                    <kbd>e</kbd> goes to the rows,{' '}
                  </>
                )}
                <kbd>r</kbd> adds a reason, and <kbd>j</kbd> and <kbd>k</kbd> move between the questions. Nothing
                changes in the cluster.
              </small>
            </>
          )}
        </div>
      </div>
      {draft && (
        <ChangeDialog
          draft={draft}
          workloads={screen.workloadChoices}
          decide={decide}
          onClose={() => setDraft(undefined)}
        />
      )}
      {showsGuarantee && (
        <GuaranteeDialog
          start={noConnection}
          workloads={screen.workloadChoices}
          decide={decide}
          onClose={() => setShowsGuarantee(false)}
        />
      )}
      {showsScope && <ScopeDialog screen={screen} onClose={() => setShowsScope(false)} />}
    </>
  )
}
