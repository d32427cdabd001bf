/** Prints `policy eval` results: the verdict, then each direction's reasons, rules, tiers and possible fixes. */
import { printOrigin, printRef } from '#base/finding'
import { printLabeledField, type TerminalStyle } from '#base/terminal'
import { joinWithLimit, pluralize } from '#base/text'
import type { DirectionResult, PolicyReason, RuleReport } from '#network/policy/evaluate/result'
import { combinedPolicyResult, groupResults, type ResultGroup, type RouteResult } from '#query/policy/group-results'

export type ResultPrintOptions = TerminalStyle & {
  /** Notes collected while resolving the source and target. */
  readonly notes: readonly string[]
  /** Also list policies that do not apply, and every pair of pods. */
  readonly isWide: boolean
}

const verdicts = { true: 'allowed', false: 'denied', null: 'unknown' } as const
const tones = { allowed: 'good', denied: 'bad', unknown: 'unsure' } as const

type Verdict = keyof typeof tones

export function printResults(answers: readonly RouteResult[], printing: ResultPrintOptions): string {
  const groups = groupResults(answers)
  const parts = groups.map((group) => printGroup(group, printing))
  const whole = groups.length === 1 ? [] : [`${printSummary(answers, groups)}\n`]
  const general = printing.isWide ? answers.flatMap(({ answer }) => answer.notes) : []
  const footer = [
    ...printLabeledField(printing, label('Note'), [...printing.notes, ...new Set(general)]),
    ...(printing.isWide ? [] : ['Use -o wide for every pod pair, tier and policy that does not match.']),
  ]
  return [...whole, ...parts, ...(footer.length === 0 ? [] : [`${footer.join('\n')}\n`])].join('\n')
}

function printSummary(answers: readonly RouteResult[], groups: readonly ResultGroup[]): string {
  const counts = new Map<Verdict, number>()
  for (const answer of answers) counts.set(verdictOf(answer), (counts.get(verdictOf(answer)) ?? 0) + 1)
  const [[only] = []] = counts
  const pairs = pluralize(answers.length, 'pair')
  if (counts.size === 1) return `${pairs} of pods, all ${only}, for ${pluralize(groups.length, 'set')} of reasons`
  const shown = joinWithLimit([...counts].map(([verdict, count]) => `${count} ${verdict}`))
  return `${pairs} of pods differ: ${shown}; together ${verdicts[`${combinedPolicyResult(answers).allowed}`]}`
}

function verdictOf({ answer }: RouteResult): Verdict {
  return verdicts[`${answer.allowed}`]
}

function printGroup({ first, all }: ResultGroup, printing: ResultPrintOptions): string {
  const { route, answer } = first
  const verdict = verdictOf(first)
  const { protocol, port } = route.connection
  const [pair, ...others] = all.map(({ route: { source, target } }) => `${source.name} -> ${target.name}`)
  const alike =
    printing.isWide || others.length === 0
      ? others
      : [`${pluralize(others.length, 'more pod pair')} with the same result`]
  const title = [`${pair} ${protocol}${port === undefined ? '' : ` ${port}`}`, ...alike.map((text) => `and ${text}`)]
  const lines = [
    ...printLabeledField(printing, label(verdict.toUpperCase()), title, tones[verdict]),
    ...printDirection('Egress', answer.egress, printing),
    ...printDirection('Ingress', answer.ingress, printing),
  ]
  return `${lines.join('\n')}\n`
}

function label(text: string): string {
  return text.padEnd(9)
}

function printDirection(title: string, answer: DirectionResult, printing: ResultPrintOptions): readonly string[] {
  const { decision, because, rules, tiers, others, changes, closestRule } = answer
  const reasons = because.map((reason, index) => `${index === 0 ? `${decision}: ` : ''}${printReason(reason)}`)
  const corrections = closestRule === undefined || changes.length === 0 ? [] : [closestRule.fix]
  const summary = [
    ...printLabeledField(printing, label(title), reasons, tones[decision]),
    ...printLabeledField(printing, label('Rule'), closestRule ? [printReason(closestRule)] : []),
    ...printLabeledField(printing, label('Fix'), decision === 'allowed' ? [] : [...corrections, ...changes]),
  ]
  if (!printing.isWide) return summary
  const cited = new Set(because.map(({ object, path }) => `${JSON.stringify(object)} ${path}`))
  const uncited = rules.filter(({ object, path }) => !cited.has(`${JSON.stringify(object)} ${path}`))
  const detail = (name: string, texts: readonly string[]): readonly string[] =>
    texts.flatMap((text) => printLabeledField(printing, `${label('')}${label(name)}`, [text]))
  return [
    ...summary,
    ...detail('Rule', uncited.map(printRule)),
    ...detail('Tiers', tiers === '' ? [] : [tiers]),
    ...detail('To deny', decision === 'allowed' ? changes : []),
    ...detail(
      'No match',
      others.map(({ object, why }) => `${printRef(object)}: ${why}`),
    ),
  ]
}

function printReason({ sentence, origin }: Pick<PolicyReason, 'sentence' | 'origin'>): string {
  return origin === undefined ? sentence : `${sentence} (${printOrigin(origin)})`
}

function printRule({ sentence, origin, path, decides, isCertain }: RuleReport): string {
  const open = ', if it matches, which the input does not show'
  const effect = decides ? '' : isCertain ? ', but an earlier rule decides' : open
  return `${sentence}${effect} (${path}, ${printOrigin(origin)})`
}
