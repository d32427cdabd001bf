/** Compares the lines of the two sides of a change. */

import { distinctValues } from '#base/distinct-values'
import { accessIn } from '#policies/access/access'
import type { AccessLine } from '#policies/access/access-line'
import { isNamedByPerson } from '#policies/access/access-line'
import { within } from '#policies/access/beyond'
import { linesLeftOpenIn } from '#policies/check/denials'
import type { LineLeftOpen } from '#policies/check/verdict'
import type { ChoiceLines } from '#policies/items/rows/shown-lines'
import { withPlainArrows } from '#policies/patterns/typed-text'
import { compiledNamespaceOf } from '#policies/reconcile/target-of-files'
import { clusterFileOf } from '#policies/store/cluster-default'
import { inheritedFilesOf, outlineOf, type StoredFile, sharedFilesOf } from '#policies/store/decision-store'
import { printClusterDefaultLines } from '#policies/store/lines/cluster-default-lines'
import { shownTitleOf } from '#policies/store/shown-title'
import { accessFileOf, storeOf } from '#policies/store/workspace'
import type { ChangeSide } from './side'

export type ChangedLines = {
  /** The namespaces whose lines, decisions or policies the change edits. */
  readonly changedNamespaces: readonly string[]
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
    const texts = [accessFileOf(workspace, namespace), ...shared].flatMap((file) => [file?.access, file?.text])
    const cluster = clusterFileOf(workspace)
    return [
      ...texts,
      ...(cluster === undefined ? [] : printClusterDefaultLines(outlineOf(cluster).clusterDefault)),
    ].join()
  }
  const changed = [...head.workspace.keys()].filter(
    (name) => editedNamespaces.has(name) || textsOf(base, name) !== textsOf(head, name),
  )
  return {
    changedNamespaces: changed,
    sparedLines: changed.flatMap((name) => sparedLinesOf(base, head, name)),
    linesInDenials: changed.length === 0 ? [] : findLinesInDenials(base, head),
  }
}

/** Returns the text of the rows that only one side has. A row that two files share is listed once. */
export function changedRowsOf(base: ChangeSide, head: ChangeSide): ChoiceLines | undefined {
  const filesOf = ({ workspace }: ChangeSide): readonly StoredFile[] =>
    [...storeOf(workspace).values()].map(({ file }) => file)
  const rowsOnlyOf = (side: ChangeSide, other: ChangeSide): ReadonlySet<string> => {
    const shared = new Set(filesOf(other).map(({ access }) => access))
    const edited = filesOf(side).filter(({ access }) => !shared.has(access))
    return new Set(
      edited
        .map(outlineOf)
        .flatMap(({ connections, clusterDefault }) => [
          ...printClusterDefaultLines(clusterDefault),
          ...connections.map(({ text }) => text),
        ]),
    )
  }
  const [old, next] = [rowsOnlyOf(base, head), rowsOnlyOf(head, base)]
  const [added, deleted] = [[...next].filter((text) => !old.has(text)), [...old].filter((text) => !next.has(text))]
  return added.length + deleted.length === 0 ? undefined : { added, deleted }
}

function sparedLinesOf(base: ChangeSide, head: ChangeSide, namespace: string): readonly LineLeftOpen[] {
  const [old, next] = [base, head].map(({ workspace }) => compiledNamespaceOf(workspace, namespace)?.lines)
  const isNew = ({ id }: AccessLine): boolean => !old?.notes.some((note) => note.verb === 'deny' && note.id === id)
  return next === undefined ? [] : linesLeftOpenIn(next, isNew)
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
  const titles = denials.flatMap(({ title }) => title ?? [])
  const found = added.flatMap((line) => {
    const access = accessIn({ ...line, direction: undefined }).flatMap((one) =>
      one.ports.map((port) => ({ ...one, ports: [port] })),
    )
    const denial = denials.find((one) => within(access, accessIn(one)).length > 0)
    if (denial === undefined) return []
    return { connection: withPlainArrows(line.title ?? ''), denial: shownTitleOf(denial.title ?? '', titles) }
  })
  return distinctValues(found)
}
