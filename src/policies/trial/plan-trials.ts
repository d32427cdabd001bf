/** Plans the policies that put workloads or namespaces on trial. */

import { type Family, familyOf, parseIp } from '#base/ip'
import { isAddressInCidrs, type Prefix } from '#base/prefix'
import type { Context } from '#diagnosis/context/context'
import { agentsOf } from '#diagnosis/context/platform/agents'
import { delayOfNewClients } from '#diagnosis/context/platform/new-pods'
import { pluginViewOf, policySupportOf } from '#diagnosis/context/platform/plugin-view'
import { preparedPoliciesOf } from '#diagnosis/context/policies'
import { badRequest } from '#diagnosis/context/query-error'
import { findSharedExcepts } from '#network/policy/evaluate/aws-except'
import { classOf } from '#network/policy/evaluate/classify'
import { decideHop } from '#network/policy/evaluate/evaluate-direction'
import type { Direction } from '#network/policy/rules/policy-rule'
import { isEmptySelector } from '#network/policy/selector-text'
import type { Cluster } from '#objects/model/cluster'
import { keyOf, type Meta } from '#objects/model/meta'
import { isFromManifest, type Pod } from '#objects/model/pod'
import { type LabelSelector, matchesSelector } from '#objects/model/selector'
import { isHeadless, type Service } from '#objects/model/service'
import { directions } from '#policies/access/access'
import { editablePoliciesIn, isOfPortolan } from '#policies/access/access-of'
import { commonLabels } from '#policies/record/compare-labels'
import { selectorOfLabels } from '#policies/record/required-labels'
import { type AffectedPolicies, affectedPolicies } from './affected-policies'
import { closedSelectors } from './closed-selectors'
import { findWorkload, namespacesOf, requireNamespace } from './find-subject'
import { trialPoliciesOf, withoutTrials } from './list-trials'
import { isPlatformNamespace } from './platform-namespaces'
import {
  closedCidrs,
  type Excepted,
  type Opening,
  renderNamespaceTrial,
  renderOpening,
  type TrialManifest,
} from './render-trial'
import { intersect, widestSelectors } from './selectors'
import { describeSubject, isOfBridge, printEndCommand, type TrialSubject, trialIdOf } from './trial-marks'
import {
  portsOf,
  selectsAny,
  servicesOf,
  type TrialPort,
  type TrialWorkload,
  workloadsIn,
  workloadsMatching,
} from './trial-workloads'

export type TrialRequest = {
  readonly workloads?: readonly string[]
  readonly namespaces?: readonly string[]
  /** The namespaces whose ends a workload's trial leaves as they are. */
  readonly except?: readonly string[]
  /** In RFC 3339. */
  readonly until: string
}

/** What a workload's trial opens, and where it stops. */
export type WorkloadAccess = {
  readonly selector: LabelSelector
  readonly ports: readonly TrialPort[]
  /** Other workloads that the selector matches. */
  readonly alsoSelected: readonly TrialSubject[]
  /** Excepted namespaces with pods that admit every caller. */
  readonly openExceptions: readonly string[]
  /** The namespaces of the platform that have policies, which the trial leaves as they are. */
  readonly closedPlatformNamespaces: readonly string[]
  /** Services of the workload whose ClusterIP the plugin does not match with the selector. */
  readonly unmatchedServices: readonly string[]
  /** The link-local DNS resolvers that the workload may not query. */
  readonly closedResolvers: readonly string[]
  /** The platform has no rule that matches the nodes. */
  readonly areNodesClosed: boolean
}

type TrialDraft = AffectedPolicies & {
  readonly subject: TrialSubject
  readonly manifests: readonly TrialManifest[]
  readonly access?: WorkloadAccess
}

export type TrialPlan = TrialDraft & {
  readonly endCommand: string
  /** Set if Flux would apply a CiliumNetworkPolicy of the same commit before the trial, because it sorts by API group. */
  readonly needsOwnCommit: boolean
  /** Policies of an earlier trial of the subject, which applying this one does not replace. */
  readonly leftovers: readonly Meta[]
  /** Set if the subject is a job or has one, and a closed server can refuse its new pods. It is a clause that says so. */
  readonly jobDelay: string | undefined
}

