/** Reports the findings of `policy lint`, each with the proof that the rest of the input gives it. */

import { type Finding, printRef } from '#base/finding'
import { getOrAdd } from '#base/get-or-add'
import { groupBy } from '#base/group-by'
import { memoize } from '#base/memoize'
import { joinWithLimit } from '#base/text'
import { type Context, memoizePerContext } from '#diagnosis/context/context'
import { contextWithMesh, isMeshGap } from '#diagnosis/context/mesh'
import { unenforcedFindings } from '#diagnosis/context/platform/enforcement'
import { policyLimitFindings, skippedPolicyFindings } from '#diagnosis/context/platform/skipped-policies'
import { evaluateConnection } from '#diagnosis/context/policies'
import type { Backend } from '#diagnosis/dependencies/dependency'
import { listDependencies } from '#diagnosis/dependencies/list-dependencies'
import { resolutionsOf } from '#diagnosis/dependencies/resolve-dependency'
import { resolvePolicy } from '#diagnosis/dependencies/stages/policy'
import { queryLint, withoutAbsentPods } from '#diagnosis/policy/lint'
import { trafficPolicyFindings } from '#enforce/bpf/traffic-policy/findings'
import { lintFindings } from '#network/policy/findings'
import { findingBlocksUdp } from '#network/policy/lint/lint-dns'
import { policyFindings } from '#network/policy/rules/findings'
import type { Cluster } from '#objects/model/cluster'
import { podsByNamespace } from '#objects/model/cluster-index'
import type { Gap } from '#objects/model/gap'
import { keyOf, type Labels, refOf } from '#objects/model/meta'
import type { NetworkPolicy } from '#objects/model/network-policy'
import { type ContainerPort, hasRealPods, type Pod } from '#objects/model/pod'
import { matchesSelector } from '#objects/model/selector'
import type { Workload } from '#objects/model/workload'
import { type Fault, faultOf } from '../fault'
import type { Rule } from '../rule'
import { denialProof, type Focus, isInBase, type Scope } from '../scope'
import { peerMistakesOf } from './peer-mistakes'
import { weighUnmatchedSelector } from './policy-selectors'

export const policiesRule: Rule = {
  codes: { ...policyFindings, ...lintFindings, ...trafficPolicyFindings },
  kinds: ['TrafficPolicy', 'TrafficPolicyBinding', 'VPCAttachment', 'EdgeService', 'EdgeAttachment'],
  *run(scope) {
    yield 'checking policies'
    const { context } = scope
    // The result says once what the role hides. That leaves it unknown only if policies of the readable pods are hidden.
    const isHidden = (gap: Gap): boolean => gap.reason === 'unreadable' && (gap.exceptNamespaces?.length ?? 0) > 0
    const stated = new Set(context.gaps.filter(isHidden).map(({ message }) => message))
    for (const finding of [
      ...unenforcedFindings(context),
      ...skippedPolicyFindings(context),
      ...policyLimitFindings(context),
      ...(scope.units.length > 0 ? unexplainedLint(scope) : withoutAbsentPods(context.cluster, unexplainedLint(scope))),
    ])
      if (!stated.has(finding.message)) yield weigh(scope, finding)
  },
}

function unexplainedLint({ context, focus }: Scope): readonly Finding[] {
  return focus === undefined
    ? lintForCheck(context)
    : getOrAdd(lintsOf(context), keyOfFocus(focus), () => lintWithoutExplained(context, focus))
}

const lintForCheck = memoizePerContext((context) => lintWithoutExplained(context))
const lintsOf = memoizePerContext(() => new Map<string, readonly Finding[]>())
const keyOfFocus = ({ namespaces }: Focus): string => [...(namespaces ?? ['*'])].sort().join()

/** `peerMistakesRule` gives the reason why some peers match nothing. */
function lintWithoutExplained(context: Context, focus?: Focus): readonly Finding[] {
  const explained = new Set(peerMistakesOf(context.cluster, focus?.namespaces).map(fieldOf))
  // A rule without effect breaks no connection, so a question does not compare every rule with the others.
  const findsIdleRules = focus === undefined
  return queryLint(
    context.gaps.some(isMeshGap) ? { ...context, gaps: context.gaps.filter((gap) => !isMeshGap(gap)) } : context,
    undefined,
    // `check` reports each declared call that fails, whether or not one end has its rule.
    { keepsUnmatched: true, findsHalves: false, findsIdleRules, namespaces: focus?.namespaces },
  ).result.filter((one) => !isUnmatchedPeer(one) || !explained.has(fieldOf(one)))
}

