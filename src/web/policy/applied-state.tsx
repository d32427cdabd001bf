/** What the applied policies do now: the enforced namespaces, the blocked connections and the trials. */

import { type ReactNode, useState } from 'react'
import { Link } from 'wouter'
import { printRef } from '#base/finding'
import { pluralize } from '#base/text'
import { printDenyingEnds, printPast } from '#query/applied/blocked-text'
import type { AppliedReview, AppliedTrial, BlockedConnection } from '#wire/applied-record'
import { useServer } from '../api/use-server'
import { CommandLine } from '../parts/command-line'
import { plural, printAgo, printTime, timeZone } from '../parts/format'
import { Notice } from '../parts/states'

const maxRows = 5

export function AppliedState({ review }: { readonly review: AppliedReview }): ReactNode {
  const { blocked, notEnforced, trials, notes, forbiddenAccess = [], breaches = [], blockedOnPurpose = [] } = review
  return (
    <>
      <Headline review={review} />
      <Section
        heading="Forbidden, but admitted"
        help="The applied policies break a denial or a guarantee. Delete the rule, or restore the default deny."
        rows={forbiddenAccess.map(({ id, decision, example, policies }) => (
          <li key={id}>
            <b>Never {decision}</b>
            <small>
              {example} is possible{policies.length > 0 && `, through ${policies.map(printRef).join(' and ')}`}.
            </small>
          </li>
        ))}
      />
      <Section
        heading="Got through"
        help="These connections were denied or forbidden. Each stays here until you accept it in the review, and apply the files."
        rows={breaches.map(({ id, title, client, nodes, policies = [], until }) => (
          <li key={`${id} ${client} ${until}`}>
            <b>{title}</b>
            <small>
              From {client}, last at {printTime(new Date(until / 1000).toISOString(), 'minute')}.
              {policies.length > 0 && ` It was admitted by ${policies.map(printRef).join(' and ')}.`}
              {nodes.length > 0 && ` It was not stopped on ${nodes.join(' and ')}.`}
            </small>
          </li>
        ))}
      />
      <Section
        heading="Blocked now"
        help="The review writes the missing rules into your policy directory. Apply those files to restore the connection."
        rows={blocked.map((connection) => <BlockedRow key={connection.id} connection={connection} />)}
      />
      <Section
        heading="Denied, but succeeding"
        help="The network plugin does not enforce the policies for these connections. Check its pods and their logs."
        rows={notEnforced.map(({ id, title }) => (
          <li key={id}>
            <b>{title}</b> <code>{id}</code>
          </li>
        ))}
      />
      <Section
        heading="Blocked on purpose"
        help="A denial or a guarantee forbids these connections, and their clients have tried them."
        rows={blockedOnPurpose.map(({ id, title }) => <li key={id}>{title}</li>)}
      />
      <Section
        heading="On trial"
        help="Each command ends a trial. First run portolan policy review, and apply the rules that replace it."
        rows={trials.map((trial) => <TrialRow key={trial.id} trial={trial} />)}
      />
      {notes.slice(0, maxRows).map(({ text }) => (
        <Notice key={text}>{text}</Notice>
      ))}
    </>
  )
}

function Headline({ review }: { readonly review: AppliedReview }): ReactNode {
  const { namespaces, blocked, trials, time } = review
  const enforced = namespaces.filter((namespace) => namespace.enforced.length > 0)
  const doubt = namespaces.map(({ enforcement }) => enforcement).find((one) => one?.fix !== undefined)
  return (
    <div className={`summary ${toneOf(review)}`} role="status">
      <h2>
        {enforced.length} of {plural(namespaces.length, 'namespace')} with default deny
      </h2>
      {blocked.length === 0 ? 'No connection is' : pluralize(blocked.length, 'connection is', 'connections are')}{' '}
      blocked. {trials.length > 0 && `${pluralize(trials.length, 'trial is', 'trials are')} running. `}
      As of {printTime(time)} {timeZone}.
      {doubt && (
        <p>
          {doubt.answer === 'no' ? doubt.reason : `Enforcement is assumed: ${doubt.reason}`}. Next, {doubt.fix}.
        </p>
      )}
    </div>
  )
}

function toneOf({
  namespaces,
  blocked,
  notEnforced,
  trials,
  notes,
  breaches = [],
  forbiddenAccess = [],
}: AppliedReview): string {
  if (breaches.length + forbiddenAccess.length > 0) return 'bad'
  if (notEnforced.length > 0 || blocked.some(({ isExpected }) => isExpected)) return 'bad'
  if (blocked.length > 0 || notes.length > 0 || trials.some(({ faults }) => faults.length > 0)) return 'warn'
  return namespaces.some(({ enforced }) => enforced.length > 0) ? 'good' : 'box'
}

type SectionProps = { readonly heading: string; readonly help: string; readonly rows: readonly ReactNode[] }

function Section({ heading, help, rows }: SectionProps): ReactNode {
  const [showsAll, setShowsAll] = useState(false)
  if (rows.length === 0) return null
  return (
    <section className="box review-items applied-items" aria-label={heading}>
      <h2>
        {heading} ({rows.length})
      </h2>
      <small>{help}</small>
      <ul className="lines">{showsAll ? rows : rows.slice(0, maxRows)}</ul>
      {!showsAll && rows.length > maxRows && (
        <button type="button" className="button" onClick={() => setShowsAll(true)}>
          Show {rows.length - maxRows} more
        </button>
      )}
    </section>
  )
}

function BlockedRow({ connection }: { readonly connection: BlockedConnection }): ReactNode {
  const { id, title, since, lastAttempt, attempts, isExpected, denials, command } = connection
  const hasReview = useServer().data?.review !== undefined
  return (
    <li>
      <b>{title}</b> {isExpected && <span className="badge bad">Outage</span>}
      <small>
        {plural(attempts, 'attempt')} since {printTime(since, 'minute')}, the last {printAgo(lastAttempt)}. Denied at{' '}
        {printDenyingEnds(denials)}. {printPast(connection)}
        {!isExpected && ' Allow it only if it is wanted.'}
      </small>
      {hasReview ? (
        <Link className="link" href={`/review?item=${id}`}>
          Decide in Review
        </Link>
      ) : (
        <CommandLine command={command} />
      )}
    </li>
  )
}

function TrialRow({ trial: { title, until, faults, endCommand } }: { readonly trial: AppliedTrial }): ReactNode {
  return (
    <li>
      <b>{title}</b> {faults.length > 0 && <span className="badge warn">End or renew</span>}
      <small>{faults.length > 0 ? `It ${faults.join(', and ')}.` : `Until ${printTime(until ?? '', 'minute')}.`}</small>
      <CommandLine command={endCommand} />
    </li>
  )
}
