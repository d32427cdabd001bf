/** Parses `iptables -L -n -v`. Text that cannot be converted becomes a match with an unknown result. */
import { nullPrototypeTable } from '#base/lookup-table'
import { isShellLine } from '#base/shell-line'
import { builtinChains, type Chain, type Clause, type Rule, type Ruleset, type Table } from './rule'
import { parseRuleLine } from './saved-rule'

export type ParsedListing = { readonly rulesets: readonly Ruleset[] } | { readonly problem: string }

type OpenChain = Chain & { readonly rules: Rule[] }

const hookOrder = ['PREROUTING', 'INPUT', 'FORWARD', 'OUTPUT', 'POSTROUTING']

/** Matches a rule row: optional rule number, counters, target, protocol, fragment flag, interfaces, addresses and match text. */
const ruleRow =
  /^(?:\d+ )??\d+[KMGT]? \d+[KMGT]? (?:(?!\d+ )(\S+) )??(!?[a-z\d][\w-]*) (?:(--|-f|!f) )?(\S+) (\S+) (!?[\da-f]*[.:][\da-f.:/]+) (!?[\da-f]*[.:][\da-f.:/]+)(?: (.*))?$/

export function isVerboseListing(text: string): boolean {
  return /^(?:num)? {0,20}pkts +bytes +target +prot/m.test(text)
}

