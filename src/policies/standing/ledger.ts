/** The ledger: the verdict of any set of policies on each need of the cluster. It knows no files. */

import { groupBy } from '#base/group-by'
import { memoize, once } from '#base/memoize'
import type { AuditEndpoint } from '#network/policy/audit/flow-endpoints'
import type { PolicyIndex } from '#network/policy/evaluate/policy-index'
import type { Deployed, DeployedObjects } from '#policies/files/deployed-objects'
import { earlyJobsOf, versionsOf } from '#policies/files/deployed-objects'
import { type ClusterNeeds, isRecorded, type Need } from '#policies/needs/need'
import { ownerOfPod, type PodOwner } from '#policies/record/pod-owners'
import { createDeployedPods } from './deployed-pods'
import { judgeDeployed, type LaterObstacle } from './judge-deployed'
import { enrollmentChange, judgeEnrollment } from './judge-enrollment'
import { allowed, judgeNeed, type NeedVerdict, type Obstacle } from './judge-need'
import { type ClassifiedUse, createJudging, type Judging, type JudgingSources } from './judging'

/** What else can be true while the policies are deployed. */
export type Rollout = {
  /** Other policies that the cluster may have afterwards. A need must be allowed under each set. */
  readonly alternatives?: readonly PolicyIndex[]
  /** The policies that are enforced when the deployment starts, and so when its Jobs can run. */
  readonly before?: PolicyIndex | undefined
  readonly deployed?: Deployed | undefined
}

export type Ledger = Judging & {
  readonly verdictOf: (need: Need) => NeedVerdict
  /** Its connections once the deployed workloads run. */
  readonly laterUsesOf: (need: Need) => readonly ClassifiedUse[]
  /** What denies those. */
  readonly laterObstaclesOf: (need: Need) => readonly LaterObstacle[]
  /** Whether some of those get through, even if the present pods do not. */
  readonly isAdmittedLater: (need: Need) => boolean
  /** The pods that the deployed workload will have, if a policy can tell them from the present ones. */
  readonly laterPodsOf: (owner: PodOwner) => readonly AuditEndpoint[]
  /** The same for one present pod. */
  readonly replacementsOf: (present: AuditEndpoint) => readonly AuditEndpoint[]
  /** The Namespaces as the repository has them. */
  readonly laterNamespaces: Deployed['namespaces'] | undefined
}

/** Returns the ledger of the needs under these policies. A need is evaluated when its verdict is first read. */
export function createLedger(
  sources: JudgingSources,
  needs: ClusterNeeds,
  policies: PolicyIndex,
  { alternatives = [], before, deployed }: Rollout = {},
): Ledger {
  const hasObjects = ({ workloads, services }: DeployedObjects): boolean => workloads.length + services.length > 0
  const deploysObjects = (): boolean => versionsOf(deployed).some(hasObjects)
  const judgeUnder = (policyIndex: PolicyIndex) => {
    const judging = createJudging(sources, policyIndex)
    const later = versionsOf(deployed).map((version) => ({ version, pods: createDeployedPods(judging, version) }))
    const judges = once(() =>
      later.flatMap(({ version, pods }) => (hasObjects(version) ? judgeDeployed(judging, pods, version, needs) : [])),
    )
    const inMesh = memoize((need: Need) => judgeEnrollment(judging, need))
    return {
      judging,
      afterDeployment: (need: Need) => [
        ...judges().flatMap((judge) => judge(need)),
        ...(sources.inventory.mesh ? inMesh(need) : []),
      ],
      nextPodsOf: (present: AuditEndpoint) =>
        later.map(({ pods }) => pods.nextPodOf(present)).filter((pod) => pod !== present),
    }
  }
  const main = judgeUnder(policies)
  const judges = [main, ...alternatives.map(judgeUnder)]
  const early = before && judgeUnder(before)
  const earlyJobs = new Set(
    earlyJobsOf(deployed).map((one) => ownerOfPod(sources.inventory, { ...one, workload: one }).key),
  )
  const isTooEarly = (need: Need): boolean =>
    early !== undefined &&
    earlyJobs.has(need.source.key) &&
    (judgeNeed(early.judging, need).kind === 'denied' || early.afterDeployment(need).some(({ why }) => why))
  const isOnlyLater = (need: Need): boolean =>
    deploysObjects() &&
    !isRecorded(need) &&
    judges.every((judge) => judge.afterDeployment(need).every((later) => later.isOnlyLater)) &&
    !isTooEarly(need)
  const verdictOf = (need: Need): NeedVerdict => {
    const verdict = judges.map(({ judging }) => judgeNeed(judging, need)).reduce(worse)
    if (verdict.kind === 'denied' && isOnlyLater(need)) return allowed
    if (verdict.kind === 'denied' && need.isForEnrollment) return { ...verdict, kind: 'unknown', ...enrollmentChange }
    if (verdict.kind !== 'allowed') return verdict
    const { why, change } = judges.flatMap((judge) => judge.afterDeployment(need)).find((one) => one.why) ?? {}
    if (why !== undefined) return { ...verdict, kind: 'unknown', why, ...(change && { change }) }
    return isTooEarly(need) ? { ...verdict, kind: 'unknown', why: tooEarly } : verdict
  }
  return {
    ...main.judging,
    verdictOf: memoize(verdictOf),
    laterUsesOf: (need) => main.afterDeployment(need).flatMap(({ uses }) => uses),
    laterObstaclesOf: (need) => main.afterDeployment(need).flatMap(({ obstacles }) => obstacles),
    isAdmittedLater: (need) => main.afterDeployment(need).some(({ isPartlyAllowed }) => isPartlyAllowed),
    replacementsOf: main.nextPodsOf,
    laterNamespaces: deployed?.namespaces,
    laterPodsOf: (owner) => (deploysObjects() ? main.nextPodsOf(main.judging.endpointOf(owner)) : []),
  }
}

const tooEarly =
  'the Job can run before its rule is deployed, and the applied policies deny it; apply the rule first, with kubectl or in an earlier release'

function worse(first: NeedVerdict, second: NeedVerdict): NeedVerdict {
  const added = second.obstacles.filter(isMissingFrom(first.obstacles))
  const { kind, why } =
    first.kind !== 'denied' && (second.kind === 'denied' || second.kind === 'unknown') ? second : first
  return { ...first, kind, why, obstacles: [...first.obstacles, ...added] }
}

/** Returns a test that none of `known` has the direction, the ends and the port of an obstacle. */
function isMissingFrom(known: readonly Obstacle[]): (obstacle: Obstacle) => boolean {
  const bySource = groupBy(known, ({ use }) => use.pair.source.endpoint)
  const byTarget = memoize((source: AuditEndpoint['endpoint']) =>
    groupBy(bySource.get(source) ?? [], ({ use }) => use.pair.target.endpoint),
  )
  return ({ direction, use: { pair } }) => {
    const between = byTarget(pair.source.endpoint).get(pair.target.endpoint) ?? []
    return !between.some((one) => one.direction === direction && one.use.pair.port === pair.port)
  }
}
