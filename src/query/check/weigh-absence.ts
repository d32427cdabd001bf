/** In manifests, an absent object can come from elsewhere. It is a fault only if the input suggests a mistake. */
import { selectedPods } from '#analysis/service/cluster-index'
import type { Problem } from '#analysis/service/group-by-cause'
import { isOneEditApart } from '#base/one-edit-apart'
import { completenessOf } from '#model/completeness'
import { keyOf, type Labels } from '#model/meta'
import type { Context } from '../context'
import type { Found } from './find-problems'
import { isTypoOf } from './is-typo-of'
import { nearlySelectedPod, selectorOf, unmatchedSelector } from './policy-typo'

const noPods = ['explain.no-endpoints', 'explain.name-without-answer', 'endpointslices.no-pods']

export function weighAbsence(context: Context, found: Found): Found {
  const { problem } = found
  const severity = severityOf(context, found) ?? problem.severity
  if (severity === problem.severity) return found
  return { ...found, problem: { ...problem, severity, related: severity === 'info' ? [] : problem.related } }
}

function severityOf(context: Context, { problem, service: meta }: Found): Problem['severity'] | undefined {
  const { cluster } = context
  const { code, object, path = '' } = problem
  const namespace = object?.namespace ?? 'default'
  if (completenessOf(cluster, 'Pod', namespace) === 'complete') return undefined
  if (code === 'endpointslices.no-pods-read') return 'info'
  const neighbors = (): readonly Labels[] =>
    [...cluster.pods.values()].filter((pod) => pod.meta.namespace === namespace).map((pod) => pod.meta.labels)
  // Label keys that no pod of the input uses are usually set by an operator.
  const sharesKey = (selector: Labels): boolean =>
    neighbors().some((labels) => Object.keys(selector).some((key) => key in labels))
  const service = meta && cluster.services.get(keyOf(meta))
  if (service?.selector !== undefined && selectedPods(cluster, service).length === 0) {
    const { selector } = service
    const isTypo = neighbors().some((labels) => isTypoOf(selector, labels))
    // A Service is almost always meant for the workload of the same name.
    const hasNamesake = [...cluster.workloads.values()].some((one) => keyOf(one.meta) === keyOf(service.meta))
    if (noPods.includes(code) && !isTypo && !hasNamesake)
      return !sharesKey(selector) || namespace === 'kube-system' ? 'info' : 'warning'
  }
  if (code === 'explain.policy-denies-all' && problem.severity !== 'info') {
    const hasNoClients = service !== undefined && selectedPods(cluster, service).length === cluster.pods.size
    return hasNoClients ? 'info' : 'warning'
  }
  if (code === 'explain.target-port-undeclared' && service !== undefined) {
    const declared = selectedPods(cluster, service).flatMap(({ containers }) =>
      containers.flatMap(({ ports }) => ports),
    )
    const undeclared = service.ports
      .map(({ targetPort }) => targetPort)
      .filter((port) => typeof port === 'number' && !declared.some(({ containerPort }) => containerPort === port))
    // Declaring a port is optional. One omission suggests a mistake, and several suggest a habit.
    if (new Set(undeclared).size > 1) return 'info'
  }
  if (unmatchedSelector.includes(code)) {
    if (nearlySelectedPod(context, problem) !== undefined) return 'warning'
    return code === 'policy.selects-nothing' && sharesKey(selectorOf(context, problem)) ? undefined : 'info'
  }
  if (code === 'route.backend-missing' && object !== undefined) {
    const route = cluster.routes.get(`${object.kind} ${namespace}/${object.name}`)
    const backend = route?.backends.find((one) => one.path === path)
    const names = [...cluster.services.values()].flatMap(({ meta }) =>
      meta.namespace === backend?.namespace ? meta.name : [],
    )
    if (names.length === 0) return 'info'
    if (backend !== undefined && names.some((name) => isOneEditApart(name, backend.name))) return 'error'
    // A chart that is not rendered can create the Service.
    if (cluster.skippedKinds.has('HelmRelease')) return 'info'
    return problem.severity === 'info' ? undefined : 'warning'
  }
  return undefined
}
