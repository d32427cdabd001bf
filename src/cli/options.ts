/** Shared command-line options and their validation. */

import { type Command, InvalidArgumentError, Option } from 'commander'
import { badArgument } from '#base/failure'
import { explainBadIp, type Family, familyOf, type Ip, parseIp } from '#base/ip'
import { parsePrefix, printPrefix } from '#base/prefix'
import { parseProtocol } from '#diagnosis/context/targets/target-syntax'
import type { ProxySettings } from '#network/services/plan/proxy-settings'
import type { PathProtocol } from '#objects/model/path'
import type { ObjectFlags } from './input/read-inputs-objects'
import { explainBadNamespace, isNamespace } from './namespace-name'

export function repeatableOption<T>(
  parse: (text: string) => T,
): (text: string, earlier: readonly T[] | undefined) => readonly T[] {
  return (text, earlier) => [...(earlier ?? []), parse(text)]
}

export const asText = (text: string): string => text

export function asIp(text: string): Ip {
  const ip = parseIp(text)
  if (ip === undefined) throw new InvalidArgumentError(explainBadIp(text))
  return ip
}

export function asCidr(text: string): string {
  const parsed = parsePrefix(text)
  if (parsed === undefined) throw new InvalidArgumentError(`"${text}" is not a CIDR such as 10.244.0.0/16.`)
  if (parsed.hasHostBits)
    throw new InvalidArgumentError(`"${text}" has host bits set; write ${printPrefix(parsed.prefix)}.`)
  return printPrefix(parsed.prefix)
}

export function asCidrs(text: string): readonly string[] {
  return text.split(',').map((one) => asCidr(one.trim()))
}

/** Returns a parser for an integer within the given bounds. */
export function asNumber(min: number, max: number): (text: string) => number {
  return (text) => {
    const value = /^\d+$/.test(text) ? Number(text) : Number.NaN
    if (!(value >= min && value <= max)) {
      throw new InvalidArgumentError(`"${text}" is not a whole number from ${min} to ${max}.`)
    }
    return value
  }
}

const unitsMs: Readonly<Record<string, number>> = { s: 1000, m: 60_000, h: 3_600_000, d: 86_400_000 }

export function asPeriodMs(text: string): number {
  const [, count, unit = ''] = /^(\d+)([smhd])$/.exec(text) ?? []
  const periodMs = Number(count) * (unitsMs[unit] ?? 0)
  if (periodMs > 0) return periodMs
  throw new InvalidArgumentError(`"${text}" is not a period such as 30m, 12h or 7d.`)
}

export function asNamespace(text: string): string {
  if (isNamespace(text)) return text
  throw new InvalidArgumentError(`${explainBadNamespace(text)}.`)
}

export function asNamespaceOrAll(text: string): string {
  return text === '*' ? text : asNamespace(text)
}

/** Validates an interface name as the kernel's dev_valid_name does: at most 15 characters, no space, colon or slash. */
export function asInterface(text: string): string {
  if (/^[^\s/:]{1,15}$/.test(text) && text !== '.' && text !== '..') return text
  throw new InvalidArgumentError(
    `"${text}" is not an interface name: use 1 to 15 characters without spaces or slashes.`,
  )
}

export function asBoolean(text: string): boolean {
  if (text === 'true' || text === 'false') return text === 'true'
  throw new InvalidArgumentError(`"${text}" is neither true nor false.`)
}

export type FromOptions = ObjectFlags & { readonly slices?: 'computed' | 'input' }

export function addFromOption(command: Command): Command {
  return command.addOption(
    new Option(
      '-f, --from <path>',
      'Read objects from a file, a directory or - (stdin) instead of the cluster; may repeat',
    ).argParser(repeatableOption(asText)),
  )
}

/** Adds the input options of commands that read a live cluster when no file is given. */
export function addObjectOptions(command: Command): Command {
  return addClusterOptions(addFromOption(command))
}

export function anyClusterOption(): Option {
  return new Option('--any-cluster', "Accept a cluster that is not DIR's, such as a disposable one")
}

/** Adds the options that choose a cluster. A command that reads only a broker searches for it there. */
export function addContextOptions(command: Command): Command {
  return command
    .option('--kubeconfig <file>', 'Kubeconfig file (default: the one kubectl uses)')
    .option('--context <name>', 'Kubeconfig context (default: the current one)')
}

export function addClusterOptions(command: Command): Command {
  return addContextOptions(command)
    .option('--as <user>', 'User or service account to impersonate', asText)
    .option('--as-group <group>', 'Group to impersonate; may repeat', repeatableOption(asText))
}

