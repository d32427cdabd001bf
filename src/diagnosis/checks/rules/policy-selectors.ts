/** Decides whether a policy selector that matches no pod is a mistake, or is meant for pods that are not in the input. */

import { printRef } from '#base/finding'
import { groupBy } from '#base/group-by'
import { type Context, memoizePerObjects } from '#diagnosis/context/context'
import { preparedPoliciesOf } from '#diagnosis/context/policies'
import { podSetsOf } from '#diagnosis/dependencies/pod-sets'
import { ciliumPeerOf, ciliumSubjectOf } from '#network/cilium/policy/compile/rule'
import type { PeerMatch, SubjectMatch } from '#network/policy/rules/policy-rule'
import type { Cause } from '#objects/model/cause'
import { podsByNamespace, selectedPods, servicesByNamespace } from '#objects/model/cluster-index'
import { isTypoOf } from '#objects/model/is-typo-of'
import { keyOf, type Labels, labelsMatchSelector } from '#objects/model/meta'
import { describePod } from '#objects/model/pod'
import { matchesSelector } from '#objects/model/selector'
import type { Fault, Proof } from '../fault'
import { allowForAbsentPods, type Scope } from '../scope'
import { usesLabelKey } from './service-without-pods'

export function weighUnmatchedSelector(scope: Scope, fault: Fault): Fault {
  const { context } = scope
  const { object, path = '' } = fault
  if (isLeftBehind(scope, fault)) return { ...fault, proof: 'possible' }
  const typo = findTypo(context, fault)
  if (typo !== undefined && object !== undefined) {
    return {
      ...fault,
      message: `the selector matches no pod, and differs by one character from ${typo.near}`,
      hint: 'correct the selector or the labels of the pods',
      proof: typo.proof,
      ...(typo.proof === 'certain' && {
        cause: { kind: 'field', object, path },
        explains: denialsFrom(context, fault),
      }),
    }
  }
  return allowForAbsentPods(scope, fault, () => (mayBeElsewhere(scope, fault) ? 'possible' : undefined))
}

/** Whether a change removes the workloads that the selector matched, and adds none in their place. */
function isLeftBehind({ context, base }: Scope, fault: Fault): boolean {
  if (base === undefined) return false
  const [before, after] = [podSetsOf(base.cluster), podSetsOf(context.cluster)]
  const selector = selectorOf(context, fault)
  const matched = [...before].filter(([, { template }]) => labelsMatchSelector(selector, template.labels))
  return (
    matched.length > 0 && matched.every(([key]) => !after.has(key)) && [...after.keys()].every((key) => before.has(key))
  )
}

function mayBeElsewhere({ context, units }: Scope, fault: Fault): boolean {
  const { cluster } = context
  const namespace = fault.object?.namespace ?? 'default'
  const selector = selectorOf(context, fault)
  const isInOtherUnit = units.some((unit) =>
    [...unit.cluster.pods.values()].some(({ meta }) => labelsMatchSelector(selector, meta.labels)),
  )
  if (!usesLabelKey(cluster, namespace, selector) || isInOtherUnit) return true
  // A release that was not rendered, or an operator, can create pods with any labels.
  const creators = [...cluster.podCreators.values()].filter(({ object }) => object.namespace === namespace)
  if (units.length > 0 && creators.some(({ isRole, labels }) => !isRole && labels === undefined)) return true
  // A value that extends or shortens an existing one is a mistake.
  const isSimilar = podsByNamespace(cluster)
    .get(namespace)
    ?.some(({ meta }) =>
      Object.entries(selector).some(([key, value]) => {
        const own = meta.labels[key]
        return own !== undefined && own !== value && (own.startsWith(value) || value.startsWith(own))
      }),
    )
  if (isSimilar) return false
  // In a repository, peers often come from elsewhere.
  if (fault.code !== 'policy.selects-nothing') return units.length > 0
  // A program such as a notebook server or a CI runner starts pods that no manifest describes.
  return creators.some(({ isRole }) => isRole)
}

const policiesByObject = memoizePerObjects((context) =>
  groupBy(preparedPoliciesOf(context).base.policies, ({ source }) => printRef(source.object)),
)

/** The labels that the selector at the path of the finding requires. */
function selectorOf(context: Context, { object, path }: Fault): Labels {
  for (const { subject, rules } of (object && policiesByObject(context).get(printRef(object))) ?? []) {
    if (subject.path === path) return labelsOf(subject, ciliumSubjectOf(subject))
    const peer = rules.flatMap(({ peers }) => (peers === 'any' ? [] : peers)).find((one) => one.path === path)
    if (peer !== undefined) return labelsOf(peer, peer.kind === 'own' ? ciliumPeerOf(peer) : undefined)
  }
  return {}
}

/** Finds the pod or Service in the policy's namespace whose labels the selector misses by one character. `near` names it. */
function findTypo(context: Context, finding: Fault): { readonly proof: Proof; readonly near: string } | undefined {
  const { cluster } = context
  const selector = selectorOf(context, finding)
  const namespace = finding.object?.namespace
  const pods = namespace ? (podsByNamespace(cluster).get(namespace) ?? []) : [...cluster.pods.values()]
  const pod = pods.find(({ meta }) => isTypoOf(selector, meta.labels))
  if (pod !== undefined) {
    // A policy that misses its pods breaks traffic only if another policy isolates them.
    const isDenied =
      finding.code === 'policy.peer-matches-nothing' ||
      [...cluster.networkPolicies.values()].some(
        ({ meta, podSelector }) => meta.namespace === namespace && matchesSelector(podSelector, pod.meta.labels),
      )
    return { proof: isDenied ? 'certain' : 'likely', near: `the labels of ${describePod(pod)}` }
  }
  // The selector of a Service shows the labels of the pods that an operator creates.
  const services = servicesByNamespace(cluster).get(namespace ?? '') ?? []
  if (services.some((one) => labelsMatchSelector(selector, one.selector ?? {}))) return undefined
  const service = services.find((one) => isTypoOf(selector, one.selector ?? {}))
  return service && { proof: 'likely', near: `the selector of Service ${keyOf(service.meta)}` }
}

/** The denials that follow from a misspelled selector. */
function denialsFrom(context: Context, fault: Fault): readonly Cause[] {
  const { cluster } = context
  const { code, object, path = '' } = fault
  const policy = object?.kind === 'NetworkPolicy' && cluster.networkPolicies.get(`${object.namespace}/${object.name}`)
  if (!policy || policy.ingress.length === 0) return []
  const selector = selectorOf(context, fault)
  const isServer = (labels: Labels): boolean =>
    code === 'policy.selects-nothing' || path.startsWith('spec.egress')
      ? isTypoOf(selector, labels)
      : matchesSelector(policy.podSelector, labels)
  return (servicesByNamespace(cluster).get(policy.meta.namespace) ?? [])
    .filter((service) => selectedPods(cluster, service).some(({ meta }) => isServer(meta.labels)))
    .map(({ meta }) => ({ kind: 'denied', service: meta }))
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
