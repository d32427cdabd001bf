/** Runs `policy allow`, `block` and `remove` on the files of a review. A pattern among its choices makes the same edit. */

import { didYouMean } from '#base/closest-name'
import { badRequest, QueryError, refuseFlag } from '#diagnosis/context/query-error'
import { allowedBy, isNote } from '#policies/access/access-line'
import type { Assessor, ClusterAssessment } from '#policies/assessment/assess-cluster'
import { isMissing } from '#policies/assessment/judge-guarantees'
import { linesOfView } from '#policies/assessment/lines-of-view'
import { heldNamespacesOf, viewOf } from '#policies/assessment/namespace-view'
import { platformLineOf } from '#policies/assessment/present-platform'
import { namespacesWithRulesOf } from '#policies/assessment/stated-cuts'
import { patternsWith } from '#policies/decisions/stated-patterns'
import { linesWithId } from '#policies/decisions/stored-ends'
import { describeExample } from '#policies/items/codes/guarantee-violated'
import { type Pattern, podEndsOf } from '#policies/patterns/pattern'
import { isWithinPattern } from '#policies/patterns/pattern-scope'
import { findExample } from '#policies/reach/find-example'
import { populationOf } from '#policies/reach/population'
import { removeDecisions } from '#policies/reconcile/edit-workspace'
import { convertedNamespaceOf } from '#policies/reconcile/target-of-files'
import type { Choices } from '#policies/review/decide/choose-items'
import { inEveryFile } from '#policies/review/decide/in-every-file'
import { startNamespaces } from '#policies/review/decide/write-heads'
import { repeatStated } from '#policies/source/allow-lines'
import { withCurrentCopies } from '#policies/source/current-copies'
import { removeConnection } from '#policies/source/remove-lines'
import { setLines } from '#policies/source/set-lines'
import { withChangedRows } from '#policies/source/type-row'
import { writeEdit } from '#policies/source/write-edit'
import { withPlatformLine } from '#policies/store/change-rows'
import { patternWithId } from '#policies/store/decisions'
import { splitVerb } from '#policies/store/line-fields'
import type { StatedPattern } from '#policies/store/pattern-decisions'
import { hasStoredLines, type Workspace, withStoredFiles } from '#policies/store/workspace'
import { acceptStatedRules, endStatedRules } from './accept-stated-rules'
import { whyUnwritable } from './why-unwritable'
import { linesSettingOf } from './writer-setting'

/** The refusal of a removal that only the removal of a wider stated pattern can make. */
export class WiderPatternError extends QueryError {
  readonly wider: Pattern

  constructor({ text, pattern }: StatedPattern) {
    super(
      'usage.bad-argument',
      `no file was changed, because the pattern '${text}' includes it; remove that pattern instead`,
    )
    this.wider = pattern
  }
}

/** Returns `given` itself if there are no such lines. The browser decides in this way. */
export function withSetLines(
  given: ClusterAssessment,
  { lines = [], assess }: Pick<Choices, 'lines'> & { readonly assess: Assessor },
): ClusterAssessment {
  if (lines.length === 0) return given
  const setting = linesSettingOf(given, assess)
  const workspace = lines.reduce((files, { verb, pattern, reason }) => {
    const { edited } =
      verb === 'remove'
        ? removeConnection(files, pattern, setting)
        : setLines(files, { verb, pattern, reason }, setting)
    // The review takes the result as its input, so it would not see that a copy has changed.
    return withCurrentCopies(edited.workspace, [...edited.paths.keys()])
  }, given.workspace)
  return assess(workspace, given.judged)
}

/** `--allow PATTERN`. Like every decision of a review, the line gets its date. */
export function allowPattern(
  assessment: ClusterAssessment,
  { pattern, reason }: StatedPattern,
  assess: Assessor,
): Workspace {
  const setting = linesSettingOf(assessment, assess)
  const files = withPresentFamilies(assessment, withNamespacesOf(assessment, pattern), pattern)
  return setLines(files, { verb: 'allow', pattern, reason, date: setting.today }, setting).edited.workspace
}

/** Under Cilium, a rule for the internet has only the IP families of the `platform` line, and the pods can have got another. */
function withPresentFamilies(assessment: ClusterAssessment, workspace: Workspace, pattern: Pattern): Workspace {
  const namespaces = pattern.server.kind === 'internet' ? namespacesWithRulesOf(assessment, pattern) : []
  const files = namespaces.flatMap((namespace) => {
    const { file, target } = convertedNamespaceOf(workspace, namespace)
    const { families } = platformLineOf(viewOf(assessment, namespace))
    const isSame = families?.toSorted().join() === target.platform.families?.toSorted().join()
    return isSame ? [] : withPlatformLine(file, { ...target.platform, families })
  })
  return withStoredFiles(workspace, files)
}

