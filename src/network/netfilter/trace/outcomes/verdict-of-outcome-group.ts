/** Computes the verdict of a group of outcomes, with its reasons, targets and SNAT. */
import { addToGroup } from '#base/group-by'
import { containsPrefix, hostPrefix } from '#base/prefix'
import { pluralize } from '#base/text'
import type { Masquerade, Reason, TraceTarget, Verdict } from '#objects/model/trace'
import type { AssumedCondition } from '../condition'
import { commentOf, type HopRule, matchesOnDestination, textOfRule } from '../hooks/hop-rule'
import { impliedConditionValue, printConditions } from '../print/print-conditions'
import type { HopLog } from '../trace-branch'
import { roundShare } from './flatten-hops'
import { backendOfLeaf, type OutcomeLeaf } from './group-outcomes'

/** `untouched` describes the destination if no rule matched the packet. */
export type VerdictNotes = { readonly untouched: () => string | undefined }

export type GroupVerdict = { readonly verdict: Verdict; readonly targets: readonly TraceTarget[] }

/** If only some connections fail, the verdict is the worst outcome. */
export function verdictOfOutcomeGroup(leaves: readonly OutcomeLeaf[], notes: VerdictNotes): GroupVerdict {
  const targets = sumTargets(leaves)
  const of = (kind: OutcomeLeaf['outcome']['kind']): readonly OutcomeLeaf[] =>
    leaves.filter((leaf) => leaf.outcome.kind === kind)
  const unknown = of('unknown')
  const stopped = [...of('rejected'), ...of('dropped')]
  const total = leaves.reduce((sum, leaf) => sum + leaf.share, 0)
  if (unknown.length > 0) return { verdict: { kind: 'unknown', because: reasons(unknown, total) }, targets }
  if (stopped.length > 0) {
    const kind = of('dropped').length > 0 ? 'dropped' : 'rejected'
    return { verdict: { kind, because: reasons(stopped, total) }, targets }
  }
  return { verdict: { kind: 'allowed', because: allowedReasons(leaves, targets, notes) }, targets }
}

function sumTargets(leaves: readonly OutcomeLeaf[]): readonly TraceTarget[] {
  const shares = new Map<string, number>()
  for (const leaf of leaves) {
    const target = backendOfLeaf(leaf)
    if (target !== undefined) shares.set(target, (shares.get(target) ?? 0) + leaf.share)
  }
  return [...shares].map(([address, share]) => ({ address, share: roundShare(share) }))
}

function reasons(leaves: readonly OutcomeLeaf[], total: number): [Reason, ...Reason[]] {
  const byKey = new Map<string, { readonly leaf: OutcomeLeaf; share: number }>()
  for (const leaf of leaves) {
    const end = leaf.outcome.path.end
    const place = end?.place
    const key = `${place?.hook} ${place?.table} ${place?.chain} ${place?.rule?.line} ${end?.kind === 'unknown' ? end.why : ''}`
    const entry = byKey.get(key)
    if (entry === undefined) byKey.set(key, { leaf, share: leaf.share })
    else entry.share += leaf.share
  }
  const list = [...byKey.values()].map(({ leaf, share }) => ({
    ...stopReason(leaf, total > 0 ? share / total : 1),
    ...placeOf(leaf),
  }))
  const [first, ...rest] = list
  return first === undefined ? [{ code: 'trace.no-path', sentence: 'no packet takes this path' }] : [first, ...rest]
}

function placeOf({ outcome }: OutcomeLeaf): Pick<Reason, 'at'> {
  const { table, chain } = outcome.path.end?.place ?? {}
  return table === undefined || chain === undefined ? {} : { at: { table, chain } }
}

function stopReason(leaf: OutcomeLeaf, share: number): Reason {
  const end = leaf.outcome.path.end
  const place = end?.place
  const where = `table ${place?.table}, chain ${place?.chain}`
  const part = share > 1 - 1e-9 ? '' : `${roundShare(share * 100)} % of connections: `
  if (end?.kind === 'unknown')
    return withRule('trace.unknown', `${part}${end.why} (${where})`, place?.rule, place?.table)
  if (place?.kind === 'note') return { code: 'trace.dropped-by-routing', sentence: `${part}${place.because}` }
  if (place?.rule === undefined)
    return { code: 'trace.dropped-by-policy', sentence: `${part}the policy of ${where} is DROP` }
  const comment = leaf.outcome.path.refusedBy ?? commentOf(place.rule)
  const did = leaf.outcome.kind === 'rejected' ? 'rejected' : 'dropped'
  const says = comment === undefined ? '' : `: ${comment}`
  return withRule(`trace.${did}-by-rule`, `${part}${did} in ${where}${says}`, place.rule, place.table)
}

