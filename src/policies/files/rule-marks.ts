/** Reads the comments above rules, which have the id, the title and the evidence of their decisions. */

import { printRef } from '#base/finding'
import { getOrAdd } from '#base/get-or-add'
import { groupBy } from '#base/group-by'
import { memoize } from '#base/memoize'
import { refOf } from '#objects/model/meta'
import { type AccessPort, accessPort } from '#policies/access/access'
import type { AccessLine } from '#policies/access/access-line'
import { accessOf, type EditablePolicy, type RuleAccess } from '#policies/access/access-of'
import { containsPorts } from '#policies/access/beyond'
import type { PolicyFiles } from './parse-policies'
import { findPolicyPlace, lineOfField, type ParsedFiles } from './policy-files'
import { unwrapComments } from './wrapped-comments'

/** `policies` are some of those in `files`. */
export type CommentedPolicies = {
  readonly files: PolicyFiles
  readonly parsed: ParsedFiles
  readonly policies: readonly EditablePolicy[]
}

/** The access of a rule, with one of the decisions that its comments name. */
export type MarkedAccess = Pick<AccessLine, 'id' | 'title' | 'by' | 'reason' | 'seen'> & { readonly access: RuleAccess }

export function markOf(id: string): string {
  return `[review ${id}]`
}

export function hasMark(comment: string): boolean {
  return /\[review [\da-f]{8}\]/.test(comment)
}

/** Returns the marked access of the policies. With `ids`, it reads only the files that have one of them. */
export function findMarkedAccess(
  { files, parsed, policies }: CommentedPolicies,
  ids?: readonly string[],
): readonly MarkedAccess[] {
  const marks = ids?.map(markOf) ?? ['[review ']
  return policies.flatMap((policy) => {
    const text = files.get(parsed.manifests.get(printRef(refOf(policy.meta)))?.origin.file ?? '') ?? ''
    if (!marks.some((mark) => text.includes(mark))) return []
    return getOrAdd(knownMarks(parsed), policy, () => marksOfPolicy(files, parsed, policy))
  })
}

const knownMarks = memoize((_parsed: ParsedFiles) => new Map<EditablePolicy, readonly MarkedAccess[]>())

function marksOfPolicy(files: PolicyFiles, parsed: ParsedFiles, policy: EditablePolicy): readonly MarkedAccess[] {
  const place = findPolicyPlace(files, parsed, refOf(policy.meta))
  if (place === undefined) return []
  const rows = (files.get(place.file) ?? '').split('\n')
  const commentsAbove = (path: string): readonly string[] => {
    const end = lineOfField(files, place, path) - 1
    let start = end
    while (/^\s*#/.test(rows[start - 1] ?? '')) start--
    return unwrapComments(rows.slice(start, end).join('\n')).split('\n')
  }
  return [...groupBy(accessOf([policy]), ({ peerPath }) => peerPath).values()].flatMap((same) => {
    const [{ rulePath, peerPath }] = same
    const comments = [...new Set([rulePath, peerPath].flatMap(commentsAbove))].flatMap((row) => parseComment(row) ?? [])
    // One rule can have the ports of several connections. A named port, or that of a Service, matches no title.
    return same.flatMap((access) => {
      const atPort = comments.filter(({ port }) => port && containsPorts(access.ports, [port]))
      const elsewhere = comments.filter(({ port }) => !port || !same.some(({ ports }) => containsPorts(ports, [port])))
      const own = atPort.length > 0 ? [...atPort, ...comments.filter(({ port }) => !port)] : elsewhere
      return own.map(({ port: _, ...decision }) => ({ ...decision, access }))
    })
  })
}

type RuleComment = Omit<MarkedAccess, 'access'> & { readonly port: AccessPort | undefined }

function parseComment(row: string): RuleComment | undefined {
  const [, kind, text = '', id, note = ''] =
    /^\s*# (?:(stated|baseline): )?(.*?) ?\[review ([\da-f]{8})\](.*)/.exec(row) ?? []
  if (id === undefined) return undefined
  const [title = ''] = text.split(': ', 1)
  const seen = kind === undefined ? text.slice(title.length + 2) : ''
  const [, number, protocol = 'TCP'] = /:(\d+)(?:\/(\w+))?$/.exec(title) ?? []
  const ofConnection = note.startsWith(` ${bulkNote}`) ? 'bulk' : 'adopted'
  return {
    id,
    title,
    seen: seen || undefined,
    by: kind === undefined ? ofConnection : kind === 'stated' ? 'pattern' : 'baseline',
    reason: / reason: (.+)/.exec(note)?.[1],
    port: number === undefined || kind === 'stated' ? undefined : accessPort(protocol, Number(number)),
  }
}

/** Returns the id and the evidence of each comment in a file. It does not parse the YAML. */
export function evidenceInText(text: string): readonly (readonly [id: string, seen: string | undefined])[] {
  return unwrapComments(text)
    .split(/\r?\n/)
    .flatMap((row) => (hasMark(row) ? (parseComment(row) ?? []) : []))
    .map(({ id, seen }) => [id, seen])
}

/** Follows the id in the comment of a rule that `--allow usual` or `--allow all` wrote. */
export const bulkNote = 'taken in bulk'

const bulkComment = new RegExp(
  String.raw` connections? from (\d{4}-\d\d-\d\d) to \S+ \[review (\w{8})\] ${bulkNote}`,
  'g',
)

/** Returns the first recorded day of each undeclared connection that was taken in bulk, by its id. */
export const firstDaysOfBulkRules = memoize(
  (files: PolicyFiles): ReadonlyMap<string | undefined, string | undefined> => {
    const comments = [...files.values()].flatMap((text) => [...unwrapComments(text).matchAll(bulkComment)])
    return new Map(comments.map(([, day, id]) => [id, day]))
  },
)

const commentOfRecordedRule = /\d connections? (?:on|from) \d{4}-\d\d-\d\d/

/** Whether the comment of some rule has recorded connections. Undefined if no rule has a comment of Portolan. */
export function hasRecordedRule(texts: readonly string[]): boolean | undefined {
  return texts.some((text) => text.includes('[review '))
    ? texts.some((text) => commentOfRecordedRule.test(unwrapComments(text)))
    : undefined
}
