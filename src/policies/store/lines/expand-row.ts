/** Turns a line that is not stated into decisions. What it leaves out follows from its words and from the other lines. */

import { parseIp, printIp } from '#base/ip'
import { badRequest } from '#diagnosis/context/query-error'
import type { Direction } from '#network/policy/rules/policy-rule'
import {
  type AccessEnd,
  type AccessPort,
  accessIn,
  allPorts,
  directions,
  everyone,
  isBetweenPods,
  isWholeNamespace,
  namespaceOfEnd,
  peerSideOf,
  podsIn,
  subjectSideOf,
} from '#policies/access/access'
import {
  type AccessLine,
  accessSides,
  canBeWidened,
  decisionWays,
  type LineFacts,
  type LineSide,
} from '#policies/access/access-line'
import { isOneAddress } from '#policies/access/index-access'
import { portProtocols } from '#policies/patterns/port-sets'
import { withPlainArrows } from '#policies/patterns/typed-text'
import { everyPod } from '#policies/store/end-titles'
import { idOfAdopted, idOfBaselineKey, itemId } from '#policies/store/item-id'
import { choiceOf } from '#policies/store/line-fields'
import { parseConnection } from '#policies/store/parse-subject'
import { factsOfDns } from '#policies/store/platform'
import { isSet, parseTitledEnd } from '#policies/store/titled-ends'
import { earlierFactsOf, isUndoneRow } from '#policies/store/upgrade/earlier-fields'
import type { EndWord } from './end-word'
import { listedPorts } from './expand-stated'
import { type LineContext, lookupLinesOf, type ResolvedEnd, resolveWord, subjectsOfLine } from './resolve-word'
import { isWorkloadField, printRowPorts, type Row, storedIdOf } from './row'
import { type TitledDecision, titledDecisionOf } from './titled-decision'
import { parsePodsWord } from './workload-line'

/** Returns nothing if the file does not define one of its words. */
export function linesOfRow(context: LineContext, row: Row, place: string): readonly AccessLine[] {
  if (unresolvedWordsOf(context, row).length > 0) return []
  const titled = titledDecisionOf(context, row)
  const id = titled?.id ?? storedIdOf(row)
  const [clients = [], servers = []] = accessSides.map((side) => endsOfSide(context, row, side, id !== undefined))
  const ports = row.ports?.list ?? [allPorts]
  const parts =
    id === undefined ? (row.verb === 'deny' ? ports.flatMap(withProtocols) : ports).map((port) => [port]) : [ports]
  return clients.flatMap((client) =>
    servers.flatMap((server) =>
      parts.flatMap((own) => linesOfConnection(context, row, { client, server, ports: own, id, titled, place })),
    ),
  )
}

/** Returns the words for which the file has no pods or addresses. */
export function unresolvedWordsOf(context: LineContext, row: Row): readonly EndWord[] {
  const isUnresolved =
    (side: LineSide) =>
    (word: EndWord): boolean =>
      resolveWord(context, word, side, row.verb).length === 0
  return [...row.clients.filter(isUnresolved('client')), ...row.servers.filter(isUnresolved('server'))]
}

/** A denial names one protocol. */
export function withProtocols(port: AccessPort): readonly AccessPort[] {
  return port.kind === 'all'
    ? portProtocols.map((protocol) => ({ kind: 'numbers', protocol, from: 1, to: 65_535 }))
    : [port]
}

/** Returns one end for each connection. Several words are one end if they are a name and its addresses, or share a stored id. */
function endsOfSide(context: LineContext, row: Row, side: LineSide, hasId: boolean): readonly ResolvedEnd[] {
  const all = (side === 'client' ? row.clients : row.servers).flatMap((word) =>
    resolveWord(context, word, side, row.verb),
  )
  const ends = all.flatMap((one) => one.ends)
  const isOutside = ends.every(({ kind }) => kind !== 'pods')
  const named = all.filter((one) => one.workload !== undefined || one.ends[0]?.kind === 'name')
  const isName = isOutside && named.length === 1 && ends.filter((end) => !isOneAddress(end)).length === 1
  const label = isOutside && row.verb !== 'deny' && !hasId ? row.fields.get('for') : undefined
  const [first] = [...named, ...all]
  if (first === undefined || !(hasId || isName || (label !== undefined && label !== 'none'))) return all
  if (label === undefined || label === 'none') return [{ ...first, ends }]
  return [
    { ends, title: label, key: parseIp(label) === undefined && /^[^\s/]+$/.test(label) ? `name ${label}` : label },
  ]
}

type RowConnection = Readonly<Record<LineSide, ResolvedEnd>> & {
  readonly ports: readonly AccessPort[]
  readonly id: string | undefined
  readonly titled: TitledDecision | undefined
  readonly place: string
}

