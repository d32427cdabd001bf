/** Adds the verdict of the check to a review, so that no review is READY for files that another command refuses. */

import { distinctValues } from '#base/distinct-values'
import { printDay } from '#flows/instant'
import { isRunningCluster } from '#policies/assessment/cluster-platform'
import { objectFactsOf } from '#policies/assessment/object-facts'
import { checkFiles } from '#policies/check/check-files'
import { rejectBrokenFiles } from '#policies/check/reject-broken-files'
import type { LineConflict } from '#policies/check/verdict'
import { namespacesOfConflict } from '#policies/check/verdict'
import { presentTimeOf } from '#policies/decisions/waits'
import { conflictItems } from '#policies/items/codes/files-conflict'
import { uncheckedItems } from '#policies/items/codes/files-unchecked'
import type { ListedItem } from '#policies/items/item'
import type { Situation } from '#policies/items/list-items'
import { ownFilesOf, parseAccessOf } from '#policies/store/decision-store'
import type { NamespaceInput, Workspace } from '#policies/store/workspace'
import { accessFileOf, hasStoredLines, storeOf } from '#policies/store/workspace'
import type { Outcome } from './close-namespaces'
import { foldUncompiled } from './fold-uncompiled'
import { isOfNeighbor } from './is-of-neighbor'

type CheckSetting = {
  /** With it, the other namespaces of the workspace are just the ends of its connections. */
  readonly namespace?: string | undefined
  readonly inputOf: (namespace: string) => NamespaceInput
}

/** Throws if a file is broken. It comes before any decision, so that the error names the line on disk. */
export function rejectBrokenInput(given: Workspace, setting: CheckSetting): void {
  rejectBrokenFiles(given, claimedIn(given, setting))
}

/** `given` has the files before the decisions. */
export function withCheck(given: Workspace, setting: CheckSetting, outcome: Outcome): Outcome {
  const ofAbsent = setting.namespace === undefined ? conflictsOfAbsent(given, setting) : []
  const { assessment, edited } = outcome
  const claimed = claimedIn(edited.workspace, setting)
  if (claimed.length + ofAbsent.length === 0) return outcome
  const claim = { kind: 'directory', namespaces: claimed, today: printDay(presentTimeOf(assessment)) } as const
  const { conflicts: found, doubts } = checkFiles(edited.workspace, claim, objectFactsOf(assessment))
  const conflicts = found.filter(
    (conflict) => !isOfNeighbor(edited.workspace, assessment.context.cluster, setting.namespace, conflict),
  )
  const namespaces = claimed.length > 0 ? claimed : [...given.keys()]
  const hasRunningObjects = assessment.context.hasObjects && isRunningCluster(assessment)
  const items = outcome.items.map((item) =>
    withNamespacesOfLine(withConflictOfPattern(item, conflicts), conflicts, edited.workspace),
  )
  const ofConflicts = conflictItems(distinctValues([...conflicts, ...ofAbsent]), namespaces, items)
  return {
    ...outcome,
    items: [
      ...foldUncompiled(assessment.decisions, items, ofConflicts),
      ...uncheckedItems(doubts, namespaces, hasRunningObjects),
    ],
  }
}

/** No rule is written for a workload that is gone. So if one end denies its line, only the removal of that line repairs the files. */
function withConflictOfPattern(item: ListedItem<Situation>, conflicts: readonly LineConflict[]): ListedItem<Situation> {
  const { situation, choices } = item
  const isDenied =
    situation.kind === 'pattern-unmatched' &&
    situation.verb === 'allow' &&
    situation.isMissing &&
    conflicts.some((one) => one.kind === 'end-denies' && one.connection.join(' -> ') === situation.pattern)
  if (!isDenied) return item
  return {
    ...item,
    kind: 'denied',
    section: 'question',
    choices: choices.map((one) => ({ ...one, isSuggested: true })),
  }
}

/** An apply refuses the namespaces of a line that another end denies, so the item of that line fails them too. */
function withNamespacesOfLine(
  item: ListedItem<Situation>,
  conflicts: readonly LineConflict[],
  workspace: Workspace,
): ListedItem<Situation> {
  const { situation, namespaces = [] } = item
  if (situation.kind !== 'pattern-denied') return item
  const places = situation.places.filter((place) =>
    conflicts.some((one) => one.kind === 'end-denies' && one.line === place),
  )
  const hasLine = (name: string): boolean => {
    const file = accessFileOf(workspace, name)
    return file !== undefined && parseAccessOf(file).rows.some(({ place }) => places.includes(place))
  }
  return places.length === 0 ? item : { ...item, namespaces: [...namespaces, ...[...workspace.keys()].filter(hasLine)] }
}

function claimedIn(workspace: Workspace, { namespace }: CheckSetting): readonly string[] {
  return [...workspace].flatMap(([name, { isApplied }]) =>
    !isApplied && (namespace ?? name) === name && hasStoredLines(workspace, name) ? name : [],
  )
}

/** Checks the namespaces that have lines, and no workload in the input. No decision of the review changes their files. */
function conflictsOfAbsent(given: Workspace, { inputOf }: CheckSetting): readonly LineConflict[] {
  const named = ownFilesOf(storeOf(given)).flatMap((file) => parseAccessOf(file).namespaces)
  const namespaces = [...new Set(named)].filter((name) => !given.has(name))
  if (namespaces.length === 0) return []
  const workspace = new Map([...given, ...namespaces.map((name) => [name, inputOf(name)] as const)])
  const { conflicts } = checkFiles(workspace, { kind: 'directory', namespaces })
  return conflicts.filter((conflict) => namespacesOfConflict(conflict).some((name) => namespaces.includes(name)))
}
