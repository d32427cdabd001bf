/** The reasons for which an apply writes nothing. */

import { groupBy } from '#base/group-by'
import type { Context } from '#diagnosis/context/context'
import { gapMayHidePolicy } from '#diagnosis/context/coverage/policy-gaps'
import { agentsOf, isOlderThan } from '#diagnosis/context/platform/agents'
import { deviationsOf, policyAgentOf } from '#diagnosis/context/platform/deviations'
import type { PolicyIndex } from '#network/policy/evaluate/prepare-policies'
import type { Direction } from '#network/policy/rules/policy-rule'
import type { Cluster } from '#objects/model/cluster'
import { clusterDefaultLabel } from '#objects/model/cluster-default'
import { enforcedPatternOf } from '#objects/model/deny-marks'
import { gapCoversNamespace } from '#objects/model/gap'
import { directions } from '#policies/access/access'
import { trialLabel } from '#policies/trial/trial-marks'
import { selectsAny, workloadsIn } from '#policies/trial/trial-workloads'
import type { AccessComparison, CrossedPair } from './compare-access'
import type { DirectoryPolicies, PlannedChange } from './compare-with-files'
import { defaultDeniesAmong } from './default-denies'
import { findUnsafeState, type UnsafeState } from './find-unsafe-state'
import { effectOfChange, type Step } from './plan-steps'
import { allowsEverything, isolatedIn, isolatedNamespaces, isolationsOf } from './policy-effect'
import { clusterAfter, type PolicyObject } from './policy-object'

export type ApplyRefusal =
  | { readonly kind: 'other-owner'; readonly owner: string; readonly policies: readonly string[] }
  /** `*` stands for a cluster-wide default deny. */
  | { readonly kind: 'default-deny'; readonly namespaces: readonly string[] }
  /** The files have no policy left for these. `*` stands for the cluster-wide policies of a directory without any file. */
  | { readonly kind: 'emptied'; readonly namespaces: readonly string[] }
  /** These would lose their policies, and so every connection, because `namespace *` does not exempt them. */
  | { readonly kind: 'not-exempt'; readonly namespaces: readonly string[] }
  | { readonly kind: 'other-namespaces'; readonly policies: readonly string[]; readonly namespaces: readonly string[] }
  /** Applying the `first` namespaces alone closes these connections at one end before the other opens. */
  | { readonly kind: 'crossed'; readonly connections: readonly CrossedPair[]; readonly first: readonly string[] }
  /** A first closing would cut these, and no line has decided them. */
  | { readonly kind: 'declared-calls'; readonly calls: readonly { readonly call: string }[] }
  | { readonly kind: 'ordered-policy'; readonly policies: readonly string[] }
  | { readonly kind: 'unsafe-bridge'; readonly connection: UnsafeState }
  | { readonly kind: 'unread-policy'; readonly reasons: readonly string[] }
  | {
      readonly kind: 'deletion-drops-egress'
      readonly plugin: string
      readonly fixedIn: string
      readonly workloads: readonly string[]
    }

export type RefusalSetting = {
  readonly context: Context
  readonly directory: DirectoryPolicies
  readonly changes: readonly PlannedChange[]
  readonly steps: readonly Step[]
  readonly access: AccessComparison
  /** The policies that the cluster has in the end, and the cluster with them. */
  readonly lasting: readonly PolicyObject[]
  readonly after: Cluster
  readonly indexOf: (cluster: Cluster) => PolicyIndex
  /** The namespaces that may lose their default deny. */
  readonly opened: readonly string[]
}

/** These hold with `--no-bridge` too. */
export function findRefusals(setting: RefusalSetting): readonly ApplyRefusal[] {
  const foreign = groupBy(setting.changes, ({ otherOwner }) => otherOwner)
  return [
    ...[...foreign].flatMap(([owner, same]): readonly ApplyRefusal[] =>
      owner === undefined ? [] : [{ kind: 'other-owner', owner, policies: same.map(({ key }) => key) }],
    ),
    ...refuseOpening(setting),
    ...refuseOtherNamespaces(setting),
    ...refuseDeletions(setting),
  ]
}

