/** The namespaces for which a directory has a default deny that the cluster lacks. */

import { badArgument } from '#base/failure'
import { type Context, createContext } from '#diagnosis/context/context'
import { preparedPoliciesOf } from '#diagnosis/context/policies'
import { emptyDirectory, indexDirectory } from '#flows/directory'
import { resolvedPod } from '#network/policy/audit/flow-endpoints'
import type { Direction } from '#network/policy/rules/policy-rule'
import type { Cluster } from '#objects/model/cluster'
import { podWithoutLabels } from '#policies/assessment/namespace-view'
import { isolatedDirections } from '#policies/change/isolation'
import { parseInput } from '#policies/store/workspace'
import { listTrials, withoutTrials } from '#policies/trial/list-trials'
import { readMarks } from '#sources/policies/applied-marks'
import { openPolicies } from '#sources/policies/open-policies'
import { kindOfPath } from '#sources/read-text'

/** A namespace that is on trial already keeps its own trial. */
export async function findClosingNamespaces(context: Context, directory: string): Promise<readonly string[]> {
  const { cluster } = context
  if ((await kindOfPath(directory)) !== 'folder')
    throw badArgument(`--namespaces-of ${directory}: that is not a directory`)
  const store = await openPolicies(directory, readMarks(cluster, undefined), undefined)
  const onTrial = new Set(
    listTrials(cluster, 0).flatMap(({ subject }) => (subject && !subject.workload ? subject.namespace : [])),
  )
  const closing = [...cluster.namespaces.keys()].filter((namespace) => {
    const applied = closedDirectionsIn(context, withoutTrials(cluster), namespace)
    const files = parseInput(namespace, store.filesOf(namespace)).cluster
    const written = closedDirectionsIn(createContext({ cluster: files }, context.options), files, namespace)
    return !onTrial.has(namespace) && written.some((direction) => !applied.includes(direction))
  })
  if (closing.length === 0)
    throw badArgument(`--namespaces-of ${directory}: each namespace that it closes is closed or on trial already`)
  return closing.sort()
}

function closedDirectionsIn(context: Context, cluster: Cluster, namespace: string): readonly Direction[] {
  const { base } = preparedPoliciesOf({ ...context, cluster })
  return isolatedDirections(
    base,
    resolvedPod(base, indexDirectory(emptyDirectory), podWithoutLabels(namespace)).endpoint,
  )
}
