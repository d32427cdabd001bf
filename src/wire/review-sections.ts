/** The sections in which the command line and the web UI list the items of a review, the most urgent first. */

type Item = {
  readonly kind: 'denied' | 'open' | 'unseen' | 'unused' | 'fragile'
  readonly isUsual?: boolean
  readonly isBaseline?: boolean
  readonly isBlocked?: boolean
  readonly isOnTrial?: boolean
}

export const reviewSections = [
  { name: 'blocked', heading: 'Blocked now', help: '--allow restores it, --deny keeps it blocked' },
  { name: 'baseline', heading: 'Baseline', help: '--allow writes it for every pod, --deny declines it' },
  { name: 'trial', heading: 'On trial', help: '--allow writes the rules that replace the trial' },
  {
    name: 'denied',
    heading: 'Unusual: read each one',
    help: '--allow adds its rule, --deny cuts it off',
  },
  { name: 'open', heading: 'Open', help: '--remove deletes the rule, --allow accepts it' },
  {
    name: 'unseen',
    heading: 'Not seen',
    help: '--allow admits what is declared, and accepts the risk',
  },
  { name: 'usual', heading: 'Usual', help: '--allow usual takes them all' },
  { name: 'unused', heading: 'Unused', help: '--remove deletes the rule, --allow keeps it' },
  { name: 'fragile', heading: 'Fragile', help: '--allow adds a rule that lasts; without one, the risk remains' },
] as const

export function sectionOf({
  kind,
  isUsual,
  isBlocked,
  isOnTrial,
  isBaseline,
}: Item): (typeof reviewSections)[number]['name'] {
  if (isBlocked === true) return 'blocked'
  if (isBaseline === true) return 'baseline'
  if (isOnTrial === true) return 'trial'
  return isUsual === true ? 'usual' : kind
}

export function isBlocking({ kind }: Item): boolean {
  return kind !== 'unused' && kind !== 'fragile'
}
