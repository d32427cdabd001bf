/** The sentences of a review that the terminal and the Markdown share. */

import { printRef } from '#base/finding'
import { groupBy } from '#base/group-by'
import { joinWithLimit, pluralize } from '#base/text'
import { printCoveredPeriod } from '#policies/coverage/covered-time'
import type { ReviewItem } from '#policies/items/describe-item'
import type { TrialReport } from '#policies/items/trial-items'
import type { ReviewReport, ReviewResult } from '#policies/review/report-namespace'
import { isBlocking } from '#wire/review-sections'
import type { PrintedReport } from './printed-reports'

export const verdicts = {
  ready: ['READY', 'good'],
  'not-ready': ['NOT READY', 'bad'],
  unknown: ['UNKNOWN', 'unsure'],
} as const

export function countItems(items: readonly ReviewItem[]): readonly string[] {
  const blocked = items
    .filter(({ isBlocked }) => isBlocked)
    .reduce((sum, { connections }) => sum + connections.length, 0)
  const rest = items.filter((item) => isBlocking(item) && !item.isBlocked)
  const usual = rest.filter(({ isUsual }) => isUsual)
  const others = rest.length - usual.length
  const cutOff = usual.filter(({ kind }) => kind === 'denied').length
  return [
    blocked > 0 && `${pluralize(blocked, 'connection is', 'connections are')} blocked`,
    others > 0 && `${pluralize(others, 'item needs', 'items need')} your attention`,
    others > 0 && usual.length > 0 && pluralize(usual.length, 'is usual', 'are usual'),
    others === 0 && cutOff < usual.length && 'the default deny is missing',
    others === 0 && cutOff > 0 && `${pluralize(cutOff, 'usual connection')} would be cut off`,
  ].filter((text) => text !== false)
}

/** The reason for a status that no blocking item explains. */
export function reasonOfStatus({ status, items }: Pick<ReviewResult, 'status' | 'items'>, isUnapplied = false): string {
  if (status === 'ready') return 'under default deny, every need is allowed, exempt, decided or obsolete'
  if (status === 'unknown') return 'nothing needs a decision, but the evidence is incomplete'
  return isUnapplied || !items.some(({ kind }) => kind === 'unused')
    ? 'the cluster lacks policies of the files'
    : 'the files have rules that nothing needs'
}

export function headline({ result, failsAsUnapplied }: PrintedReport): string {
  const { namespace, items, directions, sharedItems = [] } = result
  const scope = directions.length === 1 ? `${namespace}, ${directions[0]} only` : namespace
  const shared = sharedItems.length === 0 ? [] : [`another namespace lists ${joinWithLimit(sharedItems, 5)}`]
  return `${scope}: ${[...countItems(items), ...shared].join(', and ') || reasonOfStatus(result, failsAsUnapplied)}.`
}

export function recordedText({ period, result }: ReviewReport): string {
  return period === undefined ? 'no flows' : printCoveredPeriod(period, result.covered)
}

export function needsText({ standings }: Pick<ReviewReport, 'standings'>): string {
  return Object.entries(standings)
    .filter(([standing, count]) => count > 0 || (standing !== 'decided' && standing !== 'obsolete'))
    .map(([standing, count]) => `${count} ${standing}`)
    .join(', ')
}

export function evidenceOf({ evidence, rules }: ReviewItem): string {
  const places = [...groupBy(rules, ({ file, policy }) => file ?? policy).values()].map((same) => {
    const [{ policy, path, file }] = same
    return file === undefined
      ? `${path} of the applied ${policy}`
      : `${file}:${[...new Set(same.map(({ line = 0 }) => line))].sort((a, b) => a - b).join()}`
  })
  return [...(places.length > 0 ? [joinWithLimit(places, 3)] : []), ...evidence].join('; ')
}

export function sentenceOf({ object, message, hint }: ReviewReport['result']['findings'][number]): string {
  return `${object === undefined ? '' : `${printRef(object)}: `}${message}${hint === undefined ? '' : `; ${hint}`}`
}

/** An item states these too. */
export function shownFindings(findings: ReviewReport['result']['findings']): ReviewReport['result']['findings'] {
  return findings.filter(({ code }) => code !== 'review.default-deny-assumed' && code !== 'review.denied-elsewhere')
}

/** Suggests only what is safe without a closer look, and never a command that writes nothing but the default deny. */
export function nextDecision(items: readonly ReviewItem[]): string | undefined {
  const repairs = items.filter(({ isExpected }) => isExpected)
  if (repairs.length > 0) return repairDecision(repairs, items)
  const blocking = items.filter(isBlocking)
  const [first] = blocking.filter(({ isUsual, decisions }) => !isUsual && decisions.length > 0)
  const usual = blocking.filter(({ isUsual }) => isUsual)
  if (!first?.isBlocked && usual.some(({ recorded }) => recorded !== undefined || first === undefined))
    return items.some(({ isBaseline }) => isBaseline)
      ? '--allow usual  # with --allow ID for each baseline that you want'
      : '--allow usual'
  const closing = first?.kind === 'open' && first.command ? `  # or close it: ${first.command}` : ''
  return first && `--${first.decisions.join(' ID or --')} ID${closing}`
}

function allowFlags(items: readonly ReviewItem[]): string {
  return items.map(({ id }) => `--allow ${id}`).join(' ')
}

/** A server that no request has reached has not made its own calls yet, and these would be blocked next. */
function repairDecision(repairs: readonly ReviewItem[], items: readonly ReviewItem[]): string {
  const servers = new Set(repairs.flatMap(({ connections }) => connections.map(({ destination }) => destination)))
  const onward = items.filter(
    ({ kind, recorded, decisions, connections }) =>
      (kind === 'denied' || kind === 'unseen') &&
      recorded === undefined &&
      decisions.includes('allow') &&
      connections.some(({ source }) => servers.has(source)),
  )
  const advice = onward.length === 0 ? '' : `  # with ${allowFlags(onward)}, or the server's own calls fail next`
  return allowFlags(repairs) + advice
}

/** `command` ends the trial, and is given only once that cuts nothing off. */
export function describeTrialState(trial: TrialReport): { readonly sentence: string; readonly command?: string } {
  const { id, subject, until, dependents, awaited, isRecorded, files, endCommand } = trial
  const start = `${subject ?? id}, ${until === null ? 'without a date' : `until ${until.slice(0, 10)}`}`
  if (dependents > 0)
    return { sentence: `${start}: ${pluralize(dependents, 'connection depends', 'connections depend')} on it.` }
  if (!isRecorded && subject !== null && !trial.isOverdue)
    return { sentence: `${start}: this review has not seen all of its connections.` }
  const committed = files.length === 0 ? '' : `delete it from ${joinWithLimit(files, 3)}, and `
  const state =
    awaited.length === 0
      ? 'no recorded connection needs it, so'
      : `its connections still need it, because the files of ${joinWithLimit(awaited, 5)} are not applied. Only after that,`
  return {
    sentence: `${start}: ${state} ${committed}end it:`,
    command: endCommand,
  }
}
