/** Writes the copies of the decisions that a command has changed, and lists those that are missing or stale. */

import { type Finding, printRef } from '#base/finding'
import { pluralize } from '#base/text'
import type { Cluster } from '#objects/model/cluster'
import { type Meta, refOf } from '#objects/model/meta'
import { decisionsAnnotation } from '#objects/model/policy-kinds'
import type { AccessSet } from '#policies/access/access'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import type { Assessed } from '#policies/assessment/namespace-view'
import { accessOfSet } from '#policies/decisions/denied-sets'
import type { Deciding } from '#policies/decisions/stored-ends'
import { policiesByName } from '#policies/files/deployed-state'
import type { ParsedFiles } from '#policies/files/policy-files'
import { reviewFinding } from '#policies/findings/review-findings'
import { uncopiedId, uncopiedItems } from '#policies/items/codes/decisions-uncopied'
import {
  type Copy,
  type Copying,
  carrierOf,
  copyOf,
  hasSameLines,
  rejectOverfullCopy,
  wantedCopyOf,
} from '#policies/print/copy-decisions'
import { writeCopy } from '#policies/print/write-copy'
import { editPolicies } from '#policies/reconcile/edit-workspace'
import { editedSince } from '#policies/reconcile/edited-since'
import { type Choices, reasonsOf } from '#policies/review/decide/choose-items'
import { closedCluster } from '#policies/store/closed-cluster'
import { copiesOf, maxCopyBytes } from '#policies/store/copied-decisions'
import { writtenCopyOf } from '#policies/store/copy-parts'
import { type Denial, isReviewFile } from '#policies/store/decisions'
import { parseDecisions } from '#policies/store/decisions-text'
import { decisionsOfWorkspace } from '#policies/store/join-decisions'
import { parseInput } from '#policies/store/workspace'
import type { Outcome } from './close-namespaces'

type CopyState = {
  readonly namespace: string
  readonly carrier: Meta
  /** Empty if the carrier has no copy. */
  readonly written: string
  readonly wanted: string
  readonly copy: Copy
}

/** Returns the choices without the id that updates the copies. */
export function withoutCopyChoice(choices: Choices): Choices {
  if (!choices.allow?.includes(uncopiedId)) return {}
  return { allow: choices.allow.filter((id) => id !== uncopiedId), reasons: reasonsOf(choices), reason: undefined }
}

/** `given` has the files before the command, and `outcome` those after its other choices. */
export function keepCopiesCurrent(given: ClusterAssessment, choices: Choices, outcome: Outcome): Outcome {
  const isChosen = choices.allow?.includes(uncopiedId) === true
  const { edited } = outcome
  // The last steps of a write come after its assessment.
  const decisions = edited.paths.size === 0 ? outcome.assessment.decisions : decisionsOfWorkspace(edited.workspace)
  const after = { ...outcome.assessment, workspace: edited.workspace, decisions }
  const applied = after.today.policyIndex.cluster
  // Until the default deny is applied, no cluster misses its copy.
  const isMissed = ({ written, wanted, carrier }: CopyState): boolean =>
    written !== '' || (appliedCarrierOf(applied, carrier)?.uid !== undefined && affectsAlerts(wanted))
  const hasDecided = edited.paths.size > 0
  // With -n, a decision can also concern the namespace at its other end.
  const states = [...(hasDecided ? edited.workspace.keys() : after.judged)].flatMap(
    (namespace) => copyStateOf(after, namespace) ?? [],
  )
  for (const { namespace, copy } of states) if (edited.paths.has(namespace)) rejectOverfullCopy(namespace, copy)
  const outdated = states.filter(({ written, wanted }) => !hasSameLines(written, wanted))
  const isListed = (state: CopyState): boolean => after.judged.has(state.namespace) && isMissed(state)
  const isDue = (state: CopyState): boolean => {
    const { namespace } = state
    if (isChosen && after.judged.has(namespace)) return true
    // A default deny that is only assumed is not to be written.
    if (!hasDecided || outcome.assumed.has(namespace)) return false
    // A team's answer changes no file of another team.
    if (!edited.paths.has(namespace)) return given.owner === undefined && isChangedSince(given, state)
    // Several namespaces can share a text file, so only an edit of a policy shows that the decision was about this one.
    const hasNewRules = [...(edited.paths.get(namespace) ?? [])].some((path) => !isReviewFile(path))
    return isChangedSince(given, state) || (hasNewRules && isMissed(state) && !outcome.isRepair)
  }
  const due = new Map(
    outdated.filter((state) => isDue(state) && isEditable(after, state)).map((state) => [state.namespace, state]),
  )
  const left = outdated.filter((state) => !due.has(state.namespace) && isListed(state) && isEditable(after, state))
  const missing = left.filter(({ written }) => written === '')
  const namesOf = (states: readonly CopyState[]): readonly string[] => states.map(({ namespace }) => namespace)
  const items = [
    ...outcome.items,
    ...uncopiedItems(namesOf(missing), namesOf(left.filter(({ written }) => written !== ''))),
  ]
  for (const { namespace, copy } of due.values()) rejectOverfullCopy(namespace, copy)
  if (due.size === 0) return { ...outcome, items }
  const workspace = editPolicies(after.workspace, due.keys(), (view, edits) => {
    const state = due.get(view.namespace)
    if (state !== undefined) writeCopy(view, edits, state.carrier, state.wanted)
  })
  return { ...outcome, items, edited: editedSince(given.workspace, workspace) }
}

