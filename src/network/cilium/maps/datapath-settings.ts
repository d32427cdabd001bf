/**
 * A node's datapath settings, from cilium-config or the agent's defaults. Mirrors pkg/option and
 * pkg/loadbalancer/config.go, Cilium 1.16 to 1.19.
 */
import type { Finding } from '#base/finding'
import { type Family, familyOf } from '#base/ip'
import { findInvalidSettings, parseBooleanSetting } from '#network/cilium/policy/config-values'
import { type CiliumOptions, type CiliumSettings, ciliumSettingsOf } from '#network/cilium/policy/options'
import { ciliumSupports } from '#objects/model/cilium-version'
import type { Cluster, ConfigMap } from '#objects/model/cluster'
import { locationOf } from '#objects/model/meta'
import { nodeIps } from '#objects/model/node'
import { mapsFinding } from './findings'
import { defaultMaglevSeed, maglevSizes, parseMaglevSeed } from './maglev'

export type DatapathSettings = {
  readonly policy: CiliumSettings
  /** The enabled IP families, IPv4 first. */
  readonly families: readonly Family[]
  readonly isTunnel: boolean
  readonly tunnelProtocol: string
  /** Cilium handles NodePorts, external IPs and hostPorts. */
  readonly replacesKubeProxy: boolean
  readonly lbMode: 'snat' | 'dsr' | 'hybrid'
  /** `bpf-lb-mode-annotation`: a Service can choose its own forwarding mode. */
  readonly hasModeAnnotation: boolean
  /** `bpf-lb-algorithm-annotation`: a Service can choose its own algorithm. */
  readonly hasAlgorithmAnnotation: boolean
  readonly hasWildcardFrontends: boolean
  /** LB-IPAM serves the Services that have no loadBalancerClass. */
  readonly isLbIpamDefault: boolean
  readonly usesMaglev: boolean
  readonly maglevSize: number
  /** The 12-byte seed of the Maglev hash. */
  readonly maglevSeed: Uint8Array
  readonly hasAffinity: boolean
  readonly hasExternalClusterIp: boolean
  readonly checksSourceRanges: boolean
  readonly checksRangesOfAllTypes: boolean
  /** Service keys include the protocol. Otherwise TCP and UDP share an entry. */
  readonly hasProtocolKeys: boolean
  readonly hasServiceTopology: boolean
  readonly hasEgressGateway: boolean
  readonly hasIpMasqAgent: boolean
  readonly hasLocalRedirects: boolean
  readonly hasDirectRoutes: boolean
  readonly encryptsNodes: boolean
  /** CIDRs, or empty for all addresses of the node. */
  readonly nodePortAddresses: readonly string[]
  readonly nodePorts: { readonly from: number; readonly to: number }
  readonly policyMapMax: number
  readonly lbMapMax: number
}

export type ParsedDatapathSettings = { readonly settings: DatapathSettings; readonly findings: readonly Finding[] }

export function datapathSettings(cluster: Cluster, options: CiliumOptions = {}): ParsedDatapathSettings {
  const config = [...cluster.configMaps.values()].find(({ meta }) => meta.name === 'cilium-config')
  const policy = ciliumSettingsOf(cluster, options)
  const findings: Finding[] = [...configValueFindings(config)]
  const data = config?.data ?? {}
  const flag = (key: string, otherwise: boolean): boolean => parseBooleanSetting(data[key]) ?? otherwise
  const mode = data['bpf-lb-mode'] || data['node-port-mode']
  const isAlwaysOn = ciliumSupports(policy.version, 'affinityAndRangesAlwaysOn')
  const isProxy = replacement(config)
  const settings: DatapathSettings = {
    policy,
    families: familiesOf(cluster, data),
    isTunnel: data['routing-mode'] !== 'native',
    tunnelProtocol: data['tunnel-protocol'] === 'geneve' ? 'geneve' : 'vxlan',
    replacesKubeProxy: isProxy || flag('enable-node-port', false),
    lbMode: mode === 'dsr' || mode === 'hybrid' ? mode : 'snat',
    hasModeAnnotation: ciliumSupports(policy.version, 'dsrFlag') && flag('bpf-lb-mode-annotation', false),
    hasAlgorithmAnnotation:
      ciliumSupports(policy.version, 'algorithmAnnotation') && flag('bpf-lb-algorithm-annotation', false),
    hasWildcardFrontends:
      ciliumSupports(policy.version, 'wildcardFrontends') && flag('bpf-lb-enable-wildcard-entries', true),
    isLbIpamDefault: (data['default-lb-service-ipam'] ?? 'lbipam') === 'lbipam',
    usesMaglev: data['bpf-lb-algorithm'] === 'maglev' || data['node-port-algorithm'] === 'maglev',
    ...maglevOf(config, findings),
    hasAffinity: isAlwaysOn || flag('enable-session-affinity', isProxy),
    hasExternalClusterIp: flag('bpf-lb-external-clusterip', false),
    checksSourceRanges: isAlwaysOn || flag('enable-svc-source-range-check', true),
    checksRangesOfAllTypes:
      ciliumSupports(policy.version, 'sourceRangesForAllTypes') && flag('bpf-lb-source-range-all-types', false),
    hasProtocolKeys: ciliumSupports(policy.version, 'serviceProtocols') && flag('bpf-lb-proto-diff', true),
    hasServiceTopology: flag('enable-service-topology', false),
    hasEgressGateway: flag('enable-egress-gateway', flag('enable-ipv4-egress-gateway', config === undefined)),
    hasIpMasqAgent: flag('enable-ip-masq-agent', false),
    hasLocalRedirects: flag('enable-local-redirect-policy', config === undefined),
    hasDirectRoutes: flag('auto-direct-node-routes', false),
    encryptsNodes: flag('encrypt-node', false),
    nodePortAddresses: (data['nodeport-addresses'] ?? '').split(/[\s,]+/).filter((text) => text !== ''),
    nodePorts: rangeOfPorts(data['node-port-range']),
    policyMapMax: sizeOf(data['bpf-policy-map-max'], 16384),
    lbMapMax: sizeOf(data['bpf-lb-map-max'], 65536),
  }
  return { settings, findings: [...(config === undefined ? [noConfig()] : []), ...findings] }
}

