/** Selects the gateway node and egress IP of an egress gateway policy. Mirrors pkg/egressgateway, Cilium 1.16 to 1.19. */
import { type Family, type Ip, parseIp, printIp } from '#base/ip'
import { compareText } from '#base/text'
import type { CiliumEgressGatewayPolicy, EgressGateway } from '#objects/model/cilium-network'
import { ciliumCapabilities, ciliumSupports } from '#objects/model/cilium-version'
import { locationOf } from '#objects/model/meta'
import { matchesSelector } from '#objects/model/selector'
import { mapsFinding } from './findings'
import type { NodeContext } from './node-context'
import { nodeAddresses } from './render-lxc'

export type ChosenGateway = {
  /** Absent when the policy selects no gateway node. */
  readonly gatewayIp?: Ip
  readonly node?: string
  /** The SNAT address. It is set only on the gateway node, and only if that node has a matching address. */
  readonly egressIp?: Ip
  /** This node is the gateway, but the input does not show its egress IP. */
  readonly isUnknown: boolean
  readonly path: string
}

/** Sorted by address. With several gateways, the agent assigns each pod one by a hash of its endpoint UID. */
export function chooseEgressGateways(
  context: NodeContext,
  policy: CiliumEgressGatewayPolicy,
  family: Family,
): readonly ChosenGateway[] {
  const several = listed(context, policy)
  // The agent ignores the `egressGateway` field if the `egressGateways` list is not empty.
  const all = several.length > 0 || policy.gateway === undefined ? several : [policy.gateway]
  const chosen = all.map((gateway) => chooseGateway(context, policy, { gateway, family }))
  if (chosen.length < 2) return chosen
  const found = chosen.filter(({ gatewayIp }) => gatewayIp !== undefined)
  const text = ({ gatewayIp }: ChosenGateway): string => (gatewayIp === undefined ? '' : printIp(gatewayIp))
  return found.length === 0 ? chosen.slice(0, 1) : found.sort((a, b) => compareText(text(a), text(b)))
}

function listed(context: NodeContext, { gateways, meta }: CiliumEgressGatewayPolicy): readonly EgressGateway[] {
  if (gateways.length === 0 || ciliumSupports(context.settings.policy.version, 'multipleEgressGateways'))
    return gateways
  context.findings.push(
    mapsFinding('maps.egress-invalid', {
      message: `Cilium ${context.settings.policy.version} does not support egressGateways, which requires ${ciliumCapabilities.multipleEgressGateways}`,
      ...locationOf(meta),
      path: 'spec.egressGateways',
    }),
  )
  return []
}

type Wanted = { readonly gateway: EgressGateway; readonly family: Family }

/** Selects the first matching node by name, and uses its IPv4 InternalIP even for IPv6. */
function chooseGateway(
  context: NodeContext,
  policy: CiliumEgressGatewayPolicy,
  { gateway, family }: Wanted,
): ChosenGateway {
  const { path } = gateway
  const names = [...context.cluster.nodes.keys()].sort(compareText)
  const node = names.find((name) =>
    matchesSelector(gateway.nodeSelector, context.cluster.nodes.get(name)?.meta.labels ?? {}),
  )
  const gatewayIp = node === undefined ? undefined : internalIp(context, node, 'ipv4')
  if (node === undefined || gatewayIp === undefined) {
    reportNone(context, policy, { gateway, node })
    return { isUnknown: false, path }
  }
  if (node !== context.node) return { gatewayIp, node, isUnknown: false, path }
  const found = egressIpOf(context, policy, { gateway, family })
  return {
    gatewayIp,
    node,
    path,
    isUnknown: found === 'unknown',
    ...(typeof found === 'object' && { egressIp: found }),
  }
}

type NoGateway = { readonly gateway: EgressGateway; readonly node: string | undefined }

/** Entries of both IP families identify the gateway by its IPv4 address. */
function reportNone(
  { findings }: NodeContext,
  { meta }: CiliumEgressGatewayPolicy,
  { gateway, node }: NoGateway,
): void {
  const why =
    node === undefined ? 'its nodeSelector selects no node' : `${node}, the selected gateway, has no IPv4 InternalIP`
  findings.push(
    mapsFinding('maps.egress-no-gateway', {
      message: `${why}, so the selected traffic is dropped with reason 194`,
      ...locationOf(meta),
      path: `${gateway.path}.nodeSelector`,
      hint:
        node === undefined
          ? 'label a node, or delete the policy'
          : 'give the node an IPv4 address, or select another one',
    }),
  )
}

function internalIp(context: NodeContext, name: string, family: Family): Ip | undefined {
  return nodeAddresses(context, name).find(({ ip, type }) => type === 'InternalIP' && ip.family === family)?.ip
}

/**
 * Uses egressIP if a device has it, else the first address of the named interface or of the default route's device.
 * Devices are known only from the caller and the Node object.
 */
function egressIpOf(
  context: NodeContext,
  policy: CiliumEgressGatewayPolicy,
  { gateway, family }: Wanted,
): Ip | 'unknown' | undefined {
  const { interface: device, egressIp, path } = gateway
  const report = (message: string, at: string, hint?: string): void => {
    const { meta } = policy
    const details = { message, ...locationOf(meta), path: `${path}.${at}` }
    context.findings.push(mapsFinding('maps.egress-address', hint === undefined ? details : { ...details, hint }))
  }
  if (egressIp !== undefined) {
    const ip = parseIp(egressIp)
    if (ip?.family !== family) return undefined
    if (hasAddress(context, egressIp)) return ip
    report(`no device of ${context.node} has ${egressIp}, so the gateway drops the traffic with reason 204`, 'egressIP')
    return undefined
  }
  if (device !== undefined) {
    const own = context.devices.get(device)
    if (own === undefined) {
      report(
        `the input does not list the addresses of ${device} on ${context.node}`,
        'interface',
        `add --device ${context.node}:${device}=ADDRESS to path, or --device ${device}=ADDRESS to maps`,
      )
      return 'unknown'
    }
    return own.flatMap((text) => parseIp(text) ?? []).find((ip) => ip.family === family)
  }
  return internalIp(context, context.node, family)
}

/** Without device information, the address is assumed to exist, because a Node object lists few addresses. */
function hasAddress(context: NodeContext, text: string): boolean {
  if (context.devices.size === 0) return true
  if ([...context.devices.values()].some((own) => own.includes(text))) return true
  return nodeAddresses(context, context.node).some(({ ip }) => printIp(ip) === text)
}