function copyStateOf(assessment: ClusterAssessment, namespace: string): CopyState | undefined {
  const input = assessment.workspace.get(namespace)
  const carrier = input && carrierOf(parseInput(namespace, input), namespace)
  if (input === undefined || carrier === undefined) return undefined
  const written = writtenCopyOf(carrier)
  const copy = wantedCopyOf(copyingOf(assessment), namespace, input, written)
  return { namespace, carrier, written, wanted: copy.text, copy }
}

function copyingOf(assessment: Deciding & Pick<ClusterAssessment, 'workspace'>): Copying {
  const { decisions, workspace, inventory } = assessment
  const findSet = (denial: Denial): AccessSet | undefined => accessOfSet(assessment, denial)
  return { decisions, workspace, inventory, findSet }
}

function isEditable({ workspace }: ClusterAssessment, { namespace, carrier, wanted }: CopyState): boolean {
  const input = workspace.get(namespace)
  return (
    input !== undefined &&
    writeCopy({ files: input.files, parsed: parseInput(namespace, input) }, new Map(), carrier, wanted)
  )
}

/** Whether the command has closed the namespace, or changed a decision about it. Other namespaces keep their files. */
function isChangedSince(given: ClusterAssessment, { namespace, wanted }: CopyState): boolean {
  return copyStateOf(given, namespace)?.wanted !== wanted
}

/** Whether a copy has a denial, a guarantee or `--start all`. */
function affectsAlerts(copy: string): boolean {
  const { decisions, patterns } = parseDecisions(copy, decisionsAnnotation)
  return [...decisions, ...patterns].some(({ verb, id }) => verb === 'deny' || id === closedCluster.id)
}

function appliedCarrierOf(applied: Cluster, carrier: Meta): Meta | undefined {
  return policiesByName(applied).get(printRef(refOf(carrier)))?.meta
}

/** Returns the carrier of the files if the cluster has it with another copy. */
export function unappliedCopyOf(applied: Cluster, parsed: ParsedFiles, namespace: string): readonly string[] {
  const carrier = carrierOf(parsed, namespace)
  const inCluster = carrier && appliedCarrierOf(applied, carrier)
  if (carrier === undefined || inCluster === undefined) return []
  return writtenCopyOf(inCluster) === writtenCopyOf(carrier) ? [] : [printRef(refOf(carrier))]
}

/** Warns of a copy that the cluster ignores, and of decisions that do not fit into one. */
export function copyNotes(view: Assessed): readonly Finding[] {
  const { namespace, input, today, judged } = view
  const omitted = judged.has(namespace) && !input.isApplied ? copyOf(copyingOf(view), namespace, input).omitted : 0
  if (omitted > 0)
    return [
      reviewFinding('review.cluster-differs', {
        message: `the cluster does not know ${pluralize(omitted, 'decision')} of ${namespace}, and raises no alert for them: a copy has at most ${maxCopyBytes} bytes, and its guarantees come first`,
        hint: 'replace many denials by one guarantee, or delete the lines that you no longer need',
      }),
    ]
  const problem = copiesOf(today.policyIndex.cluster).get(namespace)?.problem
  if (problem === undefined) return []
  return [
    reviewFinding('review.cluster-differs', {
      message: `the cluster does not know the decisions of ${namespace}: ${problem}`,
      hint: 'review the directory of the policies, and apply its default deny again',
    }),
  ]
}
