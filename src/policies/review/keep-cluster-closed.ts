/** Remembers `--start all`, and lists each namespace that has stayed open since. */

import type { Assessor, ClusterAssessment } from '#policies/assessment/assess-cluster'
import { isClusterClosed, type NamespaceOpen, openNamespaceItems } from '#policies/items/codes/namespace-open'
import type { ListedItem } from '#policies/items/item'
import { type DecisionLine, editDecisions } from '#policies/reconcile/edit-workspace'
import { editedSince } from '#policies/reconcile/edited-since'
import { type Choices, reasonsOf } from '#policies/review/decide/choose-items'
import { closedCluster } from '#policies/store/closed-cluster'
import { isClosedByDefault } from '#policies/store/cluster-default'
import { homeFileOf, parseDecisionsOf } from '#policies/store/decision-store'
import { printDecision } from '#policies/store/decisions-text'
import type { Outcome } from './close-namespaces'
import { namespacesToStart } from './namespaces-to-start'

type KeepClosedSetting = Choices & { readonly assess: Assessor; readonly start?: readonly string[] | undefined }

/** Returns the choices without the ids of the open namespaces that they accept. */
export function withoutOpenNamespaces(
  given: ClusterAssessment,
  started: ReadonlySet<string>,
  choices: Choices,
): Choices {
  const open = new Set(itemsOf(given, started).map(({ id }) => id))
  return { allow: choices.allow?.filter((id) => !open.has(id)), reasons: reasonsOf(choices), reason: undefined }
}

/** Stores `--start all` and the accepted open namespaces, and adds an item for each other open one. */
export function keepClusterClosed(
  given: ClusterAssessment,
  started: ReadonlySet<string>,
  setting: KeepClosedSetting,
  outcome: Outcome,
): Outcome {
  const accepted = itemsOf(given, started).filter(({ id }) => setting.allow?.includes(id))
  const reasons = reasonsOf(setting)
  // A review that only assumes a default deny writes nothing.
  const remembers = setting.start?.includes('all') && outcome.assumed.size === 0 && !outcome.isRepair
  const lines: readonly DecisionLine[] = [
    ...(remembers && !isClusterClosed(given.decisions) ? homesOf(outcome.assessment, started) : []).map(
      (namespace) => ({
        namespace,
        line: printDecision(closedCluster),
      }),
    ),
    ...accepted
      .flatMap(({ accepts = [] }) => accepts)
      .map(({ namespace, ...rest }) => ({
        namespace,
        line: printDecision({ ...rest, verb: 'accept', reason: reasons.get(rest.id) }),
      })),
  ]
  if (lines.length === 0) return { ...outcome, items: [...outcome.items, ...itemsOf(outcome.assessment, started)] }
  const workspace = editDecisions(outcome.edited.workspace, lines)
  // The assessment can have a default deny that is only assumed, and so not among the edited files.
  const assessment = setting.assess(editDecisions(outcome.assessment.workspace, lines), outcome.assessment.judged)
  return {
    ...outcome,
    assessment,
    items: [...outcome.items, ...itemsOf(assessment, started)],
    edited: editedSince(given.workspace, workspace),
  }
}

/**
 * Returns the namespaces that store `--start all`.
 * Every decisions file that exists gets the line, so that it outlasts any one namespace.
 */
function homesOf({ workspace }: Pick<ClusterAssessment, 'workspace'>, started: ReadonlySet<string>): readonly string[] {
  const withFile = [...started].filter((name) => {
    const input = workspace.get(name)
    return input !== undefined && homeFileOf(input).text !== undefined
  })
  return withFile.length > 0 ? withFile : [...started].slice(0, 1)
}

function itemsOf(assessment: ClusterAssessment, started: ReadonlySet<string>): readonly ListedItem<NamespaceOpen>[] {
  if (!isClusterClosed(assessment.decisions)) return []
  const open = [...namespacesToStart(assessment, ['all'])].filter(
    (name) => !started.has(name) && !isClosedByDefault(assessment.workspace, name),
  )
  return openNamespaceItems(assessment, open, homeOfClosedCluster(assessment))
}

/** Returns a namespace whose decisions file remembers `--start all`, or else the first one. */
export function homeOfClosedCluster({ workspace }: Pick<ClusterAssessment, 'workspace'>): string {
  const [home = ''] =
    [...workspace].find(([, input]) =>
      parseDecisionsOf(homeFileOf(input)).decisions.some(({ id }) => id === closedCluster.id),
    ) ??
    [...workspace][0] ??
    []
  return home
}
