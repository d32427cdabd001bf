/** Reads what earlier releases stored, as far as that needs no cluster. */

import { groupBy } from '#base/group-by'
import { badRequest } from '#diagnosis/context/query-error'
import { directions, namespaceOfEnd } from '#policies/access/access'
import type { AccessLine } from '#policies/access/access-line'
import { accessVerbs, isNote, namespacesOfLine } from '#policies/access/access-line'
import { joinAccess } from '#policies/access/join-access'
import type { MarkedAccess } from '#policies/files/rule-marks'
import type { Decisions, Wait } from '#policies/store/decisions'
import { accessPathOf } from '#policies/store/decisions'
import type { Annotated, Statement } from '#policies/store/line-fields'
import { parseOlderLine } from './parse-older-line'

/** The part of an access file that has format 1 or 2. A review of one namespace leaves the others in their format. */
export type OlderContent = {
  /** By namespace. A line of format 1 can be wider than its rules, and is never compiled. */
  readonly formats: ReadonlyMap<string, number>
  readonly rows: readonly (Annotated & { readonly line: AccessLine })[]
}

export function isOlderRow({ verb, text }: Statement): boolean {
  return accessVerbs.some((one) => one === verb) && /^\w+\s+[\da-f]{8}\s/.test(text)
}

/** `fileFormat` is undefined if the file has the present one. A merge can keep the `namespace` line of two formats. */
export function splitOlderContent(
  statements: readonly Statement[],
  fileFormat: number | undefined,
): { readonly present: readonly Statement[]; readonly older: OlderContent } {
  const present: Statement[] = []
  const formats = new Map<string, number>()
  const rows: OlderContent['rows'][number][] = []
  for (const statement of statements) {
    const { verb, rest, text, place } = statement
    const [, name, own] = (verb === 'namespace' && /^(\S+)(?:\s+format\s+([12]))?$/.exec(rest)) || []
    const format = own === undefined ? fileFormat : Number(own)
    if (name !== undefined && format !== undefined) formats.set(name, Math.min(format, formats.get(name) ?? format))
    else if (isOlderRow(statement)) rows.push({ ...statement, remark: '', line: parseOlderLine(text, place) })
    else present.push(statement)
  }
  return { present, older: { formats, rows } }
}

/** A line between two namespaces stays in the file until both are converted. It then counts only for the other one. */
export function linesOfOlderContent(older: OlderContent, converted: ReadonlySet<string>): readonly AccessLine[] {
  const lines = older.rows.map(({ line }) => line)
  const unconverted = unconvertedIn(older, converted)
  if (unconverted.length === 0 || converted.size === 0) return lines
  const isKept = (line: AccessLine): boolean => hasEndAmong(line, unconverted)
  return [...linesOutside(lines.filter(isKept), converted, unconverted), ...lines.filter((line) => !isKept(line))]
}

/** Returns the lines without what they store for the converted namespaces. The other end of a connection keeps its part. */
function linesOutside(
  lines: readonly AccessLine[],
  converted: ReadonlySet<string>,
  unconverted: readonly string[],
): readonly AccessLine[] {
  return lines.flatMap((line): readonly AccessLine[] => {
    const own = namespacesOfLine(line)
    if (!own.some((name) => converted.has(name))) return [line]
    if (isNote(line)) return []
    return directions.flatMap((direction) => {
      const side = direction === 'egress' ? 'clients' : 'servers'
      // Only a line of format 1 has the pods of every namespace as its subject.
      const subjects = line[side].filter((end) => {
        const namespace = namespaceOfEnd(end)
        return namespace === undefined
          ? end.kind === 'pods' && line.direction === undefined
          : unconverted.includes(namespace)
      })
      const isKept = subjects.length > 0 && (line.direction ?? direction) === direction
      return isKept ? [{ ...line, [side]: subjects, direction }] : []
    })
  })
}

/** Returns the `namespace` lines and the rows that a write must keep as they are. */
export function keptOlderContent(
  older: OlderContent,
  converted: ReadonlySet<string>,
): { readonly heads: readonly string[]; readonly rows: readonly Annotated[] } {
  const unconverted = unconvertedIn(older, converted)
  return {
    heads: unconverted.map((name) => `namespace ${name} format ${older.formats.get(name)}`),
    rows: older.rows.filter(({ line }) => hasEndAmong(line, unconverted)),
  }
}

function unconvertedIn({ formats }: OlderContent, converted: ReadonlySet<string>): readonly string[] {
  return [...formats.keys()].filter((name) => !converted.has(name))
}

/** Only a line of format 1 has the pods of every namespace. */
export function hasEndAmong({ clients, servers }: AccessLine, namespaces: readonly string[]): boolean {
  return [...clients, ...servers].some(
    (end) => end.kind === 'pods' && namespaces.some((name) => (namespaceOfEnd(end) ?? name) === name),
  )
}

/**
 * In the formats 1 and 2, a wait or a denial counts only while the decisions file has it too.
 * This throws if the file at `path`, which is missing, had one. A commit can have left it out.
 */
export function rejectLostDecisions(
  path: string,
  older: OlderContent,
  converted: ReadonlySet<string>,
  { waits, byId }: Decisions,
): void {
  const unconverted = unconvertedIn(older, converted)
  // The decisions of the client's namespace have the line.
  const isLost = (line: AccessLine): boolean =>
    line.verb !== 'allow' &&
    unconverted.includes(namespacesOfLine(line)[0] ?? '') &&
    !byId.has(line.id) &&
    !waits.some(({ id }) => id === (line.waitId ?? line.id))
  const lost = linesOfOlderContent(older, converted).find(isLost)
  if (lost !== undefined)
    throw badRequest(
      `${path} is missing, although ${accessPathOf(path)} has "${lost.verb} ${lost.id}"; restore or commit it, or create it empty to drop those decisions`,
    )
}

/**
 * Releases up to 0.10.0 stored an allowed connection only in the comments of its rules.
 * The rules at its two ends become one line if they have the same selectors.
 */
export function linesOfMarks(marked: readonly MarkedAccess[], waits: readonly Wait[]): readonly AccessLine[] {
  const marksByAccess = groupBy(marked, ({ access }) => access)
  return [...groupBy(marked, ({ id }) => id).values()].flatMap((same) => {
    const [{ id, title, by, reason }] = same
    const hasSharedLabels = same.some(({ access }) => marksByAccess.get(access)?.some((other) => other.id !== id))
    const isWaiting = waits.some((wait) => wait.id === id)
    return joinAccess(same.map(({ access }) => access)).map((set): AccessLine => {
      const line = { ...set, id, title, by, reason, direction: undefined }
      return isWaiting ? { ...line, verb: 'wait', hasSharedLabels } : { ...line, verb: 'allow' }
    })
  })
}