/** The namespaces in which a policy allows clients that are not in the input. */
export function namespacesWithUnseenClients(scope: Scope): ReadonlySet<string | undefined> {
  const isManifests = !hasRealPods(scope.context.cluster)
  const unseen = unexplainedLint(scope).filter(
    (one) =>
      isUnmatchedPeer(one) && (one.severity === 'info' || (isManifests && one.code === 'policy.namespace-unlabelled')),
  )
  return new Set(unseen.map(({ object }) => object?.namespace))
}

function isUnmatchedPeer({ code }: Finding): boolean {
  return code === 'policy.namespace-unlabelled' || code === 'policy.peer-matches-nothing'
}

function fieldOf({ object, path }: Pick<Finding, 'object' | 'path'>): string {
  return `${object && printRef(object)} ${path}`
}

function weigh(scope: Scope, finding: Finding): Fault {
  const { context, base } = scope
  const { cluster } = context
  const fault = weighPolicyField(context, faultOf(finding))
  const policy = policyOf(cluster, fault)
  const isNew = !isInBase(scope, fault.object)
  const noteIf = (isHarmless: boolean): Fault => (isHarmless ? { ...fault, proof: 'possible' } : fault)
  switch (fault.code) {
    case 'policy.dns-blocked':
      return findingBlocksUdp(finding)
        ? {
            ...fault,
            ...denialProof(context),
            ...(fault.object && { cause: { kind: 'field', object: fault.object, path: 'egress' } }),
          }
        : fault
    case 'policy.autopath-hides-name':
      return { ...fault, ...(fault.object && { cause: { kind: 'field', object: fault.object, path: 'egress' } }) }
    case 'policy.selects-nothing':
    case 'policy.peer-matches-nothing':
      return weighUnmatchedSelector(scope, fault)
    case 'policy.namespace-unlabelled':
    case 'policy.namespace-missing': {
      const { ingress = [], egress = [] } = (base && policyOf(base.cluster, fault)) ?? {}
      const former = [...ingress, ...egress].flatMap(({ peers }) => peers).find(({ path }) => path === fault.path)
      // A peer for every namespace can be narrowed to one that the input lacks.
      const selector = former && 'namespaceSelector' in former ? former.namespaceSelector : undefined
      const isNarrowed = finding.severity === 'info' && selector !== undefined && matchesSelector(selector, {})
      const hadPeer = former !== undefined && !isNarrowed
      // The manifests of an application rarely include the other namespaces that its policies select.
      return hadPeer && isUnmatchedPeer(finding) ? { ...fault, proof: 'likely' } : noteIf(!hasRealPods(cluster))
    }
    case 'policy.isolates-by-accident':
      return noteIf(isNew && policy !== undefined && isDeliberate(scope, policy))
    case 'policy.no-such-port':
      if (policy === undefined) return fault
      return isNew && isSparePort(cluster, policy, fault.path)
        ? noteIf(true)
        : { ...fault, ...deniedByPort(context, policy, fault) }
    default:
      return fault
  }
}

