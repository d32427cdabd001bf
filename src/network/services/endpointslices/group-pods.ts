/** Converts a Service's pods to endpoints, grouped by IP family and port set. */

import type { Finding } from '#base/finding'
import { getOrAdd } from '#base/get-or-add'
import { addToGroup } from '#base/group-by'
import type { Family } from '#base/ip'
import { joinWithLimit } from '#base/text'
import type { Cluster } from '#objects/model/cluster'
import type { Endpoint } from '#objects/model/endpoint-slice'
import type { Pod } from '#objects/model/pod'
import type { Service } from '#objects/model/service'
import { buildEndpoint } from './build-endpoint'
import { type AssumedFieldsByPod, recordAssumedFields } from './collect-assumed'
import { endpointSliceFinding } from './findings'
import type { EndpointGroup } from './pack-slices'
import { buildPorts, explainMissingPort, numericTargetPorts, type PortNumbers, resolvePorts } from './resolve-ports'

export type EndpointGroups = { readonly groups: readonly EndpointGroup[]; readonly assumptions: AssumedFieldsByPod }

export type GroupOptions = {
  readonly families: readonly Family[]
  readonly controller: { readonly cluster: Cluster; readonly findings: Finding[] }
}

type OpenGroup = { readonly numbers: PortNumbers; readonly endpoints: ReadonlyMap<Family, Endpoint[]> }

/** Mirrors the first half of endpointslice/reconciler.go reconcileByAddressType (1.34), for all families at once. */
export function groupPods(
  service: Service,
  pods: readonly Pod[],
  options: GroupOptions,
): ReadonlyMap<Family, EndpointGroups> {
  const { families, controller } = options
  const fixed = numericTargetPorts(service)
  const groups = new Map<string, OpenGroup>()
  const assumptions: AssumedFieldsByPod = new Map()
  const problems: ProblemLog = { withoutNode: [], withUnknownNode: [], withoutPort: new Map(), addressed: new Map() }
  for (const pod of pods) {
    const numbers = fixed ?? resolvePorts(service, pod)
    const group = openGroup(groups, numbers, families)
    if (fixed === undefined) notePorts(service, pod, { numbers, problems: problems })
    const node = pod.nodeName === undefined ? undefined : controller.cluster.nodes.get(pod.nodeName)
    if (node === undefined && !mayGoWithoutNode(pod, service, { cluster: controller.cluster, problems: problems }))
      continue
    const isAssumed = pod.meta.assumed.length > 0 || (node?.meta.assumed.length ?? 0) > 0
    for (const family of families) {
      const endpoint = buildEndpoint(pod, { service, node, family })
      if (endpoint === undefined) continue
      group.endpoints.get(family)?.push(endpoint)
      problems.addressed.set(family, true)
      if (isAssumed) recordAssumedFields(assumptions, endpoint, { pod, node })
    }
  }
  if (pods.length > problems.withoutNode.length) reportFamilies(service, problems, options)
  report(service, problems, controller.findings)
  const groupsOf = (family: Family): readonly EndpointGroup[] =>
    Array.from(groups.values(), ({ numbers, endpoints }) => ({
      ports: buildPorts(service, numbers),
      endpoints: endpoints.get(family) ?? [],
    }))
  return new Map(families.map((family) => [family, { groups: groupsOf(family), assumptions }]))
}

function openGroup(groups: Map<string, OpenGroup>, numbers: PortNumbers, families: readonly Family[]): OpenGroup {
  const key = numbers.join()
  return getOrAdd(groups, key, () => ({ numbers, endpoints: new Map(families.map((family) => [family, []])) }))
}

type ProblemLog = {
  readonly withoutNode: Pod[]
  readonly withUnknownNode: Pod[]
  /** Pods that lack a named port, grouped by message. */
  readonly withoutPort: Map<string, Pod[]>
  readonly addressed: Map<Family, boolean>
}

/**
 * The controller drops a pod whose Node does not exist, unless publishNotReadyAddresses is set. The pod is kept if the
 * input has no nodes or does not name the pod's node.
 */
function mayGoWithoutNode(
  pod: Pod,
  service: Service,
  { cluster, problems }: { readonly cluster: Cluster; readonly problems: ProblemLog },
): boolean {
  if (pod.nodeName === undefined || cluster.nodes.size === 0) {
    problems.withUnknownNode.push(pod)
    return true
  }
  if (service.publishNotReadyAddresses) return true
  problems.withoutNode.push(pod)
  return false
}

function notePorts(
  service: Service,
  pod: Pod,
  { numbers, problems }: { readonly numbers: PortNumbers; readonly problems: ProblemLog },
): void {
  for (const [at, port] of service.ports.entries()) {
    if (numbers[at] !== undefined) continue
    const sentence = `port ${port.port}/${port.protocol}: ${explainMissingPort(pod, port)}`
    addToGroup(problems.withoutPort, sentence, pod)
  }
}

function report(service: Service, problems: ProblemLog, findings: Finding[]): void {
  const { withoutNode, withUnknownNode, withoutPort } = problems
  if (withoutNode.length > 0) {
    const nodes = [...new Set(withoutNode.map((pod) => pod.nodeName ?? ''))]
    const message = `skipped: ${namesOf(withoutNode)}, because no Node ${joinWithLimit(nodes)} exists`
    findings.push(endpointSliceFinding(service.meta, 'endpointslices.node-missing', { message }))
  }
  if (withUnknownNode.length > 0) {
    const message = `the input does not contain the node of ${namesOf(withUnknownNode)}: endpoints without zone`
    findings.push(endpointSliceFinding(service.meta, 'endpointslices.node-unknown', { message }))
  }
  for (const [sentence, pods] of withoutPort) {
    const message = `${sentence} (${namesOf(pods)})`
    findings.push(
      endpointSliceFinding(service.meta, 'endpointslices.named-port-missing', { message, path: 'spec.ports' }),
    )
  }
}

function reportFamilies(service: Service, problems: ProblemLog, { families, controller }: GroupOptions): void {
  for (const family of families) {
    if (problems.addressed.has(family)) continue
    const message = `none of its pods has an ${family === 'ipv4' ? 'IPv4' : 'IPv6'} address`
    const finding = endpointSliceFinding(service.meta, 'endpointslices.no-address-in-family', {
      message,
      path: 'spec.ipFamilies',
    })
    controller.findings.push(finding)
  }
}

function namesOf(pods: readonly Pod[]): string {
  return joinWithLimit(
    pods.map((pod) => pod.meta.name),
    3,
  )
}
