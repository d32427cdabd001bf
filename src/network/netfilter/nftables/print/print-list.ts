/** A ruleset as `nft list ruleset` (1.0.6) prints it; of one table, as `nft list table` does. */

import type { Ruleset } from '../ruleset'
import { printTable } from './print-table'

export function printList({ tables }: Ruleset): string {
  return Array.from(tables.values(), (table) => printTable(table, {})).join('')
}
