/** Splits a branch at a rule into the part that matches and the part that does not. */
import type { Rule } from '#netfilter/iptables/rule'
import type { AssumedCondition, Test } from '../condition'
import type { Hook } from '../hooks/match-context'
import type { NodeFacts } from '../node-facts'
import { assume, assumedValue, type TraceBranch } from '../trace-branch'
import { testsOf } from './compile-rule'

/** `conditions` are the assumptions, made here or earlier on the branch, that the match depends on. */
export type Matched = { readonly path: TraceBranch; readonly conditions: readonly AssumedCondition[] }

export type RuleMatch = { readonly matched: readonly Matched[]; readonly unmatched: readonly TraceBranch[] }

export type RuleSite = { readonly hook: Hook; readonly table: { readonly name: string }; readonly world: NodeFacts }

export function matchRule(rule: Rule, path: TraceBranch, { hook, table, world: facts }: RuleSite): RuleMatch {
  let matched: Matched[] = [{ path, conditions: [] }]
  const unmatched: TraceBranch[] = []
  for (const decide of testsOf(rule)) {
    const next: Matched[] = []
    for (const candidate of matched) {
      const view = { path: candidate.path, fields: candidate.path.fields, hook, table: table.name, world: facts }
      const kept = applyTests(decide(view), candidate, unmatched)
      if (kept !== undefined) next.push(kept)
    }
    if (next.length === 0) return { matched: [], unmatched }
    matched = next
  }
  return { matched, unmatched }
}

function applyTests(tests: readonly Test[], candidate: Matched, unmatched: TraceBranch[]): Matched | undefined {
  let { path } = candidate
  let { conditions } = candidate
  for (const test of tests) {
    if (test.kind === 'known') {
      if (!test.holds) {
        unmatched.push(path)
        return undefined
      }
      if (test.assumed !== undefined) conditions = [...conditions, test.assumed]
    } else if (test.kind === 'chance') {
      unmatched.push({ ...path, share: path.share * (1 - test.share) })
      path = { ...path, share: path.share * test.share }
    } else {
      // A condition keeps one value along a branch.
      const answer = assumedValue(path, test.question)
      if (answer === undefined) {
        unmatched.push(assume(path, test.question, !test.holdsWhen))
        path = assume(path, test.question, test.holdsWhen)
      } else if (answer !== test.holdsWhen) {
        unmatched.push(path)
        return undefined
      }
      conditions = [...conditions, { question: test.question, answer: test.holdsWhen }]
    }
  }
  return { path, conditions }
}
