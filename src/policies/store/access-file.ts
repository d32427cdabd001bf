/**
 * The text of `portolan-access.txt`. After `format 2`, a line is `namespace NAME`, or
 * `allow|wait|deny ID CLIENTS -> SERVERS on PORTS | KEY=VALUE ...`. The order and the repetition of lines have no meaning.
 */

import { groupBy } from '#base/group-by'
import { memoize } from '#base/memoize'
import { compareText, escapeControlCharacters } from '#base/text'
import { badRequest } from '#diagnosis/context/query-error'
import type { Direction } from '#network/policy/rules/policy-rule'
import type { AccessEnd, AccessSet } from '#policies/access/access'
import type { LineFacts, LineSide } from '#policies/access/access-line'
import { type AccessLine, accessVerbs, decisionWays, type StoredAccess } from '#policies/access/access-line'
import {
  parseAccessEnds,
  parseAccessSet,
  printAccessEnd,
  printAccessEnds,
  printAccessSet,
  printablePartOf,
} from '#policies/access/access-text'
import { maxLineLength, printQuotedField, readFields } from './line-fields'

const format = 2

const header = [
  '# The access that was decided in portolan policy review, which compiles its policies from this file. Commit both.',
  '# After a merge conflict, keep the lines of both sides.',
  `format ${format}`,
]

/** Parses the file, and throws for a line that it cannot read. `path` names the file in errors. */
export function parseAccessFile(text: string, path: string): StoredAccess {
  if (text.includes('\0')) throw badRequest(`${path} is not UTF-8 text; save it as UTF-8`)
  const rows = text
    .split(/\r\n?|\n/)
    .map((row, index) => ({ row: row.trim(), place: `${path}:${index + 1}` }))
    .filter(({ row }) => row !== '' && !row.startsWith('#'))
  const versions = rows.flatMap(({ row }) => formatLine.exec(row)?.[1] ?? []).map(Number)
  const newer = versions.find((version) => version > format)
  if (newer !== undefined)
    throw badRequest(`${path} has format ${newer}, and this release reads format ${format}; upgrade Portolan`)
  if (rows.length > 0 && versions.length === 0)
    throw badRequest(`${path} lacks the line "format ${format}"; restore the file from version control`)
  // A merge can keep the first line of both formats.
  const isOlder = versions.some((version) => version < format)
  const [namespaces, olderNamespaces] = [new Set<string>(), new Set<string>()]
  const lines: AccessLine[] = []
  let combinations = 0
  for (const { row, place } of rows) {
    if (/^(?:<{7}|={7}|>{7}|\|{7})/.test(row))
      throw badRequest(
        `${place}: the file has a merge conflict; keep the lines of both sides, except those that a side has deleted, and delete the markers`,
      )
    const [, namespace, ofFormat] = /^namespace\s+(\S+)(\s+format\s+1)?$/.exec(row) ?? []
    if (namespace !== undefined) {
      namespaces.add(namespace)
      if (isOlder || ofFormat !== undefined) olderNamespaces.add(namespace)
    } else if (!formatLine.test(row)) {
      const line = parseAccessLine(row, place)
      combinations += line.clients.length * line.servers.length * line.ports.length
      if (combinations > maxCombinations)
        throw badRequest(
          `${place}: with this line, the file has more than ${maxCombinations} combinations of a client, a server and a port; restore it from version control`,
        )
      lines.push(line)
    }
  }
  return { namespaces: [...namespaces], olderNamespaces: [...olderNamespaces], lines }
}

/** A line stands for each of its clients with each of its servers and ports, so a short file could exhaust the memory. */
const maxCombinations = 500_000

const formatLine = /^format\s+(\d+)$/

const fieldKeys = [
  'for',
  'by',
  'date',
  'only',
  'wait',
  'owner',
  'answered',
  'groups',
  'labels',
  'reason',
  'seen',
  'client',
  'server',
  'client_group',
  'server_group',
  'scope',
  'lookups',
  'in',
  'rule',
  'member',
]

