/** Gives a row the fields that say who has decided it, and under which name the review lists it. */

import { parseIp } from '#base/ip'
import { classifyAddress } from '#flows/address'
import { deniesSet, type LineFacts } from '#policies/access/access-line'
import { withRowFields } from '#policies/store/change-rows'
import { titleOfDecision } from '#policies/store/decisions'
import { parseConnection } from '#policies/store/parse-subject'
import { titleOfSide } from '#policies/store/titled-ends'
import { type EndWord, isPodsWord } from './end-word'
import { linesOfRow } from './expand-row'
import type { LineContext } from './resolve-word'
import { isDerivedRow, printRowId, type Row } from './row'

/** A row with one decision. `line` has the facts of that decision. */
export type DecidedRow = { readonly row: Row; readonly line: LineFacts }

/** The words of the row stay, and so do the fields that change its rules, such as `only` and `via`. */
export function decidedRow(context: LineContext, row: Row, line: LineFacts): DecidedRow {
  const { verb, by, id, waitId = id, subjects } = line
  const decided = withRowFields(
    { ...row, verb },
    {
      by: verb === 'allow' ? by : isDerivedRow(row) ? row.fields.get('by') : undefined,
      date: line.date,
      reason: line.reason || undefined,
      owner: line.owner || undefined,
      answered: line.answeredBy || undefined,
      scope: line.scope,
      labels: line.hasSharedLabels && by !== 'answer' ? 'shared' : undefined,
      answer: verb === 'wait' && subjects === undefined ? 'elsewhere' : undefined,
      wait: waitId === id ? undefined : waitId,
      calls: callsOf(line),
      ...{ for: undefined, id: undefined, set: undefined, at: undefined },
    },
  )
  const named = withName(context, decided, line)
  return { row: verb === 'allow' ? named : withSubject(context, named, line), line }
}

/** Most rows need no name, because the id and the title of a connection follow from its words. */
function withName(context: LineContext, row: Row, line: LineFacts): Row {
  const { id, title } = line
  const label = title === undefined ? 'none' : titleOfSide(line, row.clients.some(isPodsWord) ? 'server' : 'client')
  const isNamed = (candidate: Row): boolean =>
    linesOfRow(context, candidate, '').every(
      (own) => own.id === id && own.title === title && deniesSet(own) === deniesSet(line),
    )
  const labeled = (plain: Row): Row | undefined =>
    isNamed(plain) ? plain : [withRowFields(plain, { for: label })].find(isNamed)
  const needsId = row.fields.has('wait') || row.fields.has('calls') || needsIdOfDenial(row, line)
  const unstamped = needsId ? undefined : (labeled(row) ?? [withRowFields(row, { for: title })].find(isNamed))
  if (unstamped !== undefined) return unstamped
  const stamped = withRowFields(row, { id: printRowId(row, id) })
  return labeled(stamped) ?? withRowFields(stamped, { for: title === undefined ? label : `=${title}` })
}

/** Earlier releases gave a denial no date. Without its id, the check would apply it to the pod that has its address today. */
export function needsIdOfDenial({ clients, servers }: Row, { verb, date }: LineFacts): boolean {
  const isPrivateAddress = ({ text }: EndWord): boolean =>
    parseIp(text) !== undefined && classifyAddress(text) === 'private'
  return verb === 'deny' && date === undefined && [...clients, ...servers].some(isPrivateAddress)
}

/** A denial or a wait is still tested after its flows are gone, so it keeps the addresses of its name. */
function withSubject(context: LineContext, row: Row, line: LineFacts): Row {
  const [own] = linesOfRow(context, row, '')
  if (own === undefined) return row
  const addressesOf = ({ subjects: [first = ''] = [] }: LineFacts): string =>
    parseConnection(first)?.addresses.join() || 'none'
  return withRowFields(row, {
    set: deniesSet(own) === deniesSet(line) ? undefined : deniesSet(line) ? 'yes' : 'no',
    at: line.subjects?.length === 1 && addressesOf(own) !== addressesOf(line) ? addressesOf(line) : undefined,
  })
}

/** Returns the connections of a wait, unless it has only that of its title. */
export function callsOf({ verb, title, subjects = [] }: LineFacts): string | undefined {
  const [first, other] = subjects
  if (verb !== 'wait' || first === undefined) return undefined
  const isOfTitle = other === undefined && titleOfDecision({ subject: parseConnection(first) ?? first }) === title
  return isOfTitle ? undefined : subjects.join('; ')
}
