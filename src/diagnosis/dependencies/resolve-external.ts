/** Evaluates the policies for a name outside the cluster, whose address the objects do not show. */

import { printRef } from '#base/finding'
import { canonicalIp, parseIp, printIp } from '#base/ip'
import { memoize } from '#base/memoize'
import { joinWithLimit } from '#base/text'
import { type Context, memoizePerObjects } from '#diagnosis/context/context'
import { contextWithMesh } from '#diagnosis/context/mesh'
import { doubtOfBalancerHost } from '#diagnosis/context/platform/own-balancer'
import { preparedPoliciesOf } from '#diagnosis/context/policies'
import { internetAddresses } from '#diagnosis/context/targets/target-syntax'
import { resolveEndpoints } from '#diagnosis/dependencies/stages/endpoints'
import { resolvePolicy } from '#diagnosis/dependencies/stages/policy'
import { indexDirectory } from '#flows/directory'
import { directoryOfCluster } from '#flows/directory-of-cluster'
import { evaluateMesh } from '#network/istio/evaluate-mesh'
import type { MeshVerdict } from '#network/istio/mesh-verdict'
import { classOf } from '#network/policy/evaluate/classify'
import type { Endpoint } from '#network/policy/evaluate/endpoint'
import { hasOnlyIpv6 } from '#network/policy/evaluate/endpoint-facts'
import { decideHop } from '#network/policy/evaluate/evaluate-direction'
import { policiesSelecting } from '#network/policy/evaluate/select-rules'
import { candidatesForHost } from '#network/routes/entry-point'
import { entryPointsOf } from '#network/routes/entry-points'
import { proxyServiceOf } from '#network/routes/listeners'
import { fixedAddressOf } from '#objects/model/address-rules'
import type { Cluster } from '#objects/model/cluster'
import { keyOf } from '#objects/model/meta'
import { serviceAddresses } from '#objects/model/service'
import { autopathFix, describeAutopath, storedNameOf } from './autopath'
import type { Backend, Denial, Dependency, Resolution } from './dependency'
import { resolveEitherProtocol } from './either-protocol'
import { queriedName } from './look-up'
import { namesOwnRoute } from './own-service'
import { podOfSet } from './pod-sets'
import { lookupsOfPod } from './proxied-lookups'
import { resolveDependency } from './resolve-dependency'

/** A declared call to a name outside the cluster, with the result of the policies. Any other dependency is unchanged. */
export function withEgress(context: Context, resolution: Resolution): Resolution {
  const { outcome, dependency } = resolution
  const isPublic = outcome.kind === 'external' && dependency.doubt === undefined && dependency.port !== undefined
  return isPublic ? withPublicAddress(context, dependency) : resolution
}

/** The denial of a declared call to a name outside the cluster. A missing DNS rule is a fault of its own. */
export function externalDenialOf(context: Context, resolution: Resolution): Denial | undefined {
  const { client, port } = resolution.dependency
  if (resolution.outcome.kind !== 'external' || client.kind !== 'workload' || port === undefined) return undefined
  if (resolution.blockedQuery?.isOnlyOmitted) return undefined
  const { policyIndex } = preparedPoliciesOf(context)
  if (policyIndex.policies.length === 0 || namesOwnRoute(context.cluster, resolution)) return undefined
  const subject = classOf(policyIndex, { kind: 'pod', pod: podOfSet(client.workload) })
  if (policiesSelecting(policyIndex, 'egress', subject).policies.length === 0) return undefined
  const { outcome } = resolveEitherProtocol(resolution.dependency, (one) => withPublicAddress(context, one))
  return outcome.kind === 'denied' ? outcome : undefined
}

