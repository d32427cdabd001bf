/** What the review of a change says about a deleted, renamed or moved workload. */

import { joinWithLimit } from '#base/text'
import type { RenamedWorkload, WorkloadRemoved } from '#policies/change/codes/workload-removed'
import type { ChangeReview } from '#policies/change/review-change'
import { type Block, type CodeWords, commandList, labeled, note, why } from './layout'
import { layOutRemovalsAfterRollout, oldLabelsFlag, placeOf, renameFlag } from './lifecycle-words'
import { firstLines } from './phrases'

export function wordRemovedWorkload({ connections, candidates }: WorkloadRemoved): CodeWords {
  const renaming = `${joinWithLimit(candidates, 3)} may be its new name or place, and lacks its lines`
  return {
    facts: [
      why('any pod with its labels would get its access'),
      ...labeled('Line', firstLines(connections, 5)),
      ...(candidates.length === 0 ? [] : [note(renaming)]),
    ],
    accepting: 'Keep the rules, because something else deploys the workload now.',
  }
}

/** The steps for a rename that fails nothing. */
export function layOutLifecycleSteps({ renamed = [] }: ChangeReview, directory = 'DIR'): readonly Block[] {
  const compile = (flags: string): string => `portolan policy compile${placeOf(directory)}${flags}`
  const withoutLines = renamed.filter(({ hasLines }) => !hasLines)
  return [
    ...commandList(
      'Renamed',
      `The rules still match ${joinWithLimit(
        withoutLines.map(({ successor }) => successor),
        3,
      )}, but the lines have the old name. This adds the new one:`,
      renameFlagsOf(withoutLines).map(compile),
    ),
    ...layOutRemovalsAfterRollout(
      renamed.flatMap(({ former, hasLines, isSettled, oldLabels }) =>
        hasLines && !isSettled ? { workload: former, oldLabels } : [],
      ),
      directory,
    ),
  ]
}

/** Returns the flags of each command. One command can have the old labels of only one workload. */
function renameFlagsOf(renamed: readonly RenamedWorkload[]): readonly string[] {
  const plain = renamed.filter(({ oldLabels }) => oldLabels === undefined)
  return [
    ...(plain.length === 0 ? [] : [plain.map(renameFlag).join('')]),
    ...renamed.filter((one) => !plain.includes(one)).map((one) => renameFlag(one) + oldLabelsFlag(one.oldLabels)),
  ]
}
