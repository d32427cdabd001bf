/** Names the places of lines in a sentence. */

import { groupBy } from '#base/group-by'
import { joinWithLimit } from '#base/text'
import type { RulePlace } from '#policies/review/describe-item'

export function wordPlaces(rules: readonly RulePlace[]): string {
  const places = [...groupBy(rules, ({ file, policy }) => file ?? policy).values()].map((same) => {
    const [{ policy, path, file }] = same
    const lines = [...new Set(same.map(({ line = 0 }) => line))].sort((a, b) => a - b)
    return file === undefined ? `${path} of the applied ${policy}` : `${file}:${lines.slice(0, 6).join()}`
  })
  return joinWithLimit(places, 3)
}
