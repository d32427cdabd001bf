/** Parses a line of the formats 1 and 2: `allow|wait|deny ID CLIENTS -> SERVERS on PORTS | KEY=VALUE ...`. */

import { badRequest } from '#diagnosis/context/query-error'
import type { AccessEnd } from '#policies/access/access'
import type { AccessLine, LineSide } from '#policies/access/access-line'
import { accessVerbs, decisionWays } from '#policies/access/access-line'
import { parseAccessEnds, parseAccessSet } from '#policies/access/access-text'
import { maxLineLength, readFields } from '#policies/store/line-fields'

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

export function parseOlderLine(row: string, place: string): AccessLine {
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
    place,
  }
}
