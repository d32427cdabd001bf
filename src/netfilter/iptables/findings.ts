/** Finding codes of the iptables parsers. */
import type { Finding, FindingTable } from '#base/finding'

export const findingCodes = {
  'ruleset.bad-line': {
    severity: 'error',
    meaning: 'A chain declaration cannot be parsed, so its policy is unknown.',
  },
  'ruleset.bad-rule': {
    severity: 'error',
    meaning:
      'A rule line cannot be parsed, for instance because it was truncated; a verdict that depends on it is unknown.',
  },
  'ruleset.not-applied': {
    severity: 'error',
    meaning: 'A line that deletes, replaces or inserts a rule names a chain or a rule that does not exist.',
  },
  'ruleset.set-twice': { severity: 'warning', meaning: 'An ipset is created twice; the later one is used.' },
  'ruleset.foreign-lines': {
    severity: 'info',
    meaning: 'Lines that are not part of a ruleset, such as a shell prompt, were skipped.',
  },
  'ruleset.cut': {
    severity: 'warning',
    meaning: 'A table has no COMMIT: the dump ends too early, and what its last chains do is unknown.',
  },
  'ruleset.table-twice': {
    severity: 'warning',
    meaning: 'A table of one family and variant is given twice; the later one is used.',
  },
  'ruleset.table-guessed': {
    severity: 'info',
    meaning: 'Rules without a table name (iptables -S) were assigned to a table by their built-in chains.',
  },
  'ruleset.missing-chain': { severity: 'warning', meaning: 'A rule jumps to a chain that the dump does not contain.' },
  'ruleset.bad-set-member': {
    severity: 'warning',
    meaning: 'A member of an ipset cannot be read, or its set was not created before.',
  },
  'ruleset.ipvs-listing': {
    severity: 'info',
    meaning: 'An IPVS table is traced as equivalent DNAT rules. Persistence is not modeled.',
  },
  'ruleset.loop': { severity: 'error', meaning: 'A chain leads back to itself, which the kernel rejects.' },
} as const satisfies FindingTable

export type FindingCode = keyof typeof findingCodes

export function rulesetFinding(
  code: FindingCode,
  told: { readonly message: string; readonly file: string; readonly line: number; readonly hint?: string },
): Finding {
  const { message, file, line, hint } = told
  const finding = { code, severity: findingCodes[code].severity, message, origin: { file, line } }
  return hint === undefined ? finding : { ...finding, hint }
}
