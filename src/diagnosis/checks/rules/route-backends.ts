/** Reports the routes whose backend Service is absent, lacks the port or is closed to the proxy. */

import { groupBy } from '#base/group-by'
import { connectionsOf } from '#diagnosis/checks/breaks'
import type { Resolution } from '#diagnosis/dependencies/dependency'
import { describeOutcome } from '#diagnosis/dependencies/describe-outcome'
import { resolutionsWhere } from '#diagnosis/dependencies/resolve-dependency'
import { checkBackend, checkRoute } from '#diagnosis/service/check-routes'
import { explainFindings } from '#diagnosis/service/findings'
import { alwaysRedirects } from '#network/routes/apply-settings'
import { isBehindRedirect } from '#network/routes/behind-redirect'
import { entryPointsOfRoute } from '#network/routes/entry-points'
import { referenceKindNames } from '#objects/manifests/reference-kinds'
import { allRoutes } from '#objects/model/cluster-index'
import { keyOf, refOf } from '#objects/model/meta'
import { routingKinds } from '#objects/model/route'
import type { Connections } from '#objects/model/stage'
import { type Fault, faultOf, placeOf, withDoubt } from '../fault'
import type { Rule } from '../rule'
import { denialProof, isInScope, type Scope } from '../scope'
import { weighAbsentService } from '../weigh-reference'

export const routeBackendsRule: Rule = {
  codes: {
    ...explainFindings,
    'check.backend-blocked': {
      severity: 'error',
      meaning: 'NetworkPolicy keeps the ingress controller from reaching the backend of a route.',
      fix: 'Allow ingress from the controller’s namespace on the target port of the backend.',
    },
  },
  kinds: [
    ...routingKinds,
    'Gateway',
    'IngressClass',
    'GatewayClass',
    ...[...referenceKindNames.values()].filter((name) => /Route|Service\.|Proxy|Middleware/.test(name)),
  ],
  spansNamespaces: true,
  *run(scope) {
    const { context } = scope
    const routes = new Set([...allRoutes(context.cluster).values()].map(({ meta }) => meta))
    const ofRoutes = resolutionsWhere(context, ({ from }) => routes.has(from))
    const byRoute = groupBy(ofRoutes, ({ dependency }) => dependency.from)
    for (const route of allRoutes(context.cluster).values()) {
      if (![route.meta, ...route.backends].some(({ namespace }) => isInScope(scope, namespace))) continue
      const resolutions = byRoute.get(route.meta) ?? []
      const client = refOf(route.meta)
      const isDetached = entryPointsOfRoute(context.cluster, route).length === 0
      if (isDetached && route.meta.kind === 'Middleware') continue
      const rejected: readonly Connections[] = [
        { stage: 'route', client, path: route.acceptedBy?.length ? 'status.parents' : undefined },
      ]
      for (const finding of checkRoute(context.cluster, route)) {
        const resolution = resolutions.find(({ dependency }) => dependency.path === finding.path)
        const cause = { kind: 'field', object: refOf(route.meta), path: 'status.parents' } as const
        if (finding.code === 'route.rejected') yield { ...faultOf(finding), cause, seenIn: 'traffic', breaks: rejected }
        else if (resolution === undefined)
          yield {
            ...faultOf(finding),
            breaks: [{ stage: 'route', client, path: isDetached ? undefined : finding.path }],
          }
        else yield { ...weigh(scope, faultOf(finding), resolution), breaks: [connectionsOf(resolution, 'service')] }
      }
      for (const resolution of resolutions) {
        const { dependency, name: service, outcome, aliases } = resolution
        const breaks = [connectionsOf(resolution)]
        // Controllers differ in the port that they use for an alias.
        if (aliases !== undefined && outcome.kind === 'no-port')
          yield {
            ...describeOutcome(resolution, outcome),
            code: 'route.port-missing',
            ...placeOf(route.meta, dependency.path),
            proof: 'likely',
            breaks,
          }
        if (service === undefined || outcome.kind !== 'denied') continue
        yield {
          code: 'check.backend-blocked',
          ...placeOf(route.meta, dependency.path),
          message: `no ingress controller can reach backend Service ${keyOf(service)}: ${outcome.reason}`,
          hint:
            outcome.fix ??
            'allow the container port from the namespace of the controller, selected by kubernetes.io/metadata.name',
          ...denialProof(context),
          ...(isBehindRedirect(context.cluster, route, dependency.path) && { proof: 'possible' }),
          cause: { kind: 'denied', service },
          seenIn: 'client',
          breaks,
        }
      }
    }
  },
}

/** Requests still succeed without a mirror or an error page. */
function weigh(scope: Scope, given: Fault, resolution: Resolution): Fault {
  const { client } = resolution.dependency
  const fault = weighBackend(scope, given, resolution)
  // An Ingress must name a backend even if it redirects every request.
  if (client.kind === 'proxy' && alwaysRedirects(client.route)) return { ...fault, proof: 'possible' }
  return { ...fault, proof: withDoubt(fault.proof, client.kind === 'proxy' && client.backend.role === 'other') }
}

function weighBackend(scope: Scope, fault: Fault, resolution: Resolution): Fault {
  const {
    name: service,
    outcome,
    dependency: { client },
  } = resolution
  if (service === undefined || client.kind !== 'proxy') return fault
  if (outcome.kind === 'no-port')
    return {
      ...fault,
      isMismatch: true,
      cause: { kind: 'no-port', service },
    }
  if (outcome.kind !== 'no-service') return fault
  // A unit without Services is deployed beside another one. Its route is wrong if the Service lacks the port in every unit.
  const isAddOn = scope.context.cluster.services.size === 0 && !scope.unreached?.has(scope.context)
  const [first, ...others] = (isAddOn ? scope.units : [])
    .filter(({ cluster }) => cluster.services.has(keyOf(service)))
    .map(({ cluster }) =>
      checkBackend(cluster, client.route, client.backend).find(({ code }) => code === 'route.port-missing'),
    )
  if (first !== undefined && !others.includes(undefined))
    return { ...faultOf(first), proof: 'likely', isMismatch: true }
  const { proof, evidence } = weighAbsentService(scope, resolution, service)
  // A custom resource in the input may create the Service.
  const isCreated = fault.proof === 'possible' && evidence === undefined
  return {
    ...fault,
    proof: isCreated ? 'possible' : proof,
    evidence: [evidence ?? []].flat(),
    cause: { kind: 'no-service', service },
  }
}
