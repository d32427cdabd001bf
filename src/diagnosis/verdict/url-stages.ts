/** The stages of a URL before its backends: the load balancer, the controller and the route. */

import { joinWithLimit, pluralize } from '#base/text'
import type { ResolvedRequest } from '#diagnosis/dependencies/resolve-request'
import type { HttpRequest } from '#network/routes/http-request'
import { gapMayHideKinds } from '#objects/model/gap'
import { keyOf } from '#objects/model/meta'
import { isFromManifest, namePods } from '#objects/model/pod'
import type { Assessment } from './assessment'
import { newCause, type RouteVerdict, routeVerdictOf } from './route-verdict'
import type { Stage } from './stages'
import type { Verdict, VerdictCause } from './verdict'

export type EntryVerdict = RouteVerdict & { readonly stages: readonly Stage[] }

/** `front` is the verdict on the connection to the Service of the proxy. */
export function entryVerdictOf(
  assessment: Assessment,
  match: ResolvedRequest,
  request: HttpRequest,
  front: Verdict | undefined,
): EntryVerdict {
  const { entry, winner } = match
  const routed = routeVerdictOf(assessment, match, request)
  const route = { ...routed, stages: [{ stage: 'route', status: 'ok', text: routed.text } as const] }
  if (entry === undefined) return route
  const { service } = front?.ends.resolution ?? {}
  const addresses = joinWithLimit(
    service?.loadBalancerIngress.flatMap(({ ip, hostname }) => ip ?? hostname ?? []) ?? [],
  )
  const ready = entry.pods.filter(({ isReady }) => isReady)
  const title = entry.controller.title.replace(/^the controller$/, entry.name)
  const { name, protocol, port } = winner?.listener ?? {}
  const withoutPods = {
    pods: `the pods of ${entry.name} are not in the input`,
    nodes: `${title}, whose proxy runs on each node`,
    cloud: `${title}, which runs outside the cluster`,
  }
  const stages: readonly Stage[] = [
    service === undefined
      ? { stage: 'load-balancer', status: 'skipped', text: 'not in the input' }
      : {
          stage: 'load-balancer',
          status: 'ok',
          text: `${service.type} Service ${keyOf(service.meta)}${addresses && ` at ${addresses}`}`,
        },
    entry.pods.length === 0
      ? { stage: 'controller', status: 'skipped', text: withoutPods[entry.runsOn ?? 'pods'] }
      : {
          stage: 'controller',
          status: 'ok',
          text: `${title}, ${entry.pods.every(isFromManifest) ? 'in the manifests' : pluralize(ready.length, 'ready pod')}`,
        },
    ...(name !== undefined && entry.gateway !== undefined
      ? [{ stage: 'listener', status: 'ok', text: `${name} of ${entry.name}, ${protocol} on port ${port}` } as const]
      : []),
  ]
  // The controller that reports on the proxy's Service is that of its load balancer.
  const isOfLoadBalancer = ({ stage, finding }: VerdictCause): boolean =>
    stage === 'load-balancer' || stage === 'nodes' || (stage === 'service' && finding.code === 'check.reported-problem')
  const ofProxy = (front?.causes ?? []).map(
    (cause): VerdictCause => ({
      ...cause,
      stage: isOfLoadBalancer(cause) ? 'load-balancer' : 'controller',
    }),
  )
  // Only a workload that is scaled to zero, or that cannot create pods, has none.
  const isIdle =
    entry.runsOn === 'pods' &&
    entry.pods.length === 0 &&
    !assessment.context.gaps.some((gap) => gapMayHideKinds(gap, ['Pod']))
  const isExplained = ofProxy.some(({ status, finding }) => status === 'failed' && finding.severity !== 'info')
  const isDown = (isIdle || (entry.pods.length > 0 && ready.length === 0)) && !isExplained
  const down = newCause('controller', 'failed', {
    code: 'explain.no-endpoints',
    message: `no pod of ${entry.name} is ready: ${joinWithLimit(namePods(entry.pods), 3) || `${entry.members[0]?.workload?.name} has no pods`}`,
    hint: isIdle ? 'scale it up, or find out why it creates no pods' : 'find out why its pods are not ready',
  })
  // In a cluster, only a published address or a pod shows that a controller serves an Ingress.
  const isUnserved =
    entry.runsOn !== 'pods' && winner?.route.meta.uid !== undefined && winner.route.ingress?.hasAddress === false
  const unserved = newCause('controller', 'unknown', {
    code: 'coverage.gap',
    message: `the Ingress has no address, and no pod of ${entry.name} was found, so perhaps no controller serves it`,
    hint: 'compare its class with kubectl get ingressclass',
  })
  return {
    ...route,
    stages: [...stages, ...route.stages],
    causes: [...(isDown ? [down] : ofProxy), ...route.causes, ...(isUnserved ? [unserved] : [])],
  }
}

/** The status that the client probably gets from the proxy for a fault behind it. */
export function httpStatusOf(
  { entry, winner }: ResolvedRequest,
  { ends: { resolution } }: Verdict,
  { stage, proxyError }: VerdictCause,
): number | undefined {
  const {
    outcome,
    dependency: { client },
  } = resolution
  const isSubset = client.kind === 'proxy' && client.backend.subset !== undefined
  const statuses = entry?.controller.statuses
  if (winner?.rule.stream !== undefined) return undefined
  if (proxyError !== undefined) return statuses?.[proxyError]
  if (stage === 'name' || stage === 'service') return statuses?.['no-service']
  if (stage === 'pods' || (stage === 'route' && isSubset)) return statuses?.['no-backends']
  if (stage === 'listener') return statuses?.refused
  if (stage !== 'policy') return undefined
  if (outcome.kind === 'denied' && outcome.isOfRequest) return 403
  if (outcome.kind !== 'denied' || outcome.mesh === undefined) return statuses?.timeout
  return outcome.policy?.kind === 'AuthorizationPolicy' ? 403 : statuses?.refused
}

/** The percentage of requests that go to the failing backends. Undefined if that is all of them. */
export function failingShareOf(verdicts: readonly Verdict[]): number | undefined {
  const weightOf = (some: readonly Verdict[]): number =>
    some
      .map(({ ends }) => ends.resolution.dependency.client)
      .reduce((sum, client) => sum + (client.kind === 'proxy' ? (client.backend.weight ?? 1) : 1), 0)
  const share = weightOf(verdicts.filter(({ status }) => status === 'failed')) / weightOf(verdicts)
  return share > 0 && share < 1 ? Number((100 * share).toPrecision(2)) : undefined
}
