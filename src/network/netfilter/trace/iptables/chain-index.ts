/** Indexes long chains by exact destination address and port, to skip rules that cannot match. */

import { addToGroup } from '#base/group-by'
import type { Ip } from '#base/ip'
import { memoize } from '#base/memoize'
import type { Chain, Rule } from '#network/netfilter/iptables/rule'
import { parseMaskedAddress } from '../hooks/masked-address'
import type { PacketFields } from '../trace-branch'

type ChainIndex = {
  readonly byAddress: ReadonlyMap<string, readonly number[]>
  readonly byPort: ReadonlyMap<string, readonly number[]>
  readonly others: readonly number[]
}

/** Shorter chains are scanned without an index. */
const shortChain = 32

/** The indexes of the rules that might match, in ascending order. */
export function candidateRules(chain: Chain, fields: PacketFields): Iterable<number> {
  if (chain.rules.length < shortChain || fields.redirectedTo !== undefined) return chain.rules.keys()
  const index = indexOf(chain)
  const byAddress = index.byAddress.get(fields.destination.words.join('.')) ?? []
  const byPort =
    fields.destinationPort === undefined
      ? [...index.byPort.values()].flat()
      : (index.byPort.get(String(fields.destinationPort)) ?? [])
  if (byAddress.length + byPort.length === 0) return index.others
  return [...byAddress, ...byPort, ...index.others].sort((a, b) => a - b)
}

/** The rules whose destination is exactly this address, in order. */
export function rulesForAddress(chain: Chain, ip: Ip): readonly Rule[] {
  const numbers = indexOf(chain).byAddress.get(ip.words.join('.')) ?? []
  return numbers.flatMap((number) => chain.rules[number] ?? [])
}

const indexOf = memoize((chain: Chain): ChainIndex => {
  const byAddress = new Map<string, number[]>()
  const byPort = new Map<string, number[]>()
  const others: number[] = []
  for (const [number, rule] of chain.rules.entries()) {
    const address = exactAddress(rule)
    const port = address === undefined ? exactPort(rule) : undefined
    if (address !== undefined) addToGroup(byAddress, address, number)
    else if (port !== undefined) addToGroup(byPort, port, number)
    else others.push(number)
  }
  return { byAddress, byPort, others }
})

function exactAddress(rule: Rule): string | undefined {
  for (const clause of rule.clauses) {
    if (clause.kind !== 'destination' || clause.not) continue
    const prefix = parseMaskedAddress(clause.value)?.prefix
    if (prefix === undefined || prefix.length !== (prefix.ip.family === 'ipv4' ? 32 : 128)) return undefined
    return prefix.ip.words.join('.')
  }
  return undefined
}

function exactPort(rule: Rule): string | undefined {
  for (const clause of rule.clauses) {
    if (clause.kind !== 'match' || !['tcp', 'udp', 'sctp'].includes(clause.name)) continue
    const option = clause.options.find((candidate) => candidate.flag === '--dport')
    const value = option?.values[0]
    return option !== undefined && !option.not && value !== undefined && /^[1-9]\d*$/.test(value) ? value : undefined
  }
  return undefined
}
