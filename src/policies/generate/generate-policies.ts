/** Generates one policy per workload from collected flows, and verifies that the policies deny none of them. */

import { type Finding, type ObjectRef, printRef } from '#base/finding'
import { portableNameOf } from '#base/portable-name'
import { compareText, joinWithLimit, pluralize } from '#base/text'
import type { PolicyIndex } from '#network/policy/evaluate/policy-index'
import type { Cluster } from '#objects/model/cluster'
import { describeCutOff } from '#policies/coverage/silent-workloads'
import { generateFinding } from '#policies/findings/generate-findings'
import type { Need } from '#policies/needs/need'
import { contradictionFindings } from '#policies/record/contradicted-peers'
import { markDroppedDatagrams } from '#policies/record/dropped-datagrams'
import { collectedConnections, type FlowCollector, type FlowSkipReason } from '#policies/record/gather-flows'
import { withoutRun } from '#policies/record/pod-owners'
import { type PolicyKind, policyName } from '#policies/record/policy-name'
import { buildLastingInventory, labelAdvice, type PodInventory } from '#policies/record/select-pods'
import { unattributedFindings } from '#policies/record/unattributed-peers'
import { keepAppliedRules } from '#policies/rules/applied-rules'
import type { ClusterOptions } from '#policies/rules/cluster-options'
import { addDeclaredRules, type DeclaredTraffic, unseenAddresses } from '#policies/rules/declared-rules'
import { fitRanges } from '#policies/rules/fit-ranges'
import { hasFqdns, pinnedNameFindings } from '#policies/rules/fqdn-rules'
import { type MergeMode, mergeRules } from '#policies/rules/merge-rules'
import { rulesForIstiod } from '#policies/rules/mesh-rules'
import { printPolicy } from '#policies/rules/policy-text'
import { mergePublicClients, publicClientFindings } from '#policies/rules/public-clients'
import { renderCiliumPolicy } from '#policies/rules/render-cilium-policy'
import { renderNetworkPolicy } from '#policies/rules/render-network-policy'
import { addRule, type RuleDraft, unintendedPeersOf } from '#policies/rules/rule-draft'
import { allowDns, allowTunnelAddresses, rulesForDns } from '#policies/rules/standard-rules'
import type { TargetWorkload, WorkloadRuleDrafts } from '#policies/rules/workload-drafts'
import { chooseTargets, isWorkloadSelected, type WorkloadFilter } from './choose-targets'
import { noteTraffic } from './note-traffic'
import { proposeRules } from './propose-rules'
import { type RecycledIpFilter, settleRecycledIps } from './recycled-ips'
import { type DraftEngine, type VerifiedPolicies, verifyPolicies } from './verify-policies'
import { createWorkloadPolicies } from './workload-policies'

export type { PolicyKind } from '#policies/record/policy-name'

export type GenerateOptions = ClusterOptions & {
  readonly kind: PolicyKind
  readonly choice: WorkloadFilter
  /** Also allows these connections, and gives every chosen workload a policy. */
  readonly declared?: readonly DeclaredTraffic[] | undefined
  /** Adds a cluster DNS rule to every policy. */
  readonly allowsDns?: boolean
  /** Allows external peers by their recorded DNS names. Only CiliumNetworkPolicy can express this. */
  readonly usesFqdns?: boolean
  /** Merges the rules for pods on one port into a rule for their namespace, or for all namespaces. */
  readonly merge?: MergeMode | undefined
  /** Findings about workloads whose flows are incomplete. */
  readonly captureGaps?: readonly Finding[]
  /** Decides about the flows that the collector held back. By default, none of them gets a rule. */
  readonly recycledIps?: RecycledIpFilter
  readonly engine?: DraftEngine
  /** The needs of the same flows that get a rule. */
  readonly needs: readonly Need[]
  /** A draft keeps the rules of the NetworkPolicy that it replaces. */
  readonly applied?: Cluster['networkPolicies']
}

export type GeneratedPolicy = {
  readonly namespace: string
  readonly name: string
  readonly target: Pick<TargetWorkload, 'kind' | 'name'>
  /** For example `shop.db-deployment.networkpolicy.yaml`. */
  readonly fileName: string
  readonly text: string
}

export type GenerationResult = Pick<VerifiedPolicies, 'proof' | 'unmatched' | 'policyIndex'> & {
  /** Sorted by the workload's namespace, name and kind. */
  readonly policies: readonly GeneratedPolicy[]
  readonly findings: readonly Finding[]
  /** `namespace/Kind/name` of every known workload, for the error when nothing matches. */
  readonly known: readonly string[]
  readonly inventory: PodInventory
}

