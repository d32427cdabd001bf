/** The connections that wait for their owners, by team, with the days left and a sheet to send. */
import { ArrowRight } from 'lucide-react'
import { type ReactNode, useState } from 'react'
import { Link } from 'wouter'
import { pluralize } from '#base/text'
import type { InboxAnswer, InboxRow } from '#query/inbox/describe-row'
import type { WaitingTeam } from '#query/inbox/list-teams'
import { chosenOf, pendingOf, stepsOf, toggleRow } from '#query/inbox/review-session'
import { CopyButton } from '../parts/copy-button'
import { Notice } from '../parts/states'
import { useUrl } from '../shell/use-url'
import { RowButtons, RowEffect } from './answer-buttons'
import { DayStrip, printDate } from './day-strip'
import { FilesNotice, PendingNotice, RefusalNotices, ReviewFrame } from './review-frame'
import { useSession } from './session-store'
import type { Screen } from './use-review'

export function WaitingView(): ReactNode {
  return <ReviewFrame>{(screen, isCurrent) => <Waiting screen={screen} isCurrent={isCurrent} />}</ReviewFrame>
}

function Waiting({ screen, isCurrent }: { readonly screen: Screen; readonly isCurrent: boolean }): ReactNode {
  const { waiting, waitingCount, hasFiles, changedFiles } = screen
  const [session] = useSession()
  const { params, update, link } = useUrl()
  const owner = params.get('owner') ?? ''
  const teams = waiting.filter((team) => owner === '' || team.owner === owner)
  const owners = new Set([...waiting.map((team) => team.owner), ...(owner === '' ? [] : [owner])])
  const chosen = chosenOf(session)
  const ids = new Set(waiting.flatMap(({ rows }) => rows.flatMap(({ items }) => items)))
  const answered = [...ids].filter((id) => chosen.has(id)).length
  return (
    <div className="page stack overview" aria-busy={!isCurrent}>
      <header className="row wrap">
        <div className="spacer">
          <h2>
            {hasFiles
              ? `${pluralize(waitingCount - answered, 'connection waits', 'connections wait')} for a team`
              : 'Waiting'}
          </h2>
          <p className="muted">A waiting connection keeps working. Once its answer is overdue, the review fails.</p>
        </div>
        <select aria-label="Team" value={owner} onChange={(event) => update({ owner: event.target.value || null })}>
          <option value="">All teams</option>
          {[...owners].map((name) => (
            <option key={name}>{name}</option>
          ))}
        </select>
      </header>
      {!hasFiles && <FilesNotice />}
      {pendingOf(session).some(({ verb }) => verb === 'ask') && <PendingNotice />}
      <RefusalNotices />
      {changedFiles > 0 && teams.length > 0 && (
        <Notice tone="info">Merge your files before you send a sheet, because its command reads them.</Notice>
      )}
      {hasFiles && owner !== '' && teams.length === 0 && <p>Nothing waits for team {owner}.</p>}
      {teams.map((team) => (
        <Team key={team.owner} team={team} canDecide={isCurrent} />
      ))}
      {session.decisions.length > 0 && (
        <div className="box padded row wrap unwritten">
          <span className="spacer" role="status">
            {pluralize(stepsOf(session).length, 'answer is', 'answers are')} not in the files yet.
          </span>
          <Link className="button primary" href={link('/review', { item: 'summary' })}>
            See the change <ArrowRight />
          </Link>
        </div>
      )}
    </div>
  )
}

const fewDays = 7

function Team({ team, canDecide }: { readonly team: WaitingTeam; readonly canDecide: boolean }): ReactNode {
  const { owner, rows, calendar, sheet } = team
  const [session, store] = useSession()
  const chosen = chosenOf(session)
  const [reason, setReason] = useState('')
  const choose = (row: InboxRow, answer: InboxAnswer): void => {
    store.update(toggleRow(chosen, row, answer, reason.trim() || undefined))
    setReason('')
  }
  return (
    <section className="box padded stack tight" aria-label={`Team ${owner}`}>
      <div className="row wrap">
        <h2 className="spacer">Team {owner}</h2>
        <input
          size={36}
          aria-label={`Reason for the next answer of team ${owner}`}
          placeholder="Reason for your next answer (optional)"
          maxLength={500}
          value={reason}
          onChange={(event) => setReason(event.target.value)}
        />
        <CopyButton label="Copy the sheet" text={sheet} />
      </div>
      <table className="row-table">
        <thead className="not-narrow">
          <tr>
            <th>Connection</th>
            <th>Days</th>
            <th>Due</th>
            <th>Does your workload need it?</th>
          </tr>
        </thead>
        <tbody>
          {rows.map((row) => (
            <tr key={row.items.join()}>
              <td>
                <b>{row.title}</b> <small>{row.seen}</small>
              </td>
              <td className="strip">{row.traffic && <DayStrip calendar={calendar} days={row.traffic.days} />}</td>
              <td className="short">
                <span className={`badge ${row.daysLeft < 0 ? 'bad' : row.daysLeft <= fewDays ? 'warn' : 'plain'}`}>
                  {pluralize(Math.abs(row.daysLeft), 'day')} {row.daysLeft < 0 ? 'overdue' : 'left'}
                </span>{' '}
                {printDate(row.dueOn)}
              </td>
              <td className="answer">
                <RowButtons
                  answers={row.answers}
                  chosen={chosen}
                  choose={canDecide ? (answer) => choose(row, answer) : undefined}
                />
                <RowEffect row={row} chosen={chosen} isBrief={false} />
              </td>
            </tr>
          ))}
        </tbody>
      </table>
      <details>
        <summary>The sheet, in Markdown</summary>
        <pre>{sheet}</pre>
      </details>
    </section>
  )
}
