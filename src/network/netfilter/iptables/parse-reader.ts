/** The state of the iptables parser, and the functions that add a line to it. */

import type { Finding } from '#base/finding'
import { getOrAdd } from '#base/get-or-add'
import type { Family } from '#base/ip'
import { truncateLine } from '#base/text'
import { type FindingCode, rulesetFinding } from './findings'
import type { Counters, IptablesBackend } from './rule'
import { parseRuleLine, SavedRule } from './saved-rule'
import type { DraftChain, TableDraft } from './table-draft'
import { isKnownTarget } from './targets'
import { unparsableRule } from './unparsable-rule'

export type DumpMarker = 'list-output' | 'nft-text' | 'legacy-present' | 'nft-present'

export type SaveParserState = {
  readonly file: string
  readonly groups: TableDraft[]
  group: TableDraft | undefined
  /** The chain of the previous rule, to which a damaged line probably belongs. */
  latest: DraftChain | undefined
  header: { family?: Family; variant?: IptablesBackend }
  readonly findings: Finding[]
  readonly signs: Set<DumpMarker>
  readonly ignored: { line: number; text: string }[]
  ignoredCount: number
}

export function createReader(file: string): SaveParserState {
  return {
    file,
    groups: [],
    group: undefined,
    latest: undefined,
    header: {},
    findings: [],
    signs: new Set(),
    ignored: [],
    ignoredCount: 0,
  }
}

export function addFinding(
  reader: SaveParserState,
  code: FindingCode,
  details: { readonly line: number; readonly message: string; readonly hint?: string },
): void {
  reader.findings.push(rulesetFinding(code, { ...details, file: reader.file }))
}

export function openTableSection(reader: SaveParserState, table: string | undefined, line: number): TableDraft {
  const group: TableDraft = {
    table,
    family: reader.header.family,
    variant: reader.header.variant,
    line,
    chains: new Map(),
    isCommitted: false,
  }
  reader.groups.push(group)
  reader.latest = undefined
  reader.group = group
  return group
}

export function getOrCreateChain(reader: SaveParserState, name: string, line: number): DraftChain {
  const group = reader.group ?? openTableSection(reader, undefined, line)
  return getOrAdd(group.chains, name, () => ({ name, line, rules: [], jumps: [] }))
}

const hint = 'save the dump again; a verdict that depends on this rule is unknown'

/** `text` is `-A CHAIN …`. An unparsable rule is kept in its chain with an unknown effect. */
export function appendRule(reader: SaveParserState, place: { text: string; line: number; counters?: Counters }): void {
  const { text, line } = place
  const { chain: name, parse } = parseRuleLine(text)
  if (name === undefined || name === '') {
    skipLine(reader, text, line)
    return
  }
  const chain = getOrCreateChain(reader, name, line)
  reader.latest = chain
  if (parse.kind === 'bad') {
    addFinding(reader, 'ruleset.bad-rule', {
      line,
      hint,
      message: `rule not read, because ${parse.why}: ${truncateLine(text)}`,
    })
    chain.rules.push(unparsableRule(line, text))
    return
  }
  if (parse.doubt !== undefined) {
    const message = `rule has an unknown effect, because ${parse.doubt}: ${truncateLine(text)}`
    addFinding(reader, 'ruleset.bad-rule', { line, hint, message })
  }
  const rule = new SavedRule({ chain: name, parse, text, line, counters: place.counters ?? parse.counters })
  // Mark the rule's effect as unknown if the part that cannot be parsed may be its target, or the rest of a port number.
  chain.rules.push(
    parse.doubt !== undefined && (rule.target === undefined || /ports? \S+ [^-!]/.test(text))
      ? unparsableRule(line, text)
      : rule,
  )
  if (rule.target !== undefined && !isKnownTarget(rule.target)) chain.jumps.push({ target: rule.target, rule })
}

/** Inside a table, a line with a target is treated as a damaged rule of the previous rule's chain. */
export function skipLine(reader: SaveParserState, text: string, line: number): void {
  const { group, latest } = reader
  if (group?.table === undefined || !/(^|\s)-[jg] \S|:[A-Z]+ (?:ACCEPT|DROP)/.test(text)) {
    ignoreLine(reader, text, line)
    return
  }
  addFinding(reader, 'ruleset.bad-rule', {
    line,
    hint,
    message: `incomplete rule: ${truncateLine(text)}`,
  })
  // A wrapped line continues the previous rule, unless that rule introduced its chain: the break can then be inside the
  // chain's name.
  const chain =
    latest !== undefined && latest.rules.at(-1)?.line !== latest.line
      ? latest
      : getOrCreateChain(reader, '(unreadable)', line)
  chain.rules.push(unparsableRule(line, text))
}

export function ignoreLine(reader: SaveParserState, text: string, line: number): void {
  reader.ignoredCount++
  if (reader.ignored.length < 3) reader.ignored.push({ line, text })
}
