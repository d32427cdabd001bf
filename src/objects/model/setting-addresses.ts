/** The addresses that the containers of a pod get from their settings, ConfigMaps and Secrets, each with its port. */
import { groupBy } from '#base/group-by'
import { memoize } from '#base/memoize'
import type { Cluster, ConfigMap } from './cluster'
import { isIpHost } from './connection-string'
import { addressesIn, addressesInText, type DeclaredAddress } from './declared-address'
import type { Meta } from './meta'
import { type DeclaredPort, type PodSettings, portsIn, stemOfSetting } from './pod-settings'

export type SettingAddress = PodSettings['addresses'][number] & {
  /** The ConfigMap or Secret that has the address. */
  readonly from?: Meta
  /** Set for a ConfigMap or Secret that the pod imports whole. */
  readonly isShared?: boolean
  /** The setting that has the port, if it is another one. */
  readonly portSetting?: string
}

/** The Services of the input, by `namespace/name`. */
export type ServicePorts = ReadonlyMap<string, { readonly ports: readonly { readonly port: number }[] }>

/** A variable that a ConfigMap or Secret supplies. */
type Imported = { readonly name: string; readonly key: string; readonly map: ConfigMap; readonly isShared: boolean }

export function settingAddressesOf(
  cluster: Cluster,
  namespace: string,
  settings: PodSettings,
): readonly SettingAddress[] {
  const { imported, inFiles } = readUses(cluster, namespace, settings)
  const byName = groupBy(imported, ({ name }) => name)
  const ports = groupBy(
    [...settings.ports, ...imported.flatMap(({ name, key, map }) => portsIn(name, map.data[key] ?? ''))],
    ({ setting }) => stemOfSetting(setting),
  )
  const variables = [
    ...settings.addresses.flatMap((one) => withReferences(one, byName) ?? []),
    // The kubelet does not expand the references in such a value.
    ...imported.flatMap(importedAddresses).filter(({ host, portReference }) => !host.includes('$') && !portReference),
  ]
  return [...variables, ...inFiles]
    .map((one) => withPort(one, ports))
    .filter((one) => !isIpHost(one.host) || namesServer(one))
    .filter((one) => isConfirmed(one, namespace, cluster.services) && !settings.aliases.includes(one.host))
    .map((one) => (one.needs === 'service' ? { ...one, isInText: true } : one))
}

/** An IP address alone can be anything, as in `VIP_ADDRESS` or `HOST`. A port, a scheme or a name such as `DB_HOST` shows a server. */
function namesServer({ port, urlScheme, setting }: SettingAddress): boolean {
  return (
    port !== undefined || urlScheme !== undefined || /[a-z\d][-_.]?(?:host|hostname|server|broker)s?$/i.test(setting)
  )
}

/** Whether the value can only be an address, given the Services of the input. */
export function isConfirmed(
  { host, port, needs }: DeclaredAddress,
  namespace: string,
  services: ServicePorts,
): boolean {
  if (needs === undefined) return true
  // The name is `[POD.]SERVICE[.NAMESPACE[.svc...]]`.
  const labels = host.replace(/\.svc(?:\..*)?$/, '').split('.')
  const keys = [labels, labels.slice(1)].flatMap(([name, own = namespace, ...rest]) =>
    name === undefined || rest.length > 0 ? [] : `${own}/${name}`,
  )
  return keys.some((key) =>
    needs === 'service' ? services.has(key) : services.get(key)?.ports.some((one) => one.port === port),
  )
}

const addressesInFiles = memoize(({ meta, data }: ConfigMap) =>
  Object.entries(data).map(([file, text]) => ({
    file,
    found: addressesInText(file, text).map((one) => ({ ...one, from: meta })),
  })),
)

function readUses(
  { secrets, configMaps }: Cluster,
  namespace: string,
  settings: PodSettings,
): { readonly imported: readonly Imported[]; readonly inFiles: readonly SettingAddress[] } {
  const imported = new Map<string, Imported>()
  const inFiles: (readonly SettingAddress[])[] = []
  const own = new Set(settings.variables)
  for (const [index, use] of settings.configMaps.entries()) {
    const map = (use.isSecret ? secrets : configMaps).get(`${namespace}/${use.name}`)
    if (map === undefined) continue
    if (use.isMounted === true) {
      for (const { file, found } of addressesInFiles(map)) if ((use.key ?? file) === file) inFiles.push(found)
      continue
    }
    const isShared = use.key === undefined
    for (const key of use.key === undefined ? Object.keys(map.data) : [use.key]) {
      const name = use.variable ?? (use.prefix ?? '') + key
      // `env` overrides `envFrom`, and the last source of a container's `envFrom` overrides the others.
      if (Object.hasOwn(map.data, key) && !(isShared && own.has(name)))
        imported.set(isShared ? `${use.container} ${name}` : `${index}`, { name, key, map, isShared })
    }
  }
  return { imported: [...imported.values()], inFiles: inFiles.flat() }
}

/** Either the variable or the key can have the descriptive name. */
function importedAddresses({ name, key, map, isShared }: Imported): readonly SettingAddress[] {
  const value = map.data[key] ?? ''
  const named = addressesIn(name, value)
  const isClear = named.length > 0 && named.every(({ needs }) => needs !== 'port')
  const byKey = isClear || name === key ? [] : addressesIn(key, value)
  return (byKey.length > 0 ? byKey : named).map((one) => ({ ...one, isShared, from: map.meta }))
}

/** Undefined if the input lacks a value, or if two containers have different ones. */
function withReferences(
  address: SettingAddress,
  imported: ReadonlyMap<string, readonly Imported[]>,
): SettingAddress | undefined {
  const { host, portReference, laterVariable, ...rest } = address
  if (!host.includes('$') && portReference === undefined) return address
  if (laterVariable !== undefined && !imported.get(laterVariable)?.some(({ isShared }) => isShared)) return address
  const filled = `${host}${portReference === undefined ? '' : `:${portReference}`}`.replaceAll(
    /\$\(([\w.-]+)\)/g,
    (whole, name: string) => {
      const [value = whole, ...others] = new Set(imported.get(name)?.map(({ key, map }) => map.data[key]))
      // A Secret and an archive have a host in this form.
      return others.length > 0 || value.length > 300 ? whole : value.replace(/^tcp:\/\//, '')
    },
  )
  const [found] = filled.includes('$') ? [] : addressesIn('url', `tcp://${filled}`)
  if (found?.port === undefined) return found && { ...rest, host: found.host }
  const { scheme: _default, ...written } = rest
  return { ...written, host: found.host, port: found.port }
}

/** Two containers can give one variable different values, and then neither is used. */
function withPort(address: SettingAddress, ports: ReadonlyMap<string, readonly DeclaredPort[]>): SettingAddress {
  const { scheme, ...rest } = address
  // libpq takes its default port from PGPORT.
  const stem = scheme?.startsWith('postgres') ? 'pg' : address.port === undefined ? stemOfSetting(address.setting) : ''
  const [first, ...others] = (stem !== '' && ports.get(stem)) || []
  return first === undefined || others.some(({ port }) => port !== first.port)
    ? address
    : { ...rest, port: first.port, portSetting: first.setting }
}
