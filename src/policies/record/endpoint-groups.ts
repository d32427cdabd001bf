/** Assigns a number to each group of pods that rules cannot distinguish: those of one workload with the same labels. */

import { getOrAdd } from '#base/get-or-add'
import type { LocalEndpoint, PeerEndpoint } from '#flows/intern-endpoints'
import type { Labels } from '#flows/ip-owner'

/** `own` and `peers` cache the numbers by the id of an endpoint. */
export type EndpointGroups = {
  readonly numbers: Map<string, number>
  readonly own: number[]
  readonly peers: number[]
}

export function createEndpointGroups(): EndpointGroups {
  return { numbers: new Map(), own: [], peers: [] }
}

export function groupOfOwn({ numbers, own: known }: EndpointGroups, own: LocalEndpoint): number {
  const found = known[own.id]
  if (found !== undefined) return found
  const { id, labels, isHostNetwork } = own
  const isSelected = labels !== null && Object.keys(labels).length > 0 && !isHostNetwork
  const number = numberOf(numbers, isSelected ? podText({ ...own, labels }) : `own ${id}`)
  known[id] = number
  return number
}

export function groupOfPeer({ numbers, peers: known }: EndpointGroups, { id, identity }: PeerEndpoint): number {
  const found = known[id]
  if (found !== undefined) return found
  const number = numberOf(numbers, identity.kind === 'pod' ? podText(identity) : `peer ${id}`)
  known[id] = number
  return number
}

type GroupedPod = Pick<LocalEndpoint, 'namespace' | 'workload' | 'name'> & {
  readonly labels: Labels
  readonly cluster?: string
}

function podText({ namespace, workload, name, labels, cluster }: GroupedPod): string {
  return JSON.stringify([namespace, workload?.kind ?? '', workload?.name ?? name, Object.entries(labels), cluster])
}

function numberOf(numbers: Map<string, number>, text: string): number {
  return getOrAdd(numbers, text, () => numbers.size)
}
