/** Handles policies that no agent enforces: removes them from the cluster for verdicts, and reports them. */

import type { Finding } from '#base/finding'
import { groupBy } from '#base/group-by'
import { memoize } from '#base/memoize'
import { joinWithLimit, pluralize } from '#base/text'
import type { Cluster } from '#objects/model/cluster'
import { keyOf, type Meta } from '#objects/model/meta'
import { isEditableKind } from '#objects/model/policy-kinds'
import { type Context, memoizeDerivedContext } from '../context'
import { findOffSetting, platformOf } from './detect-platform'
import { platformFinding } from './findings'
import { withHostNetworkPeers } from './host-network-peers'
import { downAgentOf, enforcementOf, judgedPoliciesOf } from './policy-enforcement'
import { partlyUnfilteredOf, partlyUnfilteredPodsOf, unfilteredIpv4EgressOf } from './unfiltered-traffic'

const ignoredPolicies = memoize((cluster: Cluster) =>
  judgedPoliciesOf(cluster).flatMap(({ enforcement, ...policy }) =>
    enforcement.answer === 'no' ? { ...policy, ...enforcement } : [],
  ),
)

/** Maps each cluster that lacks its ignored policies to the original, which has all policies. */
const originals = new WeakMap<Cluster, Cluster>()

/** The context without the policies that the platform ignores. With `--semantics` or `--enforcement`, all policies are kept. */
export const contextWithEnforcedPolicies = memoizeDerivedContext((context): Context => {
  const { cluster } = context
  if (context.evaluatesMesh === true || hasChosenEngine(context)) return context
  if (context.assumesEnforcement === true && findOffSetting(cluster) !== undefined) return context
  const ignored = ignoredPolicies(cluster)
  const { policies: widened } = withHostNetworkPeers(cluster)
  if (ignored.length === 0 && widened === undefined) return context
  const effective = omitPolicies({ ...cluster, networkPolicies: widened ?? cluster.networkPolicies }, ignored)
  originals.set(effective, cluster)
  return { ...context, cluster: effective }
})

/**
 * Returns the cluster as a review evaluates it: without the ignored policies of the kinds that a review never writes.
 * The others stay, as do all in a cluster without an agent, because policies are written before enforcement is turned on.
 */
export function withoutIgnoredGuardrails({ cluster, options }: Pick<Context, 'cluster' | 'options'>): Cluster {
  return hasChosenEngine({ options }) ? cluster : omitIgnoredGuardrails(cluster)
}

const omitIgnoredGuardrails = memoize((cluster: Cluster): Cluster => {
  if (platformOf(cluster).enforcement.kind !== 'enforced') return cluster
  const ignored = ignoredPolicies(cluster).filter(({ kind }) => !isEditableKind(kind))
  if (ignored.length === 0) return cluster
  const effective = omitPolicies(cluster, ignored)
  originals.set(effective, cluster)
  return effective
})

/**
 * Returns a context whose engine decides as it will once enforcement is turned on.
 * The settings stay in its cluster, so nothing is called enforced.
 */
export const withEnforcementAssumed = memoizeDerivedContext(
  (context): Context =>
    context.assumesEnforcement === undefined && findOffSetting(context.cluster) !== undefined
      ? { ...context, assumesEnforcement: true }
      : context,
)

/** Assumes enforcement on both sides of a change, unless the change turns it on. It then cuts what the policies deny. */
export function withEnforcementAssumedInChange<Change extends Readonly<Record<'before' | 'after', Context>>>(
  change: Change,
): Change {
  const { before, after } = change
  if (findOffSetting(after.cluster) === undefined) return change
  return { ...change, before: withEnforcementAssumed(before), after: withEnforcementAssumed(after) }
}

function hasChosenEngine({ options }: Pick<Context, 'options'>): boolean {
  return options.semantics !== undefined || options.enforcement !== undefined
}

