/** Lays out the review of a change. What breaks and its repair come first, and then the approver's summary. */

import type { Finding } from '#base/finding'
import { groupBy } from '#base/group-by'
import { shellCommand } from '#base/shell-command'
import { joinWithLimit } from '#base/text'
import { isLeftOver, needsRecord } from '#policies/change/account'
import type { AllowedAccess } from '#policies/change/allowed-access'
import type { ChangedRule } from '#policies/change/changed-rules'
import { type FoldedAccess, foldAccess } from '#policies/change/fold-access'
import { splitRenamedAccess } from '#policies/change/renamed-access'
import type { ChangedDecision, ChangeItem, ChangeReview } from '#policies/change/review-change'
import type { ChangeSummary } from '#policies/change/summarize-change'
import type { DenialResult } from '#policies/review/checked-denials'
import { layOutAccount, wordUnjudged } from './account-words'
import { layOutStillAllowed, wordOpened, wordStillOpen } from './allowed-words'
import { causesOf, wordBreak } from './change-causes'
import type { RepairSetting } from './change-repairs'
import { layOutChangedLines, wordLiftedDenials, wordOneEnded } from './changed-line-words'
import { wordUnprovenDenials } from './denial-words'
import { layOutDownload } from './download-words'
import { besideClosed, layOutAccess, wordUnexplained } from './lay-out-access'
import { layOutItem } from './lay-out-items'
import { layOutLifecycleSteps } from './lay-out-lifecycle'
import { layOutRepairs } from './lay-out-repairs'
import { type Block, commandList, field, gap, type ItemBlock } from './layout'
import { wordEntrances } from './loss-words'
import { layOutChangedPatterns, wordWeakenedGuarantees } from './pattern-words'
import { counted, dayOf, firstLines } from './phrases'
import { wordPlaces } from './place-words'
import { wordRenderScope } from './render-words'
import {
  exposureTable,
  verdictBlock,
  withReason,
  wordAccepted,
  wordBaselines,
  wordBlocked,
  wordConnections,
  wordFinding,
  wordWaiting,
  wordWideAccess,
  wordWritten,
} from './summary-words'

export type ChangeLayout = RepairSetting & {
  readonly isWide: boolean
  /** The caller shortens the layout to one screen. */
  readonly isBrief?: boolean
  /** Set for the text of a pull request, which lists what stays allowed in place of all that is lost. */
  readonly isPullRequest?: boolean
  /** The hosts of the charts and bases that `--download` would read. */
  readonly unreadHosts?: readonly string[] | undefined
  readonly written: readonly string[]
  /** Tells a stranger what this check is. A failed check has it after its repairs. */
  readonly about?: readonly Block[]
}

export function layOutChange(given: ChangeReview, layout: ChangeLayout): readonly Block[] {
  // Without a record, every new rule is listed as opened access, and none is verified.
  const change = given.isUnrecorded
    ? { ...given, summary: { ...given.summary, unmatched: [], hasOrdinaryRules: false } }
    : given
  const { status, exposure, items, isUnrecorded = false } = change
  const { changed: access, following } = splitRenamedAccess(foldAccess(change.access), change.renamed ?? [])
  // Without a record, there is no evidence to list, and the input can lack most pods.
  const allowed = layout.isPullRequest && !isUnrecorded ? change.summary.allowed : undefined
  const hasGain = exposure && JSON.stringify(exposure.applied) !== JSON.stringify(exposure.files)
  const stopped = items.flatMap(({ facts: [fact] }) => (fact.kind === 'change-not-understood' ? fact.file : []))
  const unjudged = wordUnjudged(change.account, stopped)
  const sentences = [
    ...wordLiftedDenials(change),
    ...(isUnrecorded ? ['No traffic was checked.'] : []),
    ...wordWeakenedGuarantees(change.summary.patterns),
    ...wordHeadline(change, access, following, unjudged.length > 0),
    ...unjudged,
  ]
  const causes = causesOf(change)
  const [first] = causes
  // The first sentence says all about a forgotten compile.
  const shown = layout.isWide
    ? items
    : causes.flatMap(({ kind, items: own }) => (kind === 'calls' || kind === 'other' ? own : []))
  const cuts = shown.filter(({ kind }) => kind === 'denied')
  const listed = layout.isWide ? access : access.filter(({ line }) => line === undefined)
  return [
    verdictBlock(status, first === undefined ? sentences : [wordBreak(first, change)]),
    ...layOutRepairs(causes, change, layout),
    ...(first === undefined ? [] : [...(layout.about ?? []), gap]),
    ...field('Change', first === undefined || sentences.length === 0 ? [] : [sentences.join(' ')]),
    ...field('Wrote', wordWritten(layout.written)),
    ...layOutProblems(cuts, layout),
    gap,
    ...layOutChangedLines(change.lines, layout.isWide),
    ...layOutSummary(change, access, layout.isBrief ? Number.POSITIVE_INFINITY : maxOpened, allowed),
    ...(hasGain
      ? [
          exposureTable(
            [
              ['before', exposure.applied],
              ['after', exposure.files],
            ],
            'For the changed namespaces',
          ),
        ]
      : []),
    ...layOutProblems(
      shown.filter((item) => !cuts.includes(item)),
      layout,
    ),
    ...(allowed
      ? layOutStillAllowed(allowed, items.every(({ kind }) => kind !== 'unseen') && status !== 'unknown')
      : []),
    ...layOutAccess(
      besideClosed(listed, allowed?.closed ?? []),
      layout.isWide || layout.isBrief === true,
      !isUnrecorded,
      following,
    ),
    ...(layout.isWide ? layOutAccount(change.account) : []),
    gap,
    ...field('Recorded', change.broker === undefined ? [] : [`by the broker ${change.broker}`]),
    ...field('Rendered', wordRenderScope(change.renderScope)),
    ...layOutLifecycleSteps(change, layout.directory),
    ...layOutFindings(change, layout),
    ...commandList(
      'To decide',
      'Add the flags of a choice to this command, which edits the policies:',
      layout.isWide && items.some(({ choices }) => choices.length > 0) ? [layout.command] : [],
    ),
  ]
}

