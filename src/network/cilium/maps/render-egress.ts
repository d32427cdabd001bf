/**
 * Renders cilium_egress_gw_policy, which routes pod traffic through egress gateways. Mirrors pkg/egressgateway and
 * pkg/maps/egressmap, Cilium 1.16 to 1.19.
 */
import { type Family, type Ip, printIp } from '#base/ip'
import { type Prefix, parsePrefix, printPrefix } from '#base/prefix'
import { compareText, joinWithLimit } from '#base/text'
import { type EndpointSelector, endpointSelector, selectsLabels } from '#network/cilium/identities/endpoint-selector'
import type { LabelSet } from '#network/cilium/identities/label'
import { networkPolicyPeer } from '#network/cilium/policy/compile/selectors'
import type { CiliumEgressGatewayPolicy, EgressSelector } from '#objects/model/cilium-network'
import { ciliumCapabilities, ciliumSupports } from '#objects/model/cilium-version'
import { locationOf } from '#objects/model/meta'
import { matchesSelector } from '#objects/model/selector'
import { type ChosenGateway, chooseEgressGateways } from './egress-gateways'
import { mapsFinding } from './findings'
import { unspecifiedAddress } from './frontends'
import { type EntrySource, entrySourceOf } from './map-source'
import type { NodeContext, PodEndpoint } from './node-context'

export type EgressRow = {
  readonly sourceIp: Ip
  readonly destination: Prefix
  /** The unspecified address, except on the gateway node when one of its devices has the egress IP. */
  readonly egressIp: Ip
  readonly gatewayIp: Ip
  /** With several gateways, Cilium may assign any of them to this pod. */
  readonly otherGateways: readonly Ip[]
  /** True when the input does not determine the gateway's egress IP. */
  readonly isEgressUnknown: boolean
  readonly source: EntrySource
}

/** Special gateway values for "no gateway found" and "excluded CIDR". */
export const noGatewayAddress: Ip = { family: 'ipv4', words: [0] }
export const excludedCidrGateway: Ip = { family: 'ipv4', words: [1] }

/** When two policies cover the same pod and CIDR, the last by name wins. Upstream does not define the order. */
export function renderEgress(context: NodeContext): readonly EgressRow[] {
  const { cluster, settings, findings } = context
  const policies = [...cluster.egressGatewayPolicies.values()].sort((a, b) => compareText(a.meta.name, b.meta.name))
  if (policies.length > 0 && !settings.hasEgressGateway) {
    for (const { meta } of policies) {
      const message = 'enable-egress-gateway is not set, so the policy has no effect'
      findings.push(mapsFinding('maps.feature-off', { message, ...locationOf(meta) }))
    }
    return []
  }
  const rows = new Map<string, EgressRow>()
  for (const policy of policies) {
    for (const row of rowsOf(context, policy)) {
      const key = `${printIp(row.sourceIp)} ${printPrefix(row.destination)}`
      const earlier = rows.get(key)
      if (earlier !== undefined && earlier.source.object?.name !== policy.meta.name)
        reportTwice(context, policy, earlier)
      rows.set(key, row)
    }
  }
  return [...rows.values()]
}

function reportTwice(
  { findings }: NodeContext,
  { meta }: CiliumEgressGatewayPolicy,
  { source, sourceIp, destination }: EgressRow,
): void {
  findings.push(
    mapsFinding('maps.egress-twice', {
      message: `${source.object?.name} selects ${printIp(sourceIp)} to ${printPrefix(destination)} too; which policy applies is undefined`,
      ...locationOf(meta),
    }),
  )
}

function rowsOf(context: NodeContext, policy: CiliumEgressGatewayPolicy): readonly EgressRow[] {
  if (isInvalid(context, policy)) return []
  const pods = selectedPods(context, policy)
  return families(context).flatMap((family) => {
    const ranges = rangesOf(policy, family)
    if (!ranges.some(({ isExcluded }) => !isExcluded)) return []
    const gateways = chooseEgressGateways(context, policy, family)
    return pods.flatMap((pod) =>
      pod.ips
        .filter(({ ip }) => ip.family === family)
        .flatMap(({ ip }) => ranges.map((range) => rowOf(policy, { pod, ip, range, gateways }))),
    )
  })
}

/** IPv6 entries exist from Cilium 1.18. */
function families({ settings }: NodeContext): readonly Family[] {
  const hasIpv6 = ciliumSupports(settings.policy.version, 'ipv6EgressGateway')
  return settings.families.filter((family) => family === 'ipv4' || hasIpv6)
}

