/** Detects clauses that parse but that iptables would reject, such as a non-numeric port or an unknown option. */
import { firstDefined } from '#base/first-defined'
import { parseIp } from '#base/ip'
import { parsePortRange } from '#base/port-range'
import { parsePrefix } from '#base/prefix'
import type { Clause, Option } from './rule'

/** The invalid tokens and the reason. */
export type ClauseProblem = { readonly words: readonly string[]; readonly why: string }

const ports = ['--sport', '--dport']

/** The options of each match in iptables 1.8.9. Matches that are not listed accept any option. */
const optionsOf: ReadonlyMap<string, ReadonlySet<string>> = new Map(
  Object.entries({
    tcp: [...ports, '--tcp-flags', '--syn', '--tcp-option'],
    udp: ports,
    sctp: [...ports, '--chunk-types'],
    dccp: [...ports, '--dccp-types', '--dccp-option'],
    multiport: ['--sports', '--dports', '--ports', '--source-ports', '--destination-ports'],
    comment: ['--comment'],
    mark: ['--mark'],
    connmark: ['--mark'],
    state: ['--state'],
    statistic: ['--mode', '--probability', '--every', '--packet'],
    addrtype: ['--src-type', '--dst-type', '--limit-iface-in', '--limit-iface-out'],
    iprange: ['--src-range', '--dst-range'],
    limit: ['--limit', '--limit-burst'],
    icmp: ['--icmp-type'],
    icmp6: ['--icmpv6-type'],
    conntrack: [
      ...['--ctstate', '--ctproto', '--ctstatus', '--ctexpire', '--ctdir'],
      ...['--ctorigsrc', '--ctorigdst', '--ctreplsrc', '--ctrepldst'],
      ...['--ctorigsrcport', '--ctorigdstport', '--ctreplsrcport', '--ctrepldstport'],
    ],
  }).map(([name, flags]) => [name, new Set(flags)]),
)

/** The known names from /etc/protocols. Any other name is invalid, and any number is valid. */
const protocols = new Set(
  (
    'all ip icmp igmp ggp ipencap st tcp egp igp pup udp hmp xns-idp rdp iso-tp4 dccp xtp ddp idpr-cmtp ipv6 ipv6-route ' +
    'ipv6-frag idrp rsvp gre esp ah skip ipv6-icmp icmpv6 icmp6 ipv6-nonxt ipv6-opts rspf vmtp eigrp ospf ax.25 ipip ' +
    'etherip encap pim ipcomp vrrp l2tp isis sctp fc mobility-header ipv6-mh mh udplite mpls-in-ip manet hip shim6 wesp ' +
    'rohc ethernet mptcp'
  ).split(' '),
)

/** Returns the problem of the first invalid clause. */
export function clauseProblem(clauses: readonly Clause[]): ClauseProblem | undefined {
  return firstDefined(clauses, (clause) =>
    clause.kind === 'match' ? doubtOfMatch(clause.name, clause.options) : doubtOfHeader(clause),
  )
}

function doubtOfHeader({ kind, value }: Exclude<Clause, { readonly kind: 'match' }>): ClauseProblem | undefined {
  if (kind === 'protocol') {
    const isNumber = /^\d{1,3}$/.test(value) && Number(value) <= 255
    if (isNumber || protocols.has(value.toLowerCase())) return undefined
    return { words: ['-p', value], why: `"${value}" is not a protocol` }
  }
  if (kind !== 'source' && kind !== 'destination') return undefined
  if (isAddress(value)) return undefined
  return { words: [kind === 'source' ? '-s' : '-d', value], why: `"${value}" is not an address` }
}

function isAddress(text: string): boolean {
  const slash = text.indexOf('/')
  if (parseIp(slash < 0 ? text : text.slice(0, slash)) === undefined) return false
  if (slash < 0) return true
  const length = text.slice(slash + 1)
  return /[.:]/.test(length) ? parseIp(length) !== undefined : parsePrefix(text) !== undefined
}

function doubtOfMatch(name: string, options: readonly Option[]): ClauseProblem | undefined {
  const known = optionsOf.get(name)
  if (known === undefined) return undefined
  for (const { flag, values } of options) {
    if (!known.has(flag)) return { words: [flag, ...values], why: `-m ${name} has no option ${flag}` }
    if (!flag.endsWith('port') && !flag.endsWith('ports')) continue
    const bad = name === 'conntrack' ? undefined : badPort(values)
    if (bad !== undefined) return { words: [flag, ...values], why: `"${bad}" is not a port` }
  }
  return undefined
}

/** iptables-save prints port numbers. A service name would depend on the host's /etc/services. */
function badPort(values: readonly string[]): string | undefined {
  return values[1] ?? (values[0] ?? '').split(',').find((port) => parsePortRange(port) === undefined)
}
