/** The namespaces of a token that may read only some, each with its status and the command for its review. */

import type { ReactNode } from 'react'
import { printDuration } from '#base/print-duration'
import { shellCommand } from '#base/shell-command'
import type { AppliedReview } from '#wire/applied-record'
import { CommandLine } from '../parts/command-line'
import { useApplied } from './use-applied'

export function OwnNamespaces(): ReactNode {
  const { namespaces = [] } = useApplied().data ?? {}
  return (
    <section className="box review-items applied-items" aria-label="Your namespaces">
      <h2>Your namespaces</h2>
      <small>
        Writing policies here needs a cluster-wide token. With yours, use the command line and your kubeconfig.
      </small>
      <ul className="lines">
        {namespaces.map((namespace) => (
          <li key={namespace.name}>
            <b>{namespace.name}</b> <AppliedStatus namespace={namespace} />
            <CommandLine
              command={shellCommand`portolan policy review DIR -n ${namespace.name} --broker --context NAME`}
            />
          </li>
        ))}
      </ul>
    </section>
  )
}

function AppliedStatus({ namespace }: { readonly namespace: AppliedReview['namespaces'][number] }): ReactNode {
  const { enforced, enforcement, isOnTrial, recordedSince } = namespace
  if (isOnTrial) return <span className="badge warn">On trial</span>
  if (enforced.length > 0)
    return (
      <>
        {enforcement?.answer === 'yes' ? (
          <span className="badge good">Enforced</span>
        ) : (
          <span className="badge warn">Applied</span>
        )}
        {enforced.length === 1 && <span className="muted"> {enforced[0]} only</span>}
      </>
    )
  if (!recordedSince) return <span className="muted">{recordedSince === null ? 'no flows yet' : 'not enforced'}</span>
  return <span className="muted">recording for {printDuration(Date.now() - Date.parse(recordedSince))}</span>
}
