/** Limits a decision to what a line can say. A flow can have any string as a name or a protocol. */

import { memoize } from '#base/memoize'
import { escapeControlCharacters } from '#base/text'
import type { AccessEnd } from '#policies/access/access'
import type { AccessLine } from '#policies/access/access-line'
import { accessSides, isNote } from '#policies/access/access-line'
import { wordOfEnd } from './end-word'
import { isPrintablePort, isWorkloadField } from './row'

/** Returns the line as it would be read again, or undefined if no line can have its access. */
export function printableLineOf(line: AccessLine): AccessLine | undefined {
  const [clients, servers] = [line.clients.filter(hasWord), line.servers.filter(hasWord)]
  const ports = line.ports.filter(isPrintablePort)
  if ([clients, servers, ports].some(({ length }) => length === 0)) return undefined
  const escaped = (text: string | undefined): string | undefined => (text ? escapeControlCharacters(text) : undefined)
  const texts = {
    title: escaped(line.title),
    reason: escaped(line.reason),
    owner: escaped(line.owner),
    answeredBy: escaped(line.answeredBy),
  }
  const subjects =
    line.verb === 'allow' && line.by !== 'baseline' ? undefined : line.subjects?.map(escapeControlCharacters)
  const [client, server] = accessSides
    .map((side) => line.workloads?.[side])
    .map((name) => (name !== undefined && isWorkloadField(name) ? name : undefined))
  const workloads = line.workloads && { client, server }
  const printable = { ...line, ...texts, clients, servers, ports, subjects, workloads, groups: undefined }
  if (line.verb === 'deny') {
    const { id, title, by, date, reason, memberOf, hasSharedLabels } = printable
    return {
      verb: 'deny',
      id,
      title,
      by: by === 'pattern' ? by : 'id',
      date,
      reason,
      memberOf,
      hasSharedLabels,
      subjects,
      clients,
      servers,
      ports,
    }
  }
  const ofVerb = line.verb === 'wait' ? { ...printable, by: 'id' as const } : printable
  const facts = ofVerb.by === 'answer' ? { ...ofVerb, hasSharedLabels: false } : ofVerb
  if (!isNote(line)) return facts
  return {
    ...facts,
    workloads: undefined,
    memberOf: undefined,
    direction: facts.by === 'accepted' ? line.direction : undefined,
  }
}

const hasWord = memoize((end: AccessEnd): boolean => wordOfEnd(end) !== undefined)
