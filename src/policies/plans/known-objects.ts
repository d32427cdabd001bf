/** Answers the questions of the writer and of the check from an assessment. Neither of them can see that assessment. */

import { isGlob } from '#base/glob'
import { memoize } from '#base/memoize'
import { meshOf } from '#network/istio/enrollment'
import type { Assessor, ClusterAssessment } from '#policies/assessment/assess-cluster'
import { showsPlatform } from '#policies/assessment/cluster-platform'
import { findAddedViolation } from '#policies/assessment/judge-guarantees'
import { hasOwnPolicies, viewOf } from '#policies/assessment/namespace-view'
import { cutsOfPattern } from '#policies/assessment/stated-cuts'
import type { ObjectFacts } from '#policies/check/known-ends'
import type { Pattern, PodsEnd } from '#policies/patterns/pattern'
import { podEndsOf } from '#policies/patterns/pattern'
import { ownersOfEnd } from '#policies/patterns/pattern-scope'
import { problemOfEnd, problemOfServer } from '#policies/reach/check-names'
import { findExample } from '#policies/reach/find-example'
import { populationOf } from '#policies/reach/population'
import type { KnownCluster, KnownObjects } from '#policies/source/lines-setting'
import type { Workspace } from '#policies/store/workspace'
import { whyUnwritable } from './choose-patterns'
import { addressesOfCluster, workloadFinderOf } from './describe-cluster'
import { storeAccess } from './store-access'
import { storedLinesOf } from './stored-lines'
import { permitsOfPattern } from './write-pattern'

export function knownObjectsOf(assess: Assessor): KnownObjects {
  const assessmentOf = memoize((workspace: Workspace): ClusterAssessment => {
    const closed = [...workspace].flatMap(([name, input]) => (hasOwnPolicies(name, input) ? name : []))
    return assess(workspace, new Set(closed))
  })
  return memoize((workspace: Workspace): KnownCluster => {
    const assessment = assessmentOf(workspace)
    const { inventory } = assessment
    const canWrite = (pattern: Pattern): boolean =>
      knowsEnds(assessment, pattern) && whyUnwritable(assessment, pattern) === undefined
    return {
      ...objectFactsOf(assessment),
      findWorkloads: workloadFinderOf(assessment),
      addresses: () => addressesOfCluster(assessment),
      problemOfEnd: (end) => (inventory.byKey.size === 0 ? undefined : problemOfEnd(populationOf(assessment), end)),
      problemOfServer: (pattern) => problemOfServer(inventory, pattern),
      permitsOf: (stated, namespaces) =>
        canWrite(stated.pattern) ? permitsOfPattern(assessment, stated, namespaces) : [],
      mayAddViolation: (before, guarantee) =>
        findAddedViolation(assessmentOf(before), assessment, guarantee).kind !== 'none',
      adoptedLinesOf: (namespace) => storedLinesOf(viewOf(assessment, namespace)),
      convert: (namespaces) => {
        const views = namespaces.map((namespace) => viewOf(assessment, namespace))
        return storeAccess(workspace, assessment, views, workspace, { isConversion: true })
      },
    }
  })
}

function objectFactsOf(assessment: ClusterAssessment): ObjectFacts {
  return {
    knowsEnds: (pattern) => knowsEnds(assessment, pattern),
    cutsOf: (pattern) => cutsOfPattern(assessment, pattern),
    reach: (connections) => findExample(populationOf(assessment), connections).kind,
    hasMesh: () => meshOf(assessment.context.cluster) !== undefined,
    showsPlatform: () => showsPlatform(assessment),
  }
}

function knowsEnds({ inventory }: ClusterAssessment, pattern: Pattern): boolean {
  const hasPods = (end: PodsEnd): boolean =>
    end.kind === 'workload'
      ? ownersOfEnd(inventory, end).length > 0
      : isGlob(end.namespace)
        ? inventory.byKey.size > 0
        : inventory.byLabel.has(end.namespace)
  return podEndsOf(pattern).every(hasPods)
}
