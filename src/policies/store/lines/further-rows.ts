/** The rows that belong to the connection of another row, such as the one for its port in the tunnel of a mesh. */

import { groupBy } from '#base/group-by'
import { compareText } from '#base/text'
import type { Direction } from '#network/policy/rules/policy-rule'
import { type AccessPort, directions, subjectSideOf } from '#policies/access/access'
import type { LineSide } from '#policies/access/access-line'
import type { StatedPattern } from '#policies/store/pattern-decisions'
import type { EndWord } from './end-word'
import { type LineContext, resolveWord, subjectsOfLine } from './resolve-word'
import { fieldsOf, printRowId, printRowPorts, type Row, rowPortsOf } from './row'
import { titledDecisionOf } from './titled-decision'

/** The rule at one end, in the words of a row. */
export type RowPart = {
  readonly direction: Direction
  readonly client: EndWord
  readonly server: EndWord
  readonly port: AccessPort
}

/** The decision to which further rows belong, and the fields that they share with its row. */
export type RowOwner = Pick<Row, 'verb' | 'fields'> & { readonly id: string; readonly title: string }

export function ownerOfStated({ id, text, reason }: StatedPattern): RowOwner {
  return { verb: 'allow', id, title: text, fields: fieldsOf({ by: 'pattern', reason }) }
}

/** Returns the further rows of a decision. */
export function rowsOfParts(context: LineContext, parts: readonly RowPart[], owner: RowOwner): readonly Row[] {
  const { id, title } = owner
  return rowsOfSets(context, parts, owner).map((row) => {
    const titled = { ...row, fields: new Map([...row.fields, ['for', title]]) }
    if (titledDecisionOf(context, titled)?.id === id) return titled
    return { ...row, fields: new Map([...row.fields, ['for', `=${title}`], ['id', printRowId(row, id)]]) }
  })
}

/** Returns each rule that a row has in its file. */
export function partsOfRow(context: LineContext, row: Row): readonly RowPart[] {
  const only = row.fields.get('only')?.toLowerCase()
  return row.clients.flatMap((client) =>
    row.servers.flatMap((server) =>
      ruledDirectionsOf(context, { clients: [client], servers: [server] }, only).flatMap((direction) =>
        (row.ports?.list ?? []).map((port) => ({ direction, client, server, port })),
      ),
    ),
  )
}

/** Returns few rows that have exactly these parts. */
export function rowsOfSets(
  context: LineContext,
  parts: readonly RowPart[],
  owner: Pick<Row, 'verb' | 'fields'>,
): readonly Row[] {
  const connections = [
    ...groupBy(parts, ({ client, server, port }) => `${client.text} ${server.text}:${printRowPorts([port])}`).values(),
  ].map((same) => {
    const [{ client, server, port }] = same
    const only = onlyFieldOf(
      context,
      { clients: [client], servers: [server] },
      same.map(({ direction }) => direction),
    )
    return { client, server, port, only }
  })
  const withPorts = [
    ...groupBy(
      connections,
      ({ client, server, port, only }) =>
        `${client.text} ${server.text} ${port.kind === 'all' ? '' : port.protocol} ${only}`,
    ).values(),
  ].flatMap((same) => {
    const ports = same.map(({ port }) => port)
    const joined = rowPortsOf(ports)
    // A row reads ports that touch as a range, which some plugins ignore.
    return joined.list.length === ports.length
      ? { ...same[0], ports: joined }
      : same.map((one) => ({ ...one, ports: rowPortsOf([one.port]) }))
  })
  const keyOfWord = ({ end, text }: EndWord): string => (end?.kind === 'range' ? 'addresses' : text)
  return [
    ...groupBy(
      withPorts,
      ({ client, server, ports, only }) => `${keyOfWord(client)} ${keyOfWord(server)}:${ports.text} ${only}`,
    ).values(),
  ].map((same) => {
    const wordsAt = (side: LineSide): readonly EndWord[] =>
      [...new Map(same.map((one) => [one[side].text, one[side]])).values()].sort((a, b) => compareText(a.text, b.text))
    const [{ ports, only }] = same
    const set = { clients: wordsAt('client'), servers: wordsAt('server'), ports }

    return { ...set, verb: owner.verb, fields: new Map([...owner.fields, ...fieldsOf({ only })]) }
  })
}

/** Returns the field `only` with which a row has a rule in these directions. */
export function onlyFieldOf(
  context: LineContext,
  row: Pick<Row, 'clients' | 'servers'>,
  wanted: readonly Direction[],
): string | undefined {
  const own = directions.filter((direction) => wanted.includes(direction))
  if (own.join() === ruledDirectionsOf(context, row).join()) return undefined
  return own.length === 2 ? 'both' : (own[0] ?? 'none')
}

/** Returns the directions in which a row has a rule, with this value of its field `only`. */
export function ruledDirectionsOf(
  context: LineContext,
  row: Pick<Row, 'clients' | 'servers'>,
  only?: string,
): readonly Direction[] {
  return directions.filter((direction) => {
    const side = subjectSideOf({ direction })
    const words = side === 'client' ? row.clients : row.servers
    const ends = words.flatMap((word) => resolveWord(context, word, side, 'allow')).flatMap((one) => one.ends)
    return subjectsOfLine(context, ends, direction, only).length > 0
  })
}
