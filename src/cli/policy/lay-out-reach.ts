/** Lays out the result of `policy reach`: the verdict, and the paths by their length. */

import { groupBy } from '#base/group-by'
import { joinWithLimit, pluralize } from '#base/text'
import { showConnections } from '#network/policy/connection-text'
import type { AbsentPeer } from '#policies/reach/find-absent-peers'
import { doubtWords, unknownCauseWords } from '#policies/words/doubt-words'
import { type Block, field } from '#policies/words/layout'
import { counted, firstLines } from '#policies/words/phrases'
import type { ReachResult, ReachStep, WorkloadReach } from '#query/policy/reach'

type Paths = ReachResult['paths']

const maxRows = 40

export function layOutReach(result: ReachResult, isWide: boolean): readonly Block[] {
  const { paths, unknownPaths, outsidePaths, doubt, isOnlyPossible, bypass } = result
  const table = (text: string, some: Paths): readonly Block[] => {
    if (some.length === 0) return []
    const shown = isWide ? some : some.slice(0, maxRows)
    const hasSteps = shown.some(({ length }) => length > 1)
    const more = [{ text: `and ${some.length - shown.length} more, which -o wide lists` }]
    return [
      { kind: 'heading', text },
      {
        kind: 'table',
        columns: ['CLIENT', 'SERVER', 'PORTS', ...(hasSteps ? ['THROUGH'] : [])],
        rows: shown.map((path) => [...cellsOf(path), ...(hasSteps ? [stopsOf(path)] : [])]),
      },
      ...(shown.length < some.length ? [{ kind: 'rows', rows: more } as const] : []),
      ...layOutUndecided(shown, isWide),
    ]
  }
  const examples = paths.map(cellsOf).map(([from, to, ports]) => `${from} → ${to}, on ${ports}`)
  // The unknown rows name their rules themselves.
  const words =
    doubt === null || (doubt === 'undecided-rule' && unknownPaths.length > 0) ? undefined : doubtWords[doubt]
  return [
    verdictOf(result),
    ...field('Why', words === undefined ? [] : [words.why]),
    ...field('Fix', words === undefined ? [] : [words.fix]),
    ...field('Why', bypass === undefined ? [] : [bypass.reason]),
    ...field('Fix', bypass === undefined ? [] : [bypass.fix]),
    ...(isOnlyPossible
      ? field('Example', examples)
      : [...groupBy(paths, ({ length }) => length)].flatMap(([hops, same]) => table(pluralize(hops, 'hop'), same))),
    ...table('Unknown', unknownPaths),
    ...table('Beside the pods', outsidePaths),
  ]
}

/** Lays out the two lists of a workload: who can call it, and what it can call. */
export function layOutWorkloadReach(
  { workload, ingress, egress, absentPeers }: WorkloadReach,
  isWide: boolean,
): readonly Block[] {
  return [
    { kind: 'heading', text: `Ingress: who can call ${workload}` },
    ...layOutPeers(ingress, 'CLIENT', isWide),
    ...layOutAbsentPeers(absentPeers.ingress, 'CLIENT'),
    { kind: 'heading', text: `Egress: what ${workload} can call, apart from cluster DNS` },
    ...layOutPeers(egress, 'SERVER', isWide),
    ...layOutAbsentPeers(absentPeers.egress, 'SERVER'),
  ]
}

