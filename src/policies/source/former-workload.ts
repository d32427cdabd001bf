/** Finds the labels of a deleted or renamed workload. Lines can select it without its name, and then no `workload` line has them. */

import { didYouMean } from '#base/closest-name'
import { distinctValues } from '#base/distinct-values'
import { memoize, once } from '#base/memoize'
import { podNameHint } from '#base/pod-name-hint'
import { joinWithLimit } from '#base/text'
import { badRequest } from '#diagnosis/context/query-error'
import { kindOfAlias } from '#objects/model/kind-aliases'
import type { Labels } from '#objects/model/meta'
import type { LabelSelector } from '#objects/model/selector'
import type { SelectedPods } from '#policies/access/access'
import { namespaceOfEnd } from '#policies/access/access'
import { printAccessEnd } from '#policies/access/access-text'
import { intersectPods, podsWith, requirementsOf } from '#policies/access/subtract-pods'
import { printEnd } from '#policies/patterns/pattern'
import { labelsText } from '#policies/record/required-labels'
import { ownFilesOf, parseAccessOf } from '#policies/store/decision-store'
import { endOfLabeledPods } from '#policies/store/labeled-ends'
import type { Row } from '#policies/store/lines/row'
import { isDerivedRow } from '#policies/store/lines/row'
import type { WorkloadEnd, WorkloadLine } from '#policies/store/lines/workload-line'
import { keyOfWorkload } from '#policies/store/lines/workload-line'
import { workloadsOfStore } from '#policies/store/relate-ends'
import type { Workspace } from '#policies/store/workspace'
import { storeOf } from '#policies/store/workspace'
import type { KnownPods, PodsInput } from './match-pods'
import { findSelectedBy, findWorkloadLines, matchLabels, matchNamespace } from './match-pods'

/** `labels` are those of its pods. */
export type LabeledWorkload = Pick<WorkloadLine, 'namespace' | 'kind' | 'name'> & { readonly labels: Labels }

/** Returns the input with the pods of a workload whose manifest is gone. They replace any that it has. */
export function withFormerPods(input: PodsInput, former: LabeledWorkload): PodsInput {
  const { namespace, kind, name } = former
  const isOther = (other: Pick<WorkloadLine, 'namespace' | 'kind' | 'name'>): boolean =>
    keyOfWorkload(other) !== keyOfWorkload(former)
  const line: WorkloadLine = { namespace, kind, name, selectors: [endOfLabeledPods(former)] }
  const cluster = once((): KnownPods => {
    const known = input.cluster()
    return {
      ...known,
      pods: once(() => [...known.pods().filter(isOther), { ...former, ports: null }]),
      findWorkloads: (ofNamespace, named) => [
        ...known.findWorkloads(ofNamespace, named).filter(isOther),
        ...(ofNamespace === namespace && named === name ? [line] : []),
      ],
    }
  })
  return { ...input, cluster }
}

/** Returns the input with the labels that the user has given for a workload. `kind` applies if no input has its own. */
export function withOldLabels(input: PodsInput, end: WorkloadEnd, labels: Labels | undefined, kind: string): PodsInput {
  if (labels === undefined) return input
  const { namespace, name } = end
  const [known] = findWorkloadLines(input, end)
  return withFormerPods(input, { namespace, name, kind: known?.kind ?? kindOfEnd(end) ?? kind, labels })
}

/** Returns the `workload` lines of a name, as the files have them or would get them. It throws if no input has its labels. */
export function requireFormerLines(input: PodsInput, end: WorkloadEnd): readonly WorkloadLine[] {
  const lines = findWorkloadLines(input, end)
  if (lines.length > 0) return lines
  const name = printEnd(end)
  const problem = `no access file and no manifest has the workload ${name}`
  const ofPod = podNameHint(name, knownNamesOf(input))
  if (ofPod !== undefined) throw badRequest(`${problem}${ofPod}`)
  const unmatched = unmatchedSelectorsOf(input, end.namespace)
  const likely = unmatched.filter(({ pods }) => Object.values(pods.matchLabels).includes(end.name))
  const hint = likely.length > 0 ? undefined : didYouMean(name, knownNamesOf(input))
  const offered = (likely.length > 0 ? likely : unmatched).map((one) => printAccessEnd(one))
  const example = labelsText(Object.fromEntries(likely.flatMap(({ pods }) => Object.entries(pods.matchLabels))))
  throw badRequest(
    [
      `${problem}${hint ?? ''}`,
      ...(offered.length === 0 ? [] : [`Lines select ${joinWithLimit(offered, 5)}, which no pod of the input has.`]),
      `If lines select it by labels, repeat the command with all labels of its pods, as in: --old-labels ${example || 'KEY=VALUE,KEY=VALUE'}`,
    ].join('\n'),
  )
}

