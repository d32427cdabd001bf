/** A flow can name only the pod that it reached. Its client needs every backend of the Service in front of that pod. */

import { groupBy } from '#base/group-by'
import { memoize } from '#base/memoize'
import type { DirectoryIndex, KnownService, KnownServicePort } from '#flows/directory'
import { labelsMatchSelector } from '#objects/model/meta'
import { resolvePort } from '#objects/model/pod'
import { isPing } from '#policies/access/access'
import type { PodOwner } from '#policies/record/pod-owners'
import { ownersMatching, type PodInventory, selectionOf } from '#policies/record/select-pods'
import type { DeclaredEnd } from '#policies/rules/declared-rules'
import { declaredPlaces } from './declared-needs'
import { addNeed, type End, hasOnlyFailed, type NeedDraft } from './need'
import { type NeedSources, serviceBundle } from './recorded-needs'

export function addServiceNeeds(needs: Map<string, NeedDraft>, sources: NeedSources): void {
  const { inventory } = sources
  for (const need of [...needs.values()]) {
    const { source, target, protocol, facts } = need
    const use = need.uses.find(({ isProbe }) => !isProbe)
    if (use === undefined || !target.owner || source.kind === 'public' || hasOnlyFailed(need) || isPing(need)) continue
    if (need.uses.some(({ pair }) => pair.target.via !== undefined)) continue
    const front = narrowestService(inventory, need, target.owner)
    if (front === undefined) need.hasNoService = true
    // Replicas call each other directly.
    if (front === undefined || isBackendOf(front, source)) continue
    const { namespace, name } = front.service
    const service: DeclaredEnd = { kind: 'service', service: `${namespace}/${name}`, port: front.port }
    if (front.isLasting) need.service = service
    if (front.backends.every((owner) => owner === target.owner)) continue
    const group = serviceBundle(need, `${namespace}/svc/${name}`)
    for (const { end, endpoint, port } of declaredPlaces(sources, service, use.pair)) {
      if (end.owner === undefined) continue
      const other = addNeed(needs, { source, target: end, protocol, port })
      other.bundle ??= group
      if (other.uses.length > 0) continue
      const { via: _, ...backend } = sources.revisions.current(endpoint)
      for (const own of need.uses)
        if (!own.isProbe) other.uses.push({ ...own, pair: { ...own.pair, target: backend, port } })
      other.facts.push(...facts)
      other.lastSeen = need.lastSeen
      other.service = service
      other.standIn = need
    }
  }
}

/** `isLasting` is false if the Service selects only some pods of the workload, such as its leader. */
type Front = {
  readonly service: KnownService
  readonly port: number
  readonly backends: readonly PodOwner[]
  readonly isLasting: boolean
}

function isBackendOf({ backends }: Front, { owner }: End): boolean {
  return owner !== undefined && backends.includes(owner)
}

/** Returns the Service with the fewest backends that leads to the need's server. Only that one is certain to be needed. */
function narrowestService(inventory: PodInventory, need: NeedDraft, owner: PodOwner): Front | undefined {
  const labelSets = [...owner.labelSets.values()]
  const selecting = liveServicesOf(inventory.index, owner.namespace).filter(
    ({ selector }) => selector !== null && labelSets.some((labels) => labelsMatchSelector(selector, labels)),
  )
  const fronts = selecting.flatMap((service): readonly Front[] => {
    const selector = service.selector ?? {}
    const port = service.ports.find((one) => leadsToPort(one, need))?.port
    if (port === undefined) return []
    const matching = ownersMatching(inventory, owner.namespace, { matchLabels: selector, matchExpressions: [] })
    const backends = matching.filter(({ running }) => running.size > 0)
    const own = selectionOf(inventory, owner)?.selector.matchLabels ?? {}
    return [{ service, port, backends, isLasting: labelsMatchSelector(selector, own) }]
  })
  return fronts.sort((a, b) => a.backends.length - b.backends.length)[0]
}

function leadsToPort({ protocol, targetPort }: KnownServicePort, need: NeedDraft): boolean {
  if (protocol !== need.protocol) return false
  return need.uses.some(({ pair: { target } }) => {
    return target.endpoint.kind === 'pod' && resolvePort(target.endpoint.pod, targetPort) === need.port
  })
}

const servicesByNamespace = memoize(({ services }: DirectoryIndex) =>
  groupBy(
    services.filter(({ deletedAt, selector }) => deletedAt === null && Object.keys(selector ?? {}).length > 0),
    ({ namespace }) => namespace,
  ),
)

/** The Services of a namespace that exist and select pods. */
export function liveServicesOf(index: DirectoryIndex, namespace: string): readonly KnownService[] {
  return servicesByNamespace(index).get(namespace) ?? []
}
