/** Describes a cluster in the terms of an access file: its platform and its addresses. */

import { canAllowNames } from '#diagnosis/context/platform/plugin-view'
import { meshOf } from '#network/istio/enrollment'
import type { AccessEnd } from '#policies/access/access'
import { podsIn, rangeEnds } from '#policies/access/access'
import { distinctEnds } from '#policies/access/access-text'
import { isRunningCluster, showsPlatform, storedPlatformOf } from '#policies/assessment/cluster-platform'
import type { Assessed } from '#policies/assessment/namespace-view'
import { targetOfView } from '#policies/assessment/target-of-view'
import type { PlatformLine } from '#policies/store/lines/platform-line'
import type { NamespaceLines } from '#policies/store/permits'
import { factsOfDns } from '#policies/store/platform'
import { permitsForDns } from './permits-of-rules'
import { platformOfRules } from './platform-of-rules'
import { storedLinesOf } from './stored-lines'

/** Only a command that has read the cluster updates the platform. */
export function platformLineOf(view: Assessed, lines?: NamespaceLines): PlatformLine {
  const stored = storedPlatformOf(view)
  if (stored !== undefined && !showsPlatform(view)) return stored
  const { context, namespace } = view
  const { platform, kind } = targetOfView(view)
  const queries = permitsForDns(view, podsIn(namespace), factsOfDns(namespace))
  const mesh = meshOf(context.cluster)
  return {
    ...platform,
    ...(!isRunningCluster(view) && platformOfRules(view, lines ?? storedLinesOf(view))),
    kind: stored?.kind ?? kind,
    allowsNames: canAllowNames(context),
    dns: { servers: distinctEnds(queries.map(({ server }) => server)), ports: queries.flatMap(({ ports }) => ports) },
    ...addressesOfCluster(view),
    hasMesh: mesh !== undefined,
    isAssumed: !isRunningCluster(view),
  }
}

/** A list is undefined if the input lacks those objects. */
export function addressesOfCluster({
  inventory: { index },
}: Pick<Assessed, 'inventory'>): Pick<PlatformLine, 'nodes' | 'apiServers'> {
  const endsOf = (addresses: readonly string[]): readonly AccessEnd[] | undefined =>
    addresses.length === 0 ? undefined : rangeEnds(addresses)
  return {
    nodes: endsOf(index.nodes.flatMap(({ addresses }) => addresses)),
    apiServers: endsOf([...index.apiServers.keys()]),
  }
}
