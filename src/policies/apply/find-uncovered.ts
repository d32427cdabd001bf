/** Finds a connection between pods that a list of rules lacks. Several rules can share its pods, which `beyond` does not see. */

import type { Labels } from '#objects/model/meta'
import { matchesSelector } from '#objects/model/selector'
import type { AccessPort, SelectedPods } from '#policies/access/access'
import { containsPorts } from '#policies/access/beyond'
import { sharesPorts } from '#policies/access/overlap'
import { portsWithout } from '#policies/access/subtract-access'
import { intersectPods, requirementsOf, subtractPods } from '#policies/access/subtract-pods'

/** The namespaces of both ends are given, so only the labels of the pods count. */
export type PodAccess = Readonly<Record<'client' | 'server', SelectedPods>> & { readonly ports: readonly AccessPort[] }

export type UncoveredCall = Readonly<Record<'client' | 'server', Labels>> & Pick<PodAccess, 'ports'>

/** It tries the pods with the fewest labels. If a rule has those, it continues with what that rule leaves. */
export function findUncovered(access: PodAccess, rules: readonly PodAccess[]): UncoveredCall | undefined {
  const [client, server] = [fewestLabelsOf(access.client), fewestLabelsOf(access.server)]
  const matching = rules.filter(
    (rule) =>
      sharesPorts(rule.ports, access.ports) &&
      matchesSelector(rule.client.pods, client) &&
      matchesSelector(rule.server.pods, server),
  )
  const ports = portsWithout(
    access.ports,
    matching.flatMap((rule) => rule.ports),
  )
  const rule = matching.find((one) => containsPorts(one.ports, access.ports)) ?? matching[0]
  if (rule === undefined || ports.length > 0) return { client, server, ports }
  const others = rules.filter((one) => one !== rule)
  for (const part of subtractPodAccess(access, rule)) {
    const found = findUncovered(part, others)
    if (found !== undefined) return found
  }
  return undefined
}

/** Returns nothing if the two are certain to share no connection. */
export function intersectPodAccess(first: PodAccess, second: PodAccess): readonly PodAccess[] {
  const ports = first.ports.flatMap((port) => second.ports.flatMap((other) => intersectPort(port, other)))
  const client = ports.length === 0 ? undefined : intersectPods(first.client, second.client)
  const server = client && intersectPods(first.server, second.server)
  return client && server ? [{ client, server, ports }] : []
}

/** A name can stand for any number. */
function intersectPort(first: AccessPort, second: AccessPort): readonly AccessPort[] {
  if (first.kind === 'all' || second.kind === 'all') return [first.kind === 'all' ? second : first]
  if (first.protocol !== second.protocol) return []
  if (first.kind === 'named' || second.kind === 'named') return [first.kind === 'named' ? first : second]
  const [from, to] = [Math.max(first.from, second.from), Math.min(first.to, second.to)]
  return from <= to ? [{ ...first, from, to }] : []
}

function subtractPodAccess(whole: PodAccess, hole: PodAccess): readonly PodAccess[] {
  const [client, server] = [intersectPods(whole.client, hole.client), intersectPods(whole.server, hole.server)]
  if (client === undefined || server === undefined) return [whole]
  const ports = portsWithout(whole.ports, hole.ports)
  return [
    ...subtractPods(whole.client, hole.client).map((others) => ({ ...whole, client: others })),
    ...subtractPods(whole.server, hole.server).map((others) => ({ ...whole, client, server: others })),
    ...(ports.length === 0 ? [] : [{ client, server, ports }]),
  ]
}

/** No label can have the value `*`, so it stands for each value that no selector names. */
function fewestLabelsOf({ pods }: SelectedPods): Labels {
  return Object.fromEntries(
    requirementsOf(pods).flatMap(({ key, operator, values: [value = '*'] }) =>
      operator === 'In' || operator === 'Exists' ? [[key, value]] : [],
    ),
  )
}