/** Generates and verifies the policies for the collected flows. The result does not depend on the order of the flows. */
export function generatePolicies(
  collector: FlowCollector,
  { kind, choice, allowsDns, usesFqdns, merge, captureGaps = [], declared, ...options }: GenerateOptions,
): GenerationResult {
  const buildInventory = (): PodInventory => ({
    ...buildLastingInventory(collector, kind, options.ciliumLabels),
    view: options.view,
  })
  const recycled = settleRecycledIps(collector, buildInventory, options.recycledIps ?? 'all')
  markDroppedDatagrams(collectedConnections(collector))
  const inventory = buildInventory()
  const { targets: chosen, findings, known } = chooseTargets(inventory, choice, declared !== undefined)
  const gaps = new Map(
    captureGaps.flatMap((gap) =>
      gap.object === undefined
        ? []
        : [[printRef({ ...gap.object, ...withoutRun(inventory, gap.object.namespace ?? '', gap.object) }), gap]],
    ),
  )
  const gapOf = (target: TargetWorkload): Finding | undefined => gaps.get(printRef(target))
  // A workload that was not captured gets no policy, because its lack of flows proves nothing.
  const isWithheld = (target: TargetWorkload): boolean =>
    declared === undefined && !target.isRecorded && gapOf(target) !== undefined
  const targets = chosen.filter((target) => !isWithheld(target))
  const incomplete = [
    ...captureGaps.filter(({ object }) => object !== undefined && isWorkloadSelected(object, choice)),
    ...chosen.filter(isWithheld).map(reportWithheld),
  ]
  const hasNameRules = usesFqdns === true && kind === 'ciliumnetworkpolicy'
  const drafts = createWorkloadPolicies(inventory, targets)
  const { all } = drafts
  proposeRules(inventory, drafts, {
    needs: options.needs,
    onHosts: [...collectedConnections(collector)].filter(({ own }) => own.isHostNetwork),
    isOmitted: recycled.isOmitted,
    usesFqdns: hasNameRules,
    takesDeclared: declared === undefined,
  })
  noteTraffic(collector, inventory, drafts, hasNameRules)
  const publicClients = new Map(all.map((rules) => [rules, mergePublicClients(rules)]))
  const ofDeclared =
    declared === undefined || all.length === 0
      ? []
      : [
          generateFinding('generate.declared-only', {
            message: `the draft is based on declared dependencies: ${unseenAddresses}`,
            hint: 'add rules for such connections before you apply the draft',
          }),
          ...addDeclaredRules(inventory, all, declared),
        ]
  const ownFindings = all.flatMap((rules) => [
    ...(publicClients.get(rules) ?? []),
    ...(merge === undefined ? [] : mergeRules(rules, merge)),
    ...publicClientFindings(rules),
    ...pinnedNameFindings(rules),
    ...recycled.findings.filter(({ object }) => object !== undefined && printRef(object) === printRef(rules.target)),
    ...reportRules(rules, allowsDns === true),
  ])
  if (kind === 'networkpolicy') for (const { ingress } of all) allowTunnelAddresses(ingress, options.tunnelAddresses)
  const istiod = rulesForIstiod(inventory)
  for (const { target, egress } of all) for (const rule of target.hasSidecar ? istiod : []) addRule(egress, rule)
  allowDns(
    rulesForDns(inventory).map((rule) =>
      declared === undefined ? rule : { ...rule, comments: rule.comments?.length ? rule.comments : ['cluster DNS'] },
    ),
    all.filter(
      ({ target, egress, dnsPorts }) =>
        allowsDns === true || target.hasSidecar || (hasFqdns(egress) && dnsPorts.size === 0),
    ),
  )
  if (options.view?.sharesExcepts || options.view?.lacksIpv6) for (const rules of all) fitRanges(rules, options.view)
  const render = kind === 'networkpolicy' ? renderNetworkPolicy : renderCiliumPolicy
  const policies = all.map((rules): GeneratedPolicy => {
    const { target } = rules
    const name = policyName(target)
    // File names are unique because a namespace cannot contain a dot.
    const fileName = `${portableNameOf(target.namespace)}.${name}.${kind}.yaml`
    const applied = kind === 'networkpolicy' ? options.applied?.get(`${target.namespace}/${name}`) : undefined
    const { policy, kept } = keepAppliedRules(render(rules), applied)
    if (kept.length > 0) ownFindings.push(reportKept(target, kept))
    const gap = gapOf(target)
    const header = gap === undefined ? policy.header : [`WARNING: ${gap.message}`, ...policy.header]
    return { namespace: target.namespace, name, target, fileName, text: printPolicy({ ...policy, header }) }
  })
  const verified = verifyPolicies(
    policies.map(({ text }) => text),
    { collector, inventory, engine: options.engine },
  )
  const { proof, unmatched, policyIndex } = verified
  const unheld = targets.flatMap((target) => reportUnselected(target, verified))
  const contradicted = targets.flatMap((target) => contradictionFindings(collector.contradictions, target))
  return {
    policies,
    findings: [
      ...incomplete,
      ...findings,
      ...ofDeclared,
      ...ownFindings,
      ...reportUnselectablePeers(inventory, findings),
      ...verified.findings,
      ...(declared === undefined ? cutOffFindings(inventory, policyIndex, all) : []),
      ...unheld,
      ...contradicted,
      ...reportLeftOut(collector, kind),
    ],
    proof,
    unmatched,
    policyIndex,
    known,
    inventory,
  }
}