/** Input that was not read gets one line, unless the verdict may depend on it. */
function layOutFindings({ findings, items }: ChangeReview, layout: ChangeLayout): readonly Block[] {
  const isUnread = ({ code }: Finding): boolean => code === 'review.objects-incomplete'
  const isTouched =
    findings.some(({ code }) => code === 'review.not-read') || items.some(({ kind }) => kind === 'unseen')
  const isBrief = !layout.isWide && !isTouched
  const hosts = layout.unreadHosts ?? []
  const warnings = findings.filter((finding) => !isBrief || !isUnread(finding))
  const note = 'Some input that this change does not touch was not read. -o wide lists it.'
  return [
    ...warnings.flatMap((finding) => field('Warning', wordFinding(finding))),
    ...(isBrief
      ? field('Note', warnings.length < findings.length || hosts.length > 0 ? [note] : [])
      : layOutDownload(`${layout.command}${shellCommand` --base ${layout.base}`}`, hosts)),
  ]
}

function wordHeadline(
  review: ChangeReview,
  access: readonly FoldedAccess[],
  following: readonly FoldedAccess[],
  hasUnjudged: boolean,
): readonly string[] {
  const { items, trials, policies, findings, summary, account, meshObjects, entrances, rules = [] } = review
  const count = (change: FoldedAccess['change']): number => access.filter((row) => row.change === change).length
  const pairs = (change: FoldedAccess['change'], one: string, many: string): string | false =>
    count(change) > 0 && `${counted(count(change), `client-server pair ${one}`, `client-server pairs ${many}`)}.`
  const { closed } = summary
  const effects = [
    closed.length > 0 &&
      `The change closes ${closed.length > 2 ? counted(closed.length, 'namespace') : joinWithLimit(closed)}.`,
    trials.length > 0 && `The change starts ${counted(trials.length, 'trial')}.`,
    following.length > 0 &&
      `${counted(following.length, 'client-server pair keeps its', 'client-server pairs keep their')} access under a new name.`,
    pairs('added', 'gains access', 'gain access'),
    // The summary has the figures of a namespace that is closed.
    closed.length === 0 && pairs('removed', 'loses access', 'lose access'),
    closed.length === 0 && pairs('changed', 'gets other ports', 'get other ports'),
    meshObjects !== undefined && `Portolan did not judge the mesh configuration in ${joinWithLimit(meshObjects, 3)}.`,
    entrances !== undefined && wordEntrances(entrances),
    ...[...groupBy(rules, ({ effect }) => effect)].map(
      ([effect, { length }]) => `The change ${effect} access in ${counted(length, 'rule')}.`,
    ),
  ].filter((text) => text !== false)
  if (effects.length + items.length > 0) return [...effects, ...wordCautions(summary, access)]
  if (summary.accepted.length > 0) return [`The change accepts ${counted(summary.accepted.length, 'risk')}.`]
  if (policies.length > 0)
    return [
      `The change to ${joinWithLimit(policies, 3)} affects no connection between known workloads or addresses.`,
      ...wordCautions(summary, access),
    ]
  if (summary.answered.length > 0)
    return [`The change ends the wait of ${counted(summary.answered.length, 'connection')}, and removes no rule.`]
  if (hasUnjudged) return account.some(needsRecord) ? ['A changed file was not judged.'] : []
  if (account.some(needsRecord)) return ['A changed file was not judged, and the rest of the change affects no access.']
  const isComplete = findings.length === 0 && !account.some(isLeftOver)
  if (isComplete && wordLiftedDenials(review).length > 0) return ['No rule changes yet.']
  return [isComplete ? 'The change affects no access.' : 'What was read of the change affects no access.']
}

