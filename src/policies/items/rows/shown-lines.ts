/** The text that a choice adds to the access files and deletes there. It leaves out the fields that change no rule, such as the date. */

import { QueryError } from '#diagnosis/context/query-error'
import { namespacesOfLine } from '#policies/access/access-line'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import { type Assessed, viewOf } from '#policies/assessment/namespace-view'
import { linesOfWait } from '#policies/decisions/stored-ends'
import type { ChoiceVerb } from '#policies/items/choices'
import type { Item, ListedItem } from '#policies/items/item'
import { type ChoiceText, redeciding, textsByFile } from '#policies/source/choice-text'
import { changesOfText } from '#policies/source/type-choice'
import type { StoredRow } from '#policies/store/access-file'
import { answering } from '#policies/store/answers'
import { parseAccessOf } from '#policies/store/decision-store'
import { patternWithId } from '#policies/store/decisions'
import { printGroupLine } from '#policies/store/decisions-text'
import { printRow, printRowSet, type Row } from '#policies/store/lines/row'
import { printWorkloadLines, type WorkloadLine } from '#policies/store/lines/workload-line'
import { allowText } from './allow-text'
import { rowsOfOffers } from './baseline-rows'
import { closeText, joinClosingTexts, withDenialRows } from './close-text'
import { namespaceLineOfView, platformOfFile } from './head-lines'

export type ChoiceLines = { readonly added: readonly string[]; readonly deleted: readonly string[] }

/** Returns undefined for a choice that changes no such line, as an acceptance does, and for one that a write would refuse. */
export function linesOfChoice(view: Assessed, offer: Item, verb: ChoiceVerb): ChoiceLines | undefined {
  // Nobody reads the usual connections one by one, and their lines would take most of the time of a first review.
  return view.input.isApplied || offer.section === 'usual' ? undefined : linesOfOffer(view, offer, verb)
}

/** For the applied policies, whose files are unknown, it has only the new lines, without their fields. */
export function linesOfOffer(view: Assessed, offer: Item, verb: ChoiceVerb): ChoiceLines | undefined {
  try {
    const item = { namespace: view.namespace, ...offer }
    const lines =
      verb === 'allow' ? linesOfAllowing(view.assessment, item) : linesOfClosing(view.assessment, item, verb)
    return lines.added.length + lines.deleted.length === 0 ? undefined : lines
  } catch (error) {
    if (error instanceof QueryError) return undefined
    throw error
  }
}

/** Returns the lines of `--ask`, which are those of `--allow` with another verb. */
export function asWaiting({ added, deleted }: ChoiceLines): ChoiceLines {
  return { added: added.map((text) => text.replace(/^allow /, 'wait ')), deleted }
}

function linesOfAllowing(assessment: ClusterAssessment, item: ListedItem): ChoiceLines {
  const { patterns, groups = [], offer, situation } = item
  if (patterns !== undefined) return { added: patterns.map((text) => `allow ${text}`), deleted: [] }
  if (offer !== undefined)
    return linesOfText(assessment, { added: rowsOfOffers(assessment, [offer], [...assessment.judged]) })
  if (situation.kind === 'connection-waiting' && item.adds === undefined) {
    const changed = linesOfWait(assessment.decisions, item.id).flatMap((line) =>
      namespacesOfLine(line).map((namespace) =>
        redeciding(namespace, line.id, ({ verb }) => (verb === 'wait' ? { verb: 'allow', by: 'answer' } : undefined)),
      ),
    )
    return linesOfText(assessment, { changed })
  }
  const allow = groups.length > 0 && item.members === undefined ? [] : membersOf(item)
  const { added, deleted } = linesOfText(
    assessment,
    allowText(assessment, assessment, { allow, deny: [], routine: [], settled: [] }).text,
  )
  return { added: [...groups.map((group) => printGroupLine(group, undefined)), ...added], deleted }
}

function linesOfClosing(assessment: ClusterAssessment, item: ListedItem, verb: ChoiceVerb): ChoiceLines {
  const stated = patternWithId(assessment.decisions, item.offerId ?? item.id)
  if (stated !== undefined) return { added: [], deleted: stated.verb === 'allow' ? [`allow ${stated.text}`] : [] }
  const isWait = item.situation.kind === 'connection-waiting' && verb === 'deny'
  const closures = membersOf(isWait ? { ...item, kind: 'denied' } : item).map((one) =>
    closeText(assessment, one, verb === 'deny'),
  )
  return linesOfText(assessment, withDenialRows(assessment, joinClosingTexts(closures)))
}

function membersOf(item: ListedItem): readonly ListedItem[] {
  return (item.members ?? [item]).map((member) => ({ namespace: item.namespace, ...member }))
}

function linesOfText(assessment: ClusterAssessment, choice: ChoiceText): ChoiceLines {
  const ofApplied = (choice.added ?? []).filter(({ namespace }) => viewOf(assessment, namespace).input.isApplied)
  if (ofApplied.length > 0) return { added: ofApplied.map(({ row }) => `${row.verb} ${printRowSet(row)}`), deleted: [] }
  const changes = [...textsByFile(assessment.workspace, choice)].map(([file, text]) => {
    const { namespaces, workloads } = parseAccessOf(file).context
    const lacking = [...new Set(text.added.map(({ namespace }) => namespace))].filter((name) => !namespaces.has(name))
    const heads = lacking.map((name) => [name, namespaceLineOfView(viewOf(assessment, name))] as const)
    const [first] = lacking
    const platform =
      first === undefined ? parseAccessOf(file).context.platform : platformOfFile(viewOf(assessment, first))
    const { replaced, appended, defined } = changesOfText(file, text, {
      platform,
      namespaces: heads.length === 0 ? namespaces : new Map([...namespaces, ...heads]),
    })
    // The first `workload` line of a name only defines it. A second one gives further pods all of its connections.
    const further = defined.filter((line) =>
      workloads.get(`${line.namespace}/${line.name}`)?.some(({ kind }) => kind === line.kind),
    )
    const added = [
      ...[
        ...[...replaced].flatMap(([stored, rows]) => asAnswered(assessment, stored, rows)),
        ...appended.map(({ row }) => row),
      ].map(printEffective),
      ...further.flatMap(printSelectors),
    ]
    const deleted = [
      ...[...replaced.keys()].map(({ row }) => printEffective(row)),
      ...text.outdated.flatMap(({ workload }) => printSelectors(workload)),
    ]
    return {
      added: added.filter((one) => !deleted.includes(one)),
      deleted: deleted.filter((one) => !added.includes(one)),
    }
  })
  return {
    added: [...new Set(changes.flatMap(({ added }) => added))].sort(),
    deleted: [...new Set(changes.flatMap(({ deleted }) => deleted))].sort(),
  }
}

/** Every write gives a wait the answer that another row with its id has. */
function asAnswered({ decisions }: ClusterAssessment, stored: StoredRow, rows: readonly Row[]): readonly Row[] {
  if (stored.row.verb !== 'wait') return rows
  const answered = answering(decisions.access.lines, decisions.waits)
  const isAnswered = stored.lines.some((line) => answered(line).verb === 'allow')
  return rows.map((row) => (isAnswered && row.verb === 'wait' ? { ...row, verb: 'allow' } : row))
}

function printSelectors({ namespace, name, kind, selectors }: WorkloadLine): readonly string[] {
  return printWorkloadLines({ namespace, name, kind, selectors })
}

function printEffective(row: Row): string {
  return printRow({
    ...row,
    fields: new Map([...row.fields].filter(([key]) => ['only', 'scope', 'via'].includes(key))),
  })
}