/** The reasons for which no bridge can keep the guarantee. */
export function findBridgeRefusals(setting: RefusalSetting): readonly ApplyRefusal[] {
  const { changes, access } = setting
  const ordered = changes.filter((change) => effectOfChange(change) === 'depends').map(({ key }) => key)
  if (ordered.length > 0) return [{ kind: 'ordered-policy', policies: ordered }]
  return [...refuseCrossed(access.crossed), ...refuseUnread(setting), ...refuseUnsafeStates(setting)]
}

function refuseOpening(setting: RefusalSetting): readonly ApplyRefusal[] {
  const { changes, lasting, opened } = setting
  const notExempt = findNotExempt(setting)
  if (notExempt.length > 0) return [{ kind: 'not-exempt', namespaces: notExempt }]
  const denies = (policies: readonly PolicyObject[]): readonly PolicyObject[] => {
    const candidates = policies.filter((policy) => !(trialLabel in policy.labels) && !allowsEverything(policy))
    const manifests = new Set(defaultDeniesAmong(candidates.map(({ manifest }) => manifest)))
    return candidates.filter(({ manifest }) => manifests.has(manifest))
  }
  const own = changes.filter(({ differs, deployer }) => differs === 'rules' && deployer === undefined)
  const going = denies(own.flatMap(({ before }) => before ?? []))
  const places = new Set(going.map(({ namespace }) => namespace))
  const staying = denies(lasting.filter(({ namespace }) => places.has(namespace)))
  const isReplaced = (policy: PolicyObject): boolean =>
    closedDirectionsOf(policy).every((direction) =>
      staying.some((other) => other.namespace === policy.namespace && closedDirectionsOf(other).includes(direction)),
    )
  const namespaces = going.flatMap((policy) => (isReplaced(policy) ? [] : policy.namespace || '*'))
  const unnamed = [...new Set(namespaces)].filter((namespace) => !opened.includes(namespace)).sort()
  const emptied = findEmptied(setting).filter((namespace) => !opened.includes(namespace))
  if (emptied.some((namespace) => !unnamed.includes(namespace)))
    return [{ kind: 'emptied', namespaces: [...new Set([...unnamed, ...emptied])].sort() }]
  return unnamed.length === 0 ? [] : [{ kind: 'default-deny', namespaces: unnamed }]
}

/** Returns the namespaces whose workloads would have no policy left but that of `namespace *`. */
function findNotExempt(setting: RefusalSetting): readonly string[] {
  const { after, lasting } = setting
  const defaults = lasting.filter(({ namespace, labels }) => namespace === '' && clusterDefaultLabel in labels)
  return [...new Set(findEmptied(setting))]
    .filter((name) => !lasting.some(({ namespace }) => namespace === name))
    .filter((name) => isolatedIn(after, defaults, name, 'egress').length > 0 && workloadsIn(after, name).length > 0)
    .sort()
}

/** A checkout that lacks a folder looks the same as a decision to delete it. */
function findEmptied({ changes, directory: { files, hasOnlyDenyPolicies } }: RefusalSetting): readonly string[] {
  const kept = new Set(files.map(({ namespace }) => namespace))
  return changes.flatMap(({ before, after }) => {
    if (before === undefined || after !== undefined || kept.has(before.namespace) || hasOnlyDenyPolicies) return []
    return before.namespace || (files.length === 0 ? '*' : [])
  })
}

/** A default deny of the Baseline tier or of Calico has no isolation that selectors express. */
function closedDirectionsOf(policy: PolicyObject): readonly Direction[] {
  const isolated = isolationsOf(policy).map(({ direction }) => direction)
  return isolated.length > 0 ? isolated : directions
}

/** The deny policy of a guarantee has passed a gate of its own, and is meant for every namespace. */
function refuseOtherNamespaces({ directory, changes, access }: RefusalSetting): readonly ApplyRefusal[] {
  const policies = changes
    .filter(({ differs, after }) => differs === 'rules' && after?.namespace === '' && !enforcedPatternOf(after))
    .map(({ key }) => key)
  const namespaces = access.closingNamespaces.filter((name) => !directory.namespaces.includes(name))
  return directory.isLimited && policies.length > 0 && namespaces.length > 0
    ? [{ kind: 'other-namespaces', policies, namespaces }]
    : []
}

