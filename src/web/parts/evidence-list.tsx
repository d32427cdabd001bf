/** Rules, map entries and YAML excerpts that open on demand. */
import type { ReactNode } from 'react'
import type { Evidence } from '#wire/analysis-record'

export function EvidenceList({
  items,
  isOpen = false,
}: {
  readonly items: readonly Evidence[]
  readonly isOpen?: boolean
}): ReactNode {
  return items.map(({ title, text }) =>
    text === '' ? (
      <small key={title}>{title}</small>
    ) : (
      <details key={title + text} className="evidence" open={isOpen}>
        <summary>{title}</summary>
        <pre>{text}</pre>
      </details>
    ),
  )
}