export function planTrials(given: Context, request: TrialRequest): readonly TrialPlan[] {
  const { workloads = [], namespaces = [], except = [], until } = request
  // Another trial can end at any time, so this one does not depend on it.
  const context = { ...given, cluster: withoutTrials(given.cluster) }
  for (const namespace of [...namespaces, ...except]) requireNamespace(context.cluster, namespace)
  const found = new Set(workloads.map((text) => findWorkload(context.cluster, text, context.namespace)))
  const drafts = [
    ...[...new Set(namespaces)].map((namespace) => draftNamespace(context, namespace, until)),
    ...[...found].map((workload) => draftWorkload(context, workload, request)),
  ]
  return drafts.map((draft) => {
    const id = trialIdOf(draft.subject)
    const printed = draft.manifests.map(({ kind, metadata }) => ({ kind, ...metadata }))
    const earlier = trialPoliciesOf(given.cluster).get(id) ?? []
    const leftovers = earlier.filter(
      (meta) => !isOfBridge(meta) && !printed.some((one) => one.kind === meta.kind && keyOf(one) === keyOf(meta)),
    )
    return {
      ...draft,
      leftovers,
      jobDelay: jobDelayIn(context, [draft.subject]),
      needsOwnCommit: policySupportOf(context).hasCiliumPolicies,
      endCommand: printEndCommand(id, [...printed, ...leftovers], earlier.some(isOfBridge)),
    }
  })
}

export function jobDelayIn(context: Context, subjects: readonly TrialSubject[]): TrialPlan['jobDelay'] {
  return subjects.some((subject) => hasJob(context.cluster, subject)) ? delayOfNewClients(context)?.text : undefined
}

/** The namespaces in which a policy isolates some pods. Those of the platform count only if Portolan has closed them. */
export function closedNamespaces(given: Context): readonly string[] {
  const context = { ...given, cluster: withoutTrials(given.cluster) }
  const { cluster } = context
  const { base } = preparedPoliciesOf(context)
  return namespacesOf(cluster).filter(
    (name) =>
      cluster.namespaces.get(name)?.meta.deletionTimestamp === undefined &&
      (!isPlatformNamespace(name) || editablePoliciesIn(cluster, name).some(({ meta }) => isOfPortolan(meta))) &&
      directions.some((direction) => closedSelectors(base, name, direction).length > 0),
  )
}

function hasJob({ workloads }: Cluster, { namespace, workload }: TrialSubject): boolean {
  const kinds = workload
    ? [workload.kind]
    : [...workloads.values()].flatMap(({ meta }) => (meta.namespace === namespace ? meta.kind : []))
  return kinds.some((kind) => kind === 'Job' || kind === 'CronJob')
}

/**
 * Drafts the trial of a whole namespace.
 * The policy allows everything, so it can select open pods too, and precede the namespace's default deny.
 */
function draftNamespace(context: Context, namespace: string, until: string): TrialDraft {
  const selector = selectorOfLabels({})
  const openings = directions.map((direction): Opening => ({ end: 'subject', namespace, direction, selector }))
  const ends = { subject: podsIn(context.cluster, namespace), peer: [] }
  return {
    subject: { namespace },
    manifests: [renderNamespaceTrial(namespace, until, exceptedIn(context, namespace))],
    ...affectedPolicies(preparedPoliciesOf(context).base, ends, openings),
  }
}

function draftWorkload(context: Context, workload: TrialWorkload, { except = [], until }: TrialRequest): TrialDraft {
  const { cluster } = context
  const subject = { namespace: workload.namespace, workload: workload.workload }
  const selector = chooseSelector(context, workload)
  // The API server refuses new objects in a namespace that is being deleted.
  const possible = namespacesOf(cluster).filter(
    (name) => !except.includes(name) && cluster.namespaces.get(name)?.meta.deletionTimestamp === undefined,
  )
  const skipped = possible.filter((name) => name !== workload.namespace && isPlatformNamespace(name))
  const namespaces = possible.filter((name) => !skipped.includes(name))
  const openings = [
    ...openSubject(context, workload, selector),
    ...namespaces.flatMap((name) => openPeers(context, name)),
  ]
  const ports = portsOf(cluster, workload)
  const { hasCiliumPolicies } = policySupportOf(context)
  const trial = {
    subject,
    until,
    selector,
    ports,
    families: familiesOf(cluster),
    hasCiliumPolicies,
    excepted: exceptedIn(context, workload.namespace),
  }
  const ends = { subject: workload.pods, peer: namespaces.flatMap((name) => podsIn(cluster, name)) }
  const isEgressClosed = openings.some(({ end, direction }) => end === 'subject' && direction === 'egress')
  return {
    subject,
    manifests: openings.flatMap((opening) => renderOpening(trial, opening)),
    ...affectedPolicies(preparedPoliciesOf(context).base, ends, openings),
    access: {
      selector,
      ports,
      alsoSelected: workloadsMatching(cluster, workload.namespace, selector).filter((one) => one !== workload),
      openExceptions: except.filter((name) => hasOpenServers(context, name)),
      closedPlatformNamespaces: skipped.filter((name) => openPeers(context, name).length > 0),
      unmatchedServices: unmatchedServices(context, workload, selector).map(({ meta }) => keyOf(meta)),
      closedResolvers: closedResolvers(context, workload),
      areNodesClosed: isEgressClosed && pluginViewOf(context).lacksEntityRules === true,
    },
  }
}