/** Uses the addresses that traffic shows for the name. Without one, only a result that holds for any public address counts. */
export function withPublicAddress(given: Context, dependency: Dependency): Resolution {
  const context = contextWithMesh(given)
  const resolution = resolveDependency(context, dependency)
  const { client, target, port } = dependency
  if (resolution.outcome.kind !== 'external' || target === 'localhost.') return resolution
  const host = resolution.service?.externalName ?? target
  if (client.kind !== 'workload') {
    const doubt = doubtOfBalancerHost(context.cluster, String(host), port)
    return doubt === undefined ? resolution : { ...resolution, policyDoubt: doubt.reason, policyDoubtFix: doubt.fix }
  }
  const fixed = fixedAddressOf(String(host))
  const seen = [
    ...[dependency.address, fixed].filter((address) => address !== undefined),
    ...(context.observations ?? []).flatMap((one) => (one.host === host && one.address) || []),
    ...(context.nodes?.failures ?? []).flatMap(
      (one) => (one.name === host && one.port === port && one.destination) || [],
    ),
    ...(canonicalIp(String(host)) === undefined ? [] : [String(host)]),
  ]
  const call = ownProxyCall(context, resolution)
  if (
    call?.service !== undefined &&
    seen.every((address) => call.service && serviceAddresses(call.service).includes(address))
  ) {
    const { outcome, results = [], policyDoubt, policyDoubtFix } = call
    const own = {
      ...resolution,
      results,
      ...(policyDoubt && { policyDoubt }),
      ...(policyDoubtFix && { policyDoubtFix }),
    }
    if (outcome.kind !== 'denied' || dependency.proxyVariable !== undefined) return own
    const reason = `${outcome.reason} (${host} is assumed to have the address of Service ${keyOf(call.service.meta)})`
    return { ...own, outcome: { ...outcome, reason }, stage: 'policy' }
  }
  const written = canonicalIp(String(target)) === undefined ? queriedName(context, resolution) : undefined
  const pod = podOfSet(client.workload)
  const dns = { ...client.workload.template.spec, namespace: pod.meta.namespace }
  const lookups = lookupsOfPod(context, pod)
  const longer =
    written && resolution.name === undefined ? storedNameOf(context, dns, String(target), lookups) : undefined
  const dnsName = longer ?? written
  const names = dnsName && { dnsName, ...(dnsName !== host && { canonicalName: String(host) }) }
  const assumed = internetAddresses.server[hasOnlyIpv6(pod) ? 1 : 0]
  const direct = (seen.length > 0 ? [...new Set(seen)] : [assumed]).flatMap((text): readonly Endpoint[] => {
    const ip = parseIp(text)
    return ip === undefined ? [] : [{ kind: 'address', ip, ...names, ...(seen.length === 0 && { isAssumed: true }) }]
  })
  // A sidecar decides by the name, which an assumed address does not have.
  const mesh = meshVerdictByName(context, resolution)
  const engine = mesh === undefined || mesh.decision === 'unknown' ? context : withoutMesh(context)
  const {
    results = [],
    outcome,
    policyDoubt,
    policyDoubtFix,
  } = resolvePolicy(engine, resolveEndpoints(context, { dependency: { ...dependency, direct } }))
  const own = {
    ...resolution,
    ...(seen.length > 0 && { dependency: { ...dependency, direct } }),
    results,
    ...(policyDoubt && { policyDoubt }),
    ...(policyDoubtFix && { policyDoubtFix }),
  }
  // The rule of `check` turns this doubt into a failure if the input is complete.
  if (outcome?.kind !== 'denied' && mesh?.decision === 'denied')
    return {
      ...own,
      policyDoubt: mesh.sentence,
      policyDoubtFix: 'add a ServiceEntry for the host and port, or pass the one that exists',
    }
  if (outcome?.kind !== 'denied') return own
  // The mesh decides by the name, and a range that is allowed on this port can contain this host.
  const { policyIndex } = preparedPoliciesOf(context)
  const subject = classOf(policyIndex, { kind: 'pod', pod })
  const { policies } = policiesSelecting(policyIndex, 'egress', subject)
  // Cilium also has a range for each address of the API server, which no name outside the cluster has.
  const apiServers = apiServersOf(context.cluster)
  const mayAllow = policyIndex.semantics.rangesOf(policies).some(({ ip }) => {
    if (apiServers.has(printIp(ip))) return false
    const peer = classOf(policyIndex, { kind: 'address', ip, ...(dnsName && { dnsName }) })
    const at = { protocol: results[0]?.protocol ?? 'TCP', port: port ?? 0 }
    return decideHop(policyIndex, 'egress', { ends: { subject, peer, locality: 'apart' }, at }) !== 'denied'
  })
  if (outcome.mesh) return resolution
  if (dependency.proxyVariable !== undefined)
    return {
      ...own,
      policyDoubt: `a policy denies a direct connection to ${host}, but ${dependency.proxyVariable} makes most clients use a proxy`,
      policyDoubtFix: 'explain the connection to the proxy',
    }
  if (seen.length === 0 && mayAllow)
    return {
      ...own,
      dependsOnAddress: true,
      policyDoubt: `egress on port ${port} is limited to some addresses by ${joinWithLimit([...new Set(policies.map(({ source }) => printRef(source.object)))], 3)}, and the address of ${host} is not known`,
      policyDoubtFix: `look up ${host}, and explain the connection to its address`,
    }
  if (outcome.isOfLookup) return { ...own, outcome, stage: 'policy' }
  if (written !== undefined && longer !== undefined && lookups?.isNamed(written) && !lookups.isNamed(longer)) {
    const policy = policies.find((one) => policyIndex.semantics.lookupsOf?.([one], subject).isNamed(written))?.source
      .object
    const words = { reason: describeAutopath(written, longer, policy), fix: autopathFix(written, longer) }
    return {
      ...own,
      outcome: { ...outcome, ...words, policy, closestRule: undefined, isOfAutopath: true },
      stage: 'policy',
      results: results.map(asAutopathDenial),
    }
  }
  if (outcome.lacksDnsRule !== undefined && dnsName !== undefined) {
    const reason = `no DNS rule sends the pod’s lookup through Cilium’s DNS proxy, so Cilium never learns the addresses of ${dnsName}, which ${printRef(outcome.lacksDnsRule)} allows with toFQDNs`
    const fix = `add rules.dns with a matchPattern to the egress rule for the pod’s DNS server`
    return { ...own, outcome: { ...outcome, reason, fix }, stage: 'policy' }
  }
  if (fixed !== undefined) return { ...own, outcome, stage: 'policy' }
  const policy = outcome.policy === undefined ? 'a policy' : printRef(outcome.policy)
  const reason = `${policy} allows no egress to ${seen[0] ?? host} on port ${port}`
  const fix = `in a policy that selects only this workload, allow egress to the addresses of ${host} on port ${port}`
  return { ...own, outcome: { ...outcome, reason, fix }, stage: 'policy' }
}

