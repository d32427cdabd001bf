/** Suggests the next command. It names only decisions that are safe without a closer look. */

import { isBlocking } from '#wire/review-sections'
import type { AnyItem } from './item-words'
import { type Block, commandList, field } from './layout'

export type Commands = {
  /** Repeats the review without its decisions. */
  readonly command: string
  /** The same for all namespaces. */
  readonly clusterCommand: string
}

/** Lays out the command that the user should run next. `items` are sorted. Without files, `DIR` stands in the commands. */
export function layOutNextStep(items: readonly AnyItem[], { command, clusterCommand }: Commands): readonly Block[] {
  const next = (intro: string, words: string): readonly Block[] => commandList('Next', intro, [words])
  const [first] = items
  const isForbidden = first?.facts.some(({ kind }) =>
    ['against-guarantee', 'rule-against-guarantee', 'rule-against-denial'].includes(kind),
  )
  if (command !== clusterCommand && first?.section === 'blocked' && !canBeAllowed(first) && !isForbidden)
    return next('Only the other end denies it. To decide it there, review all namespaces:', clusterCommand)
  const repairs = items.filter(
    (item) => item.section === 'blocked' && item.choices.some(({ isSuggested }) => isSuggested),
  )
  if (repairs.length > 0) {
    const onward = onwardCalls(repairs, items)
    return [
      ...next('Restore the connections that are marked as suggested:', `${command} ${allowFlags(repairs)}`),
      ...field('', onward.length === 0 ? [] : [`Add ${allowFlags(onward)}, or the server's own calls fail next.`]),
    ]
  }
  const blocking = items.filter(isBlocking)
  const question = blocking.find(({ takenBy, choices }) => takenBy !== 'usual' && choices.length > 0)
  const usual = blocking.filter(({ takenBy }) => takenBy === 'usual')
  // A command that writes nothing but the default deny is no help while questions are open.
  const offersUsual = question?.section !== 'blocked' && usual.some((item) => item.recorded || question === undefined)
  if (question === undefined && !items.some(({ section }) => section === 'baseline'))
    return offersUsual ? next('Write the usual rules and the default deny:', `${command} --allow usual`) : []
  if (question === undefined && !offersUsual) return []
  return [
    ...next('Answer one question at a time, here or with --web in a browser:', `${command} -i`),
    ...field('', [`Or replace -i with the flags of your choices${offersUsual ? ', and --allow usual' : ''}.`]),
  ]
}

function canBeAllowed({ choices }: AnyItem): boolean {
  return choices.some(({ verb }) => verb === 'allow')
}

function allowFlags(items: readonly AnyItem[]): string {
  return items
    .map(({ id, offerId = id, choices }) => `--allow ${choices.find(({ isSuggested }) => isSuggested)?.id ?? offerId}`)
    .join(' ')
}

/**
 * Returns the unrecorded calls of the servers that the repairs make reachable.
 * A server that no request has reached has not made its own calls yet, and these would be blocked next.
 */
function onwardCalls(repairs: readonly AnyItem[], items: readonly AnyItem[]): readonly AnyItem[] {
  const servers = new Set(repairs.flatMap(({ connections }) => connections.map(({ destination }) => destination)))
  return items.filter(
    (item) =>
      (item.kind === 'denied' || item.kind === 'unseen') &&
      item.section !== 'blocked' &&
      item.recorded === undefined &&
      canBeAllowed(item) &&
      item.connections.some(({ source }) => servers.has(source)),
  )
}
