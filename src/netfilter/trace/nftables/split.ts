/** Splits a branch into the part that passes all tests and the parts that fail one. */

import type { AssumedCondition, Test } from '../condition'
import { assume, type TraceBranch } from '../trace-branch'

/** `conditions` are the assumptions, made here or earlier on the branch, that the part depends on. */
export type Part = { readonly path: TraceBranch; readonly conditions: readonly AssumedCondition[] }

/** Tests are created lazily, so that each sees the assumptions of the ones before it. */
export type MakeTest = (path: TraceBranch) => Test

export type Split = { readonly holds: Part | undefined; readonly fails: readonly Part[] }

export function split(start: Part, makeTests: readonly MakeTest[]): Split {
  let { path, conditions } = start
  const fails: Part[] = []
  for (const makeTest of makeTests) {
    const test = makeTest(path)
    if (test.kind === 'known') {
      if (!test.holds) return { holds: undefined, fails: [...fails, { path, conditions }] }
      if (test.assumed !== undefined) conditions = [...conditions, test.assumed]
    } else if (test.kind === 'chance') {
      fails.push({ path: { ...path, share: path.share * (1 - test.share) }, conditions })
      path = { ...path, share: path.share * test.share }
    } else {
      const yes = { question: test.question, answer: test.holdsWhen }
      const no = { question: test.question, answer: !test.holdsWhen }
      fails.push({ path: assume(path, no.question, no.answer), conditions: [...conditions, no] })
      path = assume(path, yes.question, yes.answer)
      conditions = [...conditions, yes]
    }
  }
  return { holds: { path, conditions }, fails }
}