/** Adds the options that decide how the units of a repository are rendered. */
export function addRepositoryOptions(command: Command, conflicts: readonly string[] = []): Command {
  const options = [
    new Option(
      '--charts <dir>',
      'Read remote charts and chart dependencies from the helm pull archives in this directory',
    ).argParser(asText),
    new Option('--download', 'Download remote charts and bases into a cache'),
    new Option('--values <file>', 'Render charts with this values file; may repeat').argParser(
      repeatableOption(asText),
    ),
  ]
  for (const option of options) command.addOption(option.conflicts([...conflicts]))
  return command
}

export function addSlicesOption(command: Command): Command {
  const option = new Option(
    '--slices <which>',
    'EndpointSlices to use (default: the real ones of a cluster or its export, else computed)',
  ).choices(['computed', 'input'])

  return command.addOption(option)
}

export function addCoverageOption(command: Command): Command {
  return command.option('--ignore-unsupported', 'Ignore unreadable and unsupported input instead of reporting unknown')
}

export function asProtocol(text: string): PathProtocol {
  try {
    return parseProtocol(text)
  } catch {
    throw new InvalidArgumentError(`"${text}" is not one of tcp, udp, sctp, icmp, icmpv6.`)
  }
}

export type ProxyOptions = {
  readonly node?: string
  readonly family: Family
  readonly clusterCidr?: readonly string[]
  readonly masqueradeAll?: boolean
  readonly iptablesMasqueradeBit?: number
  readonly iptablesLocalhostNodeports?: boolean
  readonly nodeportAddresses?: readonly string[]
  readonly detectLocalMode?: 'ClusterCIDR' | 'NodeCIDR' | 'BridgeInterface' | 'InterfaceNamePrefix'
  readonly podBridgeInterface?: string
  readonly podInterfaceNamePrefix?: string
  readonly conntrackTcpBeLiberal?: boolean
  readonly largeClusterEndpoints?: number
  readonly nfacct?: boolean
  readonly randomFully?: boolean
}

/** Adds kube-proxy's flags under their upstream names, and flags for three node facts that kube-proxy detects itself. */
export function addProxyOptions(command: Command): Command {
  return addSharedProxyOptions(command)
    .option(
      '--iptables-localhost-nodeports <true|false>',
      'kube-proxy: node ports on 127.0.0.1 (default true)',
      asBoolean,
    )
    .option('--conntrack-tcp-be-liberal', 'The node has nf_conntrack_tcp_be_liberal set')
    .option(
      '--large-cluster-endpoints <count>',
      'Omit rule comments above this many endpoints (default: 1000)',
      asNumber(0, 1e9),
    )
    .option('--nfacct', 'The node’s kernel has nfacct counters')
    .option('--no-random-fully', 'The node’s iptables is older than 1.6.2')
}

/** Adds the flags that affect both iptables and nftables mode. */
export function addSharedProxyOptions(command: Command): Command {
  return command
    .option('--node <name>', 'Node to compute rules for; without it, no endpoint is local')
    .addOption(new Option('--family <family>', 'IP family').choices(['ipv4', 'ipv6']).default('ipv4'))
    .option('--cluster-cidr <cidr[,cidr]>', 'Pod CIDR', asCidrs)
    .option('--masquerade-all', 'kube-proxy: masquerade all traffic to ClusterIPs')
    .option('--iptables-masquerade-bit <bit>', 'kube-proxy: mark bit for masquerading (default: 14)', asNumber(0, 31))
    .option('--nodeport-addresses <cidr[,cidr]>', 'kube-proxy: addresses that accept NodePort traffic', asAddresses)
    .addOption(
      new Option('--detect-local-mode <mode>', 'kube-proxy: how to detect local traffic').choices([
        'ClusterCIDR',
        'NodeCIDR',
        'BridgeInterface',
        'InterfaceNamePrefix',
      ]),
    )
    .option('--pod-bridge-interface <name>', 'kube-proxy: the bridge, with mode BridgeInterface', asInterface)
    .option(
      '--pod-interface-name-prefix <prefix>',
      'kube-proxy: the prefix, with mode InterfaceNamePrefix',
      asInterface,
    )
}

type Flag = { readonly name: string; readonly flag: string }

