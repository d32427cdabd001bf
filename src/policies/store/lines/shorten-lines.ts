/**
 * Finds the shortest rows for the lines of one decision. It tries a short form first, and takes a form only if reading it
 * again gives those lines. So a field is printed only where the derived value would be wrong.
 */

import { undefinedOnError } from '#base/failure'
import { groupBy } from '#base/group-by'
import { invariant } from '#base/invariant'
import { memoize } from '#base/memoize'
import { compareText } from '#base/text'
import type { AccessEnd } from '#policies/access/access'
import { directions, everyone, namespaceOfEnd } from '#policies/access/access'
import type { AccessLine, LineSide } from '#policies/access/access-line'
import { accessSides, canBeWidened, deniesSet, isNote } from '#policies/access/access-line'
import { distinctEnds, printAccessEnd, printAccessSet } from '#policies/access/access-text'
import { expandRow } from '#policies/store/access-file'
import { splitVerb } from '#policies/store/line-fields'
import { parseConnection } from '#policies/store/parse-subject'
import type { StatedPattern } from '#policies/store/pattern-decisions'
import { titleOfSide } from '#policies/store/titled-ends'
import { atomsOf } from './atoms'
import type { EndWord } from './end-word'
import { wordOfEnd, wordOfPattern } from './end-word'
import { linesOfRow, unresolvedWordsOf } from './expand-row'
import type { LineContext } from './resolve-word'
import { resolveWord, subjectsOfLine } from './resolve-word'
import type { Row } from './row'
import { fieldsOf, parseRow, printRow, printRowId, printRowPorts, rowOfPattern } from './row'
import { printLabelsOf, wordOfWorkload } from './workload-line'

/** `lines` have one id. `stated` is set if the file states their pattern. */
export function rowsOfDecision(
  context: LineContext,
  lines: readonly AccessLine[],
  stated: StatedPattern | undefined,
): readonly Row[] {
  const wanted = new Set(atomsOf(lines, context))
  const missing = new Set(wanted)
  const rows: Row[] = []
  const atomsOfRow = (row: Row): readonly string[] | undefined => {
    const atoms = undefinedOnError(() => atomsOf(readAgain(context, row), context))
    return atoms?.every((atom) => wanted.has(atom)) ? atoms : undefined
  }
  const take = (row: Row, atoms: readonly string[] = []): void => {
    rows.push(row)
    for (const atom of atoms) missing.delete(atom)
  }
  if (stated !== undefined) {
    const row = chooseStatedRow(context, stated, lines, atomsOfRow)
    take(row, atomsOfRow(row))
  }
  const atomsOfLine = memoize((line: AccessLine) => atomsOf([line], context))
  const isMissing = (line: AccessLine): boolean =>
    missing.size > 0 && atomsOfLine(line).some((atom) => missing.has(atom))
  const findRows = (line: AccessLine): void => {
    if (!isMissing(line)) return
    for (const row of candidatesOf(context, line, lines)) {
      const atoms = atomsOfRow(row)
      if (atoms?.some((atom) => missing.has(atom))) take(row, atoms)
      if (!isMissing(line)) return
    }
  }
  for (const line of lines.flatMap(splitByProtocol).sort((a, b) => rankOf(a) - rankOf(b))) {
    findRows(line)
    // A row joins ports that overlap, such as a range and the port of a Service inside it.
    for (const port of isMissing(line) ? line.ports : []) findRows({ ...line, ports: [port] })
    invariant(!isMissing(line), `a line can have ${printAccessSet(line)}, which ${line.id} decides`)
  }
  return rows
}

function readAgain(context: LineContext, row: Row): readonly AccessLine[] {
  return expandRow(context, parseRow(row.verb, splitVerb(printRow(row)).rest, '').row, '').lines
}

/** The row of a name has its lookups, and the row with `via` has the rule of the server too. */
function rankOf({ lookups, direction }: AccessLine): number {
  return lookups === undefined ? Number(direction === 'ingress') : 2
}

function splitByProtocol(line: AccessLine): readonly AccessLine[] {
  const byProtocol = groupBy(line.ports, (port) => (port.kind === 'all' ? '' : port.protocol))
  return byProtocol.size === 1 ? [line] : [...byProtocol.values()].map((ports) => ({ ...line, ports }))
}