/** Reports the peers that no selector can match, except the targets that are `reported` already. */
function reportUnselectablePeers({ selections }: PodInventory, reported: readonly Finding[]): readonly Finding[] {
  const known = new Set(reported.map(({ object }) => object && printRef(object)))
  const owners = [...selections].flatMap(([owner, selection]) => (selection || known.has(printRef(owner)) ? [] : owner))
  return owners
    .sort((a, b) => compareText(a.key, b.key))
    .map((owner) =>
      generateFinding('generate.no-labels', {
        message: 'no label that a policy can select is on all of its pods, so the draft denies its connections',
        hint: labelAdvice(owner),
        object: { kind: owner.kind, namespace: owner.namespace, name: owner.name },
      }),
    )
}

function cutOffFindings(
  inventory: PodInventory,
  after: PolicyIndex,
  all: readonly WorkloadRuleDrafts[],
): readonly Finding[] {
  // A workload that has clients is more likely to have another one.
  const servers = all
    .toSorted((a, b) => Number(b.ingress.size > 0) - Number(a.ingress.size > 0))
    .flatMap(({ target: { namespace, kind, name } }) => inventory.byKey.get(`${namespace}/${kind}/${name}`) ?? [])
  return describeCutOff(inventory, { after, servers }).map((note) => generateFinding('generate.cuts-off', note))
}

function reportKept({ kind, namespace, name }: TargetWorkload, kept: readonly string[]): Finding {
  return generateFinding('generate.applied-rule', {
    message: `its policy keeps ${pluralize(kept.length, 'rule')} of the applied one that no known connection needs: ${joinWithLimit(kept, 5)}`,
    hint: 'delete such a rule from the draft if nothing needs it',
    object: { kind, namespace, name },
  })
}

function reportWithheld({ kind, namespace, name }: TargetWorkload): Finding {
  const message = 'it gets no policy, because one without recorded flows would deny all of its traffic'
  return generateFinding('generate.capture-incomplete', { message, object: { kind, namespace, name } })
}

/** Reports a policy that selects none of the recorded pods, because verification proves nothing for it. */
function reportUnselected(target: TargetWorkload, { held }: VerifiedPolicies): readonly Finding[] {
  const { kind, namespace, name, isHostNetwork, isRecorded } = target
  if (!isRecorded || isHostNetwork || held.has(`${namespace}/${policyName(target)}`)) return []
  const message = 'its policy selects none of the recorded pods, because their labels have changed'
  const hint = 'record flows for its current pods, then generate the policy again'
  return [{ ...generateFinding('generate.selects-nobody', { message, object: { kind, namespace, name } }), hint }]
}

