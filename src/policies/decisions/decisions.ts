/** The decisions that no rule can record. They are in a text file, because kubectl and Argo CD apply every YAML file. */
import { escapeControlCharacters } from '#base/text'
import { badRequest } from '#diagnosis/context/query-error'
import { type Instant, parseInstant, printInstant } from '#flows/instant'
import type { Direction } from '#network/policy/rules/policy-rule'

export const decisionsFile = 'portolan-decisions.txt'

/** `retire` hides a connection whose rule was removed, until it is recorded after `time`. */
export type Decision = { readonly verb: 'deny' | 'accept' | 'retire'; readonly id: string; readonly time?: Instant }

/** A denied connection, by the titles of its ends. `addresses` are those that the server's name had. */
export type Denial = {
  readonly id: string
  readonly source: string
  readonly target: string
  readonly port: number
  readonly protocol: string
  readonly addresses: readonly string[]
}

type StoredDecision = Decision & { readonly line: number; readonly title: string }

export type Decisions = {
  readonly byId: ReadonlyMap<string, StoredDecision>
  readonly denials: readonly Denial[]
  /** Empty if the namespace closes both directions. */
  readonly directions: readonly Direction[]
}

const header = '# The decisions of portolan policy review. Delete a line to review its item again.\n'

/** `place` names the file in errors. */
export function parseDecisions(text: string, namespace: string, place: string): Decisions {
  if (text.includes('\0')) throw badRequest(`${place} is not UTF-8 text; save it as UTF-8`)
  const byId = new Map<string, StoredDecision>()
  const directions: Direction[] = []
  const denials: Denial[] = []
  for (const [index, row] of text.split(/\r\n?|\n/).entries()) {
    const [verb = '', id = '', third = ''] = row.trim().split(/\s+/)
    const line = index + 1
    if (verb === '' || verb.startsWith('#')) continue
    if (verb === 'direction' && (third === 'ingress' || third === 'egress')) {
      if (id === namespace) directions.push(third)
      continue
    }
    const time = verb === 'retire' ? parseInstant(third) : 0
    if ((verb !== 'deny' && verb !== 'accept' && verb !== 'retire') || !/^[0-9a-f]{8}$/.test(id) || time === undefined)
      throw badRequest(
        `${place}:${line}: expected "deny ID", "accept ID", "retire ID TIME" or "direction NAMESPACE ingress|egress"`,
      )
    const earlier = byId.get(id)
    if (earlier !== undefined && verb === 'retire' && earlier.verb !== verb) continue
    if (earlier !== undefined && earlier.verb !== verb && earlier.verb !== 'retire')
      throw badRequest(
        `${place}:${line}: "${verb} ${id}" conflicts with "${earlier.verb} ${id}" in line ${earlier.line}; delete one of them`,
      )
    byId.set(id, { verb, id, time, line, title: row.trim().replace(/^\S+\s+\S+\s*/, '') })
    const [, source, target, port, protocol = 'TCP', addresses] = denialLine.exec(row.trim()) ?? []
    if (source !== undefined && target !== undefined)
      denials.push({ id, source, target, port: Number(port), protocol, addresses: addresses?.split(' ') ?? [] })
  }
  return { byId, denials, directions }
}

const denialLine = /^deny\s+\w+\s+([^→]+) → ([^→]+?):(\d+)(?:\/(\w+))?(?: \(at ([^()]+)\))?$/

export function printDecision({ verb, id, time }: Decision, title: string): string {
  return escapeControlCharacters([verb, id, ...(time === undefined ? [] : [printInstant(time)]), title].join(' '))
}

export function appendDecisions(text: string | undefined, lines: readonly string[]): string {
  const old = text ?? header
  const newline = old.includes('\r\n') ? '\r\n' : '\n'
  return [old === '' || old.endsWith('\n') ? old : old + newline, ...lines.map((line) => line + newline)].join('')
}
