/** `deny-policy-removed`: a change deletes a cluster-wide policy with deny rules, or weakens the policies that enforce a guarantee. */

import { printRef } from '#base/finding'
import { groupBy } from '#base/group-by'
import { sortedJson } from '#base/json'
import { joinWithLimit } from '#base/text'
import {
  type ClusterWidePolicy,
  clusterWidePoliciesOf,
  denyPoliciesOf,
  enforcedPatternOf,
  isOfIsolation,
} from '#objects/model/deny-marks'
import { refOf } from '#objects/model/meta'
import type { Access } from '#policies/access/access'
import { deniedAccessOf } from '#policies/access/access-of'
import { beyond } from '#policies/access/beyond'
import { draftOfGuarantee, findGuarantee, matchDraft } from '#policies/assessment/enforced-guarantees'
import { earlierPoliciesOf, findDenyLeak } from '#policies/assessment/find-deny-leak'
import { accessOfDenyRule, guaranteePriority } from '#policies/deny/deny-rule'
import { onlyDenies } from '#policies/deny/gate-deny-policies'
import { meaningOf, nameOfPolicy, policiesByName } from '#policies/files/deployed-state'
import type { ListedItem } from '#policies/items/item'
import type { StatedPattern } from '#policies/store/pattern-decisions'
import type { Change, Stage } from '../assess-change'
import { riskItem } from '../risk-item'

export type DenyPolicyRemoved = {
  readonly kind: 'deny-policy-removed'
  readonly policies: readonly string[]
  /** The guarantee that they enforce, if Portolan has written them. */
  readonly guarantee: string | null
  /** Set if the policies keep their rules, and the guarantee now covers more, such as a new namespace of a glob. */
  readonly isOutdated?: boolean
  /** The changed policies that allow or pass a connection of the guarantee before its policies see it. */
  readonly outrankedBy?: readonly string[]
  /** For the policy of `namespace *`: the namespaces that it no longer closes, or `*`. */
  readonly reopened?: readonly string[]
}

/** An acceptance covers only the `extent`, which is this version of the change. */
type Loss = Omit<DenyPolicyRemoved, 'kind'> & { readonly title: string; readonly extent: readonly string[] }

export function removedDenyPolicyItems(change: Change): readonly ListedItem<DenyPolicyRemoved>[] {
  const { head, after } = change
  const [namespace] = [...change.touched, ...head.workspace.keys()]
  if (namespace === undefined) return []
  const enforced = [...denyPoliciesOf(after.lasting.context.cluster)].flatMap(([pattern, policies]) => {
    const guarantee = findGuarantee(after.lasting, pattern)
    return guarantee ? { guarantee, policies } : []
  })
  const losses = {
    lost: findWeakened(change),
    outdated: enforced.flatMap((one) => findOutdated(change, one)),
    outranked: enforced.flatMap((one) => findOutranked(change, one)),
  }
  return Object.entries(losses).flatMap(([cause, own]) =>
    own.flatMap(({ title, extent, ...loss }) =>
      riskItem<DenyPolicyRemoved>(
        { namespace, decisions: after.lasting.decisions },
        {
          kind: 'open',
          meaning: `${cause} deny policies ${loss.guarantee ?? loss.policies.join()}`,
          extent,
          isCommon: true,
          title,
          situation: { kind: 'deny-policy-removed', ...loss },
        },
      ),
    ),
  )
}

