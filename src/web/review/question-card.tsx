/** One question: its rows or its facts, the client's other calls, and a button for each answer. */
import { type ReactNode, useEffect, useRef, useState } from 'react'
import { Link } from 'wouter'
import { joinWithLimit, pluralize } from '#base/text'
import type { InboxAnswer, InboxRow } from '#query/inbox/describe-row'
import type { InboxCard } from '#query/inbox/list-cards'
import { chosenOf, isAnswered, toggleRow, withAnswer, withSkipped } from '#query/inbox/review-session'
import { useServer } from '../api/use-server'
import { Folded } from '../parts/folded'
import { useUrl } from '../shell/use-url'
import { CardAnswers } from './answer-buttons'
import { CallDiagram } from './call-diagram'
import { DayStrip, printDate } from './day-strip'
import { ExceptionButtons } from './exception-buttons'
import { FactList } from './fact-list'
import { flowFilterOf } from './flow-filter'
import { Marks } from './marks'
import { answersOfRest, answersOfSelection, changedItemsOf, withRowCount } from './offered-answers'
import { withRisksOnRows } from './row-risks'
import { matchesRow, RowTable } from './row-table'
import { cardTone } from './section-tone'
import { useSession } from './session-store'
import { useKeys } from './use-keys'
import type { Screen } from './use-review'
import { ViolationButtons } from './violation-buttons'

type QuestionCardProps = {
  readonly card: InboxCard
  readonly screen: Screen
  readonly moveOn: () => void
  readonly editPattern: (pattern: string) => void
}

