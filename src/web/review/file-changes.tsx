/** The changed lines of the access files, and the diff of each other file that the decisions change. */
import { type ReactNode, useMemo, useState } from 'react'
import { groupBy } from '#base/group-by'
import { accessFile } from '#policies/access/access-line'
import type { ConnectionChange } from '#query/inbox/access/access-change'
import type { ReviewFilesRecord } from '#wire/cluster-review-record'
import { Folded } from '../parts/folded'
import { LineDiff } from '../policy/policy-diff'
import { changedLinesOf, removalsWithoutLine, withOwnLinesFirst } from './changed-lines'

type ChangeOfFile = ReviewFilesRecord['changes'][number]

type ChangesProps = { readonly changes: readonly ChangeOfFile[] }

const [maxFiles, maxLines] = [10, 12]

export function isOfAccessFile({ path }: ChangeOfFile): boolean {
  return path.split('/').at(-1) === accessFile
}

type AccessLinesProps = ChangesProps & {
  /** The connections that the user has allowed, blocked or removed, the oldest change first. */
  readonly own: readonly ConnectionChange[]
}

/** Shows only the lines that differ, and first those of the user's own changes. */
export function AccessLineChanges({ changes, own }: AccessLinesProps): ReactNode {
  const changed = useMemo(() => changedLinesOf(changes), [changes])
  const lines = useMemo(() => withOwnLinesFirst(changed, own), [changed, own])
  return (
    <>
      {removalsWithoutLine(changed, own).map((title) => (
        <p key={title}>
          You removed <b>{title}</b>. No changed line names it, as is usual for a handwritten rule. The changed policies
          are listed below.
        </p>
      ))}
      <Folded items={lines} limit={maxLines}>
        {(shown, more) => (
          <div className="file-changes access-lines">
            {[...groupBy(shown, ({ path }) => path)].map(([path, ofFile]) => (
              <div key={path}>
                <h3 className="mono">{path}</h3>
                {ofFile.map(({ isAdded, text, at }) => (
                  <div key={at} className={`mono ${isAdded ? 'good' : 'bad'}`}>
                    {isAdded ? '+' : '-'} {text}
                  </div>
                ))}
              </div>
            ))}
            {more}
          </div>
        )}
      </Folded>
    </>
  )
}

export function FileChanges({ changes }: ChangesProps): ReactNode {
  return (
    <Folded items={changes} limit={maxFiles}>
      {(shown, more) => (
        <div className="file-changes">
          {shown.map((change) => (
            <FileChange key={change.path} change={change} />
          ))}
          {more}
        </div>
      )}
    </Folded>
  )
}

/** Shows one changed file. A cluster has thousands of files, so a diff is computed when it is opened. */
function FileChange({ change: { path, before, after } }: { readonly change: ChangeOfFile }): ReactNode {
  const [isOpen, setIsOpen] = useState(false)
  return (
    <details onToggle={({ currentTarget }) => setIsOpen(currentTarget.open)}>
      <summary>
        <span className="mono">{path}</span>
        <span className="tag">{before === null ? 'new' : after === null ? 'deleted' : 'changed'}</span>
      </summary>
      {isOpen && <LineDiff before={before ?? ''} after={after ?? ''} />}
    </details>
  )
}
