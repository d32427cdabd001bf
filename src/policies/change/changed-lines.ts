/** An approver reads the lines in place of the policies, so a change must not make the two disagree. */

import { distinctValues } from '#base/distinct-values'
import { accessIn } from '#policies/access/access'
import { isNamedByPerson } from '#policies/access/access-line'
import { within } from '#policies/access/beyond'
import { linesLeftOpenIn } from '#policies/check/check-denials'
import { undefinedLinesOf } from '#policies/check/check-rules'
import { conflictsOfEnds } from '#policies/check/compare-ends'
import { compareSource, describeDifferences } from '#policies/check/compare-source'
import type { LineLeftOpen, RuleChanges } from '#policies/check/verdict'
import type { PlacedAccess } from '#policies/compile/compiled-rule'
import { keyOfPlaced } from '#policies/compile/compiled-rule'
import { withPlainArrows } from '#policies/patterns/typed-text'
import type { LineComparison } from '#policies/reconcile/compare-lines'
import { compareLines, hasRuleDifferences } from '#policies/reconcile/compare-lines'
import { writtenRulesOf } from '#policies/reconcile/own-policies'
import { sharedFilesOf } from '#policies/reconcile/settle-lines'
import { inheritedFilesOf } from '#policies/store/decision-store'
import type { NamespaceLines } from '#policies/store/permits'
import { keyOfPermit } from '#policies/store/permits'
import { workloadsOfStore } from '#policies/store/relate-ends'
import { accessFileOf, storeOf } from '#policies/store/workspace'
import { lineOfRule } from '#policies/write/refuse-edits'
import type { ChangeSide } from './side'

/** What `policy compile` would change in one namespace. */
export type LineDisagreement = RuleChanges & {
  readonly namespace: string
  /** The typed lines with a workload that no file defines. */
  readonly undefinedLines: readonly string[]
  /** The connections of new lines that the policies of their other end deny. */
  readonly oneEnded: readonly string[]
}

export type ChangedLines = {
  /** The disagreements that a changed line causes. */
  readonly uncompiled: readonly LineDisagreement[]
  /** The changed namespaces that the base has with a disagreement too. */
  readonly alreadyDisagreeing: readonly string[]
  /** The rules that the change adds to Portolan's policies without a line. */
  readonly unlistedRules: readonly { readonly namespace: string; readonly line: string }[]
  /** The lines that a new denial leaves open. */
  readonly sparedLines: readonly LineLeftOpen[]
  /** The connections that a new line allows inside a denial. */
  readonly linesInDenials: readonly { readonly connection: string; readonly denial: string }[]
}

