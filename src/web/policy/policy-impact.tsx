/** Which recorded flows the draft would deny, and its lint findings. */

import type { ReactNode } from 'react'
import { shortNamesAmong } from '#base/short-names'
import type { FindingRecord, FlowSet, PolicyReview } from '#wire/analysis-record'
import { useServer, useTargets } from '../api/use-server'
import { FindingList } from '../parts/finding-list'
import { plural, printAgo } from '../parts/format'
import { Notice } from '../parts/states'
import type { Tone } from '../parts/verdict'

/** Returns the action that allows a denied flow, if there is one. */
export type AllowFlowAction = (flow: FlowSet['items'][number]) => (() => void) | undefined

export function PolicyImpact({
  review,
  findings,
  allower,
  auditDenials,
}: {
  /** The flows that audit mode would deny with this version of the draft. They can be newer than `review`. */
  readonly auditDenials: number
  readonly allower: AllowFlowAction
  readonly review: PolicyReview
  readonly findings: readonly FindingRecord[]
}): ReactNode {
  const { policy, allowed, denied, unknown, unblocked, notes } = review
  const hasFlows = useServer().data?.hasFlows === true
  const distinct = [...new Map(findings.map((one) => [`${one.code} ${one.path} ${one.message}`, one])).values()].sort(
    (a, b) => Number(a.severity === 'info') - Number(b.severity === 'info'),
  )
  const warnings = distinct.filter(({ severity }) => severity !== 'info').length + Number(unblocked.count > 0)
  const blocksDeclared = distinct.some(({ code }) => code === 'generate.denies-declared')
  const [tone, headline] =
    blocksDeclared && denied.count === 0
      ? ['bad', 'A declared dependency would be denied']
      : policy && !hasFlows
        ? ['good', 'No declared dependency would be denied']
        : policy && denied.count === 0 && auditDenials > 0
          ? ['bad', `${plural(auditDenials, 'flow')} in audit mode would be denied`]
          : summarize(review)
  return (
    <>
      <div className={`summary ${tone === 'good' && warnings > 0 ? 'warn' : tone}`} role="status">
        <h2>{headline}</h2>
        {policy && (
          <p>
            {hasFlows &&
              (auditDenials === 0 || denied.count > 0) &&
              `The draft allows ${allowed.connections.toLocaleString('en-US')} of ${plural(allowed.connections + denied.connections + unknown.connections, 'recorded connection')}. `}
            {warnings > 0 &&
              `Read the ${warnings === 1 ? 'warning' : `${warnings} warnings`} below before you apply it.`}
          </p>
        )}
      </div>
      {hasFlows && <small>The time range chooses the rules. The draft is checked against all recorded traffic.</small>}
      {denied.count > 0 && (
        <section aria-label="Would be denied">
          <h3>Would be denied</h3>
          <FlowSetList flows={denied} allower={allower} />
        </section>
      )}
      {unknown.count > 0 && (
        <section>
          <h3>Cannot be evaluated</h3>
          <FlowSetList flows={unknown} />
        </section>
      )}
      {unblocked.count > 0 && (
        <Notice>
          <b>The draft also allows traffic that was dropped.</b> Check that this is intended.
          <FlowSetList flows={unblocked} />
        </Notice>
      )}
      {notes.map((note) => (
        <Notice key={note}>{note}</Notice>
      ))}
      {policy && (
        <small>The draft is evaluated on its own. Other policies that select this workload can allow more.</small>
      )}
      <section>
        <h3>Lint</h3>
        {distinct.length === 0 ? <p>No problems found.</p> : <FindingList findings={distinct} showsObject={false} />}
      </section>
    </>
  )
}

function summarize({ policy, allowed, denied, unknown }: PolicyReview): readonly [Tone, string] {
  if (policy === null) return ['bad', 'The policy is not valid']
  if (denied.count > 0) return ['bad', `${plural(denied.connections, 'connection')} would be denied`]
  if (unknown.count > 0) return ['warn', `${plural(unknown.connections, 'connection')} cannot be evaluated`]
  return allowed.count === 0 ? ['warn', 'No connections to check against'] : ['good', 'No connection would be denied']
}

export function FlowSetList({
  flows: { items, count },
  allower,
}: {
  readonly flows: FlowSet
  readonly allower?: AllowFlowAction
}): ReactNode {
  const nameOf = shortNamesAmong(useTargets().data?.workloads ?? [])
  return (
    <ul className="lines">
      {items.map((flow) => {
        const { source, destination, port, connections, lastSeen } = flow
        const allow = allower?.(flow)
        return (
          <li key={`${source} ${destination} ${port}`} className="row">
            <span className="spacer">
              {nameOf(source)} → {nameOf(destination)}
              <small>
                {port} · {plural(connections, 'connection')}, last {printAgo(lastSeen)}
              </small>
            </span>
            {allow && (
              <button
                type="button"
                className="button"
                aria-label={`Allow ${nameOf(source)} to ${nameOf(destination)}`}
                onClick={allow}
              >
                Allow
              </button>
            )}
          </li>
        )
      })}
      {count > items.length && <li className="muted">and {count - items.length} more</li>}
    </ul>
  )
}