export function exceptedIn(context: Context, namespace: string): Excepted | undefined {
  if (!pluginViewOf(context).sharesExcepts) return undefined
  const blocks = findSharedExcepts(preparedPoliciesOf(context).base).filter(
    ({ policy }) => policy.source.object.namespace === namespace,
  )
  const rangesOf = (direction: Direction): readonly Prefix[] =>
    blocks.flatMap(({ policy, block }) => (policy.direction === direction ? block.except : []))
  return { ingress: rangesOf('ingress'), egress: rangesOf('egress') }
}

function openSubject(context: Context, { namespace, pods }: TrialWorkload, subject: LabelSelector): readonly Opening[] {
  return directions.flatMap((direction) => {
    const closed = closedSelectors(preparedPoliciesOf(context).base, namespace, direction)
    const parts = closed.filter((one) => selectsAny(one, pods)).map((one) => intersect(subject, one))
    return widestSelectors(parts).map((selector): Opening => ({ end: 'subject', namespace, direction, selector }))
  })
}

function openPeers(context: Context, namespace: string): readonly Opening[] {
  return directions.flatMap((direction) => {
    const closed = closedSelectors(preparedPoliciesOf(context).base, namespace, direction)
    return closed.map((selector): Opening => ({ end: 'peer', namespace, direction, selector }))
  })
}

function chooseSelector(context: Context, workload: TrialWorkload): LabelSelector {
  const { namespace, pods, selector } = workload
  if (pods.length === 0)
    throw badRequest(
      `${describeSubject(workload)} uses the host network, so no policy can select it; allow its nodes' addresses instead`,
    )
  if (selector === undefined)
    throw badRequest(
      `the pods of ${describeSubject(workload)} have no lasting label, so no policy can select only them; add a label`,
    )
  if (unmatchedServices(context, workload, selector).length === 0) return selector
  const ofServices = servicesOf(context.cluster, workload).map((service) => service.selector ?? {})
  const shared = selectorOfLabels(commonLabels([...ofServices, ...pods.map(({ meta }) => meta.labels)]))
  const isExact = !isEmptySelector(shared) && workloadsMatching(context.cluster, namespace, shared).length === 1
  return isExact ? shared : selector
}

/**
 * Returns the workload's Services whose ClusterIP the selector does not match.
 * On EKS, a pod selector matches a ClusterIP only if it matches the selector of the Service.
 */
function unmatchedServices(context: Context, workload: TrialWorkload, selector: LabelSelector): readonly Service[] {
  if (!pluginViewOf(context).seesClusterIps) return []
  return servicesOf(context.cluster, workload).filter(
    (one) => !isHeadless(one) && !matchesSelector(selector, one.selector ?? {}),
  )
}

function closedResolvers(context: Context, { pods }: TrialWorkload): readonly string[] {
  const index = preparedPoliciesOf(context).base
  return (pluginViewOf(context).resolver?.addresses ?? []).filter((address) => {
    const ip = parseIp(address)
    if (ip === undefined || !isAddressInCidrs(address, closedCidrs[ip.family])) return false
    const peer = classOf(index, { kind: 'address', ip })
    return pods.some((pod) => {
      const ends = { subject: classOf(index, { kind: 'pod', pod }), peer, locality: 'apart' } as const
      return decideHop(index, 'egress', { ends, at: { protocol: 'UDP', port: 53 } }) === 'denied'
    })
  })
}

function hasOpenServers(context: Context, namespace: string): boolean {
  const closed = closedSelectors(preparedPoliciesOf(context).base, namespace, 'ingress')
  return podsIn(context.cluster, namespace).some(({ meta }) => !closed.some((one) => matchesSelector(one, meta.labels)))
}

function podsIn(cluster: Cluster, namespace: string): readonly Pod[] {
  return workloadsIn(cluster, namespace).flatMap(({ pods }) => pods)
}

/**
 * Returns the IP families for which a trial has ranges.
 * An IPv6 range stops every sync of kube-router 1.x, which does not filter IPv6.
 */
function familiesOf(cluster: Cluster): readonly Family[] {
  if (agentsOf(cluster, 'kube-router').some(({ image }) => /:v?1\./.test(image))) return ['ipv4']
  const all = [...cluster.pods.values()]
  const running = all.filter((pod) => !isFromManifest(pod))
  const pods = running.length > 0 ? running : all
  const addresses = pods.flatMap(({ hostNetwork, podIPs }) => (hostNetwork ? [] : podIPs))
  return addresses.some((address) => familyOf(address) === 'ipv6') ? ['ipv4', 'ipv6'] : ['ipv4']
}
