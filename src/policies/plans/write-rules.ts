/** Writes the rules of allowed items into the workloads' own policies, and creates the policies that are missing. */

import { type ObjectRef, printRef } from '#base/finding'
import { groupBy } from '#base/group-by'
import { recordOf, sortedJson } from '#base/json'
import { portableNameOf } from '#base/portable-name'
import { policySupportOf } from '#diagnosis/context/platform/plugin-view'
import { badRequest } from '#diagnosis/context/query-error'
import { podAuditEndpoint } from '#network/policy/audit/flow-endpoints'
import type { Endpoint } from '#network/policy/evaluate/endpoint'
import { policiesSelecting } from '#network/policy/evaluate/select-rules'
import type { CompiledPolicy, Direction } from '#network/policy/rules/policy-rule'
import type { Meta } from '#objects/model/meta'
import { refOf } from '#objects/model/meta'
import { namesOfPolicy } from '#objects/model/name-policy'
import { findNamePolicyKind, type NamePolicyKind } from '#objects/model/policy-kinds'
import type { LabelSelector } from '#objects/model/selector'
import { takenBaselines } from '#policies/assessment/baselines'
import type { NamespaceFiles, NamespacePolicies } from '#policies/assessment/namespace-view'
import { type Assessed, defaultDenyName, hasDefaultDeny, isEditable } from '#policies/assessment/namespace-view'
import { joinPeers, printCompactOnce, withoutRepetition } from '#policies/files/compact-yaml'
import { additionAnnotation } from '#policies/files/deployed-state'
import type { LabeledPods } from '#policies/record/pod-groups'
import { type PodOwner, printOwner } from '#policies/record/pod-owners'
import { type PolicyKind, policyName } from '#policies/record/policy-name'
import { labelAdvice, selectionOf } from '#policies/record/select-pods'
import { clusterOptionsOf } from '#policies/rules/cluster-options'
import { dropCoveredRules } from '#policies/rules/covered-rules'
import { addLookups, hasFqdns } from '#policies/rules/fqdn-rules'
import { type CommentedPolicy, printPolicy } from '#policies/rules/policy-text'
import { renderCiliumPolicy } from '#policies/rules/render-cilium-policy'
import { renderNamePolicy } from '#policies/rules/render-name-policy'
import { renderNetworkPolicy } from '#policies/rules/render-network-policy'
import { addRule, type RuleDraftAddition } from '#policies/rules/rule-draft'
import { allowDns, allowTunnelAddresses, rulesForDns } from '#policies/rules/standard-rules'
import {
  emptyRuleDrafts,
  type TargetWorkload,
  targetOf,
  type WorkloadRuleDrafts,
} from '#policies/rules/workload-drafts'
import { directions } from '#policies/standing/judge-need'
import type { Judging } from '#policies/standing/judging'
import { appendRules, type Edits, policyTypeOf, withOwnLastLine } from './edit-policy'
import { fitToCluster } from './fit-to-cluster'
import { draftedNames, fitInOnePolicy, packNames } from './pack-names'
import { selectsStrangers } from './selects-strangers'

/** Lets kubectl apply the default deny after the other policies, whatever their kinds. */
export const defaultDenyLabel = 'portolan.dev/default-deny'
export const syncWaveAnnotation = 'argocd.argoproj.io/sync-wave'
/** Marks a policy for all pods with some labels, which must not get the rules of one workload. */
export const labelsAnnotation = 'portolan.dev/pods'

/**
 * Writes the default deny for one direction.
 * The name sorts last for kubectl and Kustomize, and the wave for Argo CD, so the allow rules are in place before.
 */
export function writeDefaultDeny(
  assessment: NamespaceFiles & Pick<Assessed, 'context' | 'inventory' | 'leftOut'>,
  direction: Direction,
  edits: Edits,
): void {
  const drafts = draftsForEveryPod(assessment)
  const kind = usualKind(assessment)
  if (direction === 'egress') addDns(assessment, drafts, kind)
  const header = [
    `Denies all ${direction} of the namespace that no other policy allows${direction === 'egress' ? ', except DNS' : ''}.`,
  ]
  const annotations = { [syncWaveAnnotation]: '1' }
  createPolicy(assessment, edits, {
    name: `${defaultDenyName}-${direction}`,
    prefix: 'zz-',
    kind,
    drafts,
    closed: [direction],
    header,
    annotations,
  })
}