/** Says what to read before approving the change. READY alone would invite an approval without reading. */
function wordCautions(
  { stopping, suspicious, wide, unmatched }: ChangeSummary,
  access: readonly FoldedAccess[],
): readonly string[] {
  const gains = access.filter(({ isUnexplained }) => isUnexplained).length
  const cautions = [
    stopping.decided.length > 0 &&
      counted(stopping.decided.length, 'recorded connection stops', 'recorded connections stop'),
    suspicious.length > 0 &&
      counted(suspicious.length, 'unexplained connection is allowed', 'unexplained connections are allowed'),
    wide.length > 0 && counted(countWideRules(wide), 'new rule is permissive', 'new rules are permissive'),
    unmatched.length > 0 && counted(unmatched.length, 'new rule has no record', 'new rules have no record'),
    gains > 0 && `${counted(gains, 'pair gains', 'pairs gain')} access without a record`,
  ].filter((text) => text !== false)
  return cautions.length === 0 ? [] : [`Read before you approve: ${joinWithLimit(cautions, cautions.length)}.`]
}

/** The address ranges that a workload gets on the same ports count as one rule. */
function countWideRules(wide: ChangeSummary['wide']): number {
  return groupBy(wide, (one) =>
    one.breadth === 'address-range' ? `${one.direction} ${one.subject} ${one.ports}` : one,
  ).size
}

const maxOpened = 10

function layOutSummary(
  { summary, decisions, trials, isUnrecorded, rules = [] }: ChangeReview,
  access: readonly FoldedAccess[],
  maxUnexplained: number,
  allowed: AllowedAccess | undefined,
): readonly Block[] {
  const all = Number.POSITIVE_INFINITY
  // A recorded connection that only the next pods lose is an item, and is not among those that stop.
  const losesOnlyUnused =
    !isUnrecorded &&
    access.some(({ change }) => change !== 'added') &&
    access.every(({ lastUsed }) => lastUsed === undefined)
  const ruleLines = (wanted: ChangedRule['effect']): readonly string[] =>
    wordRules(rules.filter(({ effect }) => effect === wanted))
  const unproven = (result: DenialResult): readonly string[] =>
    wordUnprovenDenials(
      decisions.flatMap((one) => (one.verb === 'deny' && one.result === result ? { ...one, result } : [])),
    )
  return [
    ...layOutChangedPatterns(summary.patterns),
    ...field('Fails', wordOneEnded(summary)),
    ...field('Lifted', [
      ...new Set(decisions.flatMap((one) => (one.change === 'removed' ? wordLifted(one, decisions) : []))),
    ]),
    ...field('Will stop', wordStopping(summary, losesOnlyUnused)),
    ...field(
      'Unusual',
      wordConnections(summary.suspicious, () => ' is new or rare, and a new rule allows it'),
    ),
    ...field('Waiting', summary.waiting.map(wordWaiting)),
    ...field(
      'Answered',
      summary.answered.map(
        ({ title, owner, answer }) =>
          `${title}${answer === 'unknown' ? '' : ` is ${answer}, and`} no longer waits for team ${owner}`,
      ),
    ),
    ...field('Permissive', [
      ...wordWideAccess(summary.wide, all),
      ...wordBaselines(summary.baselines),
      ...(allowed ? wordStillOpen(allowed) : []),
    ]),
    ...field(
      'No record',
      summary.unmatched.map(
        ({ title, place, isPartlyUsed }) =>
          `${title} is allowed, but ${isPartlyUsed ? 'only a part of it was' : 'was never'} recorded or declared (${wordPlaces([place])})`,
      ),
    ),
    ...field('Opens', [
      ...ruleLines('opens'),
      ...firstLines(wordUnexplained(access), maxUnexplained),
      ...firstLines(allowed ? wordOpened(allowed) : [], maxOpened),
    ]),
    ...field('Closes', ruleLines('closes')),
    ...field(
      'New trial',
      trials.map(
        ({ id, subject, until }) =>
          `${subject ?? id} is open ${until === null ? 'without a date' : `until ${dayOf(until)}`}`,
      ),
    ),
    ...field('Still open', unproven('passes')),
    ...field('Denied', [...unproven('unknown'), ...unproven('untested')]),
    ...field('Blocked', wordDenials(decisions, summary)),
    ...field('Accepted', wordAccepted(summary.accepted, all)),
    ...field(
      'Verified',
      summary.hasOrdinaryRules &&
        summary.unmatched.length === 0 &&
        summary.oneEnded === undefined &&
        !access.some(({ isUnexplained }) => isUnexplained)
        ? [wordVerified(summary)]
        : [],
    ),
  ]
}

