/** In manifests, an absent object can come from elsewhere. It is a fault only if the input suggests a mistake. */
import { selectedPods } from '#analysis/service/cluster-index'
import type { Problem } from '#analysis/service/group-by-cause'
import { completenessOf } from '#model/completeness'
import { keyOf, type Labels } from '#model/meta'
import type { Context } from '../context'
import type { Found } from './find-problems'

const noPods = ['explain.no-endpoints', 'explain.name-without-answer', 'endpointslices.no-pods']
const unmatched = ['policy.selects-nothing', 'policy.peer-matches-nothing']

export function weighAbsence(context: Context, found: Found): Found {
  const { problem } = found
  const severity = severityOf(context, found) ?? problem.severity
  if (severity === problem.severity) return found
  return { ...found, problem: { ...problem, severity, related: severity === 'info' ? [] : problem.related } }
}

function severityOf({ cluster }: Context, { problem, service: meta }: Found): Problem['severity'] | undefined {
  const { code, object, path = '' } = problem
  const namespace = object?.namespace ?? 'default'
  if (completenessOf(cluster, 'Pod', namespace) === 'complete') return undefined
  if (code === 'endpointslices.no-pods-read') return 'info'
  const neighbors = (): readonly Labels[] =>
    [...cluster.pods.values()].filter((pod) => pod.meta.namespace === namespace).map((pod) => pod.meta.labels)
  const service = meta && cluster.services.get(keyOf(meta))
  if (service?.selector !== undefined && selectedPods(cluster, service).length === 0) {
    const { selector } = service
    const isTypo = neighbors().some((labels) => isTypoOf(selector, labels))
    if (code === 'check.not-verified') return undefined
    if (noPods.includes(code) && !isTypo) return neighbors().length === 0 ? 'info' : 'warning'
  }
  if (unmatched.includes(code)) {
    const policy = object?.kind === 'NetworkPolicy' && cluster.networkPolicies.get(`${namespace}/${object.name}`)
    const isSubject = code === 'policy.selects-nothing' && path.endsWith('podSelector')
    if (policy && isSubject && neighbors().some((labels) => isTypoOf(policy.podSelector.matchLabels, labels)))
      return 'warning'
    return neighbors().length === 0 || object?.kind !== 'NetworkPolicy' ? 'info' : undefined
  }
  if (code === 'route.backend-missing' && object !== undefined) {
    const route = cluster.routes.get(`${object.kind} ${namespace}/${object.name}`)
    const backend = route?.backends.find((one) => one.path === path)
    if (![...cluster.services.values()].some((one) => one.meta.namespace === backend?.namespace)) return 'info'
  }
  return undefined
}

/** The selector would match but for a small misspelling of one key or value. */
export function isTypoOf(selector: Labels, labels: Labels): boolean {
  const [missed, ...others] = Object.entries(selector).filter(([key, value]) => labels[key] !== value)
  if (missed === undefined || others.length > 0) return false
  return Object.entries(labels).some((pair) => isOneEditApart(missed.join('='), pair.join('=')))
}

/** One insertion, deletion, replacement or transposition. Names that differ only in digits are distinct on purpose. */
function isOneEditApart(a: string, b: string): boolean {
  if (a.replaceAll(/\d/g, '') === b.replaceAll(/\d/g, '')) return false
  let at = 0
  while (at < a.length && a[at] === b[at]) at++
  const [x, y] = [a.slice(at), b.slice(at)]
  const isSwap = x[0] === y[1] && x[1] === y[0] && x.slice(2) === y.slice(2)
  return isSwap || x.slice(1) === y.slice(1) || x.slice(1) === y || x === y.slice(1)
}