function parseAccessLine(row: string, place: string): AccessLine {
  const [, word, id, text = '', rest = ''] = /^(\w+)\s+([\da-f]{8})\s([^|]+)\|(.*)$/s.exec(row) ?? []
  const verb = accessVerbs.find((one) => one === word)
  const access = parseAccessSet(text)
  const fields = row.length > maxLineLength ? undefined : readFields(rest, fieldKeys)
  const by = decisionWays.find((one) => one === fields?.get('by'))
  const advice = 'restore the line from version control, or upgrade Portolan if a newer release wrote it'
  if (verb === undefined || id === undefined || access === undefined || fields === undefined || by === undefined)
    throw badRequest(`${place}: expected "allow ID CLIENTS -> SERVERS on PORTS | by=id"; ${advice}`)
  const [date, only, scope] = [fields.get('date'), fields.get('only'), fields.get('scope')]
  if (date !== undefined && !/^\d{4}-\d\d-\d\d$/.test(date))
    throw badRequest(`${place}: expected a date such as 2026-12-01; ${advice}`)
  if (only !== undefined && only !== 'ingress' && only !== 'egress')
    throw badRequest(`${place}: expected only=ingress or only=egress; ${advice}`)
  if ((fields.get('rule') ?? 'none') !== 'none') throw badRequest(`${place}: expected rule=none; ${advice}`)
  if (scope !== undefined && scope !== 'member' && scope !== 'group')
    throw badRequest(`${place}: expected scope=member or scope=group; ${advice}`)
  const groupsAt = (key: string): readonly AccessEnd[] => {
    const groups = fields.has(key) ? parseAccessEnds(fields.get(key) ?? '') : []
    if (groups?.every(({ kind }) => kind === 'pods')) return groups
    throw badRequest(`${place}: expected ${key}="NAMESPACE/LABELS"; ${advice}`)
  }
  const workloadAt = (key: LineSide): string | undefined => {
    const workload = fields.get(key)
    // It becomes the name of a file.
    if (workload === undefined || /^\w+\/[^\s/\\]+$/.test(workload)) return workload
    throw badRequest(`${place}: expected ${key}=KIND/NAME; ${advice}`)
  }
  return {
    ...access,
    verb,
    id,
    by,
    date,
    direction: only,
    hasNoRule: fields.has('rule'),
    title: fields.get('for'),
    seen: fields.get('seen'),
    workloads: { client: workloadAt('client'), server: workloadAt('server') },
    memberOf: { client: groupsAt('client_group')[0], server: groupsAt('server_group')[0] },
    scope,
    lacksMember: fields.get('member') === 'unknown',
    lookups: fields.get('lookups')?.split(','),
    host: fields.get('in'),
    waitId: fields.get('wait'),
    owner: fields.get('owner'),
    answeredBy: fields.get('answered'),
    groups: groupsAt('groups'),
    hasSharedLabels: fields.get('labels') === 'shared',
    reason: fields.get('reason'),
  }
}

/**
 * Prints the file with one paragraph for each client, or for each server of a client outside the cluster.
 * Two branches then change the same place only if they also edit the same workload's policy.
 */
export function printAccessFile({ namespaces, olderNamespaces = [], lines }: StoredAccess, newline = '\n'): string {
  const rows = [
    ...namespaces.map((name) => ({
      paragraph: `${name}/`,
      text: `namespace ${name}${olderNamespaces.includes(name) ? ' format 1' : ''}`,
    })),
    ...lines
      .flatMap((line) => printablePartOf(line) ?? [])
      .map((line) => ({ paragraph: paragraphOf(line), text: printAccessLine(line) })),
  ]
  const paragraphs = [...groupBy(rows, ({ paragraph }) => paragraph)]
    .sort(([first], [second]) => compareText(first, second))
    .map(([, own]) => [...new Set(own.map(({ text }) => text))].sort())
  return [header, ...paragraphs].map((own) => own.join(newline) + newline).join(newline)
}

function paragraphOf({ clients, servers }: AccessSet): string {
  const ends = clients.some(({ kind }) => kind === 'pods') ? clients : servers
  return ends.map((end) => printAccessEnd(end)).sort()[0] ?? ''
}

function printAccessLine(line: AccessLine): string {
  const fields = printFields(line, line.direction)
  return escapeControlCharacters(`${line.verb} ${line.id} ${printAccessSet(line)} | ${fields}`)
}

/** Returns a text that is equal for the lines that differ only in their access. */
export const printLineFacts = memoize((facts: LineFacts): string => `${facts.verb} ${facts.id} ${printFields(facts)}`)

function printFields(facts: LineFacts, direction?: Direction): string {
  const { id, title, by, date, waitId, owner, groups = [], memberOf = {}, workloads = {}, lookups, reason } = facts

  const fields = [
    title && printQuotedField('for', title),
    `by=${by}`,
    date && `date=${date}`,
    direction && `only=${direction}`,
    facts.hasNoRule && 'rule=none',
    waitId && waitId !== id && `wait=${waitId}`,
    owner && printQuotedField('owner', owner),
    facts.answeredBy && printQuotedField('answered', facts.answeredBy),
    groups.length > 0 && printQuotedField('groups', printAccessEnds(groups)),
    memberOf.client && printQuotedField('client_group', printAccessEnd(memberOf.client)),
    memberOf.server && printQuotedField('server_group', printAccessEnd(memberOf.server)),
    facts.scope && `scope=${facts.scope}`,
    facts.lacksMember && 'member=unknown',
    facts.hasSharedLabels && 'labels=shared',
    lookups && printQuotedField('lookups', lookups.join()),
    reason && printQuotedField('reason', reason),
    workloads.client && `client=${workloads.client}`,
    workloads.server && `server=${workloads.server}`,
    facts.host && `in=${facts.host}`,
    facts.seen && printQuotedField('seen', facts.seen),
  ]
  return fields.filter(Boolean).join(' ')
}
