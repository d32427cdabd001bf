/** Sets the severity of findings about absent objects. In manifests, such an object can come from elsewhere. */
import { allRoutes, checkBackend } from '#analysis/service/check-routes'
import { podsByNamespace, selectedPods } from '#analysis/service/cluster-index'
import type { FindingWithRelated } from '#analysis/service/group-by-cause'
import { type Finding, printRef, type Severity } from '#base/finding'
import { memoize } from '#base/memoize'
import type { Context } from '#context/context'
import type { Cluster } from '#model/cluster'
import { completenessOf } from '#model/completeness'
import { keyOf, type Labels, labelsMatchSelector } from '#model/meta'
import type { ContainerPort, Pod } from '#model/pod'
import type { Route, RouteBackend } from '#model/route'
import { matchesSelector } from '#model/selector'
import type { Service } from '#model/service'
import type { Workload } from '#model/workload'
import type { Found } from './find-problems'
import { mayBeInjected } from './injected-ports'
import { intendedService } from './intended-service'
import { isTypoOf } from './is-typo-of'
import { isMetricsPort } from './monitors'
import { findPolicyTypo, selectorOf, unmatchedSelectorCodes } from './policy-typo'
import { targetPortSeverity } from './target-port-severity'
import { addressesOf } from './workload-addresses'

const noPods = ['explain.no-endpoints', 'explain.name-without-answer', 'endpointslices.no-pods']

/** Adjusts the severity of a finding about a missing object. Another of the repository's `units` may define that object. */
export function adjustForAbsence(context: Context, found: Found, units: readonly Context[] = []): Found {
  return withSeverity(found, severityOf(context, found, units))
}

/** For files that the user named, a missing object stays an error unless the input shows that it comes from elsewhere. */
export function adjustForNamedFiles(context: Context, found: Found): Found {
  const { code, severity: own } = found.problem
  if (own === 'warning' && unmatchedSelectorCodes.includes(code) && context.cluster.pods.size === 0) {
    const message = 'the input has no pods, so the selectors of its policies cannot be checked'
    return { problem: { ...found.problem, message, hint: 'add the workloads to the input', causeId: 'no pods' } }
  }
  const severity = severityOf(context, found, [])
  if (own !== 'error') return code === 'endpointslices.no-pods-read' ? found : withSeverity(found, severity)
  const isExplained = code === 'route.backend-missing' && context.cluster.skippedKinds.has('HelmRelease')
  return isExplained ? withSeverity(found, severity) : found
}

export function withSeverity(found: Found, severity: Severity | undefined): Found {
  const { problem } = found
  if (severity === undefined || severity === problem.severity) return found
  return { ...found, problem: { ...problem, severity, related: severity === 'info' ? [] : problem.related } }
}

