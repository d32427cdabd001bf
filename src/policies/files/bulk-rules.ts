/** Finds the rules that were written without a decision about their own connection. */

import { memoize } from '#base/memoize'
import type { PolicyFiles } from './parse-policies'

/** Follows the id in the comment of a rule that `--allow usual` or `--allow all` wrote. */
export const bulkNote = 'taken in bulk'

const bulkComment = new RegExp(
  String.raw` connections? from (\d{4}-\d\d-\d\d) to \S+ \[review (\w{8})\] ${bulkNote}`,
  'g',
)

/** Returns the first recorded day of each undeclared connection that was taken in bulk, by its id. */
export const firstDaysOfBulkRules = memoize(
  (files: PolicyFiles): ReadonlyMap<string | undefined, string | undefined> => {
    const comments = [...files.values()].flatMap((text) => [...text.matchAll(bulkComment)])
    return new Map(comments.map(([, day, id]) => [id, day]))
  },
)
