/**
 * Moves each decision that compiles out of the decisions file, into its line of the access file.
 * A command states its decisions in the grammar of the decisions file, as earlier releases stored them.
 */

import { groupBy } from '#base/group-by'
import { printDay } from '#flows/instant'
import type { AccessLine } from '#policies/access/access-line'
import { namespacesOfLine } from '#policies/access/access-line'
import type { AccessContent } from './access-content'
import type { StoredFile } from './decision-store'
import { parseTextOf } from './decision-store'
import type { Decision, Decisions, Wait } from './decisions'
import { titleOfDecision } from './decisions'
import {
  addDecisionLines,
  decisionsFormat,
  decisionsHeader,
  isDecisionsHeader,
  parseDecisions,
  printPatternLine,
  printSubject,
  rowsOf,
} from './decisions-text'
import type { Annotated } from './line-fields'
import { splitVerb } from './line-fields'
import { printableLineOf } from './lines/printable-line'
import type { StatedPattern } from './pattern-decisions'
import { statePattern } from './pattern-decisions'
import { connectionsOfTitle, titleOfSide } from './titled-ends'

export type MoveSetting = {
  /** The lines of the namespaces that the access file has in its present format. */
  readonly lines: readonly AccessLine[]
  readonly namespaces: readonly string[]
  /** Those of all files. */
  readonly decisions: Decisions
  /** False while the policies lack the rules of a pattern, or its workloads are unknown. */
  readonly canMove: (stated: StatedPattern) => boolean
  /** Returns the guarantees to which an allowed pattern is an exception. */
  readonly guaranteesAround: (stated: StatedPattern) => readonly StatedPattern[]
}

export type MovedDecisions = Required<Pick<AccessContent, 'lines' | 'patterns' | 'groups' | 'movedNotes'>> & {
  /** What remains of the decisions file. */
  readonly text: string
}

export function moveDecisions(file: StoredFile, setting: MoveSetting): MovedDecisions {
  const own = parseTextOf(file)
  const lines = withWaitSubjects(withDecidedSubjects(setting.lines, setting.decisions), own.waits, setting)
  const held = new Set(
    lines
      .flatMap((line) => (line.subjects === undefined ? [] : (printableLineOf(line) ?? [])))
      .flatMap(({ verb, id, waitId = id, subjects = [] }) => subjects.map((text) => `${verb} ${waitId} ${text}`)),
  )
  const isHeld = (verb: AccessLine['verb'], { id, subject }: Pick<Decision, 'id' | 'subject'>): boolean =>
    held.has(`${verb} ${id} ${printSubject(subject)}`)
  const isAnswered = ({ id }: Wait): boolean => !setting.decisions.waits.some((wait) => wait.id === id)
  const patterns = own.patterns.filter((stated) => stated.verb === 'allow' && setting.canMove(stated))
  const decided = new Set(
    own.removals.length === 0 ? [] : lines.flatMap((line) => [line.id, ...connectionsOfTitle(line.title ?? '')]),
  )
  const moved = [
    ...own.decisions.filter((one) =>
      one.verb === 'deny' ? !one.isDecline && isHeld('deny', one) : one.verb === 'accept' && isHeld('allow', one),
    ),
    ...own.waits.filter((wait) => isHeld('wait', wait) || isAnswered(wait)),
    ...patterns.map(({ id, places: [place = ''] }) => ({ id, place })),
    ...own.groups,
    ...own.removals.filter(({ id, title }) => decided.has(id) || decided.has(title)),
  ]
  const idsByRow = new Map(moved.map(({ id, place }) => [Number(place.slice(place.lastIndexOf(':') + 1)) - 1, id]))
  const { text, movedNotes } = withoutRows(file.text ?? '', idsByRow, setting.namespaces)
  const exceptions = patterns.flatMap((stated) =>
    setting
      .guaranteesAround(stated)
      .map(({ pattern: guarantee }) =>
        statePattern({ verb: 'except', pattern: stated.pattern, guarantee, reason: stated.reason }),
      )
      .filter(({ id }) => !own.patterns.some((stored) => stored.id === id))
      .map(printPatternLine),
  )
  return {
    lines,
    patterns,
    groups: own.groups,
    movedNotes,
    text: exceptions.length === 0 ? text : addDecisionLines(text, exceptions),
  }
}