/** Returns the form of a pattern's line that has the most of its rules, and no other. */
function chooseStatedRow(
  context: LineContext,
  { pattern, reason, replaces = [], isInherited }: StatedPattern,
  lines: readonly AccessLine[],
  atomsOfRow: (row: Row) => readonly string[] | undefined,
): Row {
  const common = {
    by: isInherited && 'inherited',
    date: lines[0]?.date,
    reason,
    replaces: replaces.join() || undefined,
  }
  const rowWith = (only?: string, lookups?: string): Row =>
    rowOfPattern('allow', pattern, fieldsOf({ ...common, only, lookups }))
  const plain = rowWith()
  if (context.namespaces.size === 0) return plain
  const forms = [undefined, ...directions, 'both'].flatMap((only) =>
    lookupFieldsOf(lines).map((lookups) => rowWith(only, lookups)),
  )
  const sizes = forms.map((row) => atomsOfRow(row)?.length ?? -1)
  const best = forms[sizes.indexOf(Math.max(...sizes, 1))]
  return best ?? (sizes[0] === 0 && unresolvedWordsOf(context, plain).length === 0 ? plain : rowWith('none'))
}

/** Returns the values that the field `lookups` can have in the line of a name. */
function lookupFieldsOf(lines: readonly AccessLine[]): readonly (string | undefined)[] {
  if (!lines.some(({ servers }) => servers.some(({ kind }) => kind === 'name'))) return [undefined]
  return [undefined, ...new Set(lines.flatMap(({ lookups }) => lookups?.join() ?? [])), 'none']
}

/** Yields rows that can stand for a line, from the shortest to one that derives nothing. */
function* candidatesOf(context: LineContext, line: AccessLine, all: readonly AccessLine[]): Generator<Row> {
  const ports = { text: printRowPorts(line.ports), list: line.ports, pattern: undefined }
  const hasName = line.servers.some(({ kind }) => kind === 'name')
  const [named, explicit] = [
    accessSides.map((side) => namedWordsOf(context, line, side)),
    [line.clients, line.servers].map(wordsOfEnds),
  ]
  const forms = [
    ...formsWithService(context, line, named[0] ?? []),
    ...[named, explicit].map(([clients = [], servers = []]) => ({
      clients,
      servers,
      via: undefined,
      only: line.direction,
    })),
  ]
  for (const { via, only, ...words } of forms)
    for (const lookups of hasName ? lookupFieldsOf(all) : [line.lookups?.join()]) {
      const set = { ...words, ports, verb: line.verb }
      const fields = { ...plainFieldsOf(line), only: onlyFieldOf(context, { ...line, direction: only }), via, lookups }
      const row = { ...set, fields: fieldsOf(fields) }
      yield row
      yield* withDifferences(context, row, line)
    }
}

function plainFieldsOf(line: AccessLine): Record<string, string | false | undefined> {
  const { verb, by, subjects } = line
  const canHoldDecision = verb !== 'allow' || by === 'baseline'
  return {
    by: verb === 'allow' && by,
    date: line.date,
    owner: line.owner,
    answered: line.answeredBy,
    scope: line.scope,
    reason: line.reason,
    for: line.title === undefined && 'none',
    answer: verb === 'wait' && subjects === undefined && 'elsewhere',
    undone: verb !== 'wait' && canHoldDecision && subjects === undefined && 'yes',
    accepted: line.isUnaccepted && 'no',
    labels: line.hasSharedLabels && 'shared',
    member: line.lacksMember && 'unknown',
    in: line.host,
  }
}

function onlyFieldOf(context: LineContext, line: AccessLine): string | undefined {
  if (line.verb === 'deny') return undefined
  if (isNote(line)) return line.by === 'accepted' ? line.direction : 'none'
  const ruledWith = (only: string | undefined): string =>
    directions
      .filter((one) => subjectsOfLine(context, one === 'egress' ? line.clients : line.servers, one, only).length > 0)
      .join()
  const only = line.direction ?? 'both'
  return ruledWith(only) === ruledWith(undefined) ? undefined : only
}

/** Returns the forms in which the client's rule names the server by the selector of its Service. */
function formsWithService(context: LineContext, line: AccessLine, clients: readonly EndWord[]) {
  const [server, other] = line.servers
  const [workload] = context.workloads.get(titleOfSide(line, 'server')) ?? []
  const isOfService =
    line.direction === 'egress' &&
    !isNote(line) &&
    canBeWidened(line) &&
    line.workloads?.server === undefined &&
    line.lookups === undefined
  if (
    !isOfService ||
    server === undefined ||
    other !== undefined ||
    workload === undefined ||
    namespaceOfEnd(server) !== workload.namespace
  )
    return []
  const form = { clients, servers: [wordOfWorkload(context.workloads, workload)], via: printLabelsOf(server) }
  return [undefined, line.direction].map((only) => ({ ...form, only }))
}

