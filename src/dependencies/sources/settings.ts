/** The dependencies in a workload's own settings and its ConfigMaps. A host is joined with the port that belongs to it. */

import { memoize } from '#base/memoize'
import type { Cluster, ConfigMap } from '#model/cluster'
import type { Meta } from '#model/meta'
import { addressesIn, addressesInText, type DeclaredAddress, portsIn, stemOfSetting } from '#model/pod-settings'
import type { Dependency } from '../dependency'
import { type PodSet, podSetsOf } from '../pod-sets'

type WorkloadAddress = DeclaredAddress & {
  /** The setting that has the port, if it is not `setting`. */
  readonly portSetting?: string
  /** It comes from a ConfigMap that the pod imports whole, so the pod may not use it. */
  readonly isShared?: boolean
  /** The ConfigMap that has the address. */
  readonly configMap?: Meta
}

const addressesInFiles = memoize(({ meta, data }: ConfigMap): readonly WorkloadAddress[] =>
  Object.entries(data).flatMap(([file, text]) =>
    addressesInText(file, text).map((one) => ({ ...one, configMap: meta })),
  ),
)

export function settingDependencies(cluster: Cluster): readonly Dependency[] {
  return [...podSetsOf(cluster).values()].flatMap((workload) => {
    const { meta, serviceName } = workload
    const client = { kind: 'workload', workload } as const
    const declared = addressesOf(cluster, workload).map(
      ({ configMap = meta, setting, portSetting, host, port, isInText, isShared }): Dependency => {
        const doubt = isInText ? 'in-text' : isShared ? 'shared' : undefined
        return { client, from: configMap, path: setting, portPath: portSetting, target: host, port, doubt }
      },
    )
    if (serviceName === undefined) return declared
    const target = { namespace: meta.namespace, name: serviceName }
    return [...declared, { client, from: meta, path: 'spec.serviceName', target, doubt: 'discovery' }]
  })
}

function addressesOf({ configMaps }: Cluster, { meta, settings }: PodSet): readonly WorkloadAddress[] {
  if (settings === undefined) return []
  const addresses: WorkloadAddress[] = [...settings.addresses]
  const ports = [...settings.ports]
  for (const { name, key, variable, isMounted } of settings.configMaps) {
    const map = configMaps.get(`${meta.namespace}/${name}`)
    if (map === undefined) continue
    if (isMounted === true) {
      for (const address of addressesInFiles(map)) addresses.push(address)
      continue
    }
    for (const [own, value] of Object.entries(map.data)) {
      if (key === undefined ? settings.variables.includes(own) : key !== own) continue
      // Either the variable or the key can have the descriptive name.
      const named = addressesIn(variable ?? own, value)
      for (const one of named.length > 0 ? named : addressesIn(own, value))
        addresses.push({ ...one, isShared: key === undefined, configMap: map.meta })
      ports.push(...portsIn(variable ?? own, value))
    }
  }
  return addresses.map((address) => {
    const stem = address.port === undefined ? stemOfSetting(address.setting) : ''
    const [first, ...others] = stem === '' ? [] : ports.filter(({ setting }) => stemOfSetting(setting) === stem)
    // Two containers can give one variable different values.
    if (first === undefined || others.some(({ port }) => port !== first.port)) return address
    return { ...address, port: first.port, portSetting: first.setting }
  })
}
