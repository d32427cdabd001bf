/** The Health view's section on the broker's database: its size, free space and days left. */
import { useQuery } from '@tanstack/react-query'
import type { ReactNode } from 'react'
import { printStorage, storageFix } from '#query/storage/storage-text'
import type { StorageRecord } from '#wire/storage-record'
import { api, bodyOf } from '../api/client'
import { Badge } from '../parts/verdict'

const states = {
  ok: ['good', 'Enough space'],
  low: ['warn', 'Running out of space'],
  full: ['bad', 'Full'],
  unknown: ['plain', 'Free space unknown'],
} as const

export function useStorage(enabled: boolean): StorageRecord | undefined {
  const queryFn = (): Promise<StorageRecord> => bodyOf(api.GET('/api/v1/storage'))
  return useQuery({ queryKey: ['storage'], queryFn, refetchInterval: 30_000, enabled }).data
}

export function needsSpace({ state }: StorageRecord): boolean {
  return state === 'low' || state === 'full'
}

export function Storage({ storage }: { readonly storage: StorageRecord }): ReactNode {
  const [tone, label] = states[storage.state]
  return (
    <section className="box section">
      <header>
        <h2>Storage</h2>
        <Badge tone={tone}>{label}</Badge>
      </header>
      <p>{printStorage(storage)}</p>
      {needsSpace(storage) && <p>{storageFix}</p>}
    </section>
  )
}