/** A policy that only gets another name, or whose denials an equally strong one has too, is no loss. */
function findWeakened(change: Change): readonly Loss[] {
  const { base, head, policies: changed } = change
  const lost = clusterWidePoliciesOf(base.policies).filter((policy) => {
    const name = nameOfPolicy(policy)
    const pattern = enforcedPatternOf(policy.meta)
    if (!changed.has(name) || isOfIsolation(policy.meta)) return false
    const remaining = clusterWidePoliciesOf(head.policies).filter((next) => isAsStrong(next, policy))
    const isKept =
      pattern === undefined ? remaining.map(nameOfPolicy).includes(name) : isStillEnforced(change, pattern, remaining)
    return !isKept && beyond(deniedAccessOf([policy]), deniedAccessOf(remaining)).length > 0
  })
  return [...groupBy(lost, ({ meta }) => enforcedPatternOf(meta) ?? null)].map(([guarantee, own]) => ({
    guarantee,
    policies: own.map(nameOfPolicy),
    extent: own.flatMap((policy) => [policy, policiesByName(head.policies).get(nameOfPolicy(policy))].map(meaningOf)),
    title:
      guarantee === null
        ? `the deny rules of ${joinWithLimit(own.map(nameOfPolicy), 3)} are removed`
        : `the guarantee never ${guarantee} loses deny rules`,
  }))
}

/** A deny rule of Cilium always wins. The order within a tier is the author's choice, unless a guarantee depends on it. */
function isAsStrong(next: ClusterWidePolicy, old: ClusterWidePolicy): boolean {
  if ('specs' in next) return true
  const [tier, priority] =
    'specs' in old ? (['admin', guaranteePriority] as const) : ([old.tier, old.priority] as const)
  if (next.tier !== tier) return next.tier === 'admin'
  return enforcedPatternOf(old.meta) === undefined || (onlyDenies(next) && next.priority <= priority)
}

/** A new exception makes the policies deny less, and the review of the change names that by itself. */
function isStillEnforced(
  { after: { lasting } }: Change,
  pattern: string,
  remaining: readonly ClusterWidePolicy[],
): boolean {
  const guarantee = findGuarantee(lasting, pattern)
  if (guarantee === undefined) return false
  const policies = remaining.filter(({ meta }) => enforcedPatternOf(meta) === pattern)
  const draft = draftOfGuarantee(lasting, guarantee)
  return draft.kind === 'rules' && matchDraft(policies, draft)
}

type Enforced = { readonly guarantee: StatedPattern; readonly policies: readonly ClusterWidePolicy[] }

/** What the guarantee covered in the base is no loss here, even if the policies were already out of date. */
function findOutdated({ before, after }: Change, { guarantee, policies }: Enforced): readonly Loss[] {
  const coveredIn = ({ lasting }: Stage): readonly Access[] => {
    const draft = draftOfGuarantee(lasting, guarantee)
    return draft.kind === 'rules' ? draft.rules.flatMap(accessOfDenyRule) : []
  }
  const escaped = beyond(coveredIn(after), [...deniedAccessOf(policies), ...coveredIn(before)])
  if (escaped.length === 0) return []
  const title = `the deny policies of the guarantee never ${guarantee.text} are out of date`
  const extent = escaped.map((access) => sortedJson(access))
  return [{ guarantee: guarantee.text, policies: policies.map(nameOfPolicy), isOutdated: true, title, extent }]
}

function findOutranked(
  { head, after: { lasting }, policies: changed }: Change,
  { guarantee, policies }: Enforced,
): readonly Loss[] {
  const { earlier, rivals } = earlierPoliciesOf(lasting.context.cluster)
  const denying = [...policies, ...earlier.filter((policy) => !rivals.includes(policy))]
  const outrankedBy = rivals.flatMap((rival) => {
    const name = printRef(refOf(rival.meta))
    if (!changed.has(name) || enforcedPatternOf(rival.meta) === guarantee.text) return []
    return findDenyLeak(lasting, guarantee, [...denying, rival], denying).kind === 'none' ? [] : name
  })
  if (outrankedBy.length === 0) return []
  const title = `another policy overrides the deny rules of the guarantee never ${guarantee.text}`
  const extent = outrankedBy.map((name) => meaningOf(policiesByName(head.policies).get(name)))
  return [{ guarantee: guarantee.text, policies: policies.map(nameOfPolicy), outrankedBy, title, extent }]
}