/** Returns the lines with each denial and baseline in them. A denial of several connections gets a line for each. */
function withDecidedSubjects(lines: readonly AccessLine[], { all }: Decisions): readonly AccessLine[] {
  const byId = groupBy(
    all.filter(({ isDecline }) => !isDecline),
    ({ verb, id }) => `${verb} ${id}`,
  )
  const titles = new Set(lines.flatMap(({ verb, id, title }) => (verb === 'deny' ? `${id} ${title}` : [])))
  return lines.flatMap((line) => {
    const verb = line.verb === 'deny' ? 'deny' : line.by === 'baseline' ? 'accept' : undefined
    const decided = byId.get(`${verb} ${line.id}`)?.filter(({ subject }) => subject !== '') ?? []
    const own = decided.filter(
      (one) =>
        titleOfDecision(one) === line.title || (verb === 'deny' && !titles.has(`${one.id} ${titleOfDecision(one)}`)),
    )
    if (own.length === 0) return line
    return [...groupBy(own, titleOfDecision)].map(([title, same]) => {
      const [{ subject }] = same
      const reason =
        verb === 'deny' ? (same.find((one) => one.reason !== undefined)?.reason ?? line.reason) : line.reason
      return {
        ...line,
        title,
        reason,
        subjects: line.subjects !== undefined && title === line.title ? line.subjects : [printSubject(subject)],
      }
    })
  })
}

/** Returns the lines with these waits in them. A client that needs no rule gets a line without one, because its team answers. */
function withWaitSubjects(
  given: readonly AccessLine[],
  waits: readonly Wait[],
  { decisions, namespaces }: MoveSetting,
): readonly AccessLine[] {
  return [...groupBy(waits, ({ id }) => id)].reduce((lines, [id, same]) => {
    const isOfWait = (line: AccessLine): boolean => line.verb === 'wait' && (line.waitId ?? line.id) === id
    const ofServers = decisions.access.lines
      .filter(
        (line) =>
          isOfWait(line) &&
          line.title !== undefined &&
          namespacesOfLine(line).some((name) => namespaces.includes(name)),
      )
      .map((line) => ({ ...line, hasNoRule: true, subjects: undefined }))
    const stored = lines.filter(isOfWait)
    const own = stored.length > 0 ? stored : ofServers
    const [{ since, reason }] = same
    const isAlike = (wait: Wait): boolean => wait.since === since && wait.reason === reason
    // The line of an earlier release can lack its date. One with another date or reason would lose that.
    const fits = (line: AccessLine): boolean => line.subjects === undefined || line.date === printDay(since)
    if (!same.every(isAlike) || !own.every(fits) || own.some(({ title }) => title === undefined)) return lines
    const unmatched = same.filter((wait) => !own.some(({ title }) => title === titleOfDecision(wait)))
    const clientOf = (wait: Wait): string => titleOfSide({ title: titleOfDecision(wait) }, 'client')
    const withSubjects = (line: AccessLine): AccessLine => {
      const isOfLine = (wait: Wait): boolean =>
        unmatched.includes(wait)
          ? clientOf(wait) === titleOfSide(line, 'client') ||
            !own.some((other) => clientOf(wait) === titleOfSide(other, 'client'))
          : titleOfDecision(wait) === line.title
      const subjects = [
        ...new Set([...(line.subjects ?? []), ...same.filter(isOfLine).map(({ subject }) => printSubject(subject))]),
      ].sort()
      return subjects.length === 0 ? line : { ...line, subjects, date: printDay(since), reason }
    }
    return [...lines.filter((line) => !isOfWait(line)), ...own.map(withSubjects)]
  }, given)
}

/** Returns the text in the present format, without the moved rows and the directions of these namespaces. */
function withoutRows(
  text: string,
  idsByRow: ReadonlyMap<number, string>,
  namespaces: readonly string[],
): Pick<MovedDecisions, 'text' | 'movedNotes'> {
  const movedNotes = new Map<string, Omit<Annotated, 'text'>>()
  const kept: string[] = []
  for (const [at, row] of rowsOf(text)
    .map((one) => one.replace(/\r?\n?$/, ''))
    .entries()) {
    const { verb, rest } = splitVerb(row)
    const id = idsByRow.get(at)
    const isDirection = verb === 'direction' && namespaces.includes(rest.toLowerCase().split(/\s/, 1).join())
    if (verb === 'format' || isDirection || isDecisionsHeader(row.trim()) || (text === '' && row === '')) continue
    if (id === undefined) {
      kept.push(verb === 'deny' && parseDecisions(row, '').patterns.length > 0 ? `never ${rest}` : row)
      continue
    }
    const comments = kept
      .splice(kept.findLastIndex((one) => !one.trimStart().startsWith('#')) + 1)
      .map((one) => one.trim())
    const [remark = ''] =
      /(?<=\s)#.*/
        .exec(row.replaceAll(/"(?:[^"\\]|\\.)*"/g, (quoted) => quoted.replaceAll('#', '\0')))
        ?.map((one) => one.replaceAll('\0', '#')) ?? []
    const known = movedNotes.get(id)
    movedNotes.set(id, { comments: [...(known?.comments ?? []), ...comments], remark: known?.remark || remark })
  }
  const newline = text.includes('\r\n') ? '\r\n' : '\n'
  return { text: [decisionsHeader, `format ${decisionsFormat}`, ...kept, ''].join(newline), movedNotes }
}
