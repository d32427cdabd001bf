/** Joins the items of a change that have one cause, and says in one sentence what each cause breaks. */

import { capitalize, joinWithLimit } from '#base/text'
import { accessFile } from '#policies/access/access-line'
import type { LineUncompiled } from '#policies/change/codes/line-uncompiled'
import type { ChangeItem, ChangeReview } from '#policies/change/review-change'
import { withPlainArrows } from '#policies/patterns/typed-text'
import { canBeCompiled } from './changed-line-words'
import { itemMeanings } from './item-meanings'

/** One repair settles all of its `items` and their `consequences`, which are not shown. */
export type ChangeCause = {
  readonly kind: 'compile' | 'labels' | 'calls' | 'other'
  readonly items: readonly [ChangeItem, ...ChangeItem[]]
  readonly consequences: readonly ChangeItem[]
}

/** Returns the causes, and first those whose repair can change the others. */
export function causesOf(change: ChangeReview): readonly ChangeCause[] {
  const causes: ChangeCause[] = []
  let left = change.items
  const take = (kind: ChangeCause['kind'], isOwn: (item: ChangeItem) => boolean): void => {
    const [first, ...others] = left.filter(isOwn)
    if (first === undefined) return
    const items = [first, ...others] as const
    const consequences = left.filter((item) => !isOwn(item) && items.some((cause) => follows(item, cause)))
    causes.push({ kind, items, consequences })
    left = left.filter((item) => !isOwn(item) && !consequences.includes(item))
  }
  take('compile', ({ facts: [fact] }) => fact.kind === 'line-uncompiled' && canBeCompiled(fact))
  take('labels', (item) => isOfLabels(item, change))
  for (const item of left.filter((one) => successorsOf(one).length > 0)) take('other', (one) => one === item)
  for (const item of left.filter((one) => closedByDefaultOf(one).length > 0)) take('other', (one) => one === item)
  take('calls', ({ code }) => code === 'connection-denied')
  for (const item of left) take('other', (one) => one === item)
  return causes
}

function isOfLabels({ code, title }: ChangeItem, { relabeled = [] }: ChangeReview): boolean {
  const codes: readonly string[] = ['pattern-denied', 'connection-denied', 'connection-unknown']
  return codes.includes(code) && endsOf(title).some((end) => relabeled.some(({ workload }) => workload === end))
}

/** True if the repair of `cause` settles the item too. */
function follows(item: ChangeItem, cause: ChangeItem): boolean {
  const [situation] = cause.facts
  const isCut = item.code === 'connection-denied' || item.code === 'connection-unknown'
  // What a change loses is judged again after the repair of a failure.
  if (item.code === 'access-lost-unrecorded' && item.namespace === cause.namespace)
    return cause.kind === 'denied' || cause.isAcceptable
  if (situation.kind === 'line-uncompiled') return followsUncompiled(item, situation)
  if (situation.kind === 'connection-denied')
    return item.code === 'connection-unknown' && endsOf(item.title).join() === endsOf(cause.title).join()
  const isRepaired = (end: string): boolean =>
    successorsOf(cause).includes(end) || closedByDefaultOf(cause).some((name) => end.startsWith(`${name}/`))
  return isCut && endsOf(item.title).some(isRepaired)
}

function followsUncompiled({ code, title }: ChangeItem, situation: LineUncompiled): boolean {
  if (!canBeCompiled(situation)) return false
  if (code === 'default-deny-removed') return situation.defaultDenies.length > 0
  const lacking = [...situation.opened, ...situation.undefinedLines].map(withPlainArrows)
  return code === 'pattern-denied' || (code === 'connection-denied' && lacking.some((line) => line.includes(title)))
}

/** The new names that a removed workload may have. */
function successorsOf({ facts: [situation] }: ChangeItem): readonly string[] {
  if (situation.kind === 'workload-removed') return situation.candidates
  if (situation.kind !== 'client-replaced') return []
  return [...situation.replacements, situation.move ?? []].flat().map(({ successor }) => successor)
}

/** `policy allow` cannot repair a call of these namespaces until they have lines. */
function closedByDefaultOf({ facts: [situation] }: ChangeItem): readonly string[] {
  return situation.kind === 'namespace-open' && situation.isClosedByDefault ? situation.namespaces : []
}

/** Returns the client and the server of a connection's title, without the port. */
function endsOf(title: string): readonly string[] {
  return withPlainArrows(title)
    .replace(/:[^:]*$/, '')
    .split(' → ')
}

/** The sentence is for a reader who does not know Portolan, so it says what happens to the traffic. */
export function wordBreak({ kind, items, consequences }: ChangeCause, { relabeled = [] }: ChangeReview): string {
  const cuts = kind === 'other' ? consequences.filter(({ code }) => code === 'connection-denied') : []
  const [{ title, code, facts } = items[0], ...others] = cuts.length > 0 ? cuts : items
  const [situation] = facts
  if (kind === 'labels') {
    const workloads = joinWithLimit([...new Set(relabeled.map(({ workload }) => workload))], 2)
    return `The network policies do not select the new labels of ${workloads}, so its allowed calls would fail.`
  }
  switch (situation.kind) {
    case 'connection-denied':
      return `The network policies would deny ${title}${others.length === 0 ? '' : `, and ${others.length} more`}.`
    case 'pattern-denied':
      return `The network policies would deny ${withPlainArrows(title)}, although ${accessFile} allows it.`
    case 'connection-admitted':
      return `The network policies would allow ${title}, although someone has blocked that call.`
    case 'connection-unknown':
      return `The network policies may deny ${title}.`
    case 'workload-removed':
      return `The change deletes ${situation.workload} and keeps its network access, which any pod with its labels would get.`
    case 'workload-unseen':
      return `No recorded traffic shows what ${title} calls, so any call that its manifest does not declare would fail.`
    case 'dns-lost':
      return `DNS stops for ${joinWithLimit(situation.subjects, 2)}.`
    case 'line-uncompiled':
      return wordUncompiledBreak(situation)
    default:
      return /→|->/.test(title) ? `${withPlainArrows(title)}: ${itemMeanings[code]}` : `${sentenceOf(title)}.`
  }
}

/** A title can start with the name of a workload, which keeps its case. */
function sentenceOf(title: string): string {
  return /^(?:the|a|an|no) /.test(title) ? capitalize(title) : title
}

function wordUncompiledBreak(situation: LineUncompiled): string {
  const { opened, closed, defaultDenies, undefinedLines, oneEnded } = situation
  const lacking = [...opened, ...undefinedLines].map((line) => withPlainArrows(line.replace(/^\w+ (?=\S+ ->)/, '')))
  const outdated = `because they were not generated again from ${accessFile}`
  if (defaultDenies.length > 0) return `No network policy would block the unlisted ${joinWithLimit(defaultDenies, 2)}.`
  if (lacking.length > 0) return `The network policies would not allow ${joinWithLimit(lacking, 2)}, ${outdated}.`
  if (closed.length > 0) return `The network policies would still allow ${joinWithLimit(closed, 2)}, ${outdated}.`
  if (oneEnded.length > 0) return `The network policies of one end would still deny ${joinWithLimit(oneEnded, 2)}.`
  return `A generated network policy was edited by hand, so it allows a call that ${accessFile} does not list.`
}
