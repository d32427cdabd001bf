/** The `policy list` query: the policies of each workload, coverage by namespace, and the rules that no traffic used. */

import { printRef } from '#base/finding'
import { groupBy } from '#base/group-by'
import { compareText } from '#base/text'
import type { Context } from '#diagnosis/context/context'
import { gapMayHidePods } from '#diagnosis/context/coverage/object-gaps'
import { gapMayHidePolicy } from '#diagnosis/context/coverage/policy-gaps'
import { warnIfDraftUnenforced } from '#diagnosis/context/platform/enforcement'
import { preparedPoliciesOf } from '#diagnosis/context/policies'
import { rulesAtPort } from '#network/policy/evaluate/port-match'
import { policiesSelecting, selectRules } from '#network/policy/evaluate/select-rules'
import type { CompiledPolicy, Direction, PolicyRule } from '#network/policy/rules/policy-rule'
import type { PolicyListRecord } from '#wire/policy-list-record'
import { listTrafficPolicies, trafficPolicyFinder } from './list-traffic-policies'
import { maxAddressesPerNode, type NetworkMap } from './network-map'
import { endpointClassesOf, parsePortLabel, podNode, podsByWorkload } from './node-endpoints'
import { describePeer, describePorts } from './rule-text'

/** The policy state of one direction. `isIsolated` means that every pod of the workload has default deny. */
type Side = { readonly isIsolated: boolean; readonly policies: string[] }
type Usage = 'used' | 'unused' | 'unknown'

export type PolicyList = PolicyListRecord

const directions = ['ingress', 'egress'] as const
const nameOf = ({ source }: CompiledPolicy): string => printRef(source.object)

/** Without `observed`, the usage of every rule is unknown. */
export function listPolicies(context: Context, observed?: NetworkMap): PolicyList {
  const { base } = preparedPoliciesOf(context)
  const trafficPoliciesOf = trafficPolicyFinder(context.cluster)
  const workloads = [...podsByWorkload(context)]
    .sort(([a], [b]) => compareText(a, b))
    .map(([id, pods]) => {
      const classes = endpointClassesOf(context, base, podNode(pods[0]))
      const sideOf = (direction: Direction): Side => {
        const lists = classes.map((of) => policiesSelecting(base, direction, of).policies)
        const attached = pods.map((pod) => trafficPoliciesOf(pod, direction))
        return {
          isIsolated:
            lists.every((list) => list.some(({ isolates }) => isolates)) ||
            attached.every((list) => list.some(({ isEnforced }) => isEnforced)),
          policies: [...new Set([...lists.flat().map(nameOf), ...attached.flat().map(({ name }) => name)])],
        }
      }
      const names = pods.filter(({ meta }) => meta.assumed.length === 0).map(({ meta }) => meta.name)
      return {
        id,
        namespace: pods[0].meta.namespace,
        pods: names,
        ingress: sideOf('ingress'),
        egress: sideOf('egress'),
      }
    })
  const selected = groupBy(
    workloads.flatMap(({ id, ingress, egress }) =>
      [...new Set([...ingress.policies, ...egress.policies])].map((name) => ({ name, id })),
    ),
    ({ name }) => name,
  )
  const usage = observed && usageOf(context, observed)
  const policies = [...groupBy(base.policies, nameOf)].map(([name, parts]) => ({
    name,
    namespace: parts[0].source.object.namespace || null,
    rules: parts.flatMap(({ direction, rules }) =>
      rules
        .filter(({ action }) => action === 'allow')
        .map((rule) => ({
          path: rule.path,
          direction,
          text: describe(rule),
          usage:
            usage?.get(rule) ??
            (observed?.notes.length === 0 && observed.edges.length > 0 ? ('unused' as const) : ('unknown' as const)),
        })),
    ),
  }))
  return {
    workloads,
    policies: [...policies, ...listTrafficPolicies(context.cluster)]
      .map(({ name, namespace, rules }) => ({
        name,
        namespace,
        workloads: selected.get(name)?.map(({ id }) => id) ?? [],
        rules,
      }))
      .sort((a, b) => compareText(a.name, b.name)),
    namespaces: [...groupBy(workloads, ({ namespace }) => namespace)].map(([name, members]) => ({
      name,
      workloads: members.length,
      ingress: members.filter(({ ingress }) => ingress.isIsolated).length,
      egress: members.filter(({ egress }) => egress.isIsolated).length,
    })),
    gaps: [
      ...warnIfDraftUnenforced(context),
      ...context.gaps.filter((gap) => gapMayHidePods(gap) || gapMayHidePolicy(context, gap)),
    ].map(({ message }) => message),
  }
}

function describe(rule: PolicyRule): string {
  const peers = rule.peers === 'any' ? ['any peer'] : rule.peers.map((peer) => describePeer(peer))
  return `${[...new Set(peers)].join('; ')} on ${describePorts(rule).join(', ')}`
}

function usageOf(context: Context, { nodes, edges }: NetworkMap): ReadonlyMap<PolicyRule, Usage> {
  const { base } = preparedPoliciesOf(context)
  const byId = new Map(nodes.map((node) => [node.id, { node, classes: endpointClassesOf(context, base, node) }]))
  const usage = new Map<PolicyRule, Usage>()
  const doubt = (rule: PolicyRule): void => void usage.set(rule, usage.get(rule) ?? 'unknown')
  for (const edge of edges.filter(({ verdict }) => verdict !== 'dropped')) {
    const at = parsePortLabel(edge.port)
    for (const direction of directions) {
      const [own, other] = (direction === 'egress' ? [edge.from, edge.to] : [edge.to, edge.from]).map((id) =>
        byId.get(id),
      )
      if (own === undefined || other === undefined) continue
      // The backend of this Service is unknown, so any ingress rule of its namespace may have been used.
      if (own.node.kind === 'service')
        for (const policy of base.policies)
          if (policy.direction === direction && policy.source.object.namespace === own.node.namespace)
            policy.rules.forEach(doubt)
      const isPeerUnknown =
        other.classes.length === 0 ||
        (other.node.kind === 'external' && other.node.addresses.length === maxAddressesPerNode)
      for (const subject of own.classes.filter(({ kind }) => kind !== 'address')) {
        if (at === undefined || isPeerUnknown)
          for (const { rule } of policiesSelecting(base, direction, subject).rules)
            if (other.node.kind === 'service' || mayUsePort(rule, at?.port)) doubt(rule)
        if (at === undefined) continue
        for (const peer of other.classes)
          for (const { rule } of rulesAtPort(selectRules(base, direction, { subject, peer, locality: 'apart' }), at))
            usage.set(rule, 'used')
      }
    }
  }
  return usage
}

const mayUsePort = ({ ports }: PolicyRule, port: number | undefined): boolean =>
  ports === 'any' ||
  port === undefined ||
  ports.some((one) => one.kind === 'named' || (one.range.from <= port && port <= one.range.to))