/** `--remove PATTERN`. A review has no item for a connection that still works, so it refuses a removal that ends no stated line and fails. */
export function removePattern(
  assessment: ClusterAssessment,
  { id, text, pattern, reason }: StatedPattern,
  assess: Assessor,
): Workspace {
  const given = withNamespacesOf(assessment, pattern)
  const { report, edited } = removeConnection(given, pattern, linesSettingOf(assessment, assess), reason)
  const after = assess(edited.workspace, assessment.judged)
  const flag = `--remove '${text}'`
  const stated = patternsWith(after, 'allow')
  const left = stated.find((one) => one.id === id)
  if (left !== undefined) throw keptLineError(left)
  if (patternWithId(assessment.decisions, id) !== undefined) return edited.workspace
  const found = findExample(populationOf(after), { pattern, exceptions: [] })
  if (found.kind === 'allowed' && !report.removedLines.some((line) => splitVerb(line).verb === 'deny')) {
    const wider = stated.find((one) => isWithinPattern(after.inventory, pattern, one.pattern))
    if (wider !== undefined) throw new WiderPatternError(wider)
    const { client, server } = describeExample(found.example)
    throw refuseFlag(
      flag,
      `no file was changed, because ${client} would still reach ${server}, which portolan policy eval explains; remove a pattern that includes its rule, or close its namespace`,
    )
  }
  if (edited.paths.size > 0) return edited.workspace
  const hint = didYouMean(
    text,
    stated.map((one) => one.text),
  )
  throw refuseFlag(flag, `the decisions have no such pattern, and the files allow none of its connections${hint ?? ''}`)
}

/** Deletes one stated line or one exception from every file, and leaves the lines inside it. */
export function withdrawStated(assessment: ClusterAssessment, stated: StatedPattern, assess: Assessor): Workspace {
  const { workspace, judged } = assessment
  const namespaces = heldNamespacesOf(assessment).filter((name) =>
    linesOfView(viewOf(assessment, name)).some((line) => line.id === stated.id && !isNote(line)),
  )
  // Its exceptions end with it, so that a typed line cannot use them later.
  const exceptions = patternsWith(assessment, 'except').filter(
    ({ text }) => stated.verb === 'allow' && text === stated.text,
  )
  const edited = withChangedRows(workspace, namespaces, ({ id }) => (id === stated.id ? 'delete' : undefined))
  const typed = removeDecisions(
    edited,
    [stated, ...exceptions].flatMap(({ id }) => inEveryFile(assessment, id)),
  )
  const denied = allowedBy(linesWithId(assessment.decisions, stated.id))
  const written = writeEdit(
    workspace,
    { typed, namespaces, named: { allowed: new Set(), denied } },
    linesSettingOf(assessment, assess),
  )
  const left = patternWithId(assess(written, judged).decisions, stated.id)
  if (left !== undefined) throw keptLineError(left)
  return written
}

/** Gives these namespaces the stated lines of the cluster that have an end in them, as when their default deny is written. */
export function writeStatedLines(given: ClusterAssessment, namespaces: readonly string[], assess: Assessor): Workspace {
  const setting = linesSettingOf(given, assess)
  const writable = namespaces.filter(
    (name) => hasStoredLines(given.workspace, name) && viewOf(given, name).parsed.templated.length === 0,
  )
  return (writable.length === 0 ? [] : patternsWith(given, 'allow')).reduce((workspace, stated) => {
    const { pattern } = stated
    if (whyUnwritable(given, pattern) !== undefined || podEndsOf(pattern).some((end) => isMissing(given, end)))
      return workspace
    const own = namespacesWithRulesOf(given, pattern).filter((name) => writable.includes(name))
    try {
      if (own.length === 0) return workspace
      const before = assess(workspace, given.judged)
      const written = repeatStated(workspace, stated, own, setting)
      return endStatedRules(before, acceptStatedRules(before, written, stated, assess), assess)
    } catch (error) {
      // The line then lacks a rule, and the review lists that as an item.
      if (error instanceof QueryError) return workspace
      throw error
    }
  }, given.workspace)
}

function keptLineError({ places }: StatedPattern): Error {
  return badRequest(
    `no file was changed, because this review does not edit ${places.join(' and ')}; review with -A, or delete that line first`,
  )
}

/** A review can be the first command that writes a line for a namespace. */
function withNamespacesOf(assessment: ClusterAssessment, pattern: Pattern): Workspace {
  return startNamespaces(assessment, namespacesWithRulesOf(assessment, pattern))
}