function severityOf(context: Context, found: Found, units: readonly Context[]): Severity | undefined {
  const { cluster } = context
  const { problem } = found
  const { code, object, path = '' } = problem
  const namespace = object?.namespace ?? 'default'
  if (code === 'route.backend-missing') return missingBackendSeverity(context, problem, units)
  if (completenessOf(cluster, 'Pod', namespace) === 'complete') return undefined
  if (code === 'endpointslices.no-pods-read') return 'info'
  const neighbors = podsByNamespace(cluster).get(namespace) ?? []
  // Label keys that no pod of the input uses are usually set by an operator.
  const sharesKey = (selector: Labels): boolean =>
    neighbors.some(({ meta }) => Object.keys(selector).some((key) => key in meta.labels))
  const service = found.service && cluster.services.get(keyOf(found.service))
  if (code === 'explain.external-name-unknown' && service !== undefined) return aliasSeverity(cluster, service)
  if (code === 'explain.target-port-in-no-pod' && service !== undefined) {
    const port = service.ports.find((_port, index) => path === `spec.ports[${index}].targetPort`)
    return mayBeInjected(cluster, selectedPods(cluster, service), port?.targetPort) ? 'info' : undefined
  }
  if (noPods.includes(code) && service?.selector !== undefined && selectedPods(cluster, service).length === 0) {
    const { selector } = service
    const isTypo = neighbors.some(({ meta }) => isTypoOf(selector, meta.labels))
    // A Service is almost always meant for the workload of the same name.
    const hasNamesake = [...cluster.workloads.values()].some((one) => keyOf(one.meta) === keyOf(service.meta))
    if (isTypo || hasNamesake) return undefined
    if ([...cluster.pods.values()].some(({ meta }) => labelsMatchSelector(selector, meta.labels))) return 'warning'
    return !sharesKey(selector) || namespace === 'kube-system' ? 'info' : 'warning'
  }
  if (code === 'explain.policy-denies-all' && problem.severity !== 'info') {
    const hasNoClients = service !== undefined && selectedPods(cluster, service).length === cluster.pods.size
    if (service?.type === 'LoadBalancer' || service?.type === 'NodePort') return undefined
    return hasNoClients || (service !== undefined && isOnlyScraped(cluster, service, problem)) ? 'info' : 'warning'
  }
  if (code === 'policy.isolates-by-accident')
    return isDeliberate(context, problem, units.length > 0) ? 'info' : undefined
  if (code === 'explain.target-port-undeclared' && service !== undefined)
    return targetPortSeverity(context, service, path)
  if (code === 'policy.no-such-port') return isSparePort(context, problem) ? 'info' : undefined
  if (!unmatchedSelectorCodes.includes(code)) return undefined
  const typo = findPolicyTypo(context, problem)
  if (typo !== undefined) return typo.severity
  const selector = selectorOf(context, problem)
  const isElsewhere = units.some((unit) =>
    [...unit.cluster.pods.values()].some(({ meta }) => labelsMatchSelector(selector, meta.labels)),
  )
  if (!sharesKey(selector) || isElsewhere) return 'info'
  // In a repository, peers often come from elsewhere. A value that extends or shortens an existing one is a mistake.
  const isSimilar = neighbors.some(({ meta }) =>
    Object.entries(selector).some(([key, value]) => {
      const own = meta.labels[key]
      return own !== undefined && own !== value && (own.startsWith(value) || value.startsWith(own))
    }),
  )
  if (isSimilar) return undefined
  if (code === 'policy.selects-nothing') return createsPodsAtRunTime(cluster, namespace) ? 'info' : undefined
  return units.length === 0 ? undefined : 'info'
}

/** An ExternalName Service often leads to a Service that another repository or a chart installs. */
function aliasSeverity(cluster: Cluster, { externalName = '' }: Service): Severity | undefined {
  const [, name, namespace] = /^([^.]+)\.([^.]+)\.svc\./.exec(externalName) ?? []
  if (name === undefined || namespace === undefined || cluster.services.has(keyOf({ namespace, name })))
    return undefined
  if (completenessOf(cluster, 'Service', namespace) === 'complete') return undefined
  return intendedService(cluster, { namespace, name })?.severity ?? 'info'
}

/** A program such as a notebook server or a CI runner starts pods that no manifest describes. */
function createsPodsAtRunTime({ podCreators }: Cluster, namespace: string): boolean {
  return [...podCreators.values()].some(({ object, isRole }) => isRole && object.namespace === namespace)
}

/** Whether the denied ports serve only metrics, and the scraper is not in the input. */
function isOnlyScraped(cluster: Cluster, service: Service, problem: FindingWithRelated): boolean {
  const denied = service.ports.flatMap((_port, index) =>
    [problem, ...problem.related].some(({ path }) => path === `spec.ports[${index}]`) ? index : [],
  )
  return denied.every((index) => isMetricsPort(service, index)) && !hasScraper(cluster).value
}

const hasScraper = memoize(({ workloads }: Cluster) => ({
  value: [...workloads.values()].some(({ meta }) => /^(?:prometheus(?:-server|-deployment)?|vmagent)$/.test(meta.name)),
}))

