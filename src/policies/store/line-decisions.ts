/** The denials, waits and baselines that lines store. */

import { groupBy } from '#base/group-by'
import { memoize } from '#base/memoize'
import { parseInstant } from '#flows/instant'
import { allPorts, directions } from '#policies/access/access'
import type { AccessLine } from '#policies/access/access-line'
import type { AccessFile, StoredRow } from './access-file'
import type { StoredDecision, Wait } from './decisions'
import { titleOfDecision } from './decisions'
import type { DecisionsFile } from './decisions-text'
import { itemId } from './item-id'
import { withProtocols } from './lines/expand-row'
import { patternsOfRow } from './lines/row'
import { parseConnection } from './parse-subject'
import { titleOfPatternEnd } from './titled-ends'

export function decisionsOfLines(lines: readonly AccessLine[]): DecisionsFile {
  const stored = lines.flatMap((line) => (line.subjects ?? []).map((text) => ({ line, text })))
  // The lines of both ends, and of each protocol, repeat their decision.
  const distinct = [
    ...groupBy(
      stored,
      ({ line, text }) => `${line.verb} ${line.waitId ?? line.id} ${text} ${fileOfPlace(line.place)}`,
    ).values(),
  ].map(([first]) => first)
  return {
    ...emptyDecisionsFile,
    decisions: distinct.flatMap(({ line, text }) => decisionOfLine(line, text) ?? []),
    waits: distinct.flatMap(({ line, text }) => (line.verb === 'wait' ? waitOfLine(line, text) : [])),
  }
}

const fileOfPlace = (place = ''): string => place.replace(/:\d+$/, '')

function decisionOfLine(
  { verb, by, id, reason, date, place = '' }: AccessLine,
  text: string,
): StoredDecision | undefined {
  const common = { id, subject: parseConnection(text) ?? text, reason, place, isForInternetOnly: false }
  if (verb === 'deny') return { ...common, verb }
  return by === 'baseline' ? { ...common, verb: 'accept', date } : undefined
}

export function waitOfLine({ id, waitId = id, date, reason, place = '' }: AccessLine, text: string): readonly Wait[] {
  const since = parseInstant(`${date}T00:00:00Z`)
  return since === undefined ? [] : [{ id: waitId, subject: parseConnection(text) ?? text, since, reason, place }]
}

/** Returns what an access file states besides its lines. */
export const statementsOf = memoize(({ patterns, groups, context, rows }: AccessFile): DecisionsFile => {
  const limited = [...context.namespaces.values()].filter((line) => directions.some((one) => line[one] === 'open'))
  return {
    ...emptyDecisionsFile,
    patterns,
    groups,
    decisions: rows.flatMap(undefinedDenialsOf),
    directions: new Map(limited.map((line) => [line.name, directions.filter((one) => line[one] !== 'open')])),
  }
})

/** A typed denial counts by the names in it, also before the file says which pods those stand for. */
export function undefinedDenialsOf(stored: StoredRow): readonly StoredDecision[] {
  const { row, place } = stored
  if (row.verb !== 'deny' || stored.lines.length > 0) return []
  const ports = (row.ports?.list ?? [allPorts]).flatMap(withProtocols).filter((port) => port.kind === 'numbers')
  return patternsOfRow(row).flatMap(({ client, server }) =>
    ports.map(({ protocol, from, to }) => {
      const [source, target] = [titleOfPatternEnd(client, 'client'), titleOfPatternEnd(server, 'server')]
      const subject = { source, target, port: from, ...(to > from && { endPort: to }), protocol, addresses: [] }
      const id = itemId('denied', '', titleOfDecision({ subject }))
      return { verb: 'deny', id, subject, reason: row.fields.get('reason'), place, isForInternetOnly: false }
    }),
  )
}

export function joinDecisionsFiles(files: readonly DecisionsFile[]): DecisionsFile {
  return {
    decisions: files.flatMap(({ decisions }) => decisions),
    directions: new Map(files.flatMap((file) => [...file.directions])),
    asked: files.flatMap(({ asked }) => asked),
    removals: files.flatMap(({ removals }) => removals),
    patterns: files.flatMap(({ patterns }) => patterns),
    waits: files.flatMap(({ waits }) => waits),
    groups: files.flatMap(({ groups }) => groups),
  }
}

const emptyDecisionsFile = joinDecisionsFiles([])
