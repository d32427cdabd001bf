/** The sections in which every front end lists the items of a review, the most urgent first. */

export const reviewSections = [
  'blocked',
  'guarantee',
  'suspicious',
  'trial',
  'baseline',
  'question',
  'open',
  'unseen',
  'usual',
  'elsewhere',
  'wide',
  'unused',
  'unmatched',
  'fragile',
] as const

export type ReviewSection = (typeof reviewSections)[number]

export const sectionHeadings: Readonly<Record<ReviewSection, string>> = {
  blocked: 'Blocked now',
  guarantee: 'Guarantees',
  suspicious: 'Unexplained',
  trial: 'On trial',
  baseline: 'Shared by most namespaces',
  question: 'Your choice',
  open: 'Open',
  unseen: 'Not in the record',
  usual: 'Usual',
  elsewhere: 'Only in the other cluster',
  wide: 'Permissive rules',
  unused: 'Unused rules',
  unmatched: 'Patterns that match nothing',
  fragile: 'Rules that may break later',
}

export function isBlocking({ kind }: { readonly kind: 'denied' | 'open' | 'unseen' | 'unused' | 'fragile' }): boolean {
  return kind !== 'unused' && kind !== 'fragile'
}
