/** The decisions of one lane for every protocol and port, kept once for all lanes that decide alike. */

import { type Direction, type PolicyProtocol, policyProtocols } from '#policy/rules/policy-rule'
import { kubernetesSemantics } from './kubernetes-semantics'
import type { PolicyWorld } from './policy-index'
import { cutPorts, rulesAt } from './port-match'
import type { PortPieces, PortTable } from './port-segments'
import type { Decision } from './result'
import { signLane } from './rules-signature'
import { type LaneEnds, layLane } from './select-rules'
import type { Lane } from './semantics'

export function tableOf(world: PolicyWorld, direction: Direction, ends: LaneEnds): PortTable {
  const { tables, nearTables } = world.memory
  const { subject, peer, nearness } = ends
  if (nearness !== 'apart') {
    const key = `${direction} ${subject.id} ${peer.id} ${nearness}`
    const known = nearTables.get(key)
    if (known !== undefined) return known
    const table = findTable(world, direction, ends)
    nearTables.set(key, table)
    return table
  }
  while (tables[direction].length <= subject.id) tables[direction].push([])
  const row = tables[direction][subject.id] ?? []
  const known = row[peer.id]
  if (known !== undefined) return known
  const table = findTable(world, direction, ends)
  row[peer.id] = table
  return table
}

function findTable(world: PolicyWorld, direction: Direction, ends: LaneEnds): PortTable {
  const { laneText } = world.semantics
  const signature = signLane(world, direction, ends)
  const lane = laneText === undefined ? undefined : layLane(world, direction, ends)
  const text = lane === undefined ? signature : `${signature} | ${laneText?.(lane)}`
  const { tablesByText } = world.memory
  const known = tablesByText.get(text)
  if (known !== undefined) return known
  const laid = lane ?? layLane(world, direction, ends)
  const shared = portsKey(world, laid) ?? text
  const table = tablesByText.get(shared) ?? shareTable(world, buildTable(world, laid))
  tablesByText.set(text, table).set(shared, table)
  return table
}

/** Under plain NetworkPolicy, a table depends only on the ports of the matching rules, so different policies share it. */
function portsKey({ semantics }: PolicyWorld, { policies, matched, nearness, portNames }: Lane): string | undefined {
  const isPlain =
    semantics === kubernetesSemantics &&
    policies.length > 0 &&
    policies.every(({ tier }) => tier === 'normal') &&
    matched.every(({ isCertain }) => isCertain)
  if (!isPlain) return undefined
  return matched.length === 0 ? nearness : JSON.stringify([nearness, matched.map(({ rule }) => rule.ports), portNames])
}

/** Tables that say the same are one, whatever rules made them. */
function shareTable({ memory: { tablesByContent } }: PolicyWorld, protocols: PortTable['protocols']): PortTable {
  const content = policyProtocols
    .map((protocol) => `${protocols[protocol].ends.join()} ${protocols[protocol].decisions.join()}`)
    .join(';')
  const known = tablesByContent.get(content)
  if (known !== undefined) return known
  const table = { id: tablesByContent.size, protocols }
  tablesByContent.set(content, table)
  return table
}

function buildTable({ semantics }: PolicyWorld, lane: Lane): PortTable['protocols'] {
  const piecesOf = (protocol: PolicyProtocol): PortPieces => {
    const starts = cutPorts(lane, protocol, semantics.ownPorts?.(protocol))
    const ends: number[] = []
    const decisions: Decision[] = []
    for (const [index, port] of starts.entries()) {
      const at = { protocol, port }
      const decision = semantics.decide(lane, rulesAt(lane, at), at)
      const end = (starts[index + 1] ?? 65536) - 1
      if (decisions.at(-1) === decision) ends[ends.length - 1] = end
      else {
        ends.push(end)
        decisions.push(decision)
      }
    }
    return { ends: Uint16Array.from(ends), decisions }
  }
  const pieces = Object.fromEntries(policyProtocols.map((protocol) => [protocol, piecesOf(protocol)]))
  return pieces as PortTable['protocols']
}
