/** `policy allow`: states a pattern at each end, unless a line has that connection already. */

import { matchesGlob } from '#base/glob'
import type { Direction } from '#network/policy/rules/policy-rule'
import { accessIn, directions, subjectSideOf } from '#policies/access/access'
import type { AccessLine, LineFacts, LineSide } from '#policies/access/access-line'
import { accessSides, deniesSet } from '#policies/access/access-line'
import { printAccessEnds } from '#policies/access/access-text'
import { beyond, containsPorts, within } from '#policies/access/beyond'
import type { Pattern } from '#policies/patterns/pattern'
import { isPods } from '#policies/patterns/pattern'
import { inheritedRowOf } from '#policies/reconcile/inherit-rows'
import { answerOf } from '#policies/reconcile/settle-lines'
import type { CompiledNamespace } from '#policies/reconcile/target-of-files'
import { convertedNamespaceOf } from '#policies/reconcile/target-of-files'
import { endingTest } from '#policies/store/change-rows'
import { parseAccessOf } from '#policies/store/decision-store'
import { wordOfPattern } from '#policies/store/lines/end-word'
import { deniesByDefault } from '#policies/store/lines/namespace-line'
import { resolveWord } from '#policies/store/lines/resolve-word'
import { fieldsOf, isStatedRow, rowOfPattern, rowPortsOfPattern } from '#policies/store/lines/row'
import type { StatedPattern } from '#policies/store/pattern-decisions'
import { statePattern } from '#policies/store/pattern-decisions'
import { contextOfStore } from '#policies/store/relate-ends'
import { connectionsOfTitle, titleOfPatternEnd, titleOfSide } from '#policies/store/titled-ends'
import type { Workspace } from '#policies/store/workspace'
import { storeOf } from '#policies/store/workspace'
import type { LineWarning } from './lines-report'
import type { LinesSetting } from './lines-setting'
import { withPlatformRows } from './platform-rows'
import type { LinesChoice, LinesEdit } from './type-row'
import { linesOfFiles, withChangedRows, withRow } from './type-row'
import { writeEdit } from './write-edit'

export function allowLines(
  given: Workspace,
  { pattern, reason, date, names = [] }: LinesChoice,
  namespaces: readonly string[],
  setting: LinesSetting,
): LinesEdit {
  const stated = statePattern({ verb: 'allow', pattern, reason })
  const connections = connectionsOfTitle(stated.text)
  const isOwn = ({ verb, id, title = '', isUnaccepted }: LineFacts): boolean =>
    verb !== 'deny' && (id === stated.id || (connections.includes(title) && !isUnaccepted))
  const lacking = namespaces.filter(
    (namespace) => !hasEveryEnd(convertedNamespaceOf(given, namespace), stated, connections),
  )
  // A line that has fewer rules than the pattern needs is typed anew.
  const cleared = withChangedRows(given, lacking, ({ id }, row) =>
    id === stated.id && isStatedRow(row) ? 'delete' : undefined,
  )
  const extended = withRow(cleared, lacking, rowOfPattern('allow', pattern, fieldsOf({ date, reason })), setting)

  // The platform can need more for a line than when it was stated, as after its pods have joined a mesh.
  const ids = new Map(namespaces.map((namespace) => [namespace, new Set([stated.id])]))
  const { workspace: completed, relays } = withPlatformRows(extended, ids, setting, { place: stated.text })
  const lines = linesOfFiles(completed, namespaces)
  const added = lines.filter(({ id }) => id === stated.id).flatMap(accessIn)
  const isLifted = liftingTest(completed, pattern)
  const isAccepted = (line: AccessLine): boolean =>
    line.isUnaccepted === true && beyond(accessIn(line), added).length === 0
  const isEnded = endingTest(lines.filter((line) => isLifted(line) || isAccepted(line)))
  const typed = withChangedRows(completed, [...namespaces, ...relays], (line, row) => {
    if (isEnded(line)) return 'delete'
    if (line.id === stated.id && names.length > 0 && isStatedRow(row))
      return { fields: { for: [...new Set([...(row.fields.get('for')?.split(',') ?? []), ...names])].join() } }
    if (!isOwn(line) || line.id === stated.id) return undefined
    if (line.verb === 'wait') return answerOf({ date: setting.today, reason })
    return reason === undefined ? undefined : { fields: { reason } }
  })

  const allowed = new Set([stated.id, ...lines.filter(isOwn).map(({ id }) => id)])
  const workspace = writeEdit(
    given,
    { typed, namespaces: [...namespaces, ...relays], named: { allowed, denied: [] } },
    setting,
  )
  const access = lines.filter(isOwn).flatMap(accessIn)
  const around = lines.filter((line) => deniesSet(line) && !isEnded(line) && within(access, accessIn(line)).length > 0)
  const denials = new Set(around.map(({ title = '' }) => title.replace(/:1-65535.*/, '')))
  return { workspace, warnings: [...denials].map((denial): LineWarning => ({ kind: 'inside-denial', denial })) }
}

