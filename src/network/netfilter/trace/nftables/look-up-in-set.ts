/** Looks up a packet in a set or map. An unknown key gives one branch per possible element. */

import { getOrAdd } from '#base/get-or-add'
import { addToGroup } from '#base/group-by'
import type { Element, Expression } from '#network/netfilter/nftables/expression'
import type { MatchResult } from '../condition'
import type { MatchContext } from '../hooks/match-context'
import type { TraceBranch } from '../trace-branch'
import { operandValuesOf } from './operand'
import { matchesPattern, type Pattern, parsePattern, printScalar, type ScalarKind } from './scalar'
import type { SelectorValue } from './selector-value'
import { type BranchTest, type ConditionedBranch, splitBranch } from './split'

export type SetHit = { readonly part: ConditionedBranch; readonly element: Element }

export type SetLookup = {
  readonly hits: readonly SetHit[]
  readonly misses: readonly ConditionedBranch[]
  readonly isAbsent: boolean
}

/** If the key is unknown, the trace splits for at most this many elements. The rest are assumed not to match. */
const maxAsked = 4096

/** Looks up a key in a set or map. `viewOf` builds the match context for each branch of the trace that the lookup creates. */
export function lookUpInSet(
  part: ConditionedBranch,
  key: Expression,
  at: { readonly elements: readonly Element[]; readonly viewOf: (path: TraceBranch) => MatchContext },
): SetLookup {
  const subjects = operandValuesOf(key, at.viewOf(part.path))
  if (subjects.some((subject) => subject.kind === 'absent')) return { hits: [], misses: [part], isAbsent: true }
  const [only] = subjects
  if (subjects.length === 1 && only?.kind === 'chance') return spread(part, only, at.elements)
  const prepared = prepare(at.elements, subjects)
  const hits: SetHit[] = []
  const misses: ConditionedBranch[] = []
  let rest: ConditionedBranch | undefined = part
  for (const entry of candidates(prepared, subjects).slice(0, maxAsked)) {
    if (rest === undefined) break
    const tests = testsOf(entry, subjects, at.viewOf)
    const parted = splitBranch(rest, tests)
    if (parted.holds !== undefined) hits.push({ part: parted.holds, element: entry.element })
    rest = parted.fails.length <= 1 ? parted.fails[0] : undefined
    if (parted.fails.length > 1) misses.push(...parted.fails)
  }
  if (rest !== undefined) misses.push(rest)
  return { hits, misses, isAbsent: false }
}

function testsOf(
  entry: Prepared,
  subjects: readonly SelectorValue[],
  viewOf: (path: TraceBranch) => MatchContext,
): readonly BranchTest[] {
  return subjects.flatMap((subject, index): BranchTest[] => {
    const pattern = entry.patterns[index]
    if (pattern === undefined || subject.kind !== 'open') return []
    return [(path): MatchResult => subject.ask(viewOf(path), pattern)]
  })
}

/** For `numgen random mod 3 vmap { 0 : …, 1-2 : … }`, each element gets a share in proportion to its range. */
function spread(
  part: ConditionedBranch,
  subject: Extract<SelectorValue, { readonly kind: 'chance' }>,
  elements: readonly Element[],
): SetLookup {
  const hits: SetHit[] = []
  let left = subject.modulus
  for (const element of elements) {
    const pattern = parsePattern(element.key, subject.of)
    const count = pattern === undefined ? 0 : numbersIn(pattern, subject)
    if (count === 0) continue
    left -= count
    hits.push({
      part: { ...part, path: { ...part.path, share: (part.path.share * count) / subject.modulus } },
      element,
    })
  }
  const misses =
    left <= 0 ? [] : [{ ...part, path: { ...part.path, share: (part.path.share * left) / subject.modulus } }]
  return { hits, misses, isAbsent: false }
}

