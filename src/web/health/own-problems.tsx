/** Problems, for a token for some namespaces: their recorded failures, without the check of the whole cluster. */
import type { ReactNode } from 'react'
import { RecordedConnections } from '../top/top-view'

export function OwnProblems(): ReactNode {
  return (
    <div className="page stack">
      <RecordedConnections />
      <p className="muted">
        This token reads only some namespaces. To find the causes there with your own kubeconfig, run{' '}
        <code>portolan check -n NAMESPACE</code>.
      </p>
    </div>
  )
}