/** The flags, other than the node name, that affect a node's computed rules. */
export const proxySettingFlags: readonly Flag[] = [
  { name: 'clusterCidr', flag: '--cluster-cidr' },
  { name: 'masqueradeAll', flag: '--masquerade-all' },
  { name: 'iptablesMasqueradeBit', flag: '--iptables-masquerade-bit' },
  { name: 'iptablesLocalhostNodeports', flag: '--iptables-localhost-nodeports' },
  { name: 'nodeportAddresses', flag: '--nodeport-addresses' },
  { name: 'detectLocalMode', flag: '--detect-local-mode' },
  { name: 'podBridgeInterface', flag: '--pod-bridge-interface' },
  { name: 'podInterfaceNamePrefix', flag: '--pod-interface-name-prefix' },
  { name: 'conntrackTcpBeLiberal', flag: '--conntrack-tcp-be-liberal' },
  { name: 'largeClusterEndpoints', flag: '--large-cluster-endpoints' },
  { name: 'nfacct', flag: '--nfacct' },
  { name: 'randomFully', flag: '--no-random-fully' },
]

export const proxyFlags: readonly Flag[] = [
  { name: 'node', flag: '--node' },
  { name: 'slices', flag: '--slices' },
  ...proxySettingFlags,
]

/** Throws if the settings conflict or do not cover the requested IP family. */
export function checkProxyOptions(options: ProxyOptions, family: Family): void {
  const { detectLocalMode: mode, clusterCidr, podBridgeInterface: bridge, podInterfaceNamePrefix: prefix } = options
  if (mode === 'BridgeInterface' && bridge === undefined) {
    throw badArgument('--detect-local-mode BridgeInterface needs the bridge; add --pod-bridge-interface NAME')
  }
  if (mode === 'InterfaceNamePrefix' && prefix === undefined) {
    throw badArgument(
      '--detect-local-mode InterfaceNamePrefix needs the prefix; add --pod-interface-name-prefix PREFIX',
    )
  }
  if (bridge !== undefined && mode !== undefined && mode !== 'BridgeInterface') {
    throw badArgument(`--pod-bridge-interface is for mode BridgeInterface, not ${mode}; remove one of them`)
  }
  if (prefix !== undefined && mode !== undefined && mode !== 'InterfaceNamePrefix') {
    throw badArgument(`--pod-interface-name-prefix is for mode InterfaceNamePrefix, not ${mode}; remove one of them`)
  }
  if (clusterCidr?.some((cidr) => familyOf(cidr) === family) === false) {
    const name = family === 'ipv4' ? 'IPv4' : 'IPv6'
    throw badArgument(
      `--cluster-cidr ${clusterCidr.join(',')} has no ${name} CIDR, but ${name} rules were requested; add one`,
    )
  }
}

function asAddresses(text: string): readonly string[] {
  return text === 'primary' ? ['primary'] : asCidrs(text)
}

type Draft = { -readonly [Key in keyof ProxySettings]?: ProxySettings[Key] }

/** Returns only the settings given as flags. The rest come from the ConfigMap or kube-proxy's defaults. */
export function proxySettingsOfFlags(options: Partial<ProxyOptions>): Partial<ProxySettings> {
  const draft: Draft = {}
  if (options.masqueradeAll === true) draft.masqueradeAll = true
  if (options.iptablesMasqueradeBit !== undefined) draft.iptablesMasqueradeBit = options.iptablesMasqueradeBit
  if (options.iptablesLocalhostNodeports !== undefined) draft.localhostNodePorts = options.iptablesLocalhostNodeports
  if (options.nodeportAddresses !== undefined) draft.nodePortAddresses = options.nodeportAddresses
  if (options.conntrackTcpBeLiberal === true) draft.conntrackTcpBeLiberal = true
  if (options.largeClusterEndpoints !== undefined) draft.largeClusterEndpoints = options.largeClusterEndpoints
  if (options.nfacct === true) draft.nfacct = true
  if (options.randomFully === false) draft.randomFully = false
  const detectLocal = detectLocalOf(options)
  if (detectLocal !== undefined) draft.detectLocal = detectLocal
  return draft
}

function detectLocalOf(options: Partial<ProxyOptions>): ProxySettings['detectLocal'] | undefined {
  const { detectLocalMode, clusterCidr, podBridgeInterface, podInterfaceNamePrefix } = options
  if (detectLocalMode === 'NodeCIDR') return { kind: 'NodeCIDR' }
  if (detectLocalMode === 'BridgeInterface' || (detectLocalMode === undefined && podBridgeInterface !== undefined)) {
    return { kind: 'BridgeInterface', name: podBridgeInterface ?? '' }
  }
  if (
    detectLocalMode === 'InterfaceNamePrefix' ||
    (detectLocalMode === undefined && podInterfaceNamePrefix !== undefined)
  ) {
    return { kind: 'InterfaceNamePrefix', prefix: podInterfaceNamePrefix ?? '' }
  }
  return clusterCidr === undefined ? undefined : { kind: 'ClusterCIDR', cidrs: clusterCidr }
}

export function gather(value: string, before: readonly string[] = []): readonly string[] {
  return [...before, value]
}