/** Reports a policy that the API server accepts but the Cilium agent rejects. */
function isInvalid({ findings, settings }: NodeContext, policy: CiliumEgressGatewayPolicy): boolean {
  const { gateway, selectors, meta } = policy
  const gateways = ciliumSupports(settings.policy.version, 'multipleEgressGateways') ? policy.gateways : []
  const both = (gateways.length > 0 || gateway === undefined ? gateways : [gateway]).find(
    (one) => one.interface !== undefined && one.egressIp !== undefined,
  )
  const open = selectors.find(({ pods, namespaces }) => pods === undefined && namespaces === undefined)
  const why =
    both !== undefined
      ? ([`${both.path} sets both interface and egressIP`, both.path] as const)
      : open !== undefined
        ? (['a selector has neither podSelector nor namespaceSelector', open.path] as const)
        : gateway === undefined && gateways.length === 0
          ? (['no gateway is specified', 'spec.egressGateway'] as const)
          : undefined
  if (why === undefined) return false
  const [message, path] = why
  findings.push(
    mapsFinding('maps.egress-invalid', {
      message: `${message}: the agent rejects the policy`,
      ...locationOf(meta),
      path,
    }),
  )
  return true
}

/** The agent pools the nodeSelectors of all entries: a pod must match any pod selector and any node selector. */
function selectedPods(context: NodeContext, policy: CiliumEgressGatewayPolicy): readonly PodEndpoint[] {
  const { cluster, pods } = context
  const podSelectors = policy.selectors.map(wantedLabels)
  const nodeSelectors = entriesWithNodeSelector(context, policy).flatMap(({ nodes }) => nodes ?? [])
  const known = new Map<LabelSet, boolean>()
  return pods.filter(({ pod, labels }) => {
    const matches = known.get(labels) ?? podSelectors.some((one) => selectsLabels(one, labels))
    known.set(labels, matches)
    if (!matches || nodeSelectors.length === 0) return matches
    const nodeLabels = cluster.nodes.get(pod.nodeName ?? '')?.meta.labels ?? {}
    return nodeSelectors.some((one) => matchesSelector(one, nodeLabels))
  })
}

/** The API server prunes the field if the release's CRD lacks it. */
function entriesWithNodeSelector(
  { settings, findings }: NodeContext,
  { selectors, meta }: CiliumEgressGatewayPolicy,
): readonly EgressSelector[] {
  const entries = selectors.filter(({ nodes }) => nodes !== undefined)
  const { version } = settings.policy
  if (ciliumSupports(version, 'egressNodeSelector')) return entries
  for (const { path } of entries) {
    findings.push(
      mapsFinding('maps.egress-invalid', {
        message: `Cilium ${version} does not support nodeSelector in selectors, which requires ${ciliumCapabilities.egressNodeSelector}`,
        ...locationOf(meta),
        path: `${path}.nodeSelector`,
      }),
    )
  }
  return []
}

function wantedLabels({ pods, namespaces }: EgressSelector): EndpointSelector {
  if (namespaces !== undefined) return networkPolicyPeer(pods, namespaces, '')
  return endpointSelector(pods ?? { matchLabels: {}, matchExpressions: [] }, 'k8s')
}

type Range = { readonly prefix: Prefix; readonly isExcluded: boolean; readonly path: string }

/** A CIDR that is both a destination and excluded is excluded. */
function rangesOf({ destinations, excluded }: CiliumEgressGatewayPolicy, family: Family): readonly Range[] {
  const ranges = new Map<string, Range>()
  const lists = [
    { texts: destinations, isExcluded: false },
    { texts: excluded, isExcluded: true },
  ]
  for (const { texts, isExcluded } of lists) {
    for (const { text, path } of texts) {
      const prefix = parsePrefix(text)?.prefix
      if (prefix?.ip.family === family) ranges.set(printPrefix(prefix), { prefix, isExcluded, path })
    }
  }
  return [...ranges.values()]
}

type RowFacts = {
  readonly pod: PodEndpoint
  readonly ip: Ip
  readonly range: Range
  readonly gateways: readonly ChosenGateway[]
}

function rowOf(policy: CiliumEgressGatewayPolicy, { pod, ip, range, gateways }: RowFacts): EgressRow {
  const { prefix: destination, isExcluded, path } = range
  const [first, ...others] = gateways
  const plain = { sourceIp: ip, destination }
  const nobody = unspecifiedAddress(ip.family)
  const note = `for ${pod.pod.meta.namespace}/${pod.pod.meta.name}`
  if (isExcluded || first?.gatewayIp === undefined) {
    return {
      ...plain,
      egressIp: first?.egressIp ?? nobody,
      gatewayIp: isExcluded ? excludedCidrGateway : noGatewayAddress,
      otherGateways: [],
      isEgressUnknown: false,
      source: entrySourceOf('egress', policy.meta, { path, note }),
    }
  }
  const names = gateways.flatMap(({ node }) => node ?? [])
  return {
    ...plain,
    egressIp: first.egressIp ?? nobody,
    gatewayIp: first.gatewayIp,
    otherGateways: others.flatMap(({ gatewayIp }) => gatewayIp ?? []),
    isEgressUnknown: first.isUnknown || (others.length > 0 && gateways.some(({ egressIp }) => egressIp !== undefined)),
    source: entrySourceOf('egress', policy.meta, {
      path,
      note: others.length === 0 ? note : `${note}; a hash of its endpoint UID selects one of ${joinWithLimit(names)}`,
    }),
  }
}
