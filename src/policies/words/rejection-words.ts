/** The words for a policy that its plugin rejects. */

import type { PolicyRejected } from '#policies/items/codes/policy-rejected'
import { type CodeWords, fix, note, why } from './layout'

export function wordRejectedPolicy({ reason, hint, place }: PolicyRejected): CodeWords {
  return {
    facts: [
      why(reason),
      ...(place === null ? [] : [{ label: 'File', text: place }]),
      fix(hint ?? 'correct or delete the policy'),
      note('the review judges the other policies without it'),
    ],
  }
}