function layOutPeers(result: ReachResult, column: 'CLIENT' | 'SERVER', isWide: boolean): readonly Block[] {
  const { paths, unknownPaths, outsidePaths, doubt, bypass } = result
  const all = [...paths, ...unknownPaths, ...outsidePaths]
  const shown = isWide ? all : all.slice(0, maxRows)
  const hasSteps = shown.some(({ length }) => length > 1)
  const rows = shown.map((path) => {
    const [client = '', server = '', ports = ''] = cellsOf(path)
    return [column === 'CLIENT' ? client : server, ports, ...(hasSteps ? [stopsOf(path)] : [])]
  })
  const words =
    doubt === null || (doubt === 'undecided-rule' && unknownPaths.length > 0) ? undefined : doubtWords[doubt]
  const doubts = [words, bypass && { why: bypass.reason, fix: bypass.fix }].filter((one) => one !== undefined)
  const notes = [
    ...(all.length === 0 && doubts.length === 0 ? ['nothing'] : []),
    ...(shown.length < all.length ? [`and ${all.length - shown.length} more, which -o wide lists`] : []),
  ]
  const table: Block = { kind: 'table', columns: [column, 'PORTS', ...(hasSteps ? ['THROUGH'] : [])], rows }
  return [
    ...(rows.length === 0 ? [] : [table]),
    ...notes.map((text): Block => ({ kind: 'rows', rows: [{ text }] })),
    ...layOutUndecided(shown, isWide),
    ...doubts.flatMap(({ why, fix }) => [...field('Unknown', [why]), ...field('Fix', [fix])]),
  ]
}

function layOutAbsentPeers(peers: readonly AbsentPeer[], column: 'CLIENT' | 'SERVER'): readonly Block[] {
  if (peers.length === 0) return []
  return [
    { kind: 'heading', text: `Its rules also name these ${column.toLowerCase()}s, which have no pod in the input` },
    {
      kind: 'table',
      columns: [column, 'PORTS', 'RULE'],
      rows: peers.map(({ peer, ports, rules }) => [peer, showConnections(ports), joinWithLimit(rules, 2)]),
    },
  ]
}

/** Each cause once, with its steps and rules. */
function layOutUndecided(paths: Paths, isWide: boolean): readonly Block[] {
  const all = paths
    .flat()
    .flatMap(({ from, to, undecidedRules = [] }) =>
      undecidedRules.map((rule) => ({ ...rule, step: `${from} → ${to}` })),
    )
  return [...groupBy(all, ({ cause }) => cause)].flatMap(([cause, same]) => {
    const steps = [...new Set(same.map(({ step }) => step))]
    const rules = [...new Set(same.flatMap(({ policy, path }) => (policy === null ? [] : `${path} of ${policy}`)))]
    const limit = isWide ? Number.POSITIVE_INFINITY : 3
    return [
      ...field('Why', [`${joinWithLimit(steps, limit)}: ${unknownCauseWords[cause]}`]),
      ...field('Rule', firstLines(rules, limit)),
    ]
  })
}

function verdictOf({ pattern, hops, paths, outsidePaths, isOnlyPossible, doubt, bypass }: ReachResult): Block {
  const within = hops === 1 ? 'directly' : `within ${hops} hops`
  const verdict = (word: string, tone: 'good' | 'bad' | 'unsure', text: string): Block => ({
    kind: 'verdict',
    verdict: word,
    tone,
    text: `${pattern}: ${text}`,
  })
  if (isOnlyPossible) return verdict('ALLOWED', 'good', `no present pods can connect ${within}, but a future pod can.`)
  if (paths.length > 0) return verdict('ALLOWED', 'good', `${counted(paths.length, 'pair')} can connect ${within}.`)
  if (doubt !== null || bypass !== undefined) return verdict('UNKNOWN', 'unsure', 'a connection cannot be ruled out.')
  if (outsidePaths.length > 0)
    return verdict('DENIED', 'bad', `no pods can connect ${within}, but * does not include the peers below.`)
  return verdict('DENIED', 'bad', `nothing can connect ${within}.`)
}

function cellsOf(path: readonly ReachStep[]): readonly string[] {
  const last = path.at(-1)
  return [
    path[0]?.from ?? '',
    last?.to ?? '',
    `${showConnections(last?.ports ?? '')}${last?.way ? `, by ${last.way}` : ''}`,
  ]
}

function stopsOf(path: readonly ReachStep[]): string {
  const stops = path.slice(0, -1).map(({ to }) => to)
  return stops.join(' → ') || '-'
}
