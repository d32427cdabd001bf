/** One question for each client with unexplained connections, the most unusual first. */

import { groupBy } from '#base/group-by'
import { dnsPort } from '#flows/identify-peer'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import { recordedTrafficOf } from '#policies/items/facts'
import { hasWorked, type Need, portTitle } from '#policies/needs/need'
import type { PodOwner } from '#policies/record/pod-owners'
import type { Outcome } from '../close-namespaces'
import { neighborRowOf, rowOf } from './propose-answers'
import { itemsOf, type Question, type QuestionItem, type QuestionRow } from './question'
import { signsOf, weightOf } from './weigh-signs'

export type Table = Pick<Question, 'topic' | 'rows'> & Partial<Pick<Question, 'otherCalls'>>

/** The less unusual clients share one question, so that a review has no more than this many. */
const maxQuestions = 25
const [minClients, maxClients] = [8, 16]
const maxOtherCalls = 50

/**
 * Returns a question for each client with unexplained connections, the most unusual first, and one for the rest.
 * `unexplained` has the items of each row. Some of `wanted` join a question, because their rule can admit one of its rows.
 * `otherQuestions` is the number of the review's questions on other topics.
 */
export function clientTables(
  { assessment, items }: Outcome,
  unexplained: readonly QuestionRow['items'][],
  wanted: readonly QuestionItem[],
  otherQuestions: number,
): readonly Table[] {
  const needsById = new Map(items.map(({ id, connections }) => [id, connections]))
  const needsOf = (some: readonly QuestionItem[]): readonly Need[] => some.flatMap(({ id }) => needsById.get(id) ?? [])
  const rows = unexplained
    .map((own) => rowOf(own, signsOf(assessment, own[0], needsOf(own))))
    .sort((a, b) => urgencyOf(b) - urgencyOf(a))
  const byClient = [...groupBy(rows, (row) => keyOfClient(needsOf(row.items)))]
    .map(([, own]) => own)
    .sort((a, b) => weightOf(b) - weightOf(a))
  const free = new Set(wanted)
  const room = Math.min(maxClients, Math.max(minClients, maxQuestions - otherQuestions - 1))
  const separate = byClient.length > room + 1 ? byClient.slice(0, room) : byClient
  const rest = byClient.slice(separate.length).flat()
  const tables = separate.map((own): Table => {
    const all = [...own, ...takeNeighbors(own, free)]
    return { topic: 'unexplained', rows: all, otherCalls: otherCallsOf(assessment, needsOf(itemsOf({ rows: all }))) }
  })
  return rest.length === 0
    ? tables
    : [...tables, { topic: 'less-unusual', rows: [...rest, ...takeNeighbors(rest, free)] }]
}

/** Ranks a row among those of its client: a scan is highest, and then the largest transfer. */
function urgencyOf({ signs, items: [{ recorded }] }: QuestionRow): number {
  return signs.includes('scan') ? Number.MAX_SAFE_INTEGER : (recorded?.bytes ?? 0)
}

/**
 * Returns the key of the question that a row belongs to.
 * The clients outside the pods are asked about together, for each server. So are those of one event.
 */
function keyOfClient(needs: readonly Need[]): string | undefined {
  const [client, other] = new Set(needs.map(({ source }) => source.owner))
  return client !== undefined && other === undefined ? client.key : `to ${needs[0]?.target.key}`
}

/** Returns the rows of the wanted servers whose rule would undo a denial of `rows`, and takes their items out of `free`. */
function takeNeighbors(rows: readonly QuestionRow[], free: Set<QuestionItem>): readonly QuestionRow[] {
  const taken: QuestionRow[] = []
  for (const {
    choices,
    connections: [own],
  } of itemsOf({ rows }))
    for (const risk of choices.flatMap(({ risks }) => risks)) {
      if (risk.kind !== 'undone-by-wide-rule' && risk.kind !== 'undone-by-shared-address') continue
      for (const item of free) {
        const isNeighbor = item.connections.some(
          ({ source, destination, port }) =>
            source === own?.source && port === own.port && risk.servers.includes(destination),
        )
        const row = isNeighbor ? neighborRowOf(item, risk.kind === 'undone-by-wide-rule') : undefined
        if (row === undefined) continue
        taken.push(row)
        free.delete(item)
      }
    }
  return taken
}

function otherCallsOf(assessment: ClusterAssessment, listed: readonly Need[]): Question['otherCalls'] {
  const [first] = listed
  if (first?.source.owner === undefined) return []
  const likeness = ({ target, port }: Need): number =>
    Number(port === first.port) + Number(target.kind === first.target.kind)
  const own = new Set(listed)
  return callsOf(assessment, first.source.owner)
    .filter((need) => !own.has(need))
    .sort((a, b) => likeness(b) - likeness(a))
    .slice(0, maxOtherCalls)
    .flatMap((need) => {
      const recorded = recordedTrafficOf([need])
      return recorded === undefined ? [] : { server: need.target.title + portTitle(need), recorded }
    })
}

/** Returns the calls of a workload that have worked, without those to cluster DNS. */
export function callsOf({ clusterNeeds }: ClusterAssessment, client: PodOwner): readonly Need[] {
  const isLookup = ({ port, target, bundle }: Need): boolean =>
    bundle?.isStandard === true || (port === dnsPort && target.owner !== undefined)
  return (clusterNeeds.byNamespace.get(client.namespace) ?? []).filter(
    (need) => need.source.owner === client && hasWorked(need) && !isLookup(need),
  )
}
