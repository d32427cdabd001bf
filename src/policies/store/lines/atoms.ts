/** Compares lines by their smallest parts, whichever way those are joined. */

import { memoize } from '#base/memoize'
import { escapeControlCharacters } from '#base/text'
import type { AccessEnd } from '#policies/access/access'
import { accessIn, directions } from '#policies/access/access'
import type { AccessLine } from '#policies/access/access-line'
import { accessSides, isNote, keyOfFacts } from '#policies/access/access-line'
import { printAccess } from '#policies/access/access-text'
import { namespaceOfPermit } from '#policies/store/permits'
import { wordOfEnd } from './end-word'
import type { LineContext } from './resolve-word'
import { isPrintablePort, isWorkloadField } from './row'

/** Returns a key for each rule of the lines, and for each connection of those without rules. */
export function atomsOf(
  lines: readonly AccessLine[],
  { namespaces }: Pick<LineContext, 'namespaces'>,
): readonly string[] {
  return lines.flatMap((line) => {
    const facts = keyOfFacts(line)
    const parts = accessIn(line).flatMap((access) => access.ports.map((port) => ({ ...access, ports: [port] })))
    if (isNote(line)) return parts.map((part) => `${facts} ${line.direction} ${printAccess(part)}`)
    return directions
      .filter((direction) => (line.direction ?? direction) === direction)
      .flatMap((direction) =>
        parts.flatMap((part) =>
          namespaces.has(namespaceOfPermit({ ...part, direction }) ?? '')
            ? `${facts} ${direction} ${printAccess(part)}`
            : [],
        ),
      )
  })
}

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
