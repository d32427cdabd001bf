/** Writes a need as a pattern, which the user can repeat in another cluster, or edit. */

import { parsePrefixOrIp } from '#base/prefix'
import { theInternet } from '#policies/needs/address-ranges'
import type { End, Need, Side, Widening } from '#policies/needs/need'
import { parsePattern } from '#policies/patterns/parse-pattern'
import { isPods, type PatternEnd, type PatternPorts, printPattern } from '#policies/patterns/pattern'
import { ownersOfEnd } from '#policies/patterns/pattern-scope'
import { isEveryNumber, portProtocols } from '#policies/patterns/port-sets'
import type { LabeledPods } from '#policies/record/pod-groups'
import type { PodOwner } from '#policies/record/pod-owners'
import type { PodInventory } from '#policies/record/select-pods'

/**
 * Prints the pattern that allows a need.
 * With `widening`, it is the pattern of the wider rule.
 * `ends` replace those of the need.
 * Undefined if the grammar has no word for an end or the port.
 */
export function patternOfNeed(
  inventory: PodInventory,
  need: Need,
  widening?: Omit<Widening, 'text'>,
  ends: Partial<Record<Side, PatternEnd | undefined>> = {},
): string | undefined {
  const widened: Side = widening?.side ?? (need.source.owner === undefined ? 'source' : 'target')
  const endAt = (side: Side): PatternEnd | undefined =>
    ends[side] ??
    (widening?.peer !== undefined && side === widened ? endOfWidening(widening) : endOfNeed(inventory, need[side]))
  const [client, server, ports] = [endAt('source'), endAt('target'), portsOfNeed(need, widening)]
  if (client === undefined || server === undefined || ports === undefined) return undefined
  if (!isPods(client) && !isPods(server)) return undefined
  const isWhole = widening?.ports !== undefined && isEveryNumber(widening.ports)
  return printPattern({ client, server, ports: isWhole ? { ...ports, ranges: 'any' } : ports })
}

/** No pattern names any client, so these stand for it. Whether a pod gets through also depends on its own egress. */
export const outsideClients = ['nodes', 'api-server', '0.0.0.0/0'].map(
  (text) => parsePattern(`${text} -> *`, 'an offer').client,
)

export function endsOfGroups(groups: Partial<Record<Side, LabeledPods>>): Partial<Record<Side, PatternEnd>> {
  return Object.fromEntries(
    Object.entries(groups).map(([side, { namespace, labels }]) => [side, { kind: 'labels', namespace, labels }]),
  )
}

export function portsOfNeed(
  { protocol: name, port }: Pick<Need, 'protocol' | 'port'>,
  widening?: Omit<Widening, 'text'>,
): PatternPorts | undefined {
  const protocol = portProtocols.find((one) => one === name)
  return protocol && port > 0 ? { protocol, ranges: [widening?.ports ?? { from: port, to: port }] } : undefined
}

/** Returns the pattern end for a workload. It has the kind only if another workload has the same name. */
export function endOfOwner(inventory: PodInventory, { namespace, kind, name, childName }: PodOwner): PatternEnd {
  const end = { kind: 'workload', namespace, name: childName ?? name } as const
  return ownersOfEnd(inventory, end).length > 1 ? { ...end, workloadKind: kind.toLowerCase() } : end
}

function endOfNeed(inventory: PodInventory, { owner, kind, role, title }: End): PatternEnd | undefined {
  // The name of a group has a character that no pattern can have.
  if (owner !== undefined) return /^[\w.-]*[a-z\d]$/i.test(owner.name) ? endOfOwner(inventory, owner) : undefined
  if (kind === 'name') return /^[\w-]+(?:\.[\w-]+)+$/.test(title) ? { kind: 'name', name: title } : undefined
  if (role === 'nodes' || role === 'api-server') return { kind: role }
  const prefix = parsePrefixOrIp(title)
  return prefix && { kind: 'range', prefix }
}

function endOfWidening({ peer }: Omit<Widening, 'text'>): PatternEnd | undefined {
  if (peer === theInternet.peer || peer?.kind === 'world') return { kind: 'internet' }
  if (peer?.kind === 'pods' && peer.expressions.length + Object.keys(peer.namespaceLabels ?? {}).length === 0)
    return { kind: 'labels', namespace: peer.namespace, labels: peer.labels }
  const [block, second] = peer?.kind === 'ranges' ? peer.blocks : []
  return block === undefined || second !== undefined ? undefined : { kind: 'range', prefix: block.cidr }
}