export function draftsForEveryPod({ namespace }: Pick<Assessed, 'namespace'>): WorkloadRuleDrafts {
  const selector = { matchLabels: {}, matchExpressions: [] }
  const target = {
    namespace,
    kind: 'Namespace',
    name: namespace,
    selector,
    isHostNetwork: false,
    hasSidecar: false,
    isRecorded: true,
    alsoSelects: [],
  }
  return emptyRuleDrafts(target)
}

/** Adds rules for every pod, to Portolan's own policy for all of them if there is one. The direction must be closed already. */
export function writeForEveryPod(
  assessed: Judging & NamespaceFiles & Pick<Assessed, 'clusterNeeds' | 'context' | 'leftOut' | 'unlabeledPod'>,
  { direction, needsCilium }: Pick<Addition, 'direction' | 'needsCilium'>,
  draft: (drafts: WorkloadRuleDrafts) => void,
  edits: Edits,
): void {
  const host = policiesSelecting(assessed.policyIndex, direction, assessed.unlabeledPod.of).policies.find(
    (policy) =>
      isWrittenByPortolan(assessed, policy) &&
      !isForNames(policy) &&
      (!needsCilium || policy.source.object.kind !== 'NetworkPolicy'),
  )?.source.object
  const isCilium =
    host === undefined ? needsCilium || usualKind(assessed) !== 'networkpolicy' : host.kind !== 'NetworkPolicy'
  const kind = isCilium ? 'ciliumnetworkpolicy' : 'networkpolicy'
  const drafts = draftsForEveryPod(assessed)
  draft(drafts)
  if (
    direction === 'egress' &&
    writeNameRules(assessed, edits, { name: 'all-pods', drafts, annotations: {} }) &&
    drafts.egress.size === 0
  )
    return
  if (host === undefined || !appendRules(assessed, edits, host, render(kind, drafts), [direction]))
    createPolicy(assessed, edits, {
      name: `zz-baseline-${direction}`,
      prefix: 'zz-',
      kind,
      drafts,
      closed: [direction],
      annotations: {},
    })
}

export function isWrittenByPortolan(assessed: Pick<Assessed, 'namespace' | 'parsed'>, policy: CompiledPolicy): boolean {
  const name = printRef(policy.source.object)
  const { labels } = recordOf(assessed.parsed.manifests.get(name)?.value.metadata)
  return (
    isEditable(assessed, policy) &&
    !assessed.parsed.locks.has(name) &&
    recordOf(labels)['app.kubernetes.io/managed-by'] === 'portolan'
  )
}

/** Returns the kind for a new policy. The kind of the namespace's own policies counts before that of the other files. */
export function usualKind({
  context,
  namespace,
  parsed: { cluster },
}: Pick<Assessed, 'context' | 'namespace' | 'parsed'>): PolicyKind {
  const isOwn = ({ meta }: { readonly meta: Meta }): boolean => meta.namespace === namespace
  if ([...cluster.networkPolicies.values()].some(isOwn) && ![...cluster.ciliumPolicies.values()].some(isOwn))
    return 'networkpolicy'
  const isCilium =
    policySupportOf(context).hasCiliumPolicies &&
    (cluster.ciliumPolicies.size > 0 || cluster.networkPolicies.size === 0)
  return isCilium ? 'ciliumnetworkpolicy' : 'networkpolicy'
}

export function addDns(
  { inventory, context }: Pick<Assessed, 'context' | 'inventory'>,
  drafts: WorkloadRuleDrafts,
  kind: PolicyKind,
  client?: Endpoint,
): void {
  const rules = rulesForDns({ ...inventory, kind, view: clusterOptionsOf(context).view }, client)
  allowDns(
    rules.map((rule) => ({ ...rule, comments: rule.comments?.length ? rule.comments : ['cluster DNS'] })),
    [drafts],
  )
}

