/** Gives a stated line its access: a rule at each closed end that the file has. */

import { type AccessPort, accessPort, directions, subjectSideOf } from '#policies/access/access'
import { type AccessLine, accessSides } from '#policies/access/access-line'
import type { Pattern } from '#policies/patterns/pattern'
import { type StatedPattern, statePattern } from '#policies/store/pattern-decisions'
import { replacedIdsOf } from '#policies/store/upgrade/earlier-fields'
import { wordOfPattern } from './end-word'
import { type LineContext, lookupLinesOf, resolveWord, subjectsOfLine } from './resolve-word'
import { patternsOfRow, type Row, rowPortsOfPattern } from './row'

export function statedPatternsOf(row: Row, place: string): readonly StatedPattern[] {
  const { fields } = row
  const facts = {
    reason: fields.get('reason'),
    names: fields.get('for')?.split(','),
    replaces: replacedIdsOf(row),
    isInherited: fields.has('by'),
  }
  return patternsOfRow(row).map((pattern) => statePattern({ verb: 'allow', pattern, ...facts }, [place]))
}

/** Returns nothing for a pattern with an end that the file does not define. */
export function linesOfStated(
  context: LineContext,
  stated: StatedPattern,
  fields: Row['fields'],
): readonly AccessLine[] {
  const {
    id,
    text: title,
    reason,
    pattern,
    places: [place],
  } = stated
  const facts = { verb: 'allow', id, title, by: 'pattern', reason, date: fields.get('date'), place } as const
  const [clients = [], servers = []] = accessSides.map((side) =>
    resolveWord(context, wordOfPattern(pattern[side]), side, 'allow'),
  )
  const ports = pattern.ports === undefined ? [] : rowPortsOfPattern(pattern.ports).list.flatMap(listedPorts)
  return directions.flatMap((direction) => {
    const [own, others] = direction === 'egress' ? [clients, servers] : [servers, clients]
    const peers = others.flatMap(({ ends }) => ends)
    return own.flatMap(({ ends, workload }) => {
      const subjects = subjectsOfLine(context, ends, direction, fields.get('only'))
      if (subjects.length === 0 || peers.length === 0) return []
      const line: AccessLine = {
        ...facts,
        ...(direction === 'egress' ? { clients: subjects, servers: peers } : { clients: peers, servers: subjects }),
        ports,
        direction,
        workloads: { [subjectSideOf({ direction })]: workload && `${workload.kind}/${workload.name}` },
      }
      return [line, ...lookupLinesOf(context, line, fields.get('lookups'))]
    })
  })
}

/** Some plugins ignore `endPort`, so a short range is a list. */
export function listedPorts(port: AccessPort): readonly AccessPort[] {
  if (port.kind !== 'numbers' || port.to - port.from >= maxListedPorts) return [port]
  return Array.from({ length: port.to - port.from + 1 }, (_, at) => accessPort(port.protocol, port.from + at))
}

export function needsEndPort({ ports }: Pattern): boolean {
  return (
    ports !== undefined && ports.ranges !== 'any' && ports.ranges.some(({ from, to }) => to - from >= maxListedPorts)
  )
}

const maxListedPorts = 4