export function omitPolicies(cluster: Cluster, omitted: readonly { readonly meta: Meta }[]): Cluster {
  const metas = new Set(omitted.map(({ meta }) => meta))
  const kept = <T extends { readonly meta: Meta }>(policies: ReadonlyMap<string, T>): ReadonlyMap<string, T> =>
    new Map([...policies].filter(([, { meta }]) => !metas.has(meta)))
  return {
    ...cluster,
    networkPolicies: kept(cluster.networkPolicies),
    namePolicies: kept(cluster.namePolicies),
    tierPolicies: kept(cluster.tierPolicies),
    ciliumPolicies: kept(cluster.ciliumPolicies),
    calicoPolicies: kept(cluster.calicoPolicies),
  }
}

export function pluginIgnoresPolicies(context: Context): boolean {
  return ignoredPolicies(context.cluster).length > 0 && contextWithEnforcedPolicies(context) !== context
}

/** Returns one finding for each reason why policies are ignored. */
export function unenforcedFindings({ cluster }: Pick<Context, 'cluster'>): readonly Finding[] {
  return [...groupBy(ignoredPolicies(cluster), ({ reason }) => reason)].map(([reason, ignored]) => {
    const count = pluralize(ignored.length, 'policy has', 'policies have')
    const names = ignored.map(({ meta }) => keyOf(meta))
    return platformFinding('platform.policy-not-enforced', undefined, {
      message: `${reason}. ${count} no effect: ${joinWithLimit(names, 3)}`,
      hint: ignored[0].fix,
    })
  })
}

/** Warns in the policy builder if the platform would ignore the draft. */
export function warnIfDraftUnenforced({ cluster }: Context): readonly Finding[] {
  const enforcement = enforcementOf(cluster, { kind: 'NetworkPolicy' })
  if (enforcement.answer !== 'no' || platformOf(cluster).enforcement.kind !== 'none') return []
  return [
    platformFinding('platform.policy-not-enforced', undefined, { message: enforcement.reason, hint: enforcement.fix }),
  ]
}

/** The warnings of a review: no agent, ignored policies, unfiltered traffic, or a node whose agent is down. */
export const enforcementWarnings = memoize((context: Context): readonly Finding[] => {
  const withoutAgent = warnIfDraftUnenforced(context)
  if (withoutAgent.length > 0) return withoutAgent
  const cluster = originals.get(context.cluster) ?? context.cluster
  const down = downAgentOf(cluster)
  return [
    ...unenforcedFindings({ cluster }),
    ...partlyUnfilteredOf(cluster).map(({ reason, fix }) =>
      platformFinding('platform.policy-not-enforced', undefined, { message: reason, hint: fix }),
    ),
    ...(down ? [platformFinding('platform.agent-down', undefined, { message: down.reason, hint: down.fix })] : []),
  ]
})

/** Returns the note to print beside a verdict. Its text depends on whether the verdict left out the ignored policies. */
export function enforcementNotes({ cluster }: Context): readonly string[] {
  const original = originals.get(cluster)
  const ignored = ignoredPolicies(original ?? cluster)
  const { enforcement } = platformOf(cluster)
  if (enforcement.kind === 'unknown' && enforcement.condition !== undefined && cluster.networkPolicies.size > 0)
    return [`policies are enforced. ${enforcement.condition}, which the input does not show`]
  const ofEgress = unfilteredIpv4EgressOf(original ?? cluster)
  const unfiltered = [
    ...partlyUnfilteredPodsOf(original ?? cluster).map(
      ({ reason }) => `policies filter this traffic, although ${reason}`,
    ),
    ...(ofEgress === undefined ? [] : [ofEgress.reason]),
  ]
  if (ignored.length === 0) return unfiltered
  const message = [...new Set(ignored.map(({ reason }) => reason))].join(', and ')
  if (original === undefined) return [`policies apply as written, although ${message}`, ...unfiltered]
  return [
    `${message}. This result ignores ${pluralize(ignored.length, 'policy', 'policies')} (see --semantics)`,
    ...unfiltered,
  ]
}
