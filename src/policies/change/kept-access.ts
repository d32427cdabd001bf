/** Tells a rule that a change only rewrites, or whose workload is gone, from one whose access it opens or closes. */

import { printRef } from '#base/finding'
import { getOrAdd } from '#base/get-or-add'
import { memoize } from '#base/memoize'
import type { PeerOnPort } from '#network/policy/rules/split-rules'
import { refOf } from '#objects/model/meta'
import { type Access, type AccessEnd, accessIn, type SelectedPods } from '#policies/access/access'
import { type AccessLine, withGroupEnds } from '#policies/access/access-line'
import type { EditablePolicy } from '#policies/access/access-of'
import { editablePoliciesIn } from '#policies/access/access-of'
import { beyond } from '#policies/access/beyond'
import { intersectPods, requirementsOf, subtractPods } from '#policies/access/subtract-pods'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import { comparisonFor } from '#policies/import/compare-rules'
import { findUnsupportedField } from '#policies/import/supported-fields'
import type { WrittenRule } from '#policies/reconcile/own-policies'
import { rulesOfPolicy } from '#policies/reconcile/own-policies'
import { parseInput } from '#policies/store/workspace'
import type { Change } from './assess-change'
import { endedSelectorsOf } from './removed-workloads'
import type { ChangeSide } from './side'

/** True if the base already admits all that a part of a rule of the head does. */
export function wasAdmitted(change: Change, part: PeerOnPort): boolean {
  const { base, head } = rulesOfSides(change)
  return base.contains(head.rulesOf(part))
}

/** True if the head still admits all that a part of a rule of the base does. */
export function staysAdmitted(change: Change, part: PeerOnPort): boolean {
  const { base, head } = rulesOfSides(change)
  return head.contains(base.rulesOf(part))
}

/** True if the change deletes or denies the lines of a part of a rule of the base. Its author has then decided that loss. */
export function isWithdrawnByLines(change: Change, part: PeerOnPort): boolean {
  const { base, head } = rulesOfSides(change)
  const rules = base.rulesOf(part)
  const rest = beyond(rules, withdrawnAccessOf(change))
  return rules.length > 0 && !head.contains(rules) && (rest.length === 0 || head.contains(rest))
}

const withdrawnAccessOf = memoize(({ base, head }: Change): readonly Access[] => {
  const [old, next] = [base.decisions.access.lines, head.decisions.access.lines]
  const keyOf = ({ verb, id }: AccessLine): string => `${verb === 'deny'} ${id}`
  const [former, present] = [new Set(old.map(keyOf)), new Set(next.map(keyOf))]
  const deleted = old.filter((line) => line.verb !== 'deny' && !present.has(keyOf(line)))
  const denied = next.filter((line) => line.verb === 'deny' && !former.has(keyOf(line)))
  return [...deleted.map(withGroupEnds), ...denied].flatMap(accessIn)
})

/** True if a part of a rule of the base loses only workloads that are gone, such as one value of a list. */
export function isOfEndedWorkload(change: Change, part: PeerOnPort): boolean {
  const rules = rulesOfSides(change).base.rulesOf(part)
  return rules.length > 0 && (restsOf(change, rules).length === 0 || staysForOthers(change, part))
}

/** True if the head admits all that a part of a rule of the base does for the workloads that remain, and there are some. */
export function staysForOthers(change: Change, part: PeerOnPort): boolean {
  const { base, head } = rulesOfSides(change)
  return head.contains(restsOf(change, base.rulesOf(part)))
}

function restsOf(change: Change, rules: readonly WrittenRule[]): readonly WrittenRule[] {
  return rules.flatMap((rule) =>
    restOf(change, rule.client).flatMap((client) =>
      restOf(change, rule.server).map((server) => ({ ...rule, client, server })),
    ),
  )
}

/** True if a part of a rule of the base admits only clients that are gone. */
export function hasOnlyEndedClients(change: Change, part: PeerOnPort): boolean {
  const rules = rulesOfSides(change).base.rulesOf(part)
  return rules.length > 0 && rules.every(({ client }) => restOf(change, client).length === 0)
}

function restOf(change: Change, end: AccessEnd): readonly AccessEnd[] {
  return end.kind === 'pods' ? endedSelectorsOf(change).reduce(withoutEnded, [end]) : [end]
}

/** An end that lacks one of the labels stands for further pods too, and stays whole. */
function withoutEnded(ends: readonly SelectedPods[], ended: SelectedPods): readonly SelectedPods[] {
  const keysOf = ({ pods }: SelectedPods): readonly string[] => requirementsOf(pods).map(({ key }) => key)
  return ends.flatMap((end) => {
    const hasLabels = keysOf(ended).every((key) => keysOf(end).includes(key))
    return hasLabels && intersectPods(end, ended) !== undefined ? subtractPods(end, ended) : end
  })
}

type SideRules = {
  /** It is empty unless selectors, ranges and ports are all that its policy has. */
  readonly rulesOf: (part: PeerOnPort) => readonly WrittenRule[]
  readonly contains: (rules: readonly WrittenRule[]) => boolean
}

const rulesOfSides = memoize(({ base, head, before, after }: Change) => {
  // Only a cluster that already has a policy of Cilium is known to enforce both kinds.
  const mixesKinds = before.lasting.context.cluster.ciliumPolicies.size > 0
  return { base: rulesOfSide(base, before.lasting, mixesKinds), head: rulesOfSide(head, after.lasting, mixesKinds) }
})

function rulesOfSide(
  { workspace }: ChangeSide,
  { context, policyIndex }: ClusterAssessment,
  mixesKinds: boolean,
): SideRules {
  const byNamespace = new Map<string, ReadonlyMap<string, EditablePolicy>>()
  const policiesIn = (namespace: string): ReadonlyMap<string, EditablePolicy> =>
    getOrAdd(byNamespace, namespace, () => {
      const input = workspace.get(namespace)
      const named = editablePoliciesIn(context.cluster, namespace).map(
        (one) => [printRef(refOf(one.meta)), one] as const,
      )
      return new Map(
        named.filter(([name, policy]) => {
          const manifest = input && parseInput(namespace, input).manifests.get(name)
          return manifest !== undefined && findUnsupportedField(manifest, policy) === undefined
        }),
      )
    })
  const comparisons = new Map<string, (rules: readonly WrittenRule[]) => readonly WrittenRule[]>()
  return {
    rulesOf({ policy: { source }, rule, peer, port }) {
      const policy = policiesIn(source.object.namespace ?? '').get(printRef(source.object))
      // Cilium's engine has a rule of its own for each item of `toPorts` that goes through a proxy.
      const own = (policy === undefined ? [] : rulesOfPolicy(policy)).filter(
        (one) => one.source.rulePath === rule.path || one.source.portPath.startsWith(`${rule.path}.ports[`),
      )
      const narrowed = own.filter(
        (one) => one.source.peerPath === (peer?.path ?? rule.path) && one.source.portPath === (port?.path ?? rule.path),
      )
      return narrowed.length > 0 ? narrowed : own
    },
    contains(rules) {
      const [first] = rules
      if (first === undefined) return false
      const { kind, namespace = '' } = first.source.policy
      const compare = getOrAdd(comparisons, `${kind} ${namespace}`, () =>
        comparisonFor({ seesClusterIps: policyIndex.semantics.view?.seesClusterIps })(
          [...policiesIn(namespace).values()]
            .filter(({ meta }) => mixesKinds || meta.kind === kind)
            .flatMap(rulesOfPolicy),
        ),
      )
      return compare(rules).length === 0
    },
  }
}
