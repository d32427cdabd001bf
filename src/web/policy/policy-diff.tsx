/** A line diff from the policies that select the workload now to the draft. */
import { diffLines } from 'diff'
import type { ReactNode } from 'react'
import { parseAllDocuments, stringify } from 'yaml'
import { Notice } from '../parts/states'

export function PolicyDiff({ current, draft }: { readonly current: string | null; readonly draft: string }): ReactNode {
  if (current === null)
    return (
      <div className="diff">
        <Notice>Current policies are unknown. Start the broker with --watch-cluster or --from.</Notice>
      </div>
    )
  const changes = diffLines(normalize(current), normalize(draft)).map((change, position) => ({ ...change, position }))
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: keyboard users must be able to scroll the diff
    <section className="diff" aria-label="Diff" tabIndex={0}>
      <small>
        {current === ''
          ? 'No policy selects this workload now.'
          : '− policies that select this workload now, + the draft. Comments and key order are ignored.'}
      </small>
      {changes.map(({ added, removed, value, position }) => (
        <div key={position} className={`mono ${added ? 'good' : removed ? 'bad' : ''}`}>
          {value.trimEnd().replace(/^/gm, added ? '+ ' : removed ? '- ' : '  ')}
        </div>
      ))}
    </section>
  )
}

function sortPorts(key: unknown, value: unknown): unknown {
  const textOf = (port: unknown): string => stringify(port, { sortMapEntries: true })
  return key === 'ports' && Array.isArray(value) ? value.toSorted((a, b) => textOf(a).localeCompare(textOf(b))) : value
}

function normalize(text: string): string {
  try {
    return parseAllDocuments(text)
      .map((document) => stringify(document.toJS({ reviver: sortPorts }), { sortMapEntries: true }))
      .join('---\n')
  } catch {
    // The editor reports the YAML error.
    return text
  }
}