/** A wrong port number is the cause of the denials that the right one would lift. */
function deniedByPort(given: Context, policy: NetworkPolicy, { path, message }: Fault): Partial<Fault> {
  const context = contextWithMesh(given)
  const rule = policy.ingress.find(({ ports }) => ports.some((one) => one.path === path))
  const { port } = rule?.ports.find((one) => one.path === path) ?? {}
  if (rule === undefined || typeof port !== 'number') return {}
  const isSelected = ({ meta }: Pod): boolean =>
    meta.namespace === policy.meta.namespace && matchesSelector(policy.podSelector, meta.labels)
  // Without the client's pods, there is no connection to evaluate.
  const mayUseRule = ({ access }: Backend): boolean =>
    access?.kind === 'ok' && access.connection !== undefined
      ? evaluateConnection(context, access.connection).answer.ingress.rules.some(
          (one) => one.path === rule.path && printRef(one.object) === printRef(refOf(policy.meta)),
        )
      : access?.kind !== 'denied'
  const lifted = resolutionsOf(given).flatMap(({ outcome, results = [], ...rest }) => {
    // A denial names only one of the policies that isolate the pods, which need not be this one.
    if (outcome.kind !== 'denied' || outcome.direction !== 'ingress' || rest.dependency.doubt !== undefined) return []
    const own = results.filter((one) => one.port !== undefined && one.pods.some(isSelected))
    if (rest.name === undefined || own[0] === undefined) return []
    const tried = resolvePolicy(context, { ...rest, results: own.map((one) => ({ ...one, port })) })
    const isLifted = tried.outcome === undefined && tried.results?.some(mayUseRule)
    return isLifted ? { service: rest.name, needed: own[0].port } : []
  })
  if (lifted.length === 0) return {}
  const byPort = groupBy(lifted, ({ needed }) => needed)
  const uses = [...byPort].map(([needed, own]) => {
    const names = [...new Set(own.map(({ service }) => keyOf(service)))].sort()
    return names.length === 1
      ? `Service ${names[0]} sends to port ${needed}`
      : `Services ${joinWithLimit(names, 3)} send to port ${needed}`
  })
  return {
    title: 'Wrong port in a policy',
    message: `it allows port ${port}, but ${joinWithLimit(uses, 3)}`,
    evidence: [message],
    hint: `replace ${port} with ${joinWithLimit([...byPort.keys()].map(String), 5)}; a policy sees the targetPort, not the port of the Service`,
    explains: lifted.map(({ service }) => ({ kind: 'denied', service })),
  }
}

/** A field that the API server rejects is certain to be a fault. It keeps the objects that it accepted before an upgrade. */
export function weighPolicyField({ cluster, environment }: Context, fault: Fault): Fault {
  const isRejected =
    fault.code === 'policy.unknown-field'
      ? fault.object?.kind === 'NetworkPolicy'
      : fault.code === 'policy.sloppy-range' &&
        Number(environment.kubeProxyVersion.value.split('.')[1]) >= 36 &&
        policyOf(cluster, fault)?.meta.uid === undefined
  return isRejected ? { ...fault, proof: 'certain' } : fault
}

function policyOf({ networkPolicies }: Cluster, { object }: Fault): NetworkPolicy | undefined {
  return object?.kind === 'NetworkPolicy' ? networkPolicies.get(`${object.namespace}/${object.name}`) : undefined
}

/** Listing Egress without rules is the usual way to deny egress. It is a mistake if the input shows that the pods are clients. */
function isDeliberate({ context: { cluster }, units }: Scope, policy: NetworkPolicy): boolean {
  if (policy.hasPolicyTypes !== true || policy.egress.length > 0) return false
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
    listDependencies(cluster).some(
      ({ client, doubt }) => client.kind === 'workload' && client.workload.meta === one.meta && doubt !== 'discovery',
    ) ||
    isNamedAsClient(one.template.labels)
  return (units.length > 0 || workloads.length > 0) && !workloads.some(isClient)
}

/**
 * An unused port breaks nothing if another port of its rule is in use. An unused port name can be a misspelling, so it is
 * spare only if the policy also covers every port of its pods.
 */
function isSparePort(cluster: Cluster, policy: NetworkPolicy, path: string | undefined): boolean {
  const rule = [...policy.ingress, ...policy.egress].find(({ ports }) => ports.some((one) => one.path === path))
  const pods = podsByNamespace(cluster).get(policy.meta.namespace) ?? []
  const isIn = (rules: typeof policy.ingress, { name, containerPort }: ContainerPort): boolean =>
    rules.some(({ ports }) =>
      ports.some((one) => one.path !== path && (one.port === containerPort || one.port === name)),
    )
  if (rule === undefined || !portsOf(pods).some((port) => isIn([rule], port))) return false
  if (rule.ports.some((one) => one.path === path && typeof one.port === 'number')) return true
  const selected = pods.filter(({ meta }) => matchesSelector(policy.podSelector, meta.labels))
  return policy.ingress.includes(rule) && portsOf(selected).every((port) => isIn(policy.ingress, port))
}

const portsOf = memoize((pods: readonly Pod[]): readonly ContainerPort[] =>
  pods.flatMap(({ containers }) => containers.flatMap(({ ports }) => ports)),
)
