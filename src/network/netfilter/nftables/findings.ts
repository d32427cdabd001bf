/** Finding codes of the nftables parsers and renderer. */
import type { Finding, FindingTable } from '#base/finding'
import { locationOf, type Meta } from '#objects/model/meta'

export const nftablesFindings = {
  'nftables.address-shared': {
    severity: 'warning',
    meaning: 'Two Service ports have an address, protocol and port in common. kube-proxy keeps an arbitrary one.',
    fix: 'Give one of the Services another address or port.',
  },
  'nftables.no-node-port-address': {
    severity: 'warning',
    meaning:
      'No address serves NodePorts: the node IPs are unknown, or nodePortAddresses selects only loopback, which nftables mode does not support.',
    fix: 'Add the Node to the input, or set nodePortAddresses to a range that the node has.',
  },
  'nft.bad-rule': {
    severity: 'error',
    meaning: 'A rule of an nftables listing cannot be read, for instance because it was truncated; it is skipped.',
    fix: 'Save the complete rules again with nft list ruleset.',
  },
  'nft.bad-line': {
    severity: 'error',
    meaning:
      'A line of an nftables listing, in the header of a table, chain, set or object, cannot be read; it is skipped.',
    fix: 'Save the complete rules again with nft list ruleset.',
  },
  'nft.bad-element': {
    severity: 'error',
    meaning: 'An element of an nftables set or map cannot be read; it is skipped.',
    fix: 'Save the complete rules again with nft list ruleset.',
  },
  'nft.bad-json': {
    severity: 'error',
    meaning: 'The text is not what `nft -j list ruleset` prints; the file or the object is skipped.',
    fix: 'Save the rules with nft -j list ruleset.',
  },
  'nft.unknown-object': {
    severity: 'warning',
    meaning: 'A table contains an object of a kind that Portolan does not support; it is skipped.',
    fix: 'Check by hand whether the object affects the packet.',
  },
  'nft.cut': {
    severity: 'warning',
    meaning: 'An nftables listing ends before its braces close.',
    fix: 'Save the complete rules again with nft list ruleset.',
  },
  'nft.terse': {
    severity: 'warning',
    meaning:
      'An nftables listing appears to omit set and map elements, as nft -t does, so some chains look unreachable.',
    fix: 'Save the rules with nft list ruleset, without -t.',
  },
  'nft.cut-json': {
    severity: 'warning',
    meaning:
      'The JSON of an nftables listing ends before its brackets close. Chains come before their rules, so a chain can wrongly look empty.',
    fix: 'Save the complete rules again with nft list ruleset.',
  },
  'nft.table-twice': {
    severity: 'warning',
    meaning: 'An nftables table is listed twice; the later listing is used.',
    fix: 'Remove the older listing.',
  },
  'nft.foreign-lines': {
    severity: 'info',
    meaning: 'Lines that are not part of an nftables listing, such as a shell prompt, were skipped.',
    fix: 'No action is needed.',
  },
  'nft.include': {
    severity: 'warning',
    meaning: 'An nft script includes another file, whose rules are not known.',
    fix: 'Save the loaded rules with nft list ruleset instead of the script.',
  },
  'nft.iptables-nft': {
    severity: 'info',
    meaning: 'iptables-nft wrote a table: nft shows some of its matches and targets by name only, and no comments.',
    fix: 'Also pass the output of iptables-save.',
  },
  'nft.missing-chain': {
    severity: 'warning',
    meaning: 'A chain or map leads to a chain that the listing does not contain.',
    fix: 'Save the complete rules again with nft list ruleset.',
  },
  'nft.missing-set': {
    severity: 'warning',
    meaning: 'A rule references a set or map that the listing does not contain.',
    fix: 'Save the complete rules again with nft list ruleset.',
  },
  'nft.loop': {
    severity: 'error',
    meaning: 'An nftables chain leads back to itself, which the kernel rejects.',
    fix: 'Remove one of the jumps that form the loop.',
  },
} as const satisfies FindingTable

export type FindingCode = keyof typeof nftablesFindings

export function nftFindingOnObject(meta: Meta, code: FindingCode, message: string): Finding {
  return { code, severity: nftablesFindings[code].severity, message, ...locationOf(meta) }
}

/** A finding about a line of a listing, or about one entry of its JSON. */
export function nftFinding(
  code: FindingCode,
  details: {
    readonly message: string
    readonly file: string
    readonly line?: number
    readonly index?: string
    readonly hint?: string
  },
): Finding {
  const { message, file, line, index, hint } = details
  const origin = { file, ...(line !== undefined && { line }), ...(index !== undefined && { index }) }
  const finding = { code, severity: nftablesFindings[code].severity, message, origin }
  return hint === undefined ? finding : { ...finding, hint }
}
