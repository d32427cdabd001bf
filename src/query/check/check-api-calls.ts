/** Checks that the API server can reach the Services of webhooks and APIServices. */

import { inputSlicesOfService, selectedPods } from '#analysis/service/cluster-index'
import type { ExplainFinding } from '#analysis/service/explanation'
import type { Severity } from '#base/finding'
import { ipFromBigint, ipToBigint, parseIp } from '#base/ip'
import { parsePrefix } from '#base/prefix'
import { joinWithLimit } from '#base/text'
import { type Context, memoizePerContext } from '#context/context'
import { canRunDaemonSets, realNodesOf } from '#context/platform/agents'
import { platformOf, sharesNodeSubnet } from '#context/platform/detect-platform'
import { platformFinding } from '#context/platform/findings'
import { evaluateConnection, preparedPoliciesOf } from '#context/policies'
import { completenessOf } from '#model/completeness'
import { keyOf } from '#model/meta'
import { nodeIps } from '#model/node'
import { type ApiServerCall, platformObjectsOf } from '#model/platform-object'
import type { Pod } from '#model/pod'
import type { ServicePort } from '#model/service'
import { endpointOfIp } from '#policy/evaluate/classify'
import type { Endpoint } from '#policy/evaluate/endpoint'
import { resolvePort } from './dependencies'
import { intendedService } from './intended-service'

/** `severity` is set if the input does not prove the failure. */
type Fault = { readonly text: string; readonly hint: string; readonly severity?: Severity }

export function checkApiCalls(context: Context): readonly ExplainFinding[] {
  return platformObjectsOf(context.cluster, 'api-extension').flatMap(({ meta, calls }) =>
    calls.flatMap((call) => {
      const fault = faultOf(context, call)
      if (fault === undefined) return []
      const requests = joinWithLimit([...new Set(call.requests)], 2)
      const effect = call.isRequired ? `requests for ${requests} fail` : 'the API server skips the webhook'
      return platformFinding('platform.api-backend-unreachable', meta, {
        severity: fault.severity ?? (call.isRequired ? 'error' : 'warning'),
        path: call.path,
        message: `Service ${keyOf(call)} ${fault.text}${fault.severity === 'info' ? '' : `, so ${effect}`}`,
        hint: fault.hint,
        causeId: `API server to ${keyOf(call)}`,
      })
    }),
  )
}

function faultOf(context: Context, call: ApiServerCall): Fault | undefined {
  const { cluster } = context
  const service = cluster.services.get(keyOf(call))
  if (service === undefined) return absenceOf(context, call)
  if (service.type === 'ExternalName') return undefined
  const port = service.ports.find((one) => one.port === call.port && one.protocol === 'TCP')
  if (port === undefined) {
    const ports = joinWithLimit(service.ports.map((one) => `${one.port}/${one.protocol}`))
    return { text: `has no port ${call.port}/TCP (it has ${ports})`, hint: 'set the port to a port of the Service' }
  }
  if (service.selector === undefined || service.meta.uid === undefined) return undefined
  const pods = selectedPods(cluster, service)
  const ready = pods.filter(({ isReady }) => isReady || service.publishNotReadyAddresses)
  if (ready.length === 0) {
    if (pods.length === 0 && completenessOf(cluster, 'Pod', call.namespace) !== 'complete') return undefined
    return { text: 'has no ready pod', hint: 'start its pods, or delete this object if its application was removed' }
  }
  if (ready.every((pod) => isOnUnreachableOverlay(context, pod))) {
    return {
      text: `has only pods on the overlay network, which the control plane of ${platformOf(cluster).distribution?.title} cannot reach`,
      hint: 'run the pods with hostNetwork: true and a free port',
      severity: 'warning',
    }
  }
  const denials = ready.map((pod) => denialOf(context, pod, port))
  if (denials.includes(undefined)) return undefined
  return {
    text: `is closed to the API server (${denials[0]})`,
    hint: 'allow the container port from any address, because the API server is not a pod that a selector can match',
    severity: 'warning',
  }
}

function isOnUnreachableOverlay({ cluster }: Context, { hostNetwork, nodeName = '' }: Pod): boolean {
  const { distribution, showsAllAgents } = platformOf(cluster)
  const node = cluster.nodes.get(nodeName)
  if (distribution?.hasNoRouteToOverlay === undefined || !showsAllAgents || hostNetwork || node === undefined)
    return false
  const [key, value] = distribution.hasNoRouteToOverlay.exceptLabel
  return canRunDaemonSets(node) && node.meta.labels[key] !== value && sharesNodeSubnet(cluster) === false
}

function absenceOf({ cluster }: Context, call: ApiServerCall): Fault | undefined {
  const completeness = completenessOf(cluster, 'Service', call.namespace)
  const hint = 'correct the name, or delete this object if its application was removed'
  if (completeness !== 'partial') return completeness === 'complete' ? { text: 'does not exist', hint } : undefined
  const mistake = intendedService(cluster, call)
  if (mistake !== undefined)
    return {
      text: `is not in the input (${mistake.evidence})`,
      hint,
      severity: call.isRequired ? mistake.severity : 'warning',
    }
  const similar = [...cluster.services.values()].find(
    ({ meta }) => meta.namespace === call.namespace && (meta.name.includes(call.name) || call.name.includes(meta.name)),
  )
  return similar === undefined
    ? { text: 'is not in the input', hint, severity: 'info' }
    : { text: `is not in the input, which has ${keyOf(similar.meta)}`, hint, severity: 'warning' }
}

function denialOf(context: Context, pod: Pod, { targetPort }: ServicePort): string | undefined {
  const port = resolvePort(pod, targetPort)
  const family = parseIp(pod.podIPs[0] ?? '')?.family
  if (port === undefined || family === undefined || preparedPoliciesOf(context).base.policies.length === 0)
    return undefined
  const answers = apiServerSources(context).map(
    (source) =>
      evaluateConnection(context, { source, target: { kind: 'pod', pod }, protocol: 'TCP', port, family }).answer,
  )
  return answers.every(({ ingress }) => ingress.decision === 'denied')
    ? answers[0]?.ingress.because[0].sentence
    : undefined
}

/** A call can come from the API server's address, from its node's tunnel address, or through a Konnectivity agent. */
const apiServerSources = memoizePerContext((context): readonly Endpoint[] => {
  const { cluster } = context
  const service = cluster.services.get('default/kubernetes')
  const addresses = (service ? inputSlicesOfService(cluster, service) : []).flatMap(({ endpoints }) =>
    endpoints.flatMap((endpoint) => endpoint.addresses),
  )
  const tunnels = realNodesOf(cluster)
    .filter((node) => nodeIps(node).some((ip) => addresses.includes(ip)))
    .flatMap(({ podCIDRs }) => podCIDRs.flatMap((cidr) => parsePrefix(cidr)?.prefix.ip ?? []))
    .flatMap((ip) => [ip, ipFromBigint(ip.family, ipToBigint(ip) + 1n)])
  const agents = [...cluster.pods.values()].filter(({ meta }) => meta.name.startsWith('konnectivity-agent'))
  return [
    ...[...addresses.flatMap((text) => parseIp(text) ?? []), ...tunnels].map((ip) =>
      endpointOfIp(preparedPoliciesOf(context).base, ip),
    ),
    ...agents.slice(0, 1).map((pod): Endpoint => ({ kind: 'pod', pod })),
  ]
})