export function QuestionCard({ card, screen, moveOn, editPattern }: QuestionCardProps): ReactNode {
  const { hasFiles } = screen
  const { id, title, owners, facts, rows, moreRows, calendar, client } = card
  const [session, store] = useSession()
  const chosen = chosenOf(session)
  const [typedReason, setReason] = useState(chosen.get(id)?.reason ?? '')
  const [selected, select] = useState<readonly InboxRow[]>([])
  const [search, setSearch] = useState('')
  const heading = useRef<HTMLHeadingElement>(null)
  const reasonField = useRef<HTMLInputElement>(null)
  useEffect(() => {
    // The search field of the list also changes the question, and keeps its focus.
    if (!document.activeElement?.matches('input')) heading.current?.focus()
  }, [])
  const reason = typedReason.trim() || undefined
  const changed = changedItemsOf(card, chosen)
  const hidesRows = rows.some((row) => !matchesRow(row, search))
  const ofRest = answersOfRest(card, changed).map((answer) =>
    hidesRows ? withRowCount(answer, card, changed) : answer,
  )
  const answers = selected.length > 0 ? answersOfSelection(selected) : ofRest
  const choose = (answer: InboxAnswer): void => {
    if (selected.length === 0) {
      store.update((one) => withAnswer(one, answer, { step: id, title, reason }))
      if (isAnswered(chosenOf(store.session()), card)) moveOn()
      return
    }
    const titles = selected.map((row) => row.title)
    const step = `${selected[0]?.items[0]} of ${selected.length}`
    store.update((one) => withAnswer(one, answer, { step, title: joinWithLimit(titles, 2), reason }))
    select([])
    setReason('')
  }
  const chooseRow = (row: InboxRow, answer: InboxAnswer): void => {
    store.update(toggleRow(chosen, row, answer, reason))
    setReason('')
  }
  const isDone = isAnswered(chosen, card)
  const leave = (): void => {
    if (!isDone) store.update((one) => withSkipped(one, id))
    moveOn()
  }
  const clearSelection = (): void => select([])
  const keys = answers.flatMap((answer, at) =>
    [at + 1, answer.letter ?? [], answer.isProposed ? 't' : []].flat().map((key) => [key, () => choose(answer)]),
  )
  useKeys({
    ...Object.fromEntries(keys),
    s: leave,
    r: () => reasonField.current?.focus(),
    Escape: clearSelection,
  })
  const releases = client?.releases.filter((date) => calendar.includes(date)) ?? []
  return (
    <article className="box question stack" aria-label="Question">
      <header>
        <div className="row wrap">
          <span className={`badge ${cardTone(card)}`}>{card.heading}</span>
          <Marks marks={card.marks} />
          <span className="muted">{owners.length > 2 ? `${owners.length} teams` : `Team ${owners.join(' and ')}`}</span>
        </div>
        <h2 ref={heading} tabIndex={-1}>
          {title}
        </h2>
      </header>
      {facts.length > 0 && (
        <FactList
          facts={facts}
          strip={<DayStrip calendar={calendar} days={card.days} releases={releases} />}
          editPattern={hasFiles ? editPattern : undefined}
        />
      )}
      <OtherCalls card={card} />
      {rows.length > 0 && (
        <RowTable
          card={card}
          chosen={chosen}
          search={search}
          setSearch={setSearch}
          selected={selected}
          select={select}
          choose={chooseRow}
        />
      )}
      {moreRows > 0 && (
        <button type="button" className="link" onClick={() => store.update((one) => ({ ...one, listsUsual: true }))}>
          Load {pluralize(moreRows, 'older connection')}
        </button>
      )}
      {releases.length > 0 && (
        <p className="release-note">The client was released on {joinWithLimit(releases.map(printDate), 8)}.</p>
      )}
      <footer className="stack tight">
        {changed.size > 0 && selected.length === 0 && answers.length > 0 && (
          <b role="status">The rows that you changed keep their answers. These buttons answer the other rows.</b>
        )}
        {card.violation && hasFiles && <ViolationButtons screen={screen} violation={card.violation} />}
        {card.exceptions.length > 0 && hasFiles && <ExceptionButtons screen={screen} exceptions={card.exceptions} />}
        <CardAnswers
          answers={answers.map((answer) => withRisksOnRows(card, answer, selected.length > 0 ? selected : rows))}
          chosen={chosen}
          choose={choose}
        />
        <div className="row wrap">
          {card.answers.length > 0 && (
            <input
              ref={reasonField}
              className="spacer"
              aria-label="Reason"
              placeholder="Reason for your next answer (optional)"
              maxLength={500}
              value={typedReason}
              onChange={(event) => setReason(event.target.value)}
              onKeyDown={({ key }) => ['Enter', 'Escape'].includes(key) && heading.current?.focus()}
            />
          )}
          <Evidence card={card} />
          <button type="button" className={`button ${isDone ? 'primary' : ''}`} onClick={leave}>
            {isDone ? 'Next' : 'Skip'} <kbd>s</kbd>
          </button>
        </div>
      </footer>
    </article>
  )
}

const maxOtherCalls = 3

function OtherCalls({ card }: Pick<QuestionCardProps, 'card'>): ReactNode {
  const { otherCalls, calendar, client } = card
  if (otherCalls.length === 0) return null
  return (
    <div className="other-calls">
      <CallDiagram card={card} />
      <section aria-label="Its other calls">
        <h3>Its other calls</h3>
        <Folded items={otherCalls} limit={maxOtherCalls}>
          {(shown, more) => (
            <ul>
              {shown.map(({ server, seen, days }) => (
                <li key={server} className="row wrap">
                  <DayStrip calendar={calendar} days={days} releases={client?.releases} />
                  <div>
                    {server} <small>{seen}</small>
                  </div>
                </li>
              ))}
              {more && <li>{more}</li>}
            </ul>
          )}
        </Folded>
      </section>
    </div>
  )
}

function Evidence({ card: { connections, client } }: Pick<QuestionCardProps, 'card'>): ReactNode {
  const { link } = useUrl()
  const hasFlowsView = useServer().data?.review === 'broker'
  return (
    <>
      {hasFlowsView && connections.length > 0 && (
        <Link className="button" href={link('/flows', flowFilterOf(connections))}>
          Its flows
        </Link>
      )}
      {client !== null && (
        <Link className="button" href={link('/access', { workload: client.workload })}>
          Its access
        </Link>
      )}
    </>
  )
}
