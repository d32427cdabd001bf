/** One client or server of a line, as it is written: an end of a pattern, or one of the forms that only a rule can have. */

import { cacheRecent } from '#base/cache-recent'
import { undefinedOnError } from '#base/failure'
import { isGlob } from '#base/glob'
import type { SelectorExpression } from '#objects/model/selector'
import type { AccessEnd } from '#policies/access/access'
import type { LineSide } from '#policies/access/access-line'
import { parseAccessEnds, printAccessEnd } from '#policies/access/access-text'
import { parsePatternEnd } from '#policies/patterns/parse-pattern'
import type { PatternEnd } from '#policies/patterns/pattern'
import { isPods, printEnd } from '#policies/patterns/pattern'
import { areValidLabels } from '#policies/record/select-pods'
import { endOfLabeledPods } from '#policies/store/labeled-ends'

export type EndWord = {
  readonly text: string
  /** Unset for a form that no pattern has. */
  readonly pattern: PatternEnd | undefined
  /** Unset if it depends on other lines, as a workload does. */
  readonly end: AccessEnd | undefined
}

/** Throws for a mistake. `place` names the line. */
export function parseEndWord(text: string, side: LineSide, place: string): EndWord {
  return knownWords(text) ?? wordOfPattern(parsePatternEnd(text, side, `${place}:`))
}

/** A workload is at an end of many lines. */
const knownWords = cacheRecent(10_000, (text: string): EndWord | undefined => {
  const pattern = text === 'everyone' ? undefined : undefinedOnError(() => parsePatternEnd(text, 'server', ''))
  if (pattern !== undefined) return wordOfPattern(pattern)
  const end = parseRuleEnd(text)
  return end && { text, pattern: undefined, end }
})

export function wordOfPattern(pattern: PatternEnd): EndWord {
  return { text: printEnd(pattern), pattern, end: accessEndOf(pattern) }
}

function accessEndOf(end: PatternEnd): AccessEnd | undefined {
  if (end.kind === 'name') return end
  if (end.kind === 'range') return { kind: 'range', cidr: end.prefix, except: [] }
  return end.kind === 'labels' && (end.namespace === '*' || !isGlob(end.namespace)) ? endOfLabeledPods(end) : undefined
}

function parseRuleEnd(text: string): AccessEnd | undefined {
  const [, kind, name] = /^(name|entity|other)=([\w*.-]+)$/.exec(text) ?? []
  if (kind !== undefined) return parseAccessEnds(`${kind}:${name}`)?.[0]
  const isBlock = /^\[?[\da-f.:/]+(?:,![\da-f.:/]+)+\]?$/.test(text)
  if (isBlock) return parseAccessEnds(text.replaceAll(/[[\]]/g, ''))?.[0]
  return text === 'everyone' || /[!+{]/.test(text) ? parseValidSelectors(text) : undefined
}

function parseValidSelectors(text: string): AccessEnd | undefined {
  const [end] = parseAccessEnds(text) ?? []
  if (end?.kind !== 'pods') return end
  const isValid = ({ key, values }: SelectorExpression): boolean =>
    ['', ...values].every((value) => areValidLabels({ [key]: value }))
  return [end.namespaces, end.pods].every(({ matchExpressions }) => matchExpressions.every(isValid)) ? end : undefined
}

/** Returns undefined for an end that no line can have, such as a name with a space. A flow can have any string as a name. */
export function wordOfEnd(end: AccessEnd): EndWord | undefined {
  if (end.kind === 'internet') return wordOfPattern(end)
  const stored = printAccessEnd(end)
  const isSame = (word: EndWord | undefined): boolean => word?.end !== undefined && printAccessEnd(word.end) === stored
  return textsOfEnd(end, stored).map(knownWords).find(isSame)
}

function textsOfEnd(end: AccessEnd, stored: string): readonly string[] {
  if (end.kind === 'range') return [end.cidr.ip.family === 'ipv6' ? `[${stored}]` : stored]
  if (end.kind === 'pods' || end.kind === 'everyone') return [stored]
  return [...(end.kind === 'name' ? [end.name] : []), stored.replace(':', '=')]
}

export function isPodsWord({ pattern, end }: EndWord): boolean {
  return end?.kind === 'pods' || (pattern !== undefined && isPods(pattern))
}
