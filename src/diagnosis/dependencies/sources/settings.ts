/** The dependencies in a workload's settings, ConfigMaps and Secrets. A host is joined with the port that belongs to it. */
import { getOrAdd } from '#base/get-or-add'
import { memoize } from '#base/memoize'
import type { Cluster } from '#objects/model/cluster'
import { isIpHost } from '#objects/model/connection-string'
import type { Meta } from '#objects/model/meta'
import { type SettingAddress, settingAddressesOf } from '#objects/model/setting-addresses'
import type { Dependency } from '../dependency'
import { isScaledToZero, type PodSet, podSetsOf, stateOfPods } from '../pod-sets'

/** Those with a name. */
export function settingDependencies(cluster: Cluster): readonly Dependency[] {
  return dependenciesOf(cluster).filter((dependency) => !hasIpTarget(dependency))
}

export function addressDependencies(cluster: Cluster): readonly Dependency[] {
  return dependenciesOf(cluster).filter(hasIpTarget)
}

function hasIpTarget({ target }: Dependency): boolean {
  return typeof target === 'string' && isIpHost(target)
}

const dependenciesOf = memoize((cluster: Cluster): readonly Dependency[] => {
  const workloads = [...podSetsOf(cluster).values()].map((workload) => {
    const { meta, settings } = workload
    return { workload, addresses: settings === undefined ? [] : settingAddressesOf(cluster, meta.namespace, settings) }
  })
  const users = new Map<Meta, Map<string, Set<PodSet>>>()
  for (const { workload, addresses } of workloads) {
    for (const { from, isShared, setting } of addresses) {
      // `isShared` is false for a variable that names its key.
      if (from === undefined || isShared === false) continue
      const bySetting = getOrAdd(users, from, () => new Map<string, Set<PodSet>>())
      getOrAdd(bySetting, setting, () => new Set<PodSet>()).add(workload)
    }
  }
  const isOfSeveral = ({ from, isShared, setting }: SettingAddress): boolean =>
    from !== undefined && isShared !== false && (users.get(from)?.get(setting)?.size ?? 0) > 1
  return workloads.flatMap(({ workload, addresses }) => {
    const { meta, serviceName } = workload
    const client = { kind: 'workload', workload } as const
    const declared = addresses.map((address): Dependency => {
      const { from = meta, setting, host, port, portSetting: portPath, laterVariable, proxyVariable } = address
      return {
        client,
        from,
        path: setting,
        portPath,
        target: host,
        port,
        scheme: address.urlScheme,
        doubt: doubtOf(workload, address),
        ...(isOfSeveral(address) && { isOfSeveral: true }),
        ...(address.needs === 'service' && { isPublished: true }),
        ...(laterVariable && { laterVariable }),
        ...(proxyVariable && { proxyVariable }),
      }
    })
    if (serviceName === undefined) return declared
    const target = { namespace: meta.namespace, name: serviceName }
    return [...declared, { client, from: meta, path: 'spec.serviceName', target, doubt: 'discovery' }]
  })
})

function doubtOf(workload: PodSet, { isInText, isShared, isOfInit }: SettingAddress): Dependency['doubt'] {
  if (isScaledToZero(workload)) return 'idle'
  // A pod that does not get past its init containers shows that they wait for their addresses.
  if (isOfInit === true && stateOfPods(workload.pods) === 'initializing') return undefined
  return isInText ? 'in-text' : isShared ? 'shared' : undefined
}
