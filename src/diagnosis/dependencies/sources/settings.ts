/** The dependencies in a workload's settings, ConfigMaps and Secrets. A host is joined with the port that belongs to it. */
import { groupBy } from '#base/group-by'
import { memoize } from '#base/memoize'
import type { Cluster } from '#objects/model/cluster'
import { isIpHost } from '#objects/model/connection-string'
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
  // `isShared` is false for a variable that names its key.
  const users = groupBy(
    workloads.flatMap(({ workload, addresses }) =>
      addresses.flatMap(({ from, isShared, setting }) =>
        from && isShared !== false ? { from, setting, workload } : [],
      ),
    ),
    ({ from }) => from,
  )
  const isOfSeveral = ({ from, isShared, setting }: SettingAddress, own: PodSet): boolean =>
    from !== undefined &&
    isShared !== false &&
    users.get(from)?.some((one) => one.workload !== own && one.setting === setting) === true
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
        ...(isOfSeveral(address, workload) && { isOfSeveral: true }),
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