function refuseDeletions({ context: { cluster }, steps, lasting }: RefusalSetting): readonly ApplyRefusal[] {
  const row = policyAgentOf(cluster)
  const fault = row?.dropsEgressOnDeletion
  if (row === undefined || fault === undefined) return []
  const agents = agentsOf(cluster, row.agent)
  if (!agents.some((agent) => isOlderThan(agent, ...fault.fixedIn) && !isOlderThan(agent, ...fault.since))) return []
  // A trial is deleted later.
  const going = steps.flatMap(({ purpose, writes }) =>
    writes.flatMap(({ verb, policy }) => (verb === 'delete' || purpose === 'bridge' ? policy : [])),
  )
  const deleted = [...new Map(going.map((policy) => [policy.key, policy])).values()]
  const workloads = isolatedNamespaces(cluster, deleted).flatMap((namespace) =>
    workloadsIn(cluster, namespace).flatMap(({ workload, pods }) => {
      const count = (policies: readonly PolicyObject[], direction: Direction): number =>
        isolatedIn(cluster, policies, namespace, direction).filter((selector) => selectsAny(selector, pods)).length
      const deletions = count(deleted, 'ingress') + count(deleted, 'egress')
      const keepsIngress = count(lasting, 'ingress') > 0 || (deletions > 1 && count(deleted, 'ingress') > 0)
      return deletions > 0 && keepsIngress && count(lasting, 'egress') === 0 ? `${namespace}/${workload.name}` : []
    }),
  )
  return workloads.length === 0
    ? []
    : [{ kind: 'deletion-drops-egress', plugin: row.title, fixedIn: fault.fixedIn.join('.'), workloads }]
}

function refuseCrossed(connections: readonly CrossedPair[]): readonly ApplyRefusal[] {
  if (connections.length === 0) return []
  const closing = [...new Set(connections.map(({ closingNamespace }) => closingNamespace))].sort()
  const isSeparable = connections.every(({ openingNamespace }) => !closing.includes(openingNamespace))
  return [{ kind: 'crossed', connections, first: isSeparable ? closing : [] }]
}

/** An allow-all would open the pods that an unread policy isolates. */
function refuseUnread({ context, steps }: RefusalSetting): readonly ApplyRefusal[] {
  const namespaces = steps.flatMap(({ purpose, writes }) =>
    writes.flatMap(({ verb, policy }) =>
      purpose === 'bridge' && verb === 'create' && allowsEverything(policy) ? policy.namespace : [],
    ),
  )
  const gaps = context.gaps.filter(
    (gap) =>
      gapMayHidePolicy(context, gap) &&
      gap.policy?.isDenyOnly !== true &&
      namespaces.some((namespace) => gapCoversNamespace(gap, namespace)),
  )
  return gaps.length === 0 ? [] : [{ kind: 'unread-policy', reasons: gaps.map(({ message }) => message) }]
}

/** With only NetworkPolicies, under a plugin that follows their API, the steps are safe by their construction. */
function refuseUnsafeStates({ context: { cluster }, steps, after, indexOf }: RefusalSetting): readonly ApplyRefusal[] {
  const hasOtherKinds = [cluster, after].some(
    ({ tierPolicies, ciliumPolicies, calicoPolicies }) =>
      tierPolicies.size + ciliumPolicies.size + calicoPolicies.size > 0,
  )
  const { closesUnselected, sharesExcepts, skipsIpv6Policies } = deviationsOf(cluster)
  const hasBridge = steps.some(({ purpose }) => purpose !== 'files')
  if (!hasBridge || !(hasOtherKinds || closesUnselected || sharesExcepts || skipsIpv6Policies)) return []
  const keys = new Set(steps.flatMap(({ writes }) => writes.map(({ policy }) => policy.key)))
  let state = cluster
  for (const { purpose, writes } of steps) {
    const policiesWith = (isDeletion: boolean): readonly PolicyObject[] =>
      writes.flatMap(({ verb, policy }) => ((verb === 'delete') === isDeletion ? policy : []))
    state = clusterAfter(state, policiesWith(true), policiesWith(false))
    // The bridge alone must change no verdict.
    const goal = purpose === 'bridge' ? cluster : after
    const connection = findUnsafeState(cluster, [indexOf(cluster), indexOf(goal), indexOf(state)], keys)
    if (connection !== undefined) return [{ kind: 'unsafe-bridge', connection }]
  }
  return []
}
