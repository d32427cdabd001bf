/**
 * A chart's open policy goes when its user turns it off, so Portolan's own rules must be complete before that.
 * Until the user keeps the open rules of a release, each need must be allowed with its policies and without them.
 */

import { printRef } from '#base/finding'
import { getOrAdd } from '#base/get-or-add'
import { memoize } from '#base/memoize'
import type { PolicyIndex } from '#network/policy/evaluate/policy-index'
import { directions } from '#policies/access/access'
import { type Assessor, type ClusterAssessment, withStandings } from '#policies/assessment/assess-cluster'
import { hasDefaultDeny, releaseOfPolicy, viewOf } from '#policies/assessment/namespace-view'
import { printRelease } from '#policies/files/policy-release'
import { openItems } from '#policies/items/codes/rule-open'

/** Returns an assessor under which a call that only the policies of such a release admit still needs a rule. */
export function replacingChartPolicies(assess: Assessor): Assessor {
  const ledgers = memoize((_policies: PolicyIndex) => new Map<string, ReturnType<ClusterAssessment['alsoWithout']>>())
  return (workspace, judged) => {
    const assessment = assess(workspace, judged)
    const leaving = policiesOfOpenReleases(assessment)
    if (leaving.size === 0) return assessment
    const ledger = getOrAdd(ledgers(assessment.policyIndex), [...leaving].join(), () => assessment.alsoWithout(leaving))
    const onTrial = assessment.trials.length === 0 ? ledger : assessment.onTrial
    return withStandings({ ...assessment, ...ledger, onTrial })
  }
}

/** One value often turns off all policies of a release, so this has the narrow ones too. */
function policiesOfOpenReleases(assessment: ClusterAssessment): ReadonlySet<string> {
  const views = [...assessment.judged]
    .filter((namespace) => assessment.workspace.get(namespace)?.isApplied !== true)
    .map((namespace) => viewOf(assessment, namespace))
  const owned = views.flatMap((view) =>
    view.policies.flatMap((policy) => {
      const release = releaseOfPolicy(view, policy)
      return release === undefined
        ? []
        : { view, policy: printRef(policy.source.object), release: printRelease(release) }
    }),
  )
  const openReleases = new Set(
    [...new Set(owned.map(({ view }) => view))].flatMap((view) => {
      const closed = directions.filter((direction) => hasDefaultDeny(view, direction))
      return openItems(view, closed).flatMap(({ kind, isAccepted, situation: { release } }) =>
        kind === 'open' && !isAccepted && release !== undefined ? printRelease(release) : [],
      )
    }),
  )
  return new Set(owned.flatMap(({ policy, release }) => (openReleases.has(release) ? policy : [])))
}
