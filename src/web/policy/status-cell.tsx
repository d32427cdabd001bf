/** A namespace's state in the cluster, and the review of the files that this tab has for it. */
import type { ReactNode } from 'react'
import { pluralize } from '#base/text'
import { printAge } from '#query/map/traffic-text'
import type { AppliedReview } from '#wire/applied-record'
import { isBlocking } from '#wire/review-sections'
import { useApplied } from './use-applied'
import { useReview } from './use-review'

export function StatusCell({
  namespace,
  isClosed,
}: {
  readonly namespace: string
  readonly isClosed: boolean
}): ReactNode {
  const applied = useApplied().data?.namespaces.find(({ name }) => name === namespace)
  const hasFiles = sessionStorage.getItem(`portolan-review:${namespace}`) !== null
  return (
    <td>
      {applied && <AppliedStatus namespace={applied} />}
      {hasFiles && <Reviewed namespace={namespace} />}
      {!applied && !hasFiles && <span className="muted">{isClosed ? 'isolated' : 'not started'}</span>}
    </td>
  )
}

export function AppliedStatus({ namespace }: { readonly namespace: AppliedReview['namespaces'][number] }): ReactNode {
  const { enforced, isOnTrial, recordedSince } = namespace
  if (isOnTrial) return <span className="badge warn">On trial</span>
  if (enforced.length > 0)
    return (
      <>
        <span className="badge good">Enforced</span>
        {enforced.length === 1 && <span className="muted"> {enforced[0]} only</span>}
      </>
    )
  if (!recordedSince) return <span className="muted">{recordedSince === null ? 'no flows yet' : 'not enforced'}</span>
  return <span className="muted">recording for {printAge((Date.now() - Date.parse(recordedSince)) / 1000)}</span>
}

function Reviewed({ namespace }: { readonly namespace: string }): ReactNode {
  const { data, error } = useReview(namespace, undefined).review
  if (data === undefined) return <div className="muted">{error?.message ?? 'reviewing'}</div>
  const { status, directions, items, period } = data
  const recorded = period.from === null ? 'no flows' : `${period.from.slice(0, 10)} to ${period.until?.slice(0, 10)}`
  return (
    <div>
      <b>{status.replace('-', ' ').toUpperCase()}</b>{' '}
      <small>
        {directions.join(' and ')}; {pluralize(items.filter(isBlocking).length, 'item')}; {recorded}
      </small>
    </div>
  )
}
