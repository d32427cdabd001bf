/** The namespaces for which a directory has a default deny that the cluster lacks. */

import { badArgument } from '#base/failure'
import { groupBy } from '#base/group-by'
import { memoize } from '#base/memoize'
import { type Context, createContext } from '#diagnosis/context/context'
import { preparedPoliciesOf } from '#diagnosis/context/policies'
import { emptyDirectory, indexDirectory } from '#flows/directory'
import { resolvedPod } from '#network/policy/audit/flow-endpoints'
import type { Direction } from '#network/policy/rules/policy-rule'
import type { Cluster } from '#objects/model/cluster'
import { directions } from '#policies/access/access'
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
  const { closing } = compareDefaultDenies(
    context,
    [...cluster.namespaces.keys()],
    (namespace) => parseInput(namespace, store.filesOf(namespace)).cluster,
  )
  if (closing.length === 0)
    throw badArgument(`--namespaces-of ${directory}: each namespace that it closes is closed or on trial already`)
  return closing
}

/** Returns the namespaces for which the files have a default deny: those that the cluster leaves open, and those on trial. */
export function compareDefaultDenies(
  context: Context,
  namespaces: readonly string[],
  filesOf: (namespace: string) => Cluster,
): Readonly<Record<'closing' | 'onTrial', readonly string[]>> {
  const { cluster } = context
  const trials = new Set(
    listTrials(cluster, 0).flatMap(({ subject }) => (subject && !subject.workload ? subject.namespace : [])),
  )
  const [closing, onTrial]: [string[], string[]] = [[], []]
  for (const namespace of namespaces.toSorted()) {
    const applied = closedDirectionsIn(context, withoutTrials(cluster), namespace)
    const files = filesOf(namespace)
    const written = closedDirectionsIn(createContext({ cluster: files }, context.options), files, namespace)
    if (trials.has(namespace) && written.length > 0) onTrial.push(namespace)
    else if (written.some((direction) => !applied.includes(direction))) closing.push(namespace)
  }
  return { closing, onTrial }
}

/** A selector with `NotIn` has a pod without labels, and can still leave the running pods out. */
function closedDirectionsIn(context: Context, cluster: Cluster, namespace: string): readonly Direction[] {
  const { base } = preparedPoliciesOf({ ...context, cluster })
  const running = podsByNamespace(context.cluster).get(namespace) ?? []
  const isolated = [{}, ...running.map(({ meta }) => meta.labels)].map((labels) =>
    isolatedDirections(base, resolvedPod(base, noPods, { ...podWithoutLabels(namespace), labels }).endpoint),
  )
  return directions.filter((direction) => isolated.every((some) => some.includes(direction)))
}

const noPods = indexDirectory(emptyDirectory)

const podsByNamespace = memoize(({ pods }: Cluster) =>
  groupBy(
    [...pods.values()].filter(({ hostNetwork, phase }) => !hostNetwork && phase !== 'Succeeded' && phase !== 'Failed'),
    ({ meta }) => meta.namespace,
  ),
)
