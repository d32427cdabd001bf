/** The text for the pull request. It takes a review of the change, so the server writes it only on request. */
import type { ReactNode } from 'react'
import { CopyButton } from '../parts/copy-button'
import { Dialog } from '../parts/dialog'
import { QueryResultView } from '../parts/states'
import { usePullRequest } from './use-review'

export function PullRequestDialog({ onClose }: { readonly onClose: () => void }): ReactNode {
  const query = usePullRequest()
  return (
    <Dialog title="The text for the pull request" onClose={onClose}>
      <QueryResultView query={query}>
        {({ pullRequest }) => (
          <>
            <CopyButton label="Copy" text={pullRequest} />
            <pre>{pullRequest}</pre>
          </>
        )}
      </QueryResultView>
    </Dialog>
  )
}