/** Returns the words for one side, with a workload's name or a keyword in place of the ends that it stands for. */
function namedWordsOf(context: LineContext, line: AccessLine, side: LineSide): readonly EndWord[] {
  const ends = side === 'client' ? line.clients : line.servers
  const texts = new Set(ends.map((end) => printAccessEnd(end)))
  const [kind, name] = line.workloads?.[side]?.split('/') ?? []
  const title = name === undefined ? titleOfSide(line, side) : `${namespaceOfEnd(ends[0] ?? everyone)}/${name}`
  const workloads = (context.workloads.get(title) ?? []).filter((one) => (kind ?? one.kind) === one.kind)
  const keywords = ends.some((end) => end.kind !== 'pods') ? keywordWords : []
  for (const word of [...workloads.map((one) => wordOfWorkload(context.workloads, one)), ...keywords]) {
    const own = new Set(
      resolveWord(context, word, side, line.verb).flatMap((one) => one.ends.map((end) => printAccessEnd(end))),
    )
    if (own.size > 0 && [...own].every((text) => texts.has(text)))
      return [word, ...wordsOfEnds(ends.filter((end) => !own.has(printAccessEnd(end))))]
  }
  return wordsOfEnds(ends)
}

const keywordWords = (['internet', 'nodes', 'api-server'] as const).map((kind) => wordOfPattern({ kind }))

function wordsOfEnds(ends: readonly AccessEnd[]): readonly EndWord[] {
  return distinctEnds(ends)
    .flatMap((end) => wordOfEnd(end) ?? [])
    .sort((a, b) => compareText(a.text, b.text))
}

/** Yields the row with a field for each fact that would be derived wrongly: first without a stored id, and then with it. */
function* withDifferences(context: LineContext, row: Row, line: AccessLine): Generator<Row> {
  const adding = (base: Row, fields: Parameters<typeof fieldsOf>[0]): Row => ({
    ...base,
    fields: new Map([...base.fields, ...fieldsOf(fields)]),
  })
  const derivedOf = (own: Row): AccessLine | undefined =>
    undefinedOnError(() =>
      linesOfRow(context, own, '').find(
        ({ direction = line.direction }) => direction === (line.direction ?? direction),
      ),
    )
  const withFacts = (base: Row): Row => adding(base, differingFieldsOf(derivedOf(base), line))
  const label = titleOfSide(line, line.clients.some(({ kind }) => kind === 'pods') ? 'server' : 'client')
  yield withFacts(row)
  if (line.title !== undefined) yield withFacts(adding(row, { for: label }))
  const { id, waitId = id } = line
  const identified = adding(row, { id: printRowId(row, id), wait: waitId !== id && waitId })
  const titled = [identified, adding(identified, { for: label })].find((one) => derivedOf(one)?.title === line.title)
  const stored = withFacts(titled ?? adding(identified, { for: `=${line.title}` }))
  yield stored
  yield adding(stored, { calls: line.subjects?.join('; ') })
}

function differingFieldsOf(
  derived: AccessLine | undefined,
  line: AccessLine,
): Record<string, string | false | undefined> {
  if (derived === undefined) return {}
  const differing = (textOf: (own: AccessLine) => string | undefined): string | false =>
    textOf(derived) !== textOf(line) && (textOf(line) ?? 'none')
  const groupAt =
    (side: LineSide) =>
    ({ memberOf }: AccessLine): string | undefined =>
      memberOf?.[side] && printAccessEnd(memberOf[side])
  const addressesOf = ({ subjects: [first = '', other] = [] }: AccessLine): string | undefined =>
    (other === undefined && parseConnection(first)?.addresses.join()) || undefined
  return {
    client: differing(({ workloads }) => workloads?.client),
    server: differing(({ workloads }) => workloads?.server),
    client_group: differing(groupAt('client')),
    server_group: differing(groupAt('server')),
    set: line.verb === 'deny' && differing((own) => (deniesSet(own) ? 'yes' : 'no')),
    at: line.subjects?.length === 1 && differing(addressesOf),
  }
}
