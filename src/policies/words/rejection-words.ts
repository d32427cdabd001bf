/** The words for a policy that its plugin rejects. */

import type { PolicyRejected } from '#policies/items/codes/policy-rejected'
import { note } from './fact-words'
import type { FactLine } from './layout'

export function wordRejectedPolicy({ reason, hint, place }: PolicyRejected): { readonly facts: readonly FactLine[] } {
  return {
    facts: [
      { label: 'Why', text: reason },
      ...(place === null ? [] : [{ label: 'File', text: place }]),
      { label: 'Fix', text: hint ?? 'correct or delete the policy' },
      note('the review judges the other policies without it'),
    ],
  }
}