function linesOfConnection(context: LineContext, row: Row, connection: RowConnection): readonly AccessLine[] {
  const { client, server, ports, place } = connection
  const facts = factsOfRow(row, connection)
  // A wait, and one whose verb a person has changed, has the ports of a stated line.
  const isLikeStated = row.verb !== 'deny' && !row.fields.has('by') && connection.id === undefined
  const set = { clients: client.ends, servers: server.ends, ports: isLikeStated ? ports.flatMap(listedPorts) : ports }
  const only = choiceOf(row.fields, 'only', [...directions, 'both', 'none'], place)
  if (facts.verb === 'deny') return [{ ...set, ...facts, memberOf: groupsOfRow(row, connection, facts) }]
  const ruled = directions.filter(
    (direction) => subjectsOfLine(context, connection[subjectSideOf({ direction })].ends, direction, only).length > 0,
  )
  if (facts.by === 'accepted')
    return [{ ...set, ...facts, hasNoRule: true, direction: directions.find((one) => one === only) }]
  if (ruled.length === 0) return [{ ...set, ...facts, hasNoRule: true }]
  const lineAt = (direction: Direction | undefined): AccessLine => {
    const line = { ...set, ...facts, direction, workloads: workloadsOfRow(row, connection, facts, direction) }
    const via = direction === 'egress' ? row.fields.get('via') : undefined
    const servers = via === undefined ? set.servers : [parsePodsWord(`${server.workload?.namespace}/${via}`, place)]
    return { ...line, servers, memberOf: groupsOfRow(row, connection, facts) }
  }

  const differsByEnd = row.fields.has('via') || namesOnlySubject(facts)
  const lines = !differsByEnd && (ruled.length === 2 || !isBetweenPods(set)) ? [lineAt(undefined)] : ruled.map(lineAt)
  const placed = [...lines, ...ruled.flatMap((direction) => linesOfEveryNamespace(context, lineAt(direction), only))]
  return placed.flatMap((line) => [line, ...lookupLinesOf(context, line, row.fields.get('lookups'))])
}

/** A policy selects pods of only its own namespace. So the pods of every namespace get a rule in each one that the file closes. */
function linesOfEveryNamespace(
  context: LineContext,
  line: AccessLine,
  only: string | undefined,
): readonly AccessLine[] {
  const { direction } = line
  if (direction === undefined) return []
  const side = direction === 'egress' ? 'clients' : 'servers'
  const unplaced = line[side].filter((end) => end.kind === 'pods' && namespaceOfEnd(end) === undefined)
  const subjects = unplaced.length === 0 ? [] : subjectsOfLine(context, unplaced, direction, only)
  return subjects.length === 0 ? [] : [{ ...line, [side]: subjects }]
}

function factsOfRow(row: Row, connection: RowConnection): LineFacts {
  const { verb, fields } = row
  const { place, server } = connection
  const hasId = connection.id !== undefined
  const isAllowing = verb !== 'deny'
  const given = choiceOf(fields, 'by', [...decisionWays, 'inherited'], place)
  const way = verb === 'allow' ? (decisionWays.find((one) => one === given) ?? 'answer') : 'id'
  const { id, title } = nameOfConnection(row, connection, way)
  const hasName = server.ends.some(({ kind }) => kind === 'name')
  const facts: LineFacts = {
    verb,
    id,
    title,
    by: isAllowing ? way : wayOfDenial(row, connection, title),
    date: fields.get('date'),
    reason: fields.get('reason'),
    hasSharedLabels: way !== 'answer' && choiceOf(fields, 'labels', ['shared'], place) !== undefined,
    place,
    ...(isAllowing && {
      owner: fields.get('owner'),
      answeredBy: fields.get('answered'),
      waitId: hasId ? fields.get('wait') : undefined,
      scope: choiceOf(fields, 'scope', ['member', 'group'], place),

      lookups: hasName ? undefined : fields.get('lookups')?.split(','),
      ...earlierFactsOf(row, place),
    }),
  }
  return { ...facts, subjects: subjectsOfRow(row, connection, facts) }
}

function wayOfDenial({ fields }: Row, { id, place }: RowConnection, title = ''): LineFacts['by'] {
  const connection = parseConnection(title)
  const given = id === undefined ? undefined : choiceOf(fields, 'set', ['yes', 'no'], place)
  return (given === undefined ? connection !== undefined && isSet(connection) : given === 'yes') ? 'pattern' : 'id'
}