/** True if the lines of a namespace have each connection of a pattern, in each direction that it closes. */
function hasEveryEnd(
  { file, line, lines }: CompiledNamespace,
  { id, pattern }: StatedPattern,
  connections: readonly string[],
): boolean {
  const closed = directions.filter((direction) => {
    const end = pattern[subjectSideOf({ direction })]
    return deniesByDefault(line, direction) && isPods(end) && matchesGlob(end.namespace, line.name)
  })
  const isWhole = pattern.ports?.ranges !== 'any' && connections.length === pattern.ports?.ranges.length
  // The further rows of the platform have the same id, and can outlast the rule of the pattern itself.
  const stated = parseAccessOf(file).rows.flatMap((row) => (row.patterns.some((one) => one.id === id) ? row.lines : []))
  const hasPattern = (direction: Direction): boolean =>
    stated.some((one) => one.id === id && one.direction === direction)
  const hasConnections = (direction: Direction): boolean =>
    isWhole &&
    connections.every((connection) =>
      lines.permits.some(
        (permit) =>
          permit.direction === direction && permit.facts.title === connection && permit.facts.by !== 'baseline',
      ),
    )
  return closed.length > 0 && closed.every((direction) => hasPattern(direction) || hasConnections(direction))
}

/** Returns a test for the denials of exactly the pattern's ends, on some of its ports. A wider denial spares the pattern, and stays. */
function liftingTest(workspace: Workspace, pattern: Pattern): (note: AccessLine) => boolean {
  const ports = pattern.ports === undefined ? [] : rowPortsOfPattern(pattern.ports).list
  const context = contextOfStore(storeOf(workspace))
  const hasEnd = (note: AccessLine, side: LineSide): boolean => {
    const own = resolveWord(context, wordOfPattern(pattern[side]), side, 'deny').flatMap(({ ends }) => ends)
    const denied = side === 'client' ? note.clients : note.servers
    return (
      titleOfSide(note, side) === titleOfPatternEnd(pattern[side], side) ||
      (own.length > 0 && printAccessEnds(own) === printAccessEnds(denied))
    )
  }
  return (note) =>
    note.verb === 'deny' && containsPorts(ports, note.ports) && accessSides.every((side) => hasEnd(note, side))
}

/** Gives a stated line its rules in these namespaces. A file that lacks the line gets a copy. */
export function repeatStated(
  given: Workspace,
  stated: StatedPattern,
  namespaces: readonly string[],
  setting: LinesSetting,
): Workspace {
  const isOwn = ({ id }: { readonly id: string }): boolean => id === stated.id
  const widened = withChangedRows(given, namespaces, (line, row) => {
    if (!isOwn(line) || line.verb !== 'allow') return undefined
    return isStatedRow(row) ? { fields: { only: undefined } } : 'delete'
  })
  const lacking = namespaces.filter(
    (name) => !parseAccessOf(convertedNamespaceOf(widened, name).file).patterns.some(isOwn),
  )
  const extended = withRow(widened, lacking, inheritedRowOf(stated, undefined), setting)
  const allowed = new Set([stated.id])
  const { workspace: typed, relays } = withPlatformRows(
    extended,
    new Map(namespaces.map((name) => [name, allowed])),
    setting,
  )
  return writeEdit(given, { typed, namespaces: [...namespaces, ...relays], named: { allowed, denied: [] } }, setting)
}
