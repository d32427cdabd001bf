/** The ledger: every need, and its standing under one set of policies. */

import { memoize } from '#base/memoize'
import { compareText } from '#base/text'
import { createFlowEvaluator } from '#network/policy/audit/evaluate-flow'
import type { AuditEndpoint } from '#network/policy/audit/flow-endpoints'
import type { PolicyIndex } from '#network/policy/evaluate/policy-index'
import { classOf } from '#network/policy/evaluate/prepare-policies'
import type { Deployed } from '#policies/files/rendering'
import { addDeclaredNeeds } from '#policies/needs/declared-needs'
import { addDnsNeeds } from '#policies/needs/dns-needs'
import { addFutureNeeds } from '#policies/needs/future-needs'
import { addMergedNeeds } from '#policies/needs/merged-needs'
import { type Need, ownersOf, type Use } from '#policies/needs/need'
import { addRecordedNeeds, type NeedSources } from '#policies/needs/recorded-needs'
import { createRevisions } from '#policies/needs/revisions'
import type { DeclaredTraffic } from '#policies/rules/declared-rules'
import { judgeDeployed } from './judge-deployed'
import { judgeNeed, type Standing } from './judge-need'

/** Without `namespace`, the ledger has the needs of all namespaces. */
export type LedgerSources = NeedSources & {
  readonly namespace?: string
  readonly declared: readonly DeclaredTraffic[]
  /** Other policies that the cluster may have after the deployment. A need must be allowed under each set. */
  readonly alternatives?: readonly PolicyIndex[]
  readonly deployed?: Deployed | undefined
}

export type Ledger = {
  readonly needs: ReadonlyMap<string, Need>
  readonly standingOf: (need: Need) => Standing
  /** Its connections once the repository's workloads run. */
  readonly laterUsesOf: (need: Need) => readonly Use[]
}

export function createLedger(sources: LedgerSources): Ledger {
  const { namespace, declared, alternatives = [], inventory } = sources
  const all = new Map<string, Need>()
  addRecordedNeeds(all, sources)
  addDeclaredNeeds(all, sources, declared)
  if (namespace !== undefined) addDnsNeeds(all, sources, namespace)
  // A pod whose namespace was not recorded can be in this one.
  const isOwn = (need: Need): boolean =>
    ownersOf(need).some((owner) => owner.namespace === namespace) ||
    (need.unevaluated !== undefined &&
      [need.source, need.target].some(({ kind }) => kind === 'unattributed') &&
      ownersOf(need).length === 0)
  if (namespace !== undefined) for (const need of all.values()) if (!isOwn(need)) all.delete(need.key)
  addFutureNeeds(all, sources)
  addMergedNeeds(all, sources)
  const others = alternatives.map((policies) => {
    const evaluator = createFlowEvaluator(policies, inventory.index, sources.evaluator.ends)
    const own = { ...sources, evaluator, revisions: createRevisions(inventory, policies) }
    const relabel = memoize((end: AuditEndpoint) => ({ ...end, of: classOf(policies, end.endpoint) }))
    return (need: Need) => judgeNeed(own, need, relabel)
  })
  const later = sources.deployed && judgeDeployed(sources, sources.deployed, [...all.values()])
  return {
    needs: new Map([...all].sort(([a], [b]) => compareText(a, b))),
    standingOf: memoize((need: Need): Standing => {
      const standing = others.map((judge) => judge(need)).reduce(worse, judgeNeed(sources, need))
      const { uses: _, ...doubt } = (standing.kind === 'allowed' && later?.(need)) || { uses: [], why: undefined }
      return doubt.why === undefined ? standing : { ...standing, kind: 'unknown', ...doubt }
    }),
    laterUsesOf: (need) => later?.(need).uses ?? [],
  }
}

function worse(first: Standing, second: Standing): Standing {
  const added = second.obstacles.filter(
    ({ use, direction }) => !first.obstacles.some((one) => one.use === use && one.direction === direction),
  )
  const { kind, why } =
    first.kind !== 'denied' && (second.kind === 'denied' || second.kind === 'unknown') ? second : first
  return { ...first, kind, why, obstacles: [...first.obstacles, ...added] }
}