export function parseListing(text: string): ParsedListing {
  const groups: OpenChain[][] = []
  const families = new Set<Ruleset['family']>()
  for (const [index, raw] of text.split('\n').entries()) {
    const line = index + 1
    const row = raw.trim().replaceAll(/\s+/g, ' ')
    const [, name, policy] = /^Chain (\S+) \((?:policy (\w+)|\d+ references)/.exec(row) ?? []
    const previous = groups.at(-1)?.at(-1)
    if (name !== undefined) {
      if (
        previous === undefined ||
        (policy !== undefined &&
          (previous.policy === undefined || hookOrder.indexOf(name) <= hookOrder.indexOf(previous.name)))
      )
        groups.push([])
      groups.at(-1)?.push({ name, line, rules: [], ...(policy !== undefined && { policy }) })
    } else if (previous !== undefined && !/^(?:$|#|(?:num )?pkts )/.test(row) && !isShellLine(row)) {
      const cells = ruleRow.exec(row)
      const rule = cells === null ? undefined : convertRule(cells)
      if (rule === undefined) return { problem: `line ${line} is not a rule with numeric addresses` }
      families.add(cells?.[6]?.includes(':') ? 'ipv6' : 'ipv4')
      previous.rules.push({ ...rule, line, text: row })
    }
  }
  const tables = new Map<string, Table>()
  for (const chains of groups) {
    // The listing does not name its table, but the built-in chains identify it.
    const hooks = chains.flatMap(({ name, policy }) => (policy === undefined ? [] : name)).join()
    const name = ['filter', 'nat', 'mangle', 'raw'].find((one) => builtinChains[one]?.join() === hooks)
    if (name === undefined || tables.has(name))
      return { problem: `the table at line ${chains[0]?.line} is incomplete or repeated` }
    tables.set(name, { name, chains: new Map(chains.map((chain) => [chain.name, chain])) })
  }
  const [family = 'ipv4', other] = families
  return other === undefined ? { rulesets: [{ family, tables }] } : { problem: 'it mixes IPv4 and IPv6' }
}

const protocolNames: Readonly<Record<string, string>> = nullPrototypeTable({
  1: 'icmp',
  6: 'tcp',
  17: 'udp',
  58: 'ipv6-icmp',
  132: 'sctp',
})

function convertRule([
  ,
  target,
  protocol = '',
  fragment,
  input,
  output,
  source,
  destination,
  details = '',
]: RegExpExecArray): Rule | undefined {
  const header = Object.entries({
    s: source,
    d: destination,
    i: input,
    o: output,
    p: protocol.replace(/^(!?)(\d+)$/, (_, not, number) => not + (protocolNames[number] ?? number)),
  })
    .filter(([, value = '']) => !['*', '0', 'all', '0.0.0.0/0', '::/0'].includes(value))
    .map(([flag, value = '']) => (value.startsWith('!') ? `! -${flag} ${value.slice(1)}` : `-${flag} ${value}`))
  if (fragment === '-f' || fragment === '!f') header.push(fragment.replace('!', '! -'))
  const comments = [...details.matchAll(commentPattern)].map(([, text = '']) =>
    opaqueMatch('comment', '--comment', text),
  )
  let rest = details.replaceAll(commentPattern, '').replace('[goto]', '').trim()
  const targetForm = targetForms.find(([name, pattern]) => name === target && pattern.test(rest))
  const options =
    targetForm === undefined ? '' : (targetForm[1].exec(rest)?.[0].replace(targetForm[1], targetForm[2]) ?? '')
  if (targetForm !== undefined) rest = rest.replace(targetForm[1], '').trim()
  const matches = convertMatches(rest)
  const jump = target === undefined ? '' : `${details.startsWith('[goto]') ? '-g' : '-j'} ${target} ${options}`
  const parse = (action: string): ReturnType<typeof parseRuleLine>['parse'] =>
    parseRuleLine(['-A X', ...header, ...matches.words, action].join(' ').trim()).parse
  // Do not guess a target's missing options. Jump to a chain that does not exist instead, which makes the verdict unknown.
  const lacksOptions = targetForm === undefined && needsOptions.test(target ?? '')
  const parsed = parse(lacksOptions ? `-j ${target}(options)` : jump)
  if (parsed.kind !== 'rule') return undefined
  const unknown = matches.rest === '' || lacksOptions ? [] : [opaqueMatch('unparsed', '--text', matches.rest)]
  return {
    clauses: [...parsed.clauses, ...comments, ...unknown],
    ...(parsed.action !== undefined && { action: parsed.action }),
  }
}

const commentPattern = /\/\* (.{0,256}?) \*\//g
const needsOptions = /^(?:[DS]NAT|NETMAP|(?:CONN)?MARK|TPROXY|CT|SET|TCPMSS)$/

function opaqueMatch(name: string, flag: string, value: string): Clause {
  return { kind: 'match', name, options: [{ flag, not: false, values: [value] }] }
}

const targetForms: readonly (readonly [string, RegExp, string])[] = [
  ['REJECT', /reject-with (\S+)$/, '--reject-with $1'],
  ['DNAT', /to:(\S+)(?: random| persistent)*$/, '--to-destination $1'],
  ['SNAT', /to:(\S+)(?: random(?:-fully)?| persistent)*$/, '--to-source $1'],
  ['MASQUERADE', /random(?:-fully)?$/, '--$&'],
  ['REDIRECT', /redir ports (\S+)$/, '--to-ports $1'],
  ['MARK', /MARK (or|xor|and|set) (\S+)$/, '--$1-mark $2'],
  ['MARK', /MARK xset (\S+)$/, '--set-xmark $1'],
  ['CT', /(?:CT notrack|NOTRACK)$/, '--notrack'],
  ['LOG', /LOG flags .*/, ''],
]

const matchForms: readonly (readonly [RegExp, string])[] = [
  [/^(tcp|udp|sctp) spts?:(!?)([\d:]+) dpts?:(!?)([\d:]+)/, '-m $1 $2 --sport $3 $4 --dport $5'],
  [/^(tcp|udp|sctp) ([sd])pts?:(!?)([\d:]+)/, '-m $1 $3 --$2port $4'],
  [/^(tcp|udp|sctp)(?= |$)/, '-m $1'],
  [/^multiport ([sd]?ports) (!?) ?([\d,:]+)/, '-m multiport $2 --$1 $3'],
  [/^(!?) ?(?:ct)?state ([A-Z,]+)/, '-m conntrack $1 --ctstate $2'],
  [/^(mark|connmark) match (!?) ?(\S+)/, '-m $1 $2 --mark $3'],
  [/^ADDRTYPE match (src|dst)-type (!?)([A-Z,]+)(?![A-Z,]| limit-)/, '-m addrtype $2 --$1-type $3'],
  [/^statistic mode random probability ([\d.]+)/, '-m statistic --mode random --probability $1'],
  [/^(!?) ?match-set (\S+) ([a-z,]+)/, '-m set $1 --match-set $2 $3'],
  [/^icmp ?type 255/, ''],
  [/^icmp ?type (\d+)/, '-m icmp --icmp-type $1'],
  [/^nfacct-name \S+/, ''],
  [/^recent: SET name: (\S+) side: source mask: (\S+)/, '-m recent --set --name $1 --mask $2 --rsource'],
  [
    /^recent: CHECK seconds: (\d+) reap name: (\S+) side: source mask: (\S+)/,
    '-m recent --rcheck --seconds $1 --reap --name $2 --mask $3 --rsource',
  ],
]

function convertMatches(details: string): { readonly words: readonly string[]; readonly rest: string } {
  const words: string[] = []
  for (let rest = details; ;) {
    const [pattern, replacement = ''] = matchForms.find(([form]) => form.test(rest)) ?? []
    const text = pattern?.exec(rest)?.[0]
    if (pattern === undefined || text === undefined) return { words, rest }
    words.push(text.replace(pattern, replacement))
    rest = rest.slice(text.length).trim()
  }
}