/** Listing Egress without rules is the usual way to deny egress. It is a mistake if the input shows that the pods are clients. */
function isDeliberate({ cluster }: Context, { object }: FindingWithRelated, isRepository: boolean): boolean {
  const policy = cluster.networkPolicies.get(`${object?.namespace}/${object?.name}`)
  if (policy?.hasPolicyTypes !== true || policy.egress.length > 0) return false
  const policies = [...cluster.networkPolicies.values()].filter(({ meta }) => meta.namespace === policy.meta.namespace)
  const isNamedAsClient = (labels: Labels): boolean =>
    policies
      .flatMap(({ ingress }) => ingress.flatMap(({ peers }) => peers))
      .some(
        (peer) =>
          peer.kind === 'selectors' &&
          peer.podSelector !== undefined &&
          Object.keys(peer.podSelector.matchLabels).length > 0 &&
          matchesSelector(peer.podSelector, labels),
      )
  const workloads = [...cluster.workloads.values()].filter(
    ({ meta, template }) =>
      meta.namespace === policy.meta.namespace && matchesSelector(policy.podSelector, template.labels),
  )
  const isClient = (one: Workload): boolean =>
    one.template.spec.serviceAccountName !== undefined ||
    addressesOf(cluster, one).length > 0 ||
    isNamedAsClient(one.template.labels)
  return (isRepository || workloads.length > 0) && !workloads.some(isClient)
}

export function backendAt(
  cluster: Cluster,
  { object, path }: Finding,
): { readonly route?: Route | undefined; readonly backend?: RouteBackend | undefined } {
  const route = object && allRoutes(cluster).get(printRef(object))
  return { route, backend: route?.backends.find((one) => one.path === path) }
}

/** A unit without Services is deployed beside another one. Its route is wrong if the Service lacks the port in every unit. */
export function checkInOtherUnits({ cluster }: Context, found: Found, units: readonly Context[]): Found {
  if (found.problem.code !== 'route.backend-missing' || cluster.services.size > 0) return found
  const { route, backend } = backendAt(cluster, found.problem)
  if (route === undefined || backend === undefined) return found
  const results = units
    .filter((unit) => unit.cluster.services.has(keyOf(backend)))
    .map((unit) => checkBackend(unit.cluster, route, backend).find(({ code }) => code === 'route.port-missing'))
  const [first] = results
  return first === undefined || results.includes(undefined)
    ? found
    : { problem: { ...first, severity: 'warning', related: [] } }
}

function missingBackendSeverity(
  { cluster }: Context,
  problem: FindingWithRelated,
  units: readonly Context[],
): Severity | undefined {
  const { backend } = backendAt(cluster, problem)
  if (backend === undefined || completenessOf(cluster, 'Service', backend.namespace) === 'complete') return undefined
  const mistake = intendedService(cluster, backend)
  if (mistake !== undefined) return mistake.severity
  const isElsewhere =
    // A chart that is not rendered can create the Service.
    cluster.skippedKinds.has('HelmRelease') ||
    backend.namespace === 'kube-system' ||
    ![...cluster.services.values()].some(({ meta }) => meta.namespace === backend.namespace) ||
    units.some((unit) => unit.cluster.services.has(keyOf(backend)))
  return isElsewhere || problem.severity === 'info' ? 'info' : 'warning'
}

/**
 * An unused port breaks nothing if another port of its rule is in use. An unused port name can be a misspelling, so it is
 * spare only if the policy also covers every port of its pods.
 */
function isSparePort({ cluster }: Context, { object, path }: FindingWithRelated): boolean {
  const policy = object?.kind === 'NetworkPolicy' && cluster.networkPolicies.get(`${object.namespace}/${object.name}`)
  if (!policy) return false
  const rule = [...policy.ingress, ...policy.egress].find(({ ports }) => ports.some((one) => one.path === path))
  const pods = podsByNamespace(cluster).get(policy.meta.namespace) ?? []
  const portsOf = (some: readonly Pod[]): readonly ContainerPort[] =>
    some.flatMap(({ containers }) => containers.flatMap(({ ports }) => ports))
  const isIn = (rules: typeof policy.ingress, { name, containerPort }: ContainerPort): boolean =>
    rules.some(({ ports }) =>
      ports.some((one) => one.path !== path && (one.port === containerPort || one.port === name)),
    )
  if (rule === undefined || !portsOf(pods).some((port) => isIn([rule], port))) return false
  if (rule.ports.some((one) => one.path === path && typeof one.port === 'number')) return true
  const selected = pods.filter(({ meta }) => matchesSelector(policy.podSelector, meta.labels))
  return policy.ingress.includes(rule) && portsOf(selected).every((port) => isIn(policy.ingress, port))
}