function numbersIn(
  pattern: Pattern,
  { offset, modulus }: { readonly offset: number; readonly modulus: number },
): number {
  if (pattern.kind === 'any') return modulus
  const from = pattern.kind === 'range' ? pattern.from : pattern.kind === 'one' ? pattern.value : undefined
  const to = pattern.kind === 'range' ? pattern.to : from
  if (typeof from !== 'number' || typeof to !== 'number') return 0
  return Math.max(0, Math.min(to, offset + modulus - 1) - Math.max(from, offset) + 1)
}

type Prepared = { readonly element: Element; readonly patterns: readonly Pattern[]; readonly order: number }

/** `exact` indexes elements by the known parts of the key. `others` have ranges or wildcards there. */
type Index = { readonly exact: ReadonlyMap<string, readonly Prepared[]>; readonly others: readonly Prepared[] }

type PreparedSet = { readonly entries: readonly Prepared[]; readonly indexes: Map<string, Index> }

const preparedSets = new WeakMap<readonly Element[], Map<string, PreparedSet>>()

function prepare(elements: readonly Element[], subjects: readonly SelectorValue[]): PreparedSet {
  const kinds = subjects.map((subject) => (subject.kind === 'absent' ? undefined : subject.of))
  const signature = kinds.map((kind) => (kind?.kind === 'number' ? kind.type : (kind?.kind ?? ''))).join(' ')
  const bySignature = getOrAdd(preparedSets, elements, () => new Map())
  return getOrAdd(bySignature, signature, () => ({
    entries: elements.flatMap((element, order) => prepareElement(element, kinds, order)),
    indexes: new Map(),
  }))
}

function prepareElement(
  element: Element,
  kinds: readonly (ScalarKind | undefined)[],
  order: number,
): readonly Prepared[] {
  const parts = element.key.kind === 'concat' ? element.key.parts : [element.key]
  if (element.key.kind === 'wildcard') return [{ element, patterns: kinds.map(() => ({ kind: 'any' })), order }]
  const patterns = parts.map((part, index) => {
    const kind = kinds[index]
    return kind === undefined ? undefined : parsePattern(part, kind)
  })
  const whole = patterns.filter((pattern) => pattern !== undefined)
  return whole.length === kinds.length && patterns.length === kinds.length ? [{ element, patterns: whole, order }] : []
}

function candidates(set: PreparedSet, subjects: readonly SelectorValue[]): readonly Prepared[] {
  const isKnown = subjects.map((subject) => subject.kind === 'known')
  const mask = isKnown.map((one) => (one ? '1' : '0')).join('')
  const index = getOrAdd(set.indexes, mask, () => indexBy(set.entries, isKnown))
  const key = subjects.flatMap((subject) => (subject.kind === 'known' ? [printScalar(subject.value)] : [])).join('|')
  const exact = index.exact.get(key) ?? []
  const others = index.others.filter((entry) =>
    subjects.every((subject, at) => isPossible(subject, entry.patterns[at])),
  )
  return others.length === 0
    ? exact
    : [...exact, ...others].sort((a, b) => Number(isCatchAll(a)) - Number(isCatchAll(b)) || a.order - b.order)
}

function isPossible(subject: SelectorValue, pattern: Pattern | undefined): boolean {
  return pattern !== undefined && (subject.kind !== 'known' || matchesPattern(subject.value, pattern))
}

/** A catch-all element, such as `* : drop`, applies only if no other element matches. */
function isCatchAll(entry: Prepared): boolean {
  return entry.patterns.every((pattern) => pattern.kind === 'any')
}

function indexBy(entries: readonly Prepared[], isKnown: readonly boolean[]): Index {
  const exact = new Map<string, Prepared[]>()
  const others: Prepared[] = []
  for (const entry of entries) {
    const values = entry.patterns.filter((_, index) => isKnown[index])
    const isExact = values.every((pattern) => pattern.kind === 'one' && !String(pattern.value).endsWith('*'))
    if (!isExact) {
      others.push(entry)
      continue
    }
    const key = values.map((pattern) => (pattern.kind === 'one' ? printScalar(pattern.value) : '')).join('|')
    addToGroup(exact, key, entry)
  }
  return { exact, others }
}
