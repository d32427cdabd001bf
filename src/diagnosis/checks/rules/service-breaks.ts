/** Which connections a finding about a Service breaks. Its layer gives the stage, and its field gives the port. */

import { printRef } from '#base/finding'
import { connectionsTo } from '#diagnosis/checks/breaks'
import { platformFindings } from '#diagnosis/context/platform/findings'
import type { FindingWithRelated } from '#diagnosis/service/group-by-cause'
import type { Cluster } from '#objects/model/cluster'
import { allRoutes, selectedPods } from '#objects/model/cluster-index'
import type { ExplainFinding, Layer, LayerName } from '#objects/model/explanation'
import { isHeadless, type Service } from '#objects/model/service'
import type { Connections, StageName } from '#objects/model/stage'

const stageOfLayer: Readonly<Record<LayerName, StageName>> = {
  name: 'name',
  service: 'service',
  slices: 'pods',
  pods: 'pods',
  rules: 'nodes',
  conntrack: 'nodes',
  policy: 'policy',
  'traffic-policy': 'nodes',
  'recorded-failures': 'response',
}

export function brokenByServiceFinding(
  cluster: Cluster,
  service: Service,
  finding: FindingWithRelated,
  layers: readonly Layer[],
): readonly Connections[] {
  // The same fault on several ports is one finding.
  const alike = [finding, ...finding.related.filter(({ code }) => code === finding.code)]
  const { layer = 'service' } = layers.find(({ findings }) => findings.some(({ code }) => code === finding.code)) ?? {}
  return alike.flatMap((one) => brokenBy(cluster, service, one, stageOfLayer[layer]))
}

function brokenBy(
  cluster: Cluster,
  service: Service,
  { code, object, path = '', staleNode }: ExplainFinding,
  stage: StageName,
): readonly Connections[] {
  // `routeBackendsRule` states what the fault of a route breaks.
  if (object !== undefined && allRoutes(cluster).has(printRef(object))) return []
  if (code in platformFindings) return [connectionsTo(service, 'load-balancer', { isFromOutside: true })]
  const { port, protocol } = service.ports.find((_port, index) => path.startsWith(`spec.ports[${index}]`)) ?? {}
  const connections = connectionsTo(service, stage, { port, protocol, clientNode: staleNode })
  switch (code) {
    case 'explain.dns-without-endpoints':
      return [{ stage: 'name' }]
    case 'explain.name-without-answer':
      return [{ ...connections, stage: isHeadless(service) ? 'pods' : 'name' }]
    case 'explain.target-port-undeclared':
      return [{ ...connections, stage: 'listener' }]
    case 'explain.policy-backends-differ':
    case 'explain.policy-undecided':
      return [{ ...connections, isOfSomeClients: true }]
    case 'explain.policy-denies-all':
      return [{ ...connections, isUntraced: true }]
    case 'explain.no-local-endpoint': {
      if (path === 'spec.externalTrafficPolicy') return [{ ...connections, isFromOutside: true, isUntraced: true }]
      const served = new Set(
        selectedPods(cluster, service).flatMap(({ isReady, nodeName }) => (isReady ? nodeName : [])),
      )
      return [...cluster.nodes.keys()].flatMap((clientNode) =>
        served.has(clientNode) ? [] : { ...connections, clientNode, isToClusterIp: true },
      )
    }
    default:
      return [connections]
  }
}