/** Returns the id and the title that the review has for a connection, unless the line stores others. */
function nameOfConnection(
  { fields }: Row,
  connection: RowConnection,
  by: LineFacts['by'],
): Pick<LineFacts, 'id' | 'title'> {
  const { client, server, ports, id, titled } = connection
  if (titled !== undefined) return titled
  const home = [...client.ends, ...server.ends].map(namespaceOfEnd).find((name) => name !== undefined) ?? ''
  const label = fields.get('for')
  if (label === 'none') {
    const [access] = accessIn({ clients: client.ends, servers: server.ends, ports })
    return { id: id ?? idOfAdopted(access ?? { client: everyone, server: everyone, ports }), title: undefined }
  }
  if (by === 'platform' && id === undefined) return factsOfDns(home)
  const [port = allPorts] = ports
  const portKey = keyOfPort(port)
  const isEveryPod = (side: LineSide): boolean => by === 'baseline' && connection[side].ends.every(isWholeNamespace)
  const [source, target] = accessSides.map((side) => (isEveryPod(side) ? everyPod : connection[side].title))
  const title = `${source} → ${target}:${printRowPorts([port])}`
  if (id !== undefined) return { id, title: label === undefined ? title : titleWithLabel(title, label, client) }
  if (by !== 'baseline') return { id: itemId('denied', home, `${client.key} ${server.key} ${portKey}`), title }
  return {
    id: isEveryPod('client')
      ? idOfBaselineKey('egress', server.key, portKey)
      : idOfBaselineKey('ingress', client.key, portKey),
    title,
  }
}

function keyOfPort(port: AccessPort): string {
  return port.kind === 'all' ? '*' : `${printRowPorts([port]).replace(/\/.*/, '')}/${port.protocol}`
}

/** Returns the key from which the review makes the ids of each connection of a row. */
export function keysOfRow(context: LineContext, row: Row): readonly string[] {
  const [clients = [], servers = []] = accessSides.map((side) => endsOfSide(context, row, side, false))
  return clients.flatMap((client) =>
    servers.flatMap((server) =>
      (row.ports?.list ?? []).map((port) => `${client.key} ${server.key} ${keyOfPort(port)}`),
    ),
  )
}

/** A label that starts with `=` is a whole title. Any other replaces the server, or a client that is no pod. */
function titleWithLabel(title: string, label: string, client: ResolvedEnd): string {
  if (label.startsWith('=')) return label.slice(1)
  const [source = '', target = ''] = title.split(' → ')
  if (client.ends.every(({ kind }) => kind !== 'pods')) return `${label} → ${target}`
  return `${source} → ${label}${target.slice(target.lastIndexOf(':'))}`
}

function subjectsOfRow(
  row: Row,
  { server, id, place }: RowConnection,
  { title, by, date }: LineFacts,
): readonly string[] | undefined {
  const { verb, fields } = row
  if (title === undefined || (verb === 'allow' && by !== 'baseline')) return undefined
  if (
    verb === 'wait'
      ? choiceOf(fields, 'answer', ['elsewhere'], place) !== undefined || date === undefined
      : isUndoneRow(row, place)
  )
    return undefined
  const calls = id !== undefined && verb === 'wait' ? fields.get('calls') : undefined
  if (calls !== undefined) return calls.split('; ').map(withPlainArrows)
  const hasName = parseTitledEnd(parseConnection(title)?.target ?? '')?.kind === 'name'
  const ofRule = server.ends.flatMap((end) =>
    hasName && end.kind === 'range' && isOneAddress(end) ? printIp(end.cidr.ip) : [],
  )
  const addresses =
    fields
      .get('at')
      ?.split(',')
      .filter((address) => address !== 'none') ?? ofRule
  return [addresses.length === 0 ? title : `${title} (at ${addresses.join(' ')})`]
}

/** The lines of a pattern or a baseline name a workload only to name its policy. */
export function namesOnlySubject({ by }: LineFacts): boolean {
  return by === 'pattern' || by === 'baseline'
}

function workloadsOfRow(
  { fields }: Row,
  connection: RowConnection,
  facts: LineFacts,
  direction: Direction | undefined,
): LineFacts['workloads'] {
  const nameAt = (side: LineSide): string | undefined => {
    const given = fields.get(side)
    if (given !== undefined && given !== 'none' && !isWorkloadField(given))
      throw badRequest(`${connection.place}: expected ${side}=KIND/NAME`)
    if (given !== undefined) return given === 'none' ? undefined : given
    const { workload } = connection[side]
    const isPeer = direction !== undefined && side === peerSideOf({ direction })
    if (isPeer && (namesOnlySubject(facts) || (side === 'server' && fields.has('via')))) return undefined
    return workload && `${workload.kind}/${workload.name}`
  }
  return { client: nameAt('client'), server: nameAt('server') }
}

function groupsOfRow({ fields }: Row, connection: RowConnection, facts: LineFacts): LineFacts['memberOf'] {
  const [namespace, ...others] = [...connection.client.ends, ...connection.server.ends].map(namespaceOfEnd)
  // A call inside one namespace is no reason to admit the members in all others.
  const isInside = facts.verb !== 'deny' && others.every((name) => name === namespace)
  const groupAt = (side: LineSide): AccessEnd | undefined => {
    const given = fields.get(`${side}_group`)
    if (given !== undefined) return given === 'none' ? undefined : parsePodsWord(given, connection.place)
    const group = facts.verb === 'deny' || canBeWidened(facts) ? connection[side].workload?.group : undefined
    return group?.kind === 'pods' && isInside && namespace !== undefined ? podsIn(namespace, group.pods) : group
  }
  return { client: groupAt('client'), server: groupAt('server') }
}