type NewPolicy = {
  readonly name: string
  readonly prefix?: string
  readonly kind: PolicyKind | NamePolicyKind
  readonly drafts: WorkloadRuleDrafts
  readonly closed: readonly Direction[]
  readonly header?: readonly string[]
  readonly annotations: object
}

export function render(kind: NewPolicy['kind'], drafts: WorkloadRuleDrafts): CommentedPolicy {
  if (typeof kind !== 'string') return renderNamePolicy(kind, drafts)
  return withoutRepetition(kind === 'networkpolicy' ? renderNetworkPolicy(drafts) : renderCiliumPolicy(drafts))
}

/** Rewrites the `matchLabels` of each pod selector as `matchExpressions`, which Kustomize leaves as they are. */
function withExpressions(policy: CommentedPolicy): CommentedPolicy {
  return JSON.parse(JSON.stringify(policy), (name, value) => {
    if (name !== 'podSelector' || value.matchLabels === undefined) return value
    const labels = Object.entries(value.matchLabels).map(([key, one]) => ({ key, operator: 'In', values: [one] }))
    return { matchExpressions: [...labels, ...(value.matchExpressions ?? [])] }
  })
}

/** Adds a file with a new policy. It takes a free name, because the name of an applied policy would replace that. */
export function createPolicy(
  assessment: NamespaceFiles & Pick<Assessed, 'context' | 'leftOut'>,
  edits: Edits,
  policy: NewPolicy,
): void {
  const { namespace, files, context, parsed, leftOut } = assessment
  const { kind, drafts, closed, header = [], annotations, prefix = '' } = policy
  const { directory, addsLabels } = parsed.homes[prefix === '' ? 'workloads' : 'namespace']
  const word = typeof kind === 'string' ? kind : kind.kind.toLowerCase()
  const fileOf = (name: string): string =>
    `${directory}${portableNameOf(prefix + namespace)}.${name.slice(prefix.length)}.${word}.yaml`
  // EKS also refuses a policy for names that has the name of a NetworkPolicy.
  const taken = kind === 'ciliumnetworkpolicy' ? context.cluster.ciliumPolicies : context.cluster.networkPolicies
  const isTaken = (name: string): boolean =>
    taken.has(`${namespace}/${name}`) ||
    (typeof kind !== 'string' && context.cluster.namePolicies.has(`${kind.kind} ${namespace}/${name}`)) ||
    leftOut.some((one) => !one.isDropped && one.policy.endsWith(` ${namespace}/${name}`))
  let name = policy.name
  for (let count = 2; files.has(fileOf(name)) || edits.has(fileOf(name)) || isTaken(name); count++)
    name = `${policy.name}-${count}`
  const labels = { 'app.kubernetes.io/managed-by': 'portolan', ...(prefix !== '' && { [defaultDenyLabel]: 'true' }) }
  const { ingress, egress, spec, ...whole } = addsLabels ? withExpressions(render(kind, drafts)) : render(kind, drafts)
  const selector = Object.entries(spec).filter(([key]) => key.endsWith('Selector'))
  const hasPolicyTypes = typeof kind === 'string' ? kind === 'networkpolicy' : kind.form === 'peers'
  const text = printPolicy(
    {
      ...whole,
      header,
      metadata: { name, namespace, labels, ...(Object.keys(annotations).length > 0 && { annotations }) },
      spec: {
        ...Object.fromEntries(selector),
        ...(hasPolicyTypes && { policyTypes: closed.map((one) => policyTypeOf[one]) }),
      },
      ...(ingress && closed.includes('ingress') && { ingress: joinPeers(ingress).map(withOwnLastLine) }),
      ...(egress && closed.includes('egress') && { egress: joinPeers(egress).map(withOwnLastLine) }),
    },
    printCompactOnce,
  )
  // Helm runs the actions in a comment too.
  edits.set(fileOf(name), [text.replaceAll(/\{(?=\{)/g, '{ ')])
}

/** The rules that one workload gains in one direction. */
export type Addition = {
  readonly owner: PodOwner
  /** Set if the rules are for these pods, which include the owner's: its group, or the backends of its Service. */
  readonly subjects?: LabeledPods | undefined
  /** Set if the rules are for next pods that have other labels. */
  readonly selector?: LabelSelector | undefined
  readonly direction: Direction
  readonly needsCilium: boolean
  /** The names of Services that its DNS proxy must pass. */
  readonly lookups?: readonly string[]
  readonly rules: (kind: PolicyKind) => readonly RuleDraftAddition[]
}

export function writeAllowRules(
  assessed: NamespacePolicies & NamespaceFiles & Pick<Assessed, 'clusterNeeds' | 'context' | 'decisions' | 'leftOut'>,
  additions: readonly Addition[],
  edits: Edits,
): void {
  // With a baseline, the policies are applied under a trial, so none has to work without the others.
  const hasBaseline = takenBaselines(assessed).length > 0
  const isClosed = directions.some((direction) => hasDefaultDeny(assessed, direction))
  for (const [, own] of groupBy(additions, ({ owner, selector }) => `${owner.key} ${JSON.stringify(selector)}`)) {
    const [{ owner, selector }] = own
    const needsCilium = own.some((addition) => addition.needsCilium)
    const host = selector === undefined ? hostPolicy(assessed, owner, needsCilium) : undefined
    const isCilium =
      host === undefined ? needsCilium || usualKind(assessed) !== 'networkpolicy' : host.kind !== 'NetworkPolicy'
    const kind = isCilium ? 'ciliumnetworkpolicy' : 'networkpolicy'
    const drafts = emptyRuleDrafts({ ...selectTarget(assessed, owner), ...(selector && { selector }) })
    for (const { direction, rules } of own) for (const rule of rules(kind)) addRule(drafts[direction], rule)
    for (const direction of directions) dropCoveredRules(drafts[direction], kind)
    if (!isCilium) allowTunnelAddresses(drafts.ingress, clusterOptionsOf(assessed.context).tunnelAddresses)
    fitToCluster(assessed, drafts)
    const { of, endpoint } = assessed.endpointOf(owner)
    const serviceNames = own.flatMap(({ lookups = [] }) => lookups)
    const annotations = {
      'portolan.dev/workload': `${owner.kind}/${owner.name}`,
      ...(!isClosed && { [additionAnnotation]: 'true' }),
    }
    const hasNames = writeNameRules(assessed, edits, { name: policyName(owner), drafts, annotations })
    const closesEgress = hasNames || (drafts.egress.size > 0 && !hasFqdns(drafts.egress))
    if (addLookups(assessed.policyIndex, of, drafts, serviceNames)) addDns(assessed, drafts, kind, endpoint)
    else if (!hasBaseline && closesEgress && lacksDns(assessed, host)) addDns(assessed, drafts, kind)
    const closed = directions.filter((direction) => drafts[direction].size > 0)
    if (hasNames && closed.length === 0) continue
    if (
      assessed.parsed.templated.length > 0 ||
      host === undefined ||
      !appendRules(assessed, edits, host, render(kind, drafts), closed)
    )
      createPolicy(assessed, edits, { name: policyName(owner), kind, drafts, closed, annotations })
  }
}

const isForNames = ({ source }: CompiledPolicy): boolean => findNamePolicyKind(source.object.kind) !== undefined

/**
 * Moves the drafted rules for names into policies of the platform's kind for them, beside the policy `name`.
 * Returns false if the platform has no such kind, or the drafts have no name.
 */
export function writeNameRules(
  assessed: NamespaceFiles & Pick<Assessed, 'clusterNeeds' | 'context' | 'leftOut'>,
  edits: Edits,
  { name, drafts, annotations }: Pick<NewPolicy, 'name' | 'drafts' | 'annotations'>,
): boolean {
  const kind = policySupportOf(assessed.context).namePolicyKind
  const names = new Map([...drafts.egress].filter(([, { peer }]) => peer.kind === 'fqdn'))
  if (kind === undefined || names.size === 0) return false
  for (const key of names.keys()) drafts.egress.delete(key)
  const { parsed, namespace, clusterNeeds } = assessed
  const hosts = [...parsed.cluster.namePolicies.values()].filter(
    ({ meta, podSelector, policyTypes }) =>
      meta.kind === kind.kind &&
      meta.namespace === namespace &&
      policyTypes.includes('Egress') &&
      !parsed.locks.has(printRef(refOf(meta))) &&
      sortedJson(podSelector) === sortedJson(drafts.target.selector),
  )
  const host = hosts.find((one) => fitInOnePolicy(clusterNeeds, kind, [...namesOfPolicy(one), ...draftedNames(names)]))
  if (
    parsed.templated.length > 0 ||
    !host ||
    !appendRules(assessed, edits, refOf(host.meta), render(kind, { ...drafts, egress: names }), ['egress'])
  )
    for (const egress of packNames(clusterNeeds, kind, names))
      createPolicy(assessed, edits, {
        name: `${name.slice(0, 240)}-names`,
        kind,
        drafts: { ...drafts, egress },
        closed: ['egress'],
        annotations,
      })
  return true
}

/** True if a workload's policy needs its own DNS rule, because it closes egress before our default deny brings DNS. */
function lacksDns(
  { parsed, policyIndex, unlabeledPod }: Pick<Assessed, 'unlabeledPod' | 'parsed' | 'policyIndex'>,
  host: ObjectRef | undefined,
): boolean {
  const text = JSON.stringify((host && parsed.manifests.get(printRef(host))?.value.spec) ?? {})
  const isOurs = policiesSelecting(policyIndex, 'egress', unlabeledPod.of).policies.some(({ source }) =>
    source.object.name.includes(defaultDenyName),
  )
  return isOurs && !/"egress"/i.test(text)
}

export function selectTarget({ inventory }: Pick<Assessed, 'inventory'>, owner: PodOwner): TargetWorkload {
  const selection = selectionOf(inventory, owner)
  if (selection === undefined) throw badRequest(`no label selects ${printOwner(owner)}; ${labelAdvice(owner)}`)
  return targetOf(selection)
}

/**
 * Returns the policy that can take a workload's new rules.
 * It must be editable, and select this workload, also in its next release, and no other present or future one.
 */
function hostPolicy(
  assessed: NamespacePolicies & Pick<Assessed, 'parsed'>,
  owner: PodOwner,
  needsCilium: boolean,
): ObjectRef | undefined {
  const { policyIndex, endpointOf, revisions, unlabeledPod, subjects, parsed } = assessed
  const selects = ({ subject }: CompiledPolicy, { of }: typeof unlabeledPod): boolean =>
    policyIndex.semantics.matchSubject(subject, of)
  return directions
    .flatMap((direction) => policiesSelecting(policyIndex, direction, endpointOf(owner).of).policies)
    .find((policy) => {
      const { object, path } = policy.source
      const others = subjects.get(printRef(object))?.filter((one) => one !== owner && one.running.size > 0) ?? []
      const isYaml = !parsed.manifests.get(printRef(object))?.origin.file.endsWith('.json')
      const { annotations } = recordOf(parsed.manifests.get(printRef(object))?.value.metadata)
      const fits =
        !(labelsAnnotation in recordOf(annotations)) &&
        isEditable(assessed, policy) &&
        !isForNames(policy) &&
        !parsed.locks.has(printRef(object)) &&
        isYaml &&
        path === 'spec' &&
        (!needsCilium || object.kind !== 'NetworkPolicy')
      const pods = [...owner.running.values()].map((labels) =>
        revisions.nextPod(podAuditEndpoint(policyIndex, endpointOf(owner), labels), 'source'),
      )
      return (
        fits &&
        others.length === 0 &&
        !selects(policy, unlabeledPod) &&
        !selectsStrangers(assessed, policy, owner) &&
        [...pods, revisions.nextPod(revisions.next(endpointOf(owner)), 'source')].every((pod) => selects(policy, pod))
      )
    })?.source.object
}

export function withEdits(files: ReadonlyMap<string, string>, edits: Edits): Map<string, string> {
  return new Map([...files, ...[...edits].map(([path, documents]) => [path, documents.join('')] as const)])
}
