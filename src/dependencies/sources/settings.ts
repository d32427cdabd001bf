/** The dependencies in a workload's settings, ConfigMaps and Secrets. A host is joined with the port that belongs to it. */
import { memoize } from '#base/memoize'
import type { Cluster, ConfigMap } from '#model/cluster'
import { addressesIn, addressesInText } from '#model/declared-address'
import type { Meta } from '#model/meta'
import { type DeclaredPort, type PodSettings, portsIn, stemOfSetting } from '#model/pod-settings'
import type { Dependency } from '../dependency'
import { isScaledToZero, type PodSet, podSetsOf, stateOfPods } from '../pod-sets'

/** `isShared` is set for a ConfigMap or Secret that the pod imports whole. */
type Address = PodSettings['addresses'][number] & { readonly from?: Meta; readonly isShared?: boolean }

export function settingDependencies(cluster: Cluster): readonly Dependency[] {
  return [...podSetsOf(cluster).values()].flatMap((workload) => {
    const { meta, serviceName, settings } = workload
    const client = { kind: 'workload', workload } as const
    const { addresses, ports } =
      settings === undefined ? { addresses: [], ports: [] } : collect(cluster, meta, settings)
    const declared = addresses
      .filter(({ host }) => !settings?.aliases.includes(host))
      .map((address): Dependency => {
        const { from = meta, setting, host } = address
        const { port, setting: portPath } = (address.port === undefined && portFor(setting, ports)) || {
          port: address.port,
        }
        return {
          client,
          from,
          path: setting,
          portPath,
          target: host,
          port,
          doubt: doubtOf(workload, address),
          ...(address.scheme !== undefined && { isDefaultPort: true }),
        }
      })
    if (serviceName === undefined) return declared
    const target = { namespace: meta.namespace, name: serviceName }
    return [...declared, { client, from: meta, path: 'spec.serviceName', target, doubt: 'discovery' }]
  })
}

function doubtOf(workload: PodSet, { isInText, isShared, isOfInit }: Address): Dependency['doubt'] {
  if (isScaledToZero(workload)) return 'idle'
  // A pod that does not get past its init containers shows that they wait for their addresses.
  if (isOfInit === true && stateOfPods(workload.pods) === 'initializing') return undefined
  return isInText ? 'in-text' : isShared ? 'shared' : undefined
}

const addressesInFiles = memoize(({ meta, data }: ConfigMap) =>
  Object.entries(data).map(([file, text]) => ({
    file,
    found: addressesInText(file, text).map((one) => ({ ...one, from: meta })),
  })),
)

function collect(
  cluster: Cluster,
  { namespace }: Meta,
  settings: PodSettings,
): { readonly addresses: Address[]; readonly ports: DeclaredPort[] } {
  const addresses: Address[] = [...settings.addresses]
  const ports = [...settings.ports]
  for (const { name, key, variable, prefix = '', isMounted, isSecret } of settings.configMaps) {
    const map = (isSecret ? cluster.secrets : cluster.configMaps).get(`${namespace}/${name}`)
    if (map === undefined) continue
    if (isMounted === true) {
      for (const { file, found } of addressesInFiles(map))
        if ((key ?? file) === file) for (const one of found) addresses.push(one)
      continue
    }
    for (const [own, value] of Object.entries(map.data)) {
      const setting = variable ?? prefix + own
      if (key === undefined ? settings.variables.includes(setting) : key !== own) continue
      // Either the variable or the key can have the descriptive name.
      const named = addressesIn(setting, value)
      for (const one of named.length > 0 ? named : addressesIn(own, value))
        addresses.push({ ...one, isShared: key === undefined, from: map.meta })
      ports.push(...portsIn(setting, value))
    }
  }
  return { addresses, ports }
}

/** Two containers can give one variable different values, and then neither is used. */
function portFor(host: string, ports: readonly DeclaredPort[]): DeclaredPort | undefined {
  const stem = stemOfSetting(host)
  const [first, ...others] = stem === '' ? [] : ports.filter(({ setting }) => stemOfSetting(setting) === stem)
  return others.every(({ port }) => port === first?.port) ? first : undefined
}