function withRule(code: string, sentence: string, rule: HopRule | undefined, table?: string): Reason {
  const text = rule === undefined ? undefined : textOfRule(rule, table)
  return {
    code,
    sentence,
    ...(text === undefined ? {} : { rule: text }),
    ...(rule?.line === undefined ? {} : { line: rule.line }),
  }
}

function allowedReasons(
  leaves: readonly OutcomeLeaf[],
  targets: readonly TraceTarget[],
  notes: VerdictNotes,
): [Reason, ...Reason[]] {
  if (targets.length > 0) {
    const rule = firstServiceRule(leaves[0]?.outcome.path.log)
    const comment = rule === undefined ? undefined : commentOf(rule)
    const by = comment === undefined ? '' : ` for "${comment}"`
    const sentence = `sent to ${pluralize(targets.length, 'target')}${by}; nothing later stops it`
    const sent = withRule('trace.translated', sentence, rule)
    const rest = untranslatedShare(leaves)
    if (rest === 0) return [sent]
    const part = `${roundShare(rest * 100)} % of connections match no DNAT rule: they leave untranslated`
    return [sent, { code: 'trace.partly-untranslated', sentence: part }]
  }
  const isLocal = leaves.some((leaf) => leaf.outcome.delivered === 'local')
  const first: Reason = isLocal
    ? { code: 'trace.delivered', sentence: 'delivered to this node: a process must listen there' }
    : { code: 'trace.routed', sentence: routedSentence(leaves) }
  const sentence = notes.untouched()
  if (sentence === undefined) return [first]
  const unanswered = isLocal ? first : { ...first, sentence: `no reply comes: ${first.sentence}` }
  return [unanswered, { code: 'trace.no-service-rule', sentence }]
}

function routedSentence(leaves: readonly OutcomeLeaf[]): string {
  const sources = leaves.flatMap(({ outcome: { path } }) =>
    path.sourceNat === undefined ? [] : (path.sourceNat.to ?? 'an address of the node'),
  )
  if (sources.length === 0) return 'no rule matches, so the node routes it unchanged'
  return `no rule stops it; it ${sources.length < leaves.length ? 'can leave' : 'leaves'} as ${[...new Set(sources)].join(' or ')} (SNAT)`
}

function untranslatedShare(leaves: readonly OutcomeLeaf[]): number {
  const total = leaves.reduce((sum, leaf) => sum + leaf.share, 0)
  const rest = leaves.filter((leaf) => backendOfLeaf(leaf) === undefined).reduce((sum, leaf) => sum + leaf.share, 0)
  return rest > 1e-6 ? rest / total : 0
}

/** The first nat rule that matched the packet's destination, or else the rule that translated it. */
function firstServiceRule(log: HopLog | undefined): HopRule | undefined {
  const rules: HopRule[] = []
  for (let entry = log; entry !== undefined; entry = entry.earlier) {
    const { hop } = entry
    if (hop.rule !== undefined && (hop.hook === 'PREROUTING' || hop.hook === 'OUTPUT')) rules.unshift(hop.rule)
  }
  return rules.find(matchesOnDestination) ?? rules.at(-1)
}

/** Lists each cause of SNAT once, with its rule and its conditions beyond `given`. The default case comes first. */
export function sourceTranslations(
  leaves: readonly OutcomeLeaf[],
  given: readonly AssumedCondition[] = [],
): readonly Masquerade[] {
  const isGiven = (one: AssumedCondition): boolean =>
    given.some((other) => other.question.key === one.question.key && other.answer === one.answer)
  const delivered = leaves.filter((leaf) => leaf.outcome.kind === 'delivered')
  const kept = indexByCondition(delivered.filter((leaf) => leaf.outcome.path.sourceNat === undefined))
  const entries = new Map<string, Translated>()
  for (const leaf of delivered.sort((a, b) => a.unusual.length - b.unusual.length)) {
    const nat = leaf.outcome.path.sourceNat
    if (nat === undefined) continue
    const conditions = distinguishOutcomes(leaf, [...given, ...nat.conditions], kept)
    const open = conditions.filter((one) => !isGiven(one))
    const text = printConditions(open)
    const rule = textOfRule(nat.rule) ?? ''
    const entry = entries.get(`${text}\n${rule}`) ?? { text, rule, isHairpin: isHairpin(leaf, open), leaves: [] }
    entry.leaves.push(leaf)
    entries.set(`${text}\n${rule}`, entry)
  }
  const whole = Math.max(0, ...sharesByClass(delivered).values())
  const shown = [...entries.values()].map((entry) => ({
    ...conditionOf(entry, { delivered, whole }),
    rule: entry.rule,
  }))
  const always = shown.find((entry) => entry.applies === 'always')
  return always === undefined ? shown : [always]
}

