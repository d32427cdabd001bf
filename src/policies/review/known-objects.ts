/** Answers the questions of the writer from an assessment. The writer cannot see that assessment. */

import { memoize } from '#base/memoize'
import type { Assessor, ClusterAssessment } from '#policies/assessment/assess-cluster'
import { labelsOfNamespace } from '#policies/assessment/find-pods'
import { hasOwnPolicies, viewOf } from '#policies/assessment/namespace-view'
import { findLostCall, objectFactsOf } from '#policies/assessment/object-facts'
import { platformLineOf, resolversOf } from '#policies/assessment/present-platform'
import { findSelectedWorkloads, findUnrelatedWorkloads, workloadPodsOf } from '#policies/assessment/selected-workloads'
import { namespacesWithRulesOf } from '#policies/assessment/stated-cuts'
import { chooseDefaultApi } from '#policies/deny/choose-default-api'
import type { Pattern } from '#policies/patterns/pattern'
import { problemOfEnd, problemOfServer } from '#policies/reach/check-names'
import { populationOf } from '#policies/reach/population'
import { resolvePodAddresses } from '#policies/reach/resolve-service'
import type { KnownCluster, KnownObjects } from '#policies/source/lines-setting'
import type { Workspace } from '#policies/store/workspace'
import { upgradedLinesOf, upgradeNamespaces } from '#policies/upgrade/upgrade-files'
import { declaredCallsOf } from './declared-calls'
import { neededPartsOf } from './needed-parts'
import { whyUnwritable } from './why-unwritable'

export function knownObjectsOf(assess: Assessor): KnownObjects {
  const assessmentOf = memoize((workspace: Workspace): ClusterAssessment => {
    const closed = [...workspace].flatMap(([name, input]) => (hasOwnPolicies(name, input) ? name : []))
    return assess(workspace, new Set(closed))
  })
  return memoize((workspace: Workspace): KnownCluster => {
    const assessment = assessmentOf(workspace)
    const { inventory } = assessment
    const facts = objectFactsOf(assessment)
    const canWrite = (pattern: Pattern): boolean =>
      facts.knowsEnds(pattern) && whyUnwritable(assessment, pattern) === undefined
    return {
      ...facts,
      resolvePodAddresses: (pattern) => resolvePodAddresses(inventory, pattern),
      findResolvers: (namespace) => resolversOf(viewOf(assessment, namespace)),
      chooseDefaultApi: () => chooseDefaultApi(assessment.context.cluster),
      platformOf: (namespace) => platformLineOf(viewOf(assessment, namespace)),
      findSelected: (pods) => findSelectedWorkloads(assessment, pods),
      findUnrelated: (line) => findUnrelatedWorkloads(assessment, line),
      pods: () => workloadPodsOf(inventory),
      labelsOfNamespace: (namespace) => labelsOfNamespace(assessment, namespace),
      declaredCallsOf: (namespace) => declaredCallsOf(assessment, namespace),
      problemOfEnd: (end) => (inventory.byKey.size === 0 ? undefined : problemOfEnd(populationOf(assessment), end)),
      problemOfServer: (pattern) => problemOfServer(inventory, pattern),
      partsOf: (pattern, namespaces) => (canWrite(pattern) ? neededPartsOf(assessment, pattern, namespaces) : []),
      namespacesWithRulesOf: (pattern) => namespacesWithRulesOf(assessment, pattern),
      findLostCall: (edited, connections) => findLostCall(assessment, assessmentOf(edited), connections),
      adoptedLinesOf: (namespace) => upgradedLinesOf(viewOf(assessment, namespace)),
      convert: (namespaces) => upgradeNamespaces(assessment, namespaces),
    }
  })
}