/**
 * A workload's call to a host of the cluster's own ingress, as a call to the proxy's Service. The client's node translates
 * the load balancer's address, so the packet never leaves the cluster. Undefined if the nodes do not know that address.
 */
export function ownProxyCall(
  context: Context,
  { dependency, outcome, service: alias }: Resolution,
): Resolution | undefined {
  const { client, target, port } = dependency
  if (outcome.kind !== 'external' || client.kind !== 'workload' || port === undefined) return undefined
  const host = (alias?.externalName ?? String(target)).replace(/\.$/, '')
  for (const entry of entryPointsOf(context.cluster)) {
    const proxy = candidatesForHost(entry, host).some(([one]) => one?.host !== '')
      ? proxyServiceOf(entry, port)
      : undefined
    if (proxy === undefined || serviceAddresses(proxy.service).length === proxy.service.clusterIPs.length) continue
    const { namespace, name } = proxy.service.meta
    return resolveDependency(context, { ...dependency, target: { namespace, name }, port: proxy.port })
  }
  return undefined
}

function asAutopathDenial(backend: Backend): Backend {
  return backend.access?.kind === 'denied' ? { ...backend, access: { ...backend.access, isOfAutopath: true } } : backend
}

const withoutMesh = memoizePerObjects(({ evaluatesMesh: _, ...context }): Context => context)

/** What the client's sidecar does with an external name, as far as the input shows the ServiceEntries. */
export function meshVerdictByName(
  { cluster }: Context,
  { dependency, name, outcome }: Resolution,
): MeshVerdict | undefined {
  const { client, target, port } = dependency
  const [pod] =
    client.kind === 'workload' && outcome.kind === 'external' && name === undefined ? client.workload.pods : []
  return pod && typeof target === 'string' ? evaluateMesh(cluster, { client: pod, server: target, port }) : undefined
}

const apiServersOf = memoize((cluster: Cluster) => indexDirectory(directoryOfCluster(cluster)).apiServers)