/** Whether SNAT applies only to hairpin traffic, that is, only if the client is the backend itself. */
function isHairpin({ outcome }: OutcomeLeaf, conditions: readonly AssumedCondition[]): boolean {
  const target = hostPrefix(outcome.path.fields.destination)
  return (
    conditions.every(({ question }) => question.subject.kind === 'source-in') &&
    conditions.some(
      ({ question: { subject }, answer }) =>
        answer && subject.kind === 'source-in' && containsPrefix(target, subject.prefix),
    )
  )
}

type Translated = {
  readonly isHairpin: boolean
  readonly text: string
  readonly rule: string
  readonly leaves: OutcomeLeaf[]
}

function sharesByClass(leaves: readonly OutcomeLeaf[]): ReadonlyMap<string, number> {
  const shares = new Map<string, number>()
  for (const leaf of leaves) shares.set(leaf.classKey, (shares.get(leaf.classKey) ?? 0) + leaf.share)
  return shares
}

/** Describes when SNAT applies, if it affects only some targets or a share of the connections. */
function conditionOf(
  { text, leaves, isHairpin }: Translated,
  all: { readonly delivered: readonly OutcomeLeaf[]; readonly whole: number },
): Omit<Masquerade, 'rule'> {
  const applies = isHairpin ? 'hairpin' : 'conditional'
  const share = Math.max(...sharesByClass(leaves).values())
  if (share > all.whole - 1e-6)
    return text === '' ? { applies: 'always', condition: 'always' } : { applies, condition: text }
  const targets = new Set(leaves.map(backendOfLeaf))
  const isOther = (leaf: OutcomeLeaf): boolean =>
    !leaves.includes(leaf) && targets.has(backendOfLeaf(leaf)) && leaf.outcome.path.sourceNat === undefined
  const byTarget = !targets.has(undefined) && (text !== '' || !all.delivered.some(isOther))
  const part = byTarget
    ? `it is sent to ${[...targets].join(' or ')}`
    : `for ${roundShare((share / all.whole) * 100)} % of connections`
  return { applies, condition: text === '' ? part : `${text} and ${part}` }
}

/** Indexes outcomes by assumption and target, so that one backend's conditions are not attributed to another. */
type LeafIndex = ReadonlyMap<string, readonly OutcomeLeaf[]>

/** Builds the index that finds which further assumptions distinguish an outcome, because a rule that does not match records none. */
function indexByCondition(leaves: readonly OutcomeLeaf[]): LeafIndex {
  const index = new Map<string, OutcomeLeaf[]>()
  for (const leaf of leaves) {
    for (const one of leaf.answers) {
      const key = keyOf(leaf, one, one.answer)
      addToGroup(index, key, leaf)
    }
  }
  return index
}

/**
 * Adds the assumptions about the source that distinguish this outcome from the others. Facts about the node are reported
 * separately, and the usual affinity state is omitted.
 */
function distinguishOutcomes(
  leaf: OutcomeLeaf,
  conditions: readonly AssumedCondition[],
  others: LeafIndex,
): readonly AssumedCondition[] {
  const all = [...conditions]
  for (const one of leaf.answers) {
    if (!aboutSender.has(one.question.subject.kind) || impliedConditionValue(all, one.question) !== undefined) continue
    const opposite = others.get(keyOf(leaf, one, !one.answer)) ?? []
    if (opposite.some((other) => mayBe(other, all))) all.push(one)
  }
  return all
}

const aboutSender: ReadonlySet<string> = new Set(['source-in', 'source-port', 'in-interface'])

function keyOf(leaf: OutcomeLeaf, { question }: AssumedCondition, answer: boolean): string {
  return `${backendOfLeaf(leaf) ?? ''} ${answer} ${question.key}`
}

function mayBe(leaf: OutcomeLeaf, conditions: readonly AssumedCondition[]): boolean {
  return leaf.answers.every(
    ({ question, answer }) => (impliedConditionValue(conditions, question) ?? answer) === answer,
  )
}
