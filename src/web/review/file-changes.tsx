/** The changed lines of the access files, and the diff of each other file that the decisions change. */
import { diffLines } from 'diff'
import { type ReactNode, useMemo, useState } from 'react'
import { accessFile } from '#policies/access/access-line'
import type { ReviewFilesRecord } from '#wire/cluster-review-record'
import { Folded } from '../parts/folded'
import { LineDiff } from '../policy/policy-diff'

type ChangeOfFile = ReviewFilesRecord['changes'][number]

type ChangesProps = { readonly changes: readonly ChangeOfFile[] }

const [maxFiles, maxLines] = [10, 12]

export function isOfAccessFile({ path }: ChangeOfFile): boolean {
  return path.split('/').at(-1) === accessFile
}

type ChangedLine = { readonly path: string; readonly isAdded: boolean; readonly text: string; readonly at: number }

/** Shows only the lines that differ. A change of a few lines comes before a whole new file. */
export function AccessLineChanges({ changes }: ChangesProps): ReactNode {
  const lines = useMemo(
    () => changes.toSorted((a, b) => Number(a.before === null) - Number(b.before === null)).flatMap(changedLinesOf),
    [changes],
  )
  return (
    <Folded items={lines} limit={maxLines}>
      {(shown, more) => (
        <div className="file-changes access-lines">
          {shown.map(({ path, isAdded, text, at }, position) => (
            <div key={`${path} ${at}`}>
              {shown[position - 1]?.path !== path && <h3 className="mono">{path}</h3>}
              <div className={`mono ${isAdded ? 'good' : 'bad'}`}>
                {isAdded ? '+' : '-'} {text}
              </div>
            </div>
          ))}
          {more}
        </div>
      )}
    </Folded>
  )
}

function changedLinesOf({ path, before, after }: ChangeOfFile): readonly ChangedLine[] {
  return diffLines(before ?? '', after ?? '')
    .filter(({ added, removed }) => added || removed)
    .flatMap(({ added, value }) => value.split('\n').map((text) => ({ path, isAdded: added, text })))
    .filter(({ text }) => text.trim() !== '')
    .map((line, at) => ({ ...line, at }))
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
