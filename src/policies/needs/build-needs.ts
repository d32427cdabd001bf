/** Builds the needs of a cluster from its record and its declarations. What the policies allow has no part in that. */

import { addToGroup, groupBy } from '#base/group-by'
import { memoize } from '#base/memoize'
import { compareText } from '#base/text'
import type { Context } from '#diagnosis/context/context'
import { canAllowName, canAllowNames } from '#diagnosis/context/platform/plugin-view'
import { preparedPoliciesOf } from '#diagnosis/context/policies'
import { createFlowEvaluator } from '#network/policy/audit/evaluate-flow'
import type { AuditEndpoint } from '#network/policy/audit/flow-endpoints'
import { withoutPolicies } from '#policies/record/flow-engine'
import type { NamedCalls } from '#policies/record/named-calls'
import { createRevisions } from '#policies/record/revisions'
import type { DeclaredTraffic } from '#policies/rules/declared-rules'
import { addDeclaredNeeds } from './declared-needs'
import { addDnsNeeds, addDnsServerNeeds } from './dns-needs'
import { setEndedUsesApart } from './ended-uses'
import { addFutureNeeds } from './future-needs'
import { markGroupCalls } from './group-calls'
import { markInexactSelectors } from './inexact-selectors'
import { addInheritedNeeds } from './inherited-needs'
import type { Lifetimes } from './lifetime'
import { addMergedNeeds } from './merged-needs'
import { addPresentEndpoints, joinFormerEndpoints } from './moved-api-server'
import { findMovedNames } from './moved-names'
import { addNamespaceNeeds } from './namespace-needs'
import {
  type ClusterNeeds,
  type HasWrittenRule,
  homeOf,
  type Need,
  namespacesOf,
  type PlainEndpoint,
  pairBetween,
} from './need'
import { markObsoleteNeeds } from './obsolete-needs'
import { findPodStarts } from './pod-starts'
import { addProxyNeeds } from './proxy-needs'
import { recordedEntranceTraffic } from './recorded-entrances'
import { addRecordedNeeds, type NeedSources } from './recorded-needs'
import { withoutScrapedPorts } from './scraped-ports'
import { addServiceNeeds } from './service-needs'

export type NeedEvidence = Omit<NeedSources, 'evaluator' | 'revisions'> &
  Lifetimes & {
    readonly declaredTraffic: () => readonly DeclaredTraffic[]
    /** Only the needs with an end in one of these are built. */
    readonly namespaces: ReadonlySet<string>
    /** The calls to names from the namespaces whose flows are not in the record. */
    readonly namedCallsElsewhere: readonly NamedCalls[]
  }

/**
 * Builds all needs from the flows and the declarations.
 * `context` supplies the objects and the network plugin. Its policies are ignored.
 */
export function buildNeeds(
  context: Context,
  evidence: NeedEvidence,
  hasWrittenRule: HasWrittenRule = () => false,
): ClusterNeeds {
  const { namespaces } = evidence
  const sources = needSourcesOf(context, evidence)
  const found = new Map<string, Need>()
  addRecordedNeeds(found, sources)
  joinFormerEndpoints(found, sources, hasWrittenRule)
  setEndedUsesApart([...found.values()], evidence)
  addPresentEndpoints(found.values(), sources)
  addServiceNeeds(found, sources)
  addDeclaredNeeds(found, sources, [
    ...withoutScrapedPorts(sources.inventory, found.values(), evidence.declaredTraffic()),
    ...recordedEntranceTraffic(withoutPolicies(context), found.values(), evidence.since),
  ])
  addInheritedNeeds(found, sources, evidence)
  addDnsServerNeeds(found, sources)
  addProxyNeeds(found, sources)
  addNamespaceNeeds(found, sources)
  const moved = findMovedNames(found.values(), evidence.namedCallsElsewhere)
  const isInScope = (need: Need): boolean => isHomeless(need) || namespacesOf(need).some((name) => namespaces.has(name))
  const byHome = groupBy([...found.values()].filter(isInScope), homeOf)
  const needs = [...new Set([...namespaces, ...byHome.keys()])].flatMap((home) => {
    const own = new Map(byHome.get(home)?.map((need) => [need.key, need]))
    if (namespaces.has(home)) addDnsNeeds(own, sources, home)
    addFutureNeeds(own, sources, moved)
    addMergedNeeds(own, sources)
    markInexactSelectors(own.values(), sources.inventory)
    return [...own.values()]
  })
  const podStartsOf = findPodStarts(sources.inventory, sources.record.collector)
  markObsoleteNeeds(needs, { ...evidence, podStartsOf }, hasWrittenRule)
  dropClasses(needs)
  needs.sort((a, b) => compareText(a.key, b.key))
  const byNamespace = new Map<string, Need[]>()
  for (const need of needs) for (const namespace of namespacesOf(need)) addToGroup(byNamespace, namespace, need)
  const built = {
    all: new Map(needs.map((need) => [need.key, need])),
    byNamespace,
    homeless: needs.filter(isHomeless),
    podStartsOf,
  }
  markGroupCalls(built, sources.inventory)
  return built
}

export function needSourcesOf(context: Context, evidence: NeedEvidence): NeedSources {
  const { inventory, record } = evidence
  const { base } = preparedPoliciesOf(withoutPolicies(context))
  return {
    ...evidence,
    evaluator: createFlowEvaluator(base, inventory.index, record.collector.ends),
    revisions: createRevisions(inventory, base),
    canAllowNames: canAllowNames(context),
    canAllowName: (name) => canAllowName(context, name),
  }
}

function isHomeless(need: Need): boolean {
  const { unevaluated, source, target } = need
  return unevaluated !== undefined && homeOf(need) === '' && [source.kind, target.kind].includes('unattributed')
}

/** Removes the class from each endpoint. The builders have assigned it, and it means nothing under real policies. */
function dropClasses(needs: readonly Need[]): void {
  const plain = memoize(({ of: _, ...end }: PlainEndpoint & Partial<AuditEndpoint>): PlainEndpoint => end)
  for (const { uses } of needs)
    for (const [at, use] of uses.entries())
      uses[at] = { ...use, pair: pairBetween(plain(use.pair.source), plain(use.pair.target), use.pair) }
}
