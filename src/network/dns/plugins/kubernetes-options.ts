/** The options of CoreDNS's kubernetes plugin, with its own defaults. */

import type { LabelTest } from '#objects/model/label-selector'
import type { FallthroughZones } from './fallthrough'

export type PodMode = 'disabled' | 'insecure' | 'verified'

export type KubernetesOptions = {
  /** Lowercase, with a trailing dot. Reverse zones answer PTR queries. */
  readonly zones: readonly string[]
  readonly pods: PodMode
  readonly usesPodNames: boolean
  readonly ttl: number
  readonly namespaces?: readonly string[]
  readonly namespaceSelector?: LabelTest
  readonly selector?: LabelTest
  readonly hasEndpoints: boolean
  readonly ignoresEmptyServices: boolean
  /** Set for kube-dns. No Corefile has this option. */
  readonly namesOnlyHeadlessPods?: boolean
  readonly isZonal: boolean
  /** True when only endpoints with a hostname get PTR records. */
  readonly pointersNeedHostname: boolean
  /** Zones of ServiceImports, which Portolan does not read. */
  readonly multiclusterZones: readonly string[]
  readonly fallthrough: FallthroughZones
}

/** The zone used in PTR responses. */
export function primaryZone({ zones }: KubernetesOptions, isReverse: (zone: string) => boolean): string {
  return zones.find((zone) => !isReverse(zone)) ?? '.'
}

export function defaultOptions(zones: readonly string[]): KubernetesOptions {
  return {
    zones,
    pods: 'disabled',
    usesPodNames: false,
    ttl: 5,
    hasEndpoints: true,
    ignoresEmptyServices: false,
    isZonal: false,
    pointersNeedHostname: false,
    multiclusterZones: [],
    fallthrough: [],
  }
}