/** Returns the selectors that match nothing, and of which no input shows whether they have matched the pods of these lines. */
export function findUncheckedSelectors(input: PodsInput, lines: readonly WorkloadLine[]): readonly SelectedPods[] {
  return lines.flatMap((line) =>
    selectorsOfRows(input.workspace, line.namespace).some(requiresLabel)
      ? unmatchedSelectorsOf(input, line.namespace).filter(({ pods }) => matchLabels(input, pods, line) === 'maybe')
      : [],
  )
}

/** A selector that requires no label is about a namespace, and outlasts each of its workloads. */
export function requiresLabel({ pods }: SelectedPods): boolean {
  return requirementsOf(pods).some(({ operator }) => operator === 'In' || operator === 'Exists')
}

/** Returns the selectors that the lines have in place of a name, and that can match a pod of a namespace. */
export function selectorsOfRows(workspace: Workspace, namespace: string): readonly SelectedPods[] {
  return labeledEndsOf(workspace).filter((end) => (namespaceOfEnd(end) ?? namespace) === namespace)
}

/** Returns the labels of a workload that decide which lines select it, and those of its own selector. */
export function usedLabelsOf(
  workspace: Workspace,
  { namespace, labels }: LabeledWorkload,
  own: LabelSelector | undefined,
): Labels {
  const selectors = [...selectorsOfRows(workspace, namespace).map(({ pods }) => pods), ...(own ? [own] : [])]
  const keys = new Set(selectors.flatMap(requirementsOf).map(({ key }) => key))
  return Object.fromEntries(Object.entries(labels).filter(([key]) => keys.has(key)))
}

/** Portolan derives the other lines, so no command edits their ends. */
export function hasOwnEnds(row: Row): boolean {
  return !isDerivedRow(row) && row.fields.get('by') !== 'platform'
}

const labeledEndsOf = memoize((workspace: Workspace): readonly SelectedPods[] =>
  ownFilesOf(storeOf(workspace))
    .flatMap((file) => parseAccessOf(file).rows)
    .flatMap(({ row }) => (hasOwnEnds(row) ? [...row.clients, ...row.servers] : []))
    .flatMap(({ end }) => (end?.kind === 'pods' ? end : [])),
)

/** Returns the selectors of the lines that can match a pod of a namespace, and that match none. Each has one value of a list. */
function unmatchedSelectorsOf(input: PodsInput, namespace: string): readonly SelectedPods[] {
  // Without any workload, the input says nothing about a selector.
  if (input.cluster().pods().length === 0) return []
  const selectors = selectorsOfRows(input.workspace, namespace).filter(requiresLabel).flatMap(splitLists)
  return distinctValues(selectors).filter(
    (end) => matchNamespace(input, end.namespaces, namespace) !== 'no' && findSelectedBy(input, end).length === 0,
  )
}

function splitLists(end: SelectedPods): readonly SelectedPods[] {
  const lists = requirementsOf(end.pods).filter(({ operator }) => operator === 'In')
  const narrowed = lists.flatMap((list) => list.values.map((value) => podsWith('pods', { ...list, values: [value] })))
  return lists.length === 0 ? [end] : narrowed.flatMap((part) => intersectPods(end, part) ?? [])
}

function knownNamesOf({ workspace, cluster }: PodsInput): readonly string[] {
  const pods = cluster().pods()
  return [...workloadsOfStore(storeOf(workspace)).keys(), ...pods.map(({ namespace, name }) => `${namespace}/${name}`)]
}

function kindOfEnd({ workloadKind }: WorkloadEnd): string | undefined {
  return workloadKind && (kindOfAlias(workloadKind) ?? workloadKind)
}
