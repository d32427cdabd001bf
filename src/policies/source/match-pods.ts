/** Says which pods the selectors of a line stand for. An imported line can select a workload without its name. */

import { groupBy } from '#base/group-by'
import { memoize } from '#base/memoize'
import { coversSelector } from '#network/policy/lint/covers'
import type { LabelSelector } from '#objects/model/selector'
import { matchesAllExpressions, matchesSelector } from '#objects/model/selector'
import type { AccessEnd, AccessPort, SelectedPods } from '#policies/access/access'
import { accessPort, namespaceNameLabel, namespaceOfEnd, podsIn, selectAll } from '#policies/access/access'
import { containsEnd } from '#policies/access/beyond'
import { endsMayOverlap } from '#policies/access/overlap'
import { asMemberOf, requirementsOf } from '#policies/access/subtract-pods'
import type { WorkloadEnd, WorkloadLine } from '#policies/store/lines/workload-line'
import { indexWorkloads, keyOfWorkload, workloadsAt } from '#policies/store/lines/workload-line'
import { workloadsOfStore } from '#policies/store/relate-ends'
import type { Workspace } from '#policies/store/workspace'
import { storeOf } from '#policies/store/workspace'
import type { KnownCluster, LinesSetting, WorkloadPod } from './lines-setting'
import { knownClusterOf } from './lines-setting'

/** `maybe` depends on labels that the input does not show. */
export type Match = 'yes' | 'maybe' | 'no'

/** The objects are read only if the files do not decide a match. */
export type PodsInput = { readonly workspace: Workspace; readonly cluster: () => KnownPods }

export type KnownPods = Pick<KnownCluster, 'pods' | 'findPods' | 'findWorkloads' | 'labelsOfNamespace'>

export function podsInputOf(workspace: Workspace, setting: LinesSetting): PodsInput {
  return { workspace, cluster: () => knownClusterOf(setting, workspace) }
}

export function matchOfAll(matches: readonly Match[]): Match {
  return matches.includes('no') ? 'no' : matches.includes('maybe') ? 'maybe' : 'yes'
}

export function matchOfAny(matches: readonly Match[]): Match {
  return matches.includes('yes') ? 'yes' : matches.includes('maybe') ? 'maybe' : 'no'
}

/** Returns the `workload` lines of a name, as the files have them or would get them. */
export function findWorkloadLines({ workspace, cluster }: PodsInput, end: WorkloadEnd): readonly WorkloadLine[] {
  const stored = workloadsAt(workloadsOfStore(storeOf(workspace)), end)
  return stored.length > 0 ? stored : workloadsAt(indexWorkloads(cluster().findWorkloads(end.namespace, end.name)), end)
}

export function matchNamespace({ cluster }: PodsInput, selector: LabelSelector, namespace: string): Match {
  const name = { [namespaceNameLabel]: namespace }
  const requirements = requirementsOf(selector)
  const ofName = requirements.filter(({ key }) => key === namespaceNameLabel)
  if (!matchesAllExpressions(ofName, name)) return 'no'
  if (ofName.length === requirements.length) return 'yes'
  const labels = cluster().labelsOfNamespace(namespace)
  if (labels === undefined) return 'maybe'
  return matchesSelector(selector, { ...labels, ...name }) ? 'yes' : 'no'
}

/** Says what a `workload` line alone shows about a selector. */
export function matchLine(selector: LabelSelector, line: WorkloadLine): Match {
  const own = line.selectors.map((end) => asMemberOf(end, line.group))
  if (own.some((end) => containsEnd(podsIn('*', selector), end))) return 'yes'
  return own.some((end) => endsMayOverlap(podsIn('*', selector), end)) ? 'maybe' : 'no'
}

/** A `workload` line has only some labels of its pods, and the manifest of a deleted or renamed workload is gone. */
export function matchLabels(input: PodsInput, selector: LabelSelector, line: WorkloadLine): Match {
  const ofLine = matchLine(selector, line)
  if (ofLine !== 'maybe') return ofLine
  const pods = podsOfLine(input, line)
  if (pods.length === 0) return 'maybe'
  return pods.some(({ labels }) => matchesSelector(selector, labels)) ? 'yes' : 'no'
}

export function podsOfLine({ cluster }: PodsInput, line: WorkloadLine): readonly WorkloadPod[] {
  return podsByWorkload(cluster().pods()).get(keyOfWorkload(line)) ?? []
}

const podsByWorkload = memoize((pods: readonly WorkloadPod[]) => groupBy(pods, keyOfWorkload))

/** Returns the workloads of the objects and of the files that an end selects, or may select by the labels of their namespace. */
export function findSelectedBy(
  input: PodsInput,
  end: SelectedPods,
): readonly Pick<WorkloadLine, 'namespace' | 'kind' | 'name'>[] {
  const lines = [...workloadsOfStore(storeOf(input.workspace)).values()].flat()
  const pods = input.cluster().pods()
  return [
    ...lines.filter(({ selectors }) => selectors.some((own) => coversSelector(end.pods, own.pods))),
    ...pods.filter(({ labels }) => matchesSelector(end.pods, labels)),
  ].filter(({ namespace }) => matchNamespace(input, end.namespaces, namespace) !== 'no')
}

/** Says whether all pods of `end` are in `target`. With `maybe`, it also selects pods of other namespaces, or it may. */
export function matchInside(input: PodsInput, end: AccessEnd, target: AccessEnd): Match {
  if (containsEnd(target, end)) return 'yes'
  if (end.kind !== 'pods' || target.kind !== 'pods' || !coversSelector(target.pods, end.pods)) return 'no'
  const named = namespaceOfEnd(end)
  if (named !== undefined) return matchNamespace(input, target.namespaces, named)
  // Whoever selects every namespace means the future ones too.
  if (coversSelector(end.namespaces, selectAll)) return 'no'
  const wanted = namespaceOfEnd(target)
  if (wanted === undefined || matchNamespace(input, end.namespaces, wanted) === 'no') return 'no'
  const hasOthers = findSelectedBy(input, end).some(({ namespace }) => namespace !== wanted)
  return hasOthers ? 'maybe' : matchNamespace(input, end.namespaces, wanted)
}

/** Returns the numbers that a port has at the pods of a server. It is undefined if the input does not show them. */
export function numbersOfPort(
  input: PodsInput,
  port: AccessPort,
  server: AccessEnd,
): readonly AccessPort[] | undefined {
  if (port.kind !== 'named') return [port]
  if (server.kind !== 'pods') return []
  const pods = input.cluster().findPods(server)
  if (pods.length === 0 || pods.some(({ ports }) => ports === null)) return undefined
  return pods
    .flatMap(({ ports }) => ports ?? [])
    .filter(({ name, protocol }) => name === port.name && protocol === port.protocol)
    .map((own) => accessPort(own.protocol, own.port))
}
