/** Checks a parsed ruleset for missing chains, missing sets and jump loops. */
import { getOrAdd } from '#base/get-or-add'
import { detectTerseListing } from './find-terse'
import { addParseFinding, type DraftTable, type NftReference, type ParseState } from './parse-draft'

export function checkReferences(notes: ParseState): void {
  const whole = new Set(notes.tables.values())
  const jumps = [...notes.jumps.filter(({ table }) => whole.has(table)), ...leadsOfMaps(whole)]
  noteMissing(notes, jumps, 'chain')
  const lookups = notes.lookups.filter(({ table }) => whole.has(table))
  noteMissing(notes, lookups, 'set')
  noteLoops(notes, jumps, lookups)
  // Skip this for scripts, which may create their sets first and fill them later.
  if (!notes.signs.has('nft-script')) detectTerseListing(notes, jumps)
}

/** Jumps from a map's elements use `@name` as their source chain. */
function leadsOfMaps(tables: Iterable<DraftTable>): NftReference[] {
  const leads: NftReference[] = []
  for (const table of tables) {
    for (const set of table.sets.values()) {
      for (const { data } of set.elements) {
        if (data === undefined || !('target' in data)) continue
        leads.push({ table, chain: `@${set.name}`, to: data.target, ...(set.line !== undefined && { line: set.line }) })
      }
    }
  }
  return leads
}

/** Reports each name once per table, and at most three names. */
function noteMissing(notes: ParseState, leads: readonly NftReference[], what: 'chain' | 'set'): void {
  const reported = new Set<string>()
  for (const { table, chain, to, line } of leads) {
    const known = what === 'chain' ? table.chains : table.sets
    const key = `${table.family} ${table.name} ${to}`
    if (known.has(to) || reported.has(key)) continue
    reported.add(key)
    if (reported.size > 3) continue
    const message = `${what} ${to}, which ${chain} of table ${table.family} ${table.name} leads to, is not in the listing`
    const hint = 'list the whole table: nft list table …'
    addParseFinding(notes, what === 'chain' ? 'nft.missing-chain' : 'nft.missing-set', {
      message,
      hint,
      ...(line !== undefined && { line }),
    })
  }
  if (reported.size <= 3) return
  const message = `${reported.size - 3} more ${what}s are not in the listing`
  addParseFinding(notes, what === 'chain' ? 'nft.missing-chain' : 'nft.missing-set', { message })
}

type Node = { readonly lead: NftReference; readonly next: Node[]; state: 'new' | 'open' | 'done' }

/** An iterative depth-first search, because chains can nest thousands deep. */
function noteLoops(notes: ParseState, jumps: readonly NftReference[], lookups: readonly NftReference[]): void {
  const nodes = new Map<DraftTable, Map<string, Node>>()
  const nodeOf = (lead: NftReference, name: string): Node => {
    const ofTable = getOrAdd(nodes, lead.table, () => new Map<string, Node>())
    return getOrAdd(ofTable, name, (): Node => ({ lead, next: [], state: 'new' }))
  }
  for (const lead of jumps) nodeOf(lead, lead.chain).next.push(nodeOf(lead, lead.to))
  for (const lead of lookups) nodeOf(lead, lead.chain).next.push(nodeOf(lead, `@${lead.to}`))
  for (const [table, ofTable] of nodes) {
    for (const [name, node] of ofTable) {
      if (node.state !== 'new' || name.startsWith('@') || !leadsBack(node)) continue
      const message = `chain ${name} of table ${table.family} ${table.name} leads to a chain that leads back to itself`
      const { line } = node.lead
      addParseFinding(notes, 'nft.loop', { message, ...(line !== undefined && { line }) })
    }
  }
}

function leadsBack(start: Node): boolean {
  const path: { readonly node: Node; at: number }[] = [{ node: start, at: 0 }]
  start.state = 'open'
  for (let top = path.at(-1); top !== undefined; top = path.at(-1)) {
    const next = top.node.next[top.at++]
    if (next === undefined) {
      top.node.state = 'done'
      path.pop()
    } else if (next.state === 'open') {
      for (const { node } of path) node.state = 'done'
      return true
    } else if (next.state === 'new') {
      next.state = 'open'
      path.push({ node: next, at: 0 })
    }
  }
  return false
}
