/** The state of a partly parsed nftables ruleset. */

import type { Finding } from '#base/finding'
import { getOrAdd } from '#base/get-or-add'
import type { Element } from '../expression'
import { type FindingCode, nftFinding } from '../findings'
import {
  type BaseChain,
  type Flowtable,
  type NamedObject,
  type NamedSet,
  type Ruleset,
  type TableFamily,
  tableKey,
} from '../ruleset'
import type { Rule } from '../statement'

/** Other formats or features found in the text. */
export type NftFormatHint = 'iptables-nft' | 'iptables-save-text' | 'nft-json' | 'nft-script'

export type ParsedNftRuleset = {
  readonly ruleset: Ruleset
  readonly findings: readonly Finding[]
  readonly signs: ReadonlySet<NftFormatHint>
}

export type DraftChain = {
  readonly name: string
  line?: number
  handle?: number
  comment?: string
  base?: BaseChain
  rules: Rule[]
}

export type DraftSet = NamedSet & { elements: Element[] }

export type DraftTable = {
  readonly family: TableFamily
  readonly name: string
  line?: number
  handle?: number
  comment?: string
  flags: readonly string[]
  objects: NamedObject[]
  readonly sets: Map<string, DraftSet>
  readonly flowtables: Map<string, Flowtable>
  readonly chains: Map<string, DraftChain>
}

/** A reference to a chain or set, which is checked after parsing. */
export type NftReference = {
  readonly table: DraftTable
  readonly chain: string
  readonly to: string
  readonly line?: number
}

export type ParseState = {
  readonly file: string
  readonly tables: Map<string, DraftTable>
  readonly findings: Finding[]
  readonly signs: Set<NftFormatHint>
  /** References to chains and to sets. */
  readonly jumps: NftReference[]
  readonly lookups: NftReference[]
  /** Tables that nft's warning attributes to iptables-nft. */
  readonly managed: Set<string>
}

export function createParseState(file: string): ParseState {
  return {
    file,
    tables: new Map(),
    findings: [],
    signs: new Set(),
    jumps: [],
    lookups: [],
    managed: new Set(),
  }
}

export function createTable(family: TableFamily, name: string): DraftTable {
  return {
    family,
    name,
    flags: [],
    objects: [],
    sets: new Map(),
    flowtables: new Map(),
    chains: new Map(),
  }
}

export function getOrCreateTable(notes: ParseState, family: TableFamily, name: string): DraftTable {
  const key = tableKey({ family, name })
  return getOrAdd(notes.tables, key, () => createTable(family, name))
}

export function getOrCreateChain(table: DraftTable, name: string): DraftChain {
  return getOrAdd(table.chains, name, () => ({ name, rules: [] }))
}

export function addParseFinding(
  notes: ParseState,
  code: FindingCode,
  details: { readonly message: string; readonly line?: number; readonly index?: string; readonly hint?: string },
): void {
  notes.findings.push(nftFinding(code, { ...details, file: notes.file }))
}
