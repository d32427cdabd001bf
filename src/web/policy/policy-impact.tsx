/** Which recorded flows the draft would deny, and its lint findings. */
import type { ReactNode } from 'react'
import type { FindingRecord, FlowSet, PolicyReview } from '#wire/analysis-record'
import { FindingList } from '../parts/finding-list'
import { plural } from '../parts/format'
import { Notice } from '../parts/states'
import type { Tone } from '../parts/verdict'

export function PolicyImpact({
  review,
  findings,
}: {
  readonly review: PolicyReview
  readonly findings: readonly FindingRecord[]
}): ReactNode {
  const { policy, allowed, denied, unknown, unblocked, notes } = review
  const [tone, headline] = summarize(review)
  return (
    <>
      <div className={`summary ${tone}`} role="status">
        <h2>{headline}</h2>
        {policy && (
          <p>
            The draft allows {allowed.count.toLocaleString('en-US')} of{' '}
            {plural(allowed.count + denied.count + unknown.count, 'recorded flow')}.
          </p>
        )}
      </div>
      {denied.count > 0 && (
        <section aria-label="Would be denied">
          <h3>Would be denied</h3>
          <FlowSetList flows={denied} />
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
        {findings.length === 0 ? <p>No problems found.</p> : <FindingList findings={findings} showsObject={false} />}
      </section>
    </>
  )
}

function summarize({ policy, allowed, denied, unknown }: PolicyReview): readonly [Tone, string] {
  if (policy === null) return ['bad', 'The policy is not valid']
  if (denied.count > 0) return ['bad', `${plural(denied.count, 'flow')} would be denied`]
  if (unknown.count > 0) return ['warn', `${plural(unknown.count, 'flow')} cannot be evaluated`]
  return allowed.count === 0 ? ['warn', 'No flows to check against'] : ['good', 'No flow would be denied']
}

export function FlowSetList({ flows: { items, count } }: { readonly flows: FlowSet }): ReactNode {
  return (
    <ul className="lines">
      {items.map(({ source, destination, port, connections }) => (
        <li key={`${source} ${destination} ${port}`}>
          {source} → {destination}
          <small>
            {port} · {plural(connections, 'connection')}
          </small>
        </li>
      ))}
      {count > items.length && <li className="muted">and {count - items.length} more</li>}
    </ul>
  )
}