export function compareLinesOfSides(
  base: ChangeSide,
  head: ChangeSide,
  editedNamespaces: ReadonlySet<string>,
): ChangedLines {
  const textsOf = ({ workspace }: ChangeSide, namespace: string): string => {
    const input = workspace.get(namespace)
    const shared = input === undefined ? [] : sharedFilesOf(input.store).concat(inheritedFilesOf(input.store))
    return [accessFileOf(workspace, namespace), ...shared].map((file) => file?.access ?? '').join()
  }
  const changed = [...head.workspace.keys()].filter(
    (name) => editedNamespaces.has(name) || textsOf(base, name) !== textsOf(head, name),
  )
  const table = workloadsOfStore(storeOf(head.workspace))
  const results = compareSource(head.workspace, '', changed).map((next) => {
    const { name } = next.line
    const [old] = compareSource(base.workspace, '', [name])
    // With the former lines, this shows what only an edit of the policies has caused.
    const ofRules = old && compareLines(next.target, old.line, old.lines)
    const known = new Set(
      [old?.comparison, ofRules].flatMap((one) => (one === undefined ? [] : keysOfDifferences(one))),
    )
    const { missing, unclosed, stale, unlisted } = next.comparison
    const isNew = (rule: PlacedAccess): boolean => !known.has(keyOfPlaced(rule))
    const lost = old === undefined ? [] : unlisted.filter(isNew).map((rule) => ({ rule, marks: [] }))
    const comparison = {
      ...next.comparison,
      missing: missing.filter(isNew),
      unclosed: unclosed.filter((direction) => !known.has(direction)),
      stale: [...stale.filter(({ rule }) => isNew(rule)), ...lost],
    }
    const formerlyUndefined = new Set(old === undefined ? [] : undefinedLinesOf(old))
    const undefinedLines = undefinedLinesOf(next).filter((text) => !formerlyUndefined.has(text))
    const oneEnded = old === undefined ? [] : oneEndedLinesOf(head, old.lines, next.lines)
    const described = describeDifferences(head.workspace, [{ ...next, comparison }])
    const formerRules = new Set(writtenRulesOf(old?.target ?? next.target).map((rule) => keyOfPlaced(rule)))
    return {
      spared: linesLeftOpenIn(
        next.lines,
        ({ id }) => !old?.lines.notes.some((note) => note.verb === 'deny' && note.id === id),
      ),
      uncompiled:
        hasRuleDifferences(comparison) || undefinedLines.length + oneEnded.length > 0
          ? [{ ...described, namespace: name, undefinedLines, oneEnded }]
          : [],
      alreadyDisagreeing:
        old !== undefined && hasRuleDifferences(old.comparison) && hasRuleDifferences(next.comparison) ? [name] : [],
      unlistedRules: unlisted.flatMap((rule) =>
        formerRules.has(keyOfPlaced(rule)) ? [] : { namespace: name, line: lineOfRule(table, rule) },
      ),
    }
  })
  return {
    uncompiled: results.flatMap(({ uncompiled }) => uncompiled),
    alreadyDisagreeing: results.flatMap(({ alreadyDisagreeing }) => alreadyDisagreeing),
    unlistedRules: results.flatMap(({ unlistedRules }) => unlistedRules),
    sparedLines: results.flatMap(({ spared }) => spared),
    linesInDenials: changed.length === 0 ? [] : findLinesInDenials(base, head),
  }
}

/** A stated line is left out, because its own item reports the same. */
function oneEndedLinesOf({ workspace }: ChangeSide, old: NamespaceLines, next: NamespaceLines): readonly string[] {
  const known = new Set(old.permits.map((permit) => keyOfPermit(permit)))
  const added = next.permits.filter((permit) => permit.facts.by !== 'pattern' && !known.has(keyOfPermit(permit)))
  return [...new Set(conflictsOfEnds(workspace, added).map(({ connection }) => connection.join(' → ')))]
}

function keysOfDifferences({ missing, unclosed, stale, unlisted }: LineComparison): readonly string[] {
  return [...[...missing, ...stale.map(({ rule }) => rule), ...unlisted].map((rule) => keyOfPlaced(rule)), ...unclosed]
}

/** A denial spares a line that a person names inside it, so that line lifts a part of the denial. */
function findLinesInDenials(base: ChangeSide, head: ChangeSide): ChangedLines['linesInDenials'] {
  const known = new Set(base.decisions.access.lines.flatMap(({ verb, id }) => (verb === 'deny' ? [] : id)))
  const denials = base.decisions.access.lines.filter(
    ({ verb, id }) => verb === 'deny' && head.decisions.byId.get(id)?.verb === 'deny',
  )
  const added =
    denials.length === 0
      ? []
      : head.decisions.access.lines.filter((line) => isNamedByPerson(line) && !known.has(line.id))
  const found = added.flatMap((line) => {
    const access = accessIn({ ...line, direction: undefined }).flatMap((one) =>
      one.ports.map((port) => ({ ...one, ports: [port] })),
    )
    const denial = denials.find((one) => within(access, accessIn(one)).length > 0)
    return denial === undefined ? [] : { connection: withPlainArrows(line.title ?? ''), denial: denial.title ?? '' }
  })
  return distinctValues(found)
}
