/** The ledger: every need, and its standing under one set of policies. */

import { memoize } from '#base/memoize'
import { compareText } from '#base/text'
import { createFlowEvaluator } from '#network/policy/audit/evaluate-flow'
import type { AuditEndpoint } from '#network/policy/audit/flow-endpoints'
import type { PolicyIndex } from '#network/policy/evaluate/policy-index'
import { classOf } from '#network/policy/evaluate/prepare-policies'
import { addDeclaredNeeds } from '#policies/needs/declared-needs'
import { type Deployed, versionsOf } from '#policies/needs/deployed-objects'
import { addDnsNeeds } from '#policies/needs/dns-needs'
import { addFutureNeeds } from '#policies/needs/future-needs'
import { addMergedNeeds } from '#policies/needs/merged-needs'
import { type Need, ownersOf, type Use } from '#policies/needs/need'
import { addRecordedNeeds, type NeedSources } from '#policies/needs/recorded-needs'
import { ownerOfPod } from '#policies/record/pod-owners'
import { createRevisions } from '#policies/record/revisions'
import type { DeclaredTraffic } from '#policies/rules/declared-rules'
import { judgeDeployed } from './judge-deployed'
import { judgeNeed, type Standing } from './judge-need'

/** Without `namespace`, the ledger has the needs of all namespaces. */
export type LedgerSources = NeedSources & {
  readonly namespace?: string
  readonly declared: readonly DeclaredTraffic[]
  /** Other policies that the cluster may have after the deployment. A need must be allowed under each set. */
  readonly alternatives?: readonly PolicyIndex[]
  /** The policies that are enforced when a deployment starts, and so when its Jobs can run. */
  readonly before?: PolicyIndex | undefined
  readonly deployed?: Deployed | undefined
}

export type Ledger = {
  readonly needs: ReadonlyMap<string, Need>
  readonly standingOf: (need: Need) => Standing
  /** Its connections once the repository's workloads run. */
  readonly laterUsesOf: (need: Need) => readonly Use[]
}

export function createLedger(sources: LedgerSources): Ledger {
  const { namespace, declared, alternatives = [], before, deployed, inventory } = sources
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
  const needs = [...all.values()]
  const versions = versionsOf(deployed)
  const laterUnder = (own: NeedSources) => {
    const judges = versions.map((one) => judgeDeployed(own, one, needs))
    return (need: Need) => judges.map((judge) => judge(need))
  }
  const later = laterUnder(sources)
  const laterUsesOf = (need: Need): readonly Use[] => later(need).flatMap(({ uses }) => uses)
  /** Judges a need under other policies: with the present pods, and with those of the repository. */
  const under = (policies: PolicyIndex) => {
    const evaluator = createFlowEvaluator(policies, inventory.index, sources.evaluator.ends)
    const own = { ...sources, evaluator, revisions: createRevisions(inventory, policies) }
    const relabel = memoize((end: AuditEndpoint) => ({ ...end, of: classOf(policies, end.endpoint) }))
    const next = laterUnder(own)
    const relabeled = ({ pair, ...use }: Use): Use => ({
      ...use,
      pair: { ...pair, source: relabel(pair.source), target: relabel(pair.target) },
    })
    return {
      now: (need: Need) => judgeNeed(own, need, relabel),
      later: (need: Need) => (laterUsesOf(need).length > 0 ? next({ ...need, uses: need.uses.map(relabeled) }) : []),
    }
  }
  const [others, first] = [alternatives.map(under), before && under(before)]
  const jobs = new Set(
    versions
      .flatMap(({ workloads }) => workloads)
      .flatMap((one) => (one.isEarly ? ownerOfPod(inventory, { ...one, workload: one }).key : [])),
  )
  const isTooEarly = (need: Need): boolean =>
    first !== undefined &&
    jobs.has(need.source.key) &&
    (first.now(need).kind === 'denied' || first.later(need).some(({ why }) => why))
  const doubtOf = (need: Need): Pick<Standing, 'why' | 'change'> | undefined =>
    [...later(need), ...others.flatMap((one) => one.later(need))].find(({ why }) => why) ??
    (isTooEarly(need) ? { why: tooEarly } : undefined)
  return {
    needs: new Map([...all].sort(([a], [b]) => compareText(a, b))),
    standingOf: memoize((need: Need): Standing => {
      const standing = others.map(({ now }) => now(need)).reduce(worse, judgeNeed(sources, need))
      const { why, change } = (standing.kind === 'allowed' && doubtOf(need)) || {}
      return why === undefined ? standing : { ...standing, kind: 'unknown', why, ...(change && { change }) }
    }),
    laterUsesOf,
  }
}

const tooEarly =
  'the Job can run before its rule is deployed, and the applied policies deny it; apply the rule first, with kubectl or in an earlier release'

function worse(first: Standing, second: Standing): Standing {
  const added = second.obstacles.filter(
    ({ use, direction }) => !first.obstacles.some((one) => one.use === use && one.direction === direction),
  )
  const { kind, why } =
    first.kind !== 'denied' && (second.kind === 'denied' || second.kind === 'unknown') ? second : first
  return { ...first, kind, why, obstacles: [...first.obstacles, ...added] }
}
