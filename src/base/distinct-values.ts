/** Removes the repetitions from a list of JSON values. */

import { sortedJson } from './json'

/** Removes the values with equal content. The needs of one item often have equal facts and risks. */
export function distinctValues<Value>(values: readonly Value[]): readonly Value[] {
  return values.length < 2 ? values : [...new Map(values.map((value) => [sortedJson(value), value])).values()]
}