/** The rules of both ends of a connection share a line. */
function wordRules(rules: readonly ChangedRule[]): readonly string[] {
  return [...groupBy(rules, ({ title }) => title)].map(
    ([title, same]) => `${title} (${[...new Set(same.map(({ policy }) => policy))].join(', ')})`,
  )
}

function wordVerified({ wide, baselines, suspicious }: ChangeSummary): string {
  const hasListed = wide.length + baselines.length + suspicious.length > 0
  return `every ${hasListed ? 'other ' : ''}new rule matches a recorded or declared connection`
}

function wordStopping(
  { stopping: { decided, undecided, ended } }: ChangeSummary,
  losesOnlyUnused: boolean,
): readonly string[] {
  const lines = [
    ...undecided.map(
      ({ client, server, lastSeen }) => `${client} → ${server}, last used on ${lastSeen}, and nobody decided that`,
    ),
    ...wordBlocked(decided, 'blocked on purpose'),
    ...(ended.length === 0 ? [] : [`${counted(ended.length, 'earlier connection')} that nothing makes any more`]),
  ]
  return lines.length === 0 && losesOnlyUnused ? ['no recorded connection'] : lines
}

/** Says that a decision was lifted. A decision that is stored again, such as with another reason, was not lifted. */
function wordLifted({ verb, id, title, isOffer }: ChangedDecision, all: readonly ChangedDecision[]): readonly string[] {
  if (all.some((one) => one.change === 'added' && one.id === id && one.verb === verb)) return []
  if (verb !== 'deny' && all.some((one) => one.change === 'added' && one.verb === 'deny' && one.title === title))
    return []
  if (verb === 'deny' && !isOffer) return [`${title} is no longer blocked on purpose`]
  return [`${title} is no longer ${isOffer && verb === 'deny' ? 'declined' : 'decided'}`]
}

/** The new denials that stop no recorded traffic, because those connections fail already or have not happened. */
function wordDenials(decisions: readonly ChangedDecision[], { stopping }: ChangeSummary): readonly string[] {
  const stopped = new Set(stopping.decided.map(({ client, server }) => `${client} → ${server}`))
  const denials = decisions.filter(({ result, title }) => result === 'fails' && !stopped.has(title))
  return [...groupBy(denials, (one) => `${one.client ?? one.title} ${one.reason}`).values()].flatMap((same) => {
    const titles = [...new Set(same.map(({ title }) => title))]
    const [{ client, reason }] = same
    const lines =
      titles.length > 3 ? [`${counted(titles.length, 'attempt')} of ${client}, such as ${titles[0]}`] : titles
    return lines.map((line) => withReason(line, reason))
  })
}

const headings: Partial<Record<ChangeItem['kind'], string>> = {
  denied: 'Cut off',
  open: 'Opened',
  unseen: 'Not known to be safe',
}

/** The repairs above take the place of the choices, which only `-o wide` lists. */
function layOutProblems(items: readonly ChangeItem[], { isWide, command }: ChangeLayout): readonly Block[] {
  const layOutBriefly = (block: ItemBlock): ItemBlock => ({
    kind: 'item',
    title: block.title,
    facts: block.facts
      .filter(({ pattern }) => pattern === undefined)
      .map((fact) => (fact.command?.startsWith('--') ? { ...fact, command: `${command} ${fact.command}` } : fact)),
    choices: [],
  })
  return [...groupBy(items, ({ kind }) => kind)].flatMap(([kind, own]): readonly Block[] => [
    { kind: 'heading', text: headings[kind] ?? kind },
    ...own.map((item) => layOutItem({ item, period: null }, isWide)).map((one) => (isWide ? one : layOutBriefly(one))),
  ])
}
