/** Compiles an iptables rule's clauses into tests. Each supported match has one entry here. */
import { memoize } from '#base/memoize'
import type { Clause, Option, Rule } from '#network/netfilter/iptables/rule'
import { knownMatch, undecidableMatch } from '../condition'
import type { RuleTest } from '../hooks/match-context'
import { compileHeader } from '../hooks/match-header'
import { compileAddrtype, compileIprange } from '../matches/address'
import { compileConntrack } from '../matches/conntrack'
import { compileIcmp } from '../matches/icmp'
import { compileMark } from '../matches/mark'
import {
  compileIpsecPolicy,
  compileLength,
  compilePhysdev,
  compilePkttype,
  compileRpfilter,
  compileUnspecifiedField,
} from '../matches/packet'
import { compileMultiport, compileProtocolPorts } from '../matches/ports'
import { compileConnlimit, compileLimit, compileRecent } from '../matches/recent-and-limit'
import { compileSet } from '../matches/set'
import { compileOwner, compileSocket } from '../matches/socket'
import { compileStatistic } from '../matches/statistic'

type CompileMatch = (options: readonly Option[]) => RuleTest

const always: CompileMatch = () => () => [knownMatch(true)]
const never: CompileMatch = () => () => [knownMatch(false)]
const open =
  (name: string, usual = false): CompileMatch =>
  (options) =>
    compileUnspecifiedField(name, options, usual)
const ports =
  (name: string): CompileMatch =>
  (options) =>
    compileProtocolPorts(name, options)

const matches: ReadonlyMap<string, CompileMatch> = new Map<string, CompileMatch>([
  ['tcp', ports('tcp')],
  ['udp', ports('udp')],
  ['sctp', ports('sctp')],
  ['dccp', ports('dccp')],
  ['udplite', ports('udplite')],
  ['multiport', compileMultiport],
  ['icmp', (options) => compileIcmp('icmp', options)],
  ['icmp6', (options) => compileIcmp('icmp6', options)],
  ['icmpv6', (options) => compileIcmp('icmp6', options)],
  ['conntrack', compileConntrack],
  ['state', compileConntrack],
  ['mark', (options) => compileMark('mark', options)],
  ['connmark', (options) => compileMark('connmark', options)],
  ['addrtype', compileAddrtype],
  ['iprange', compileIprange],
  ['statistic', compileStatistic],
  ['recent', compileRecent],
  ['limit', (options) => compileLimit('limit', options)],
  ['hashlimit', (options) => compileLimit('hashlimit', options)],
  ['connlimit', compileConnlimit],
  ['set', compileSet],
  ['owner', compileOwner],
  ['socket', compileSocket],
  ['length', compileLength],
  ['pkttype', compilePkttype],
  ['physdev', compilePhysdev],
  ['rpfilter', compileRpfilter],
  ['policy', compileIpsecPolicy],
  ['comment', always],
  ['nfacct', always],
  ['ah', never],
  ['esp', never],
  ['frag', never],
  ['connbytes', open('connbytes')],
  ['connlabel', open('connlabel')],
  ['cgroup', open('cgroup')],
  ['dscp', open('dscp')],
  ['ecn', open('ecn')],
  ['helper', open('helper')],
  ['hl', open('hl')],
  ['mac', open('mac')],
  ['quota', open('quota', true)],
  ['tcpmss', open('tcpmss')],
  ['tos', open('tos')],
  ['ttl', open('ttl')],
])

/** Compiles on first use. The tests are in the order of the clauses. */
export const compiledRuleTests = memoize((rule: Rule): readonly RuleTest[] => rule.clauses.map(compileClause))

function compileClause(clause: Clause): RuleTest {
  if (clause.kind !== 'match') return compileHeader(clause)
  const compile = matches.get(clause.name)
  if (compile !== undefined) return compile(clause.options)
  const text = clause.options
    .map((option) => [option.not ? '!' : '', option.flag, ...option.values].filter((word) => word !== '').join(' '))
    .join(' ')
  return () => [undecidableMatch(`-m ${clause.name} ${text}`.trim())]
}
