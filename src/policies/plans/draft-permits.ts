/** Turns the rules that are drafted for a decision into the permits that store them. */

import { policySupportOf } from '#diagnosis/context/platform/plugin-view'
import { badRequest } from '#diagnosis/context/query-error'
import type { Endpoint } from '#network/policy/evaluate/endpoint'
import type { Direction } from '#network/policy/rules/policy-rule'
import type { LabelSelector } from '#objects/model/selector'
import type { AccessSet, SelectedPods } from '#policies/access/access'
import { accessIn, peerSideOf, podsIn, subjectSideOf } from '#policies/access/access'
import type { LineFacts } from '#policies/access/access-line'
import { printAccess, printablePartOf } from '#policies/access/access-text'
import { beyond } from '#policies/access/beyond'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import { dnsAccessOf } from '#policies/assessment/assessed-access'
import type { Assessed } from '#policies/assessment/namespace-view'
import { targetOfView } from '#policies/assessment/target-of-view'
import { newPod } from '#policies/reach/candidate-pods'
import { populationOf } from '#policies/reach/population'
import type { LabeledPods } from '#policies/record/pod-groups'
import type { PodOwner } from '#policies/record/pod-owners'
import type { PolicyKind } from '#policies/record/policy-name'
import { selectorOfLabels } from '#policies/record/required-labels'
import { clusterOptionsOf } from '#policies/rules/cluster-options'
import { accessPortOf } from '#policies/rules/draft-access'
import { addLookups, hasFqdns } from '#policies/rules/fqdn-rules'
import type { PeerRule } from '#policies/rules/peer-rules'
import { addRule } from '#policies/rules/rule-draft'
import { allowDns, allowTunnelAddresses, rulesForDns } from '#policies/rules/standard-rules'
import type { WorkloadRuleDrafts } from '#policies/rules/workload-drafts'
import type { Permit } from '#policies/store/permits'
import { namespaceOfPermit, permitsOfLine } from '#policies/store/permits'
import { draftsForPods, endsOfRulePeer } from './drafted-ends'
import { isSelectorOf, nameOfWorkload, selectTarget } from './workload-ends'

/** The rules that some pods gain in one direction. */
export type Addition = {
  readonly direction: Direction
  /** The workload that gets them. Without it, `subjects` do. */
  readonly owner?: PodOwner | undefined
  /** Set if the rules are for these pods, such as a group, or the backends of the owner's Service. */
  readonly subjects?: LabeledPods | undefined
  /** Set if the rules are for next pods that have other labels. */
  readonly selector?: LabelSelector | undefined
  /** The workload at the other end, if there is one. */
  readonly peerOwner?: PodOwner | undefined
  readonly needsCilium: boolean
  /** The names of Services that their DNS proxy must pass. */
  readonly lookups?: readonly string[]
  readonly rules: (kind: PolicyKind) => readonly PeerRule[]
}

/** `view` is that of the namespace whose policies get the rules. */
export function draftPermits(view: Assessed, addition: Addition, facts: LineFacts): readonly Permit[] {
  const { direction, owner, subjects, selector, peerOwner, needsCilium, lookups = [] } = addition
  const { namespace, policyIndex, context } = view
  const kind = needsCilium ? 'ciliumnetworkpolicy' : targetOfView(view).kind
  const workload = subjects === undefined ? owner : undefined
  const pods = workload ? (selector ?? selectTarget(view, workload).selector) : selectorOfLabels(subjects?.labels ?? {})
  const drafts = draftsForPods(namespace, pods)
  for (const { peer, ports } of addition.rules(kind)) addRule(drafts[direction], { peer, ports, time: 0, isOwn: true })
  if (kind === 'networkpolicy') allowTunnelAddresses(drafts.ingress, clusterOptionsOf(context).tunnelAddresses)
  const workloads = { [subjectSideOf(addition)]: workload && nameOfWorkload(view, workload) }
  const subject = podsIn(namespace, pods)
  const permits = permitsOfDrafts(view, drafts, { direction, kind, facts: { ...facts, workloads } }).map((permit) =>
    peerOwner && isSelectorOf(view, peerOwner, permit[peerSideOf(permit)])
      ? {
          ...permit,
          facts: { ...facts, workloads: { ...workloads, [peerSideOf(permit)]: nameOfWorkload(view, peerOwner) } },
        }
      : permit,
  )
  if (policySupportOf(context).namePolicyKind !== undefined || (lookups.length === 0 && !hasFqdns(drafts.egress)))
    return permits
  const client = workload ? view.endpointOf(workload) : newPod(populationOf(view), namespace, subjects?.labels ?? {})
  if (!addLookups(policyIndex, client.of, drafts, lookups)) return permits
  const proxied = { ...facts, workloads, lookups: drafts.lookups ?? ['*'] }
  return [...permits, ...permitsForDns(view, subject, proxied, workload && client.endpoint)]
}

/** Returns the queries of some pods to cluster DNS, or to the server that `client` asks in its place. */
export function permitsForDns(
  view: Assessed,
  subject: SelectedPods,
  facts: LineFacts,
  client?: Endpoint,
): readonly Permit[] {
  const kind = facts.lookups === undefined ? targetOfView(view).kind : 'ciliumnetworkpolicy'
  const drafts = draftsForPods(view.namespace, subject.pods)
  allowDns(rulesForDns({ ...view.inventory, kind, view: clusterOptionsOf(view.context).view }, client), [drafts])
  return permitsOfDrafts(view, drafts, { direction: 'egress', kind, facts })
}

function permitsOfDrafts(
  view: Assessed,
  drafts: WorkloadRuleDrafts,
  { direction, kind, facts }: { readonly direction: Direction; readonly kind: PolicyKind; readonly facts: LineFacts },
): readonly Permit[] {
  const { namespace } = view
  const subject = podsIn(namespace, drafts.target.selector)
  return [...drafts[direction].values()].flatMap(({ peer, ports }) => {
    const ends = endsOfRulePeer(peer, { kind, namespace, platform: targetOfView(view).platform })
    const [clients, servers] = direction === 'egress' ? [[subject], ends] : [ends, [subject]]
    const set = printablePartOf({
      clients,
      servers,
      direction,
      ports: [...ports.values()].map(({ port }) => accessPortOf(port)),
    })
    return set === undefined ? [] : permitsOfLine({ ...facts, ...set })
  })
}

/** Throws if a permit has more than the user chose. That is a fault of Portolan, so nothing is written. */
export function rejectUnchosen(
  assessment: ClusterAssessment,
  permits: readonly Permit[],
  chosen: readonly AccessSet[],
): void {
  const [unchosen] = beyond(permits, chosen.flatMap(accessIn)).filter(
    (permit) => beyond([permit], dnsAccessOf(assessment, namespaceOfPermit(permit) ?? '').flatMap(accessIn)).length > 0,
  )
  if (unchosen !== undefined)
    throw badRequest(
      `no file was changed, because the edit would open ${printAccess(unchosen)}, which is more than you chose; write the rule by hand`,
    )
}
