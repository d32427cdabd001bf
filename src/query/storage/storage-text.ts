/** Describes the broker's storage, in the same words for `status` and the web UI. */

import { pluralize } from '#base/text'
import type { StorageRecord } from '#wire/storage-record'
import { printBytes } from '../map/traffic-text'

export function printStorage({ state, engine, sizeBytes, freeBytes, daysLeft }: StorageRecord): string {
  const size = sizeBytes === undefined ? 'Size not measured yet' : `${printBytes(sizeBytes)} used`
  if (freeBytes === undefined)
    return `${size}. ${engine === 'postgres' ? 'Monitor the free space on the PostgreSQL server.' : 'The free space is unknown.'}`
  if (state === 'full') return `${size}, and the volume is full. Agents keep their reports until their spools fill.`
  const space = `${size}, ${printBytes(freeBytes)} free`
  if (sizeBytes === undefined) return `${space}.`
  const left = daysLeft === undefined ? 'over a year' : daysLeft === 0 ? 'under a day' : pluralize(daysLeft, 'day')
  return `${space}, ${left} left at the current traffic.`
}

export const storageFix =
  "Enlarge the broker's volume, or lower --flow-retention-days (broker.flowRetentionDays in the chart)."
