/** The screen of a review whose decisions are complete, and whose files cannot be written. */

import { verdicts } from '#policies/words/summary-words'
import type { ReviewScreen } from './describe-screen'

export type CheckoutScreen = ReviewScreen & { readonly writeProblem?: string }

/** READY and the commands that apply the files would both be about files that will not exist. */
export function asUnwritable(screen: ReviewScreen, writeProblem: string): CheckoutScreen {
  return {
    ...screen,
    status: 'not-ready',
    verdict: verdicts['not-ready'].verdict,
    headline: 'The files with your decisions cannot be written.',
    writeProblem,
    apply: [],
    namespaces: screen.namespaces.map((row) =>
      row.stage === 'watch' ? { ...row, stage: 'decide', state: 'The files cannot be written' } : row,
    ),
  }
}