/** The `tunnel` option was removed (cilium/cilium#29053), and the agent ignores unknown options. */
function configValueFindings(config: ConfigMap | undefined): readonly Finding[] {
  if (config === undefined) return []
  const about = locationOf(config.meta)
  const bad = findInvalidSettings(config.data).map(({ key, message }) =>
    mapsFinding('maps.bad-config', {
      message: `${message}; the agent does not start, and Portolan assumes the default`,
      path: `data["${key}"]`,
      ...about,
    }),
  )
  if ((config.data.tunnel ?? '') === '') return bad
  const message = 'the tunnel option was removed from Cilium, and the agent ignores it'
  const hint = 'use routing-mode and tunnel-protocol'
  return [...bad, mapsFinding('maps.old-config', { message, path: 'data["tunnel"]', hint, ...about })]
}

function noConfig(): Finding {
  return mapsFinding('maps.no-config', {
    message:
      'the input has no ConfigMap cilium-config: assuming VXLAN, kube-proxy replacement, no ip-masq-agent and default map sizes',
    hint: 'add kubectl -n kube-system get configmap cilium-config -o yaml',
  })
}

/** Whether kube-proxy replacement is on. Accepts `true` and the values of releases before 1.14. */
function replacement(config: ConfigMap | undefined): boolean {
  if (config === undefined) return true
  return ['true', 'strict', 'probe'].includes(config.data['kube-proxy-replacement'] ?? 'false')
}

/** If the configuration does not set the IP families, they are inferred from pod and node addresses. */
function familiesOf(cluster: Cluster, data: ConfigMap['data']): readonly Family[] {
  const seen = new Set<Family>()
  for (const { podIPs } of cluster.pods.values()) for (const ip of podIPs) seen.add(familyOf(ip))
  for (const node of cluster.nodes.values()) for (const ip of nodeIps(node)) if (seen.size === 0) seen.add(familyOf(ip))
  const families: readonly Family[] = ['ipv4', 'ipv6']
  return families.filter((family) => {
    return parseBooleanSetting(data[family === 'ipv4' ? 'enable-ipv4' : 'enable-ipv6']) ?? seen.has(family)
  })
}

function maglevOf(
  config: ConfigMap | undefined,
  findings: Finding[],
): Pick<DatapathSettings, 'maglevSize' | 'maglevSeed'> {
  const sizeText = config?.data['bpf-lb-maglev-table-size'] ?? '16381'
  const seedText = config?.data['bpf-lb-maglev-hash-seed'] ?? defaultMaglevSeed
  const size = maglevSizes.find((one) => String(one) === sizeText)
  const seed = parseMaglevSeed(seedText)
  const refuse = (key: string, message: string): void => {
    findings.push(
      mapsFinding('maps.bad-config', {
        message: `${message}; the agent does not start, and Portolan assumes the default`,
        path: `data["${key}"]`,
        ...(config !== undefined && locationOf(config.meta)),
      }),
    )
  }
  if (size === undefined) {
    refuse(
      'bpf-lb-maglev-table-size',
      `"${sizeText}" is not a valid Maglev table size (use one of ${maglevSizes.join(', ')})`,
    )
  }
  if (seed === undefined) {
    refuse('bpf-lb-maglev-hash-seed', `"${seedText}" is not a valid seed: expected 12 bytes in base64`)
  }
  return { maglevSize: size ?? 16381, maglevSeed: seed ?? parseMaglevSeed(defaultMaglevSeed) ?? new Uint8Array(12) }
}

function sizeOf(text: string | undefined, otherwise: number): number {
  return text !== undefined && /^[1-9]\d{0,8}$/.test(text) ? Number(text) : otherwise
}

function rangeOfPorts(text = ''): DatapathSettings['nodePorts'] {
  const [, from = 30000, to = 32767] = /^(\d+)[,-](\d+)$/.exec(text) ?? []
  return { from: Number(from), to: Number(to) }
}
