/** Compares the draft with the policies that select the workload now: who gains or loses access, then a line diff. */

import { useQuery } from '@tanstack/react-query'
import { diffLines } from 'diff'
import type { ReactNode } from 'react'
import { parseAllDocuments, stringify } from 'yaml'
import { shortNamesAmong } from '#base/short-names'
import { joinWithLimit } from '#base/text'
import { api, bodyOf } from '../api/client'
import { useTargets } from '../api/use-server'
import { Notice } from '../parts/states'

type Props = { readonly target: string; readonly current: string | null; readonly draft: string }

const effects = {
  gains: { title: 'Newly allowed', tone: 'warn' },
  loses: { title: 'No longer allowed', tone: 'bad' },
  unknown: { title: 'Unknown', tone: 'plain' },
} as const

function AccessChanges({ target, draft }: Omit<Props, 'current'>): ReactNode {
  const { data, error } = useQuery({
    queryKey: ['access', target, draft],
    queryFn: () => bodyOf(api.POST('/api/v1/builder/access', { params: { query: { target } }, body: { yaml: draft } })),
  })
  const nameOf = shortNamesAmong(useTargets().data?.workloads ?? [])
  return (
    <section className="access" aria-label="Access changes">
      {error && <Notice>{error.message}</Notice>}
      {data?.items.length === 0 && <p>No known peer gains or loses access.</p>}
      {data?.items.map(({ change, direction, ports, peers }) => (
        <p key={`${change} ${direction} ${ports}`}>
          <span className={`badge ${effects[change].tone}`}>{effects[change].title}</span>{' '}
          {direction === 'ingress' ? 'from' : 'to'} {joinWithLimit(peers.map(nameOf), 5)} on {ports}
        </p>
      ))}
    </section>
  )
}

export function PolicyDiff({ target, current, draft }: Props): ReactNode {
  if (current === null)
    return (
      <div className="diff">
        <Notice>Current policies are unknown. Start the broker with --watch-cluster or --from.</Notice>
      </div>
    )
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: keyboard users must be able to scroll the diff
    <section className="diff" aria-label="Diff" tabIndex={0}>
      <AccessChanges target={target} draft={draft} />
      <small>
        {current === ''
          ? 'No policy selects this workload now.'
          : '− policies that select this workload now, + the draft. Comments and key order are ignored.'}
      </small>
      <LineDiff before={normalize(current)} after={normalize(draft)} />
    </section>
  )
}

export function LineDiff({ before, after }: { readonly before: string; readonly after: string }): ReactNode {
  const changes = diffLines(before, after).map((change, position) => ({ ...change, position }))
  return changes.map(({ added, removed, value, position }) => (
    <div key={position} className={`mono ${added ? 'good' : removed ? 'bad' : ''}`}>
      {value.trimEnd().replace(/^/gm, added ? '+ ' : removed ? '- ' : '  ')}
    </div>
  ))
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
    // Return invalid YAML unchanged, because the editor reports the error.
    return text
  }
}