function reportRules(
  {
    target,
    ingress,
    egress,
    unknownBackends: unknown,
    partlyKnown,
    unattributed,
    unselectable,
    isDeclared,
  }: WorkloadRuleDrafts,
  allowsDns: boolean,
): readonly Finding[] {
  const { kind, namespace, name, isRecorded } = target
  const object = { kind, namespace, name }
  const notes = [
    ...reportUnintendedPeers(object, [...ingress.values(), ...egress.values()]),
    ...reportUnknownBackends(object, unknown),
    ...reportPartlyKnown(object, partlyKnown),
    ...unattributedFindings(object, unattributed),
  ]
  if (ingress.size + egress.size + unselectable.size === 0) {
    const rest = allowsDns ? 'everything except DNS' : 'everything'
    const message = `it has no ${isDeclared ? 'known connection' : 'successful flows'}, so its policy denies ${rest}`
    return [generateFinding('generate.nothing-seen', { message, object })]
  }
  if (isRecorded || isDeclared) return notes
  const message = 'nothing was recorded at its own pods: its egress is unknown, so its policy denies all egress'
  return [generateFinding('generate.only-peers-told', { message, object }), ...notes]
}

function reportUnknownBackends(object: ObjectRef, unknown: ReadonlySet<string>): readonly Finding[] {
  if (unknown.size === 0) return []
  const names = joinWithLimit([...unknown].sort(compareText))
  const message = `the endpoints or target ports of ${names} are not known: the rule uses the recorded address and port, and may not match after DNAT`
  const hint = 'add Services and EndpointSlices with --context NAME or --from PATH'
  return [generateFinding('generate.service-untold', { message, object, hint })]
}

function reportPartlyKnown(object: ObjectRef, services: ReadonlySet<string>): readonly Finding[] {
  if (services.size === 0) return []
  const message = `its policy allows only the recorded endpoints of ${joinWithLimit([...services].sort(compareText))}, and there may be others`
  const hint = 'add Services and EndpointSlices with --context NAME or --from PATH'
  return [generateFinding('generate.service-untold', { message, object, hint })]
}

function reportUnintendedPeers(object: ObjectRef, drafts: readonly RuleDraft[]): readonly Finding[] {
  const unintended = [...new Set(drafts.flatMap(unintendedPeersOf))].sort(compareText)
  if (unintended.length === 0) return []
  const message = `its policy allows ${joinWithLimit(unintended)} too, whose pods have the labels of a peer that was seen`
  const hint = 'give them a label that the peer lacks, or the peer one that they lack'
  return [generateFinding('generate.lets-others', { message, object, hint })]
}

const reasons: Readonly<Record<FlowSkipReason, string>> = {
  'no-port': 'without a destination port',
  protocol: 'of a protocol without ports',
  'no-namespace': 'of a pod without a namespace',
  unverified: 'of a pod that the broker could not verify',
  'no-address': 'without the peer’s address',
  'not-an-address': 'with an invalid peer address',
  loopback: 'of a pod’s loopback',
  itself: 'of a pod with itself',
  'link-local': 'with a link-local address',
}

function reportLeftOut(collector: FlowCollector, kind: PolicyKind): readonly Finding[] {
  const leftOut = new Map(collector.leftOut)
  if (kind === 'networkpolicy' && collector.pingFlows > 0)
    leftOut.set('protocol', (leftOut.get('protocol') ?? 0) + collector.pingFlows)
  if (leftOut.size === 0) return []
  const parts = (Object.keys(reasons) as FlowSkipReason[]).flatMap((reason) => {
    const count = leftOut.get(reason)
    return count === undefined ? [] : [`${count} ${reasons[reason]}`]
  })
  const total = [...leftOut.values()].reduce((sum, count) => sum + count, 0)
  const message = `no rule for ${pluralize(total, 'flow')}: ${joinWithLimit(parts)}`
  return [generateFinding('generate.flows-left-out', { message }), ...reportBlocked(collector, kind)]
}

/** Reports the successful flows that get no rule, because the generated policies can block them. */
function reportBlocked({ pingFlows, unverifiedPods }: FlowCollector, kind: PolicyKind): readonly Finding[] {
  const pings = {
    message: `NetworkPolicy cannot allow ICMP, so most network plugins will drop the pings of ${pluralize(pingFlows, 'recorded flow')}`,
    hint: 'if the cluster runs Cilium, generate a ciliumnetworkpolicy',
  }
  const pods = [...unverifiedPods].sort(compareText).map((name) => name.replace('.', '/'))
  const unverified = {
    message: `the flows of ${joinWithLimit(pods, 5)} have no rules, because the broker could not verify these pods`,
    hint: 'review them with portolan flows -n _unverified, and record again if their workloads still run',
  }
  return [...(kind === 'networkpolicy' && pingFlows > 0 ? [pings] : []), ...(pods.length > 0 ? [unverified] : [])].map(
    (details) => generateFinding('generate.may-block-recorded', details),
  )
}
