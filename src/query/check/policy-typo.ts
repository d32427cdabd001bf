/** Recognizes a policy selector that misses a pod of the input by one character. */

import { selectedPods, servicesByNamespace } from '#analysis/service/cluster-index'
import { type Finding, printRef, type Severity } from '#base/finding'
import { groupBy } from '#base/group-by'
import { ciliumPeerOf, ciliumSubjectOf } from '#cilium/policy/compile/rule'
import { type Context, memoizePerContext } from '#context/context'
import { preparedPoliciesOf } from '#context/policies'
import { keyOf, type Labels, labelsMatchSelector } from '#model/meta'
import { describePod } from '#model/pod'
import { matchesSelector } from '#model/selector'
import type { PeerMatch, SubjectMatch } from '#policy/rules/policy-rule'
import { dependencyCauseKey } from './dependencies'
import { isTypoOf } from './is-typo-of'

export const unmatchedSelectorCodes = ['policy.selects-nothing', 'policy.peer-matches-nothing']

const policiesByObject = memoizePerContext((context) =>
  groupBy(preparedPoliciesOf(context).base.policies, ({ source }) => printRef(source.object)),
)
const podsByNamespace = memoizePerContext(({ cluster }) =>
  groupBy([...cluster.pods.values()], ({ meta }) => meta.namespace),
)

/** The labels that the selector at the path of the finding requires. */
export function selectorOf(context: Context, { object, path }: Finding): Labels {
  for (const { subject, rules } of (object && policiesByObject(context).get(printRef(object))) ?? []) {
    if (subject.path === path) return labelsOf(subject, ciliumSubjectOf(subject))
    const peer = rules.flatMap(({ peers }) => (peers === 'any' ? [] : peers)).find((one) => one.path === path)
    if (peer !== undefined) return labelsOf(peer, peer.kind === 'own' ? ciliumPeerOf(peer) : undefined)
  }
  return {}
}

/** Finds the pod or Service in the policy's namespace whose labels the selector misses by one character. `near` names it. */
export function findPolicyTypo(
  context: Context,
  finding: Finding,
): { readonly severity: Severity; readonly near: string } | undefined {
  if (!unmatchedSelectorCodes.includes(finding.code)) return undefined
  const { cluster } = context
  const selector = selectorOf(context, finding)
  const namespace = finding.object?.namespace
  const pods = namespace ? (podsByNamespace(context).get(namespace) ?? []) : [...cluster.pods.values()]
  const pod = pods.find(({ meta }) => isTypoOf(selector, meta.labels))
  if (pod !== undefined) {
    // A policy that misses its pods breaks traffic only if another policy isolates them.
    const isDenied =
      finding.code === 'policy.peer-matches-nothing' ||
      [...cluster.networkPolicies.values()].some(
        ({ meta, podSelector }) => meta.namespace === namespace && matchesSelector(podSelector, pod.meta.labels),
      )
    return { severity: isDenied ? 'error' : 'warning', near: `the labels of ${describePod(pod)}` }
  }
  // The selector of a Service shows the labels of the pods that an operator creates.
  const services = servicesByNamespace(cluster).get(namespace ?? '') ?? []
  if (services.some((one) => labelsMatchSelector(selector, one.selector ?? {}))) return undefined
  const service = services.find((one) => isTypoOf(selector, one.selector ?? {}))
  return service && { severity: 'warning', near: `the selector of Service ${keyOf(service.meta)}` }
}

export function fieldKeyOf({ object, path }: Finding): string {
  return `${object && printRef(object)} ${path}`
}

/**
 * Gives a misspelled selector and the denials that follow from it one `causeId`, so that they are reported together. The
 * keys are the `fieldKeyOf` of each selector and the `causeId` of each denial.
 */
export function typoCauses(context: Context, findings: readonly Finding[]): ReadonlyMap<string, string> {
  const { cluster } = context
  const causes = new Map<string, string>()
  for (const finding of findings) {
    const { code, severity, object, path = '' } = finding
    if (severity !== 'error' || !unmatchedSelectorCodes.includes(code) || object?.kind !== 'NetworkPolicy') continue
    const policy = cluster.networkPolicies.get(`${object.namespace}/${object.name}`)
    if (policy === undefined || policy.ingress.length === 0) continue
    const selector = selectorOf(context, finding)
    const isServer = (labels: Labels): boolean =>
      code === 'policy.selects-nothing' || path.startsWith('spec.egress')
        ? isTypoOf(selector, labels)
        : matchesSelector(policy.podSelector, labels)
    causes.set(fieldKeyOf(finding), fieldKeyOf(finding))
    for (const service of servicesByNamespace(cluster).get(policy.meta.namespace) ?? []) {
      if (selectedPods(cluster, service).some(({ meta }) => isServer(meta.labels)))
        causes.set(dependencyCauseKey('check.dependency-blocked', service.meta), fieldKeyOf(finding))
    }
  }
  return causes
}

function labelsOf(
  match: SubjectMatch | PeerMatch,
  own: ReturnType<typeof ciliumPeerOf | typeof ciliumSubjectOf>,
): Labels {
  if (match.kind === 'pods') return match.pods.matchLabels
  const requirements = own !== undefined && 'selector' in own ? own.selector.requirements : []
  // Cilium adds requirements for the namespace and the cluster, which are not pod labels.
  return Object.fromEntries(
    requirements.flatMap(({ key, operator, values: [value, ...others] }) =>
      operator !== 'In' || value === undefined || others.length > 0 || /^io\.(?:kubernetes|cilium)\./.test(key)
        ? []
        : [[key, value]],
    ),
  )
}
