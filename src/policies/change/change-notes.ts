/** The warnings of a change about its deployment, and about what was not read. */

import { type Finding, printRef } from '#base/finding'
import { joinWithLimit } from '#base/text'
import { skippedPolicyFindings } from '#diagnosis/context/platform/skipped-policies'
import { reviewFinding } from '#policies/findings/review-findings'
import { needTitle } from '#policies/needs/need'
import type { Change } from './assess-change'
import { isCut } from './cut-items'

export function changeNotes(change: Change): readonly Finding[] {
  const { states, changedSources, straySources, newDoubts, after, policies } = change
  const { context, clusterNeeds, trials } = after.enforced
  const note = (
    code: Parameters<typeof reviewFinding>[0],
    start: string,
    names: readonly string[],
  ): readonly Finding[] =>
    names.length === 0 ? [] : [reviewFinding(code, { message: `${start}: ${joinWithLimit([...new Set(names)], 8)}` })]
  const onTrial = [...(trials.length === 0 ? [] : clusterNeeds.all.values())].filter(
    (need) => isCut(change, need, 'lasting') && !isCut(change, need, 'enforced'),
  )
  return [
    ...(context.hasObjects
      ? note('review.cluster-differs', 'the cluster does not have these policies as the base has them', states.drifted)
      : note('review.weak-evidence', 'without --context or --from, these are not compared with the cluster', [
          ...policies.keys(),
        ])),
    ...note(
      'review.cluster-differs',
      'nothing is known to prune these, so they remain in effect until policy apply or kubectl deletes them',
      states.unpruned,
    ),
    ...note('review.cluster-differs', 'a merge does not deploy these, so they allow nothing until you apply them', [
      ...states.undeployed,
      ...leftByMerge(change),
    ]),
    ...note('review.workload-removed', 'the change removes these workloads, so their connections count as ended', [
      ...states.retired,
    ]),
    ...note('review.rule-stays', 'these connections lose their lines, but a rule still admits them', change.keptRules),
    ...skippedPolicyFindings(context).filter(({ object }) => object && policies.has(printRef(object))),
    ...note('review.needs-trial', 'these connections will work only until a trial ends', onTrial.map(needTitle)),
    ...note(
      'review.not-read',
      'changed, and not read',
      [...changedSources, ...straySources].map(({ name }) => name),
    ),
    ...note(
      'review.not-read',
      'the files of these namespaces cannot all be evaluated',
      newDoubts.map(({ namespace }) => namespace),
    ),
  ]
}

/** Returns the changed policies that lack a deployer, if a merge deploys another of the same change. It then applies only one end. */
function leftByMerge({ policies, head }: Change): readonly string[] {
  const kept = [...policies.keys()].filter((name) => head.sourceKeys.has(name))
  const left = kept.filter((name) => !head.deployedByMerge.has(name))
  return left.length < kept.length ? left : []
}
