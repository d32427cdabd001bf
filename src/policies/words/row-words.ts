/** The words for one row of a question. */

import { joinWithLimit } from '#base/text'
import type { Risk } from '#policies/items/choices'
import type { AddressesFact } from '#policies/items/facts'
import type { ReviewChoice } from '#policies/review/describe-item'
import {
  clientsOf,
  type Question,
  type QuestionItem,
  type QuestionRow,
  type Sign,
} from '#policies/review/questions/question'
import { wordRisk } from './choice-words'
import { wordSituation } from './code-words'
import { eachStart, wordFact, wordTraffic } from './fact-words'
import { markDays, wordChoice } from './item-words'
import type { FactLine } from './layout'
import { firstLines } from './phrases'

/** `proposal` says what the proposed choice does, and `risks` has those that concern only this row. */
export type RowWords = {
  readonly title: string
  readonly days: string | null
  readonly seen: string | null
  readonly notes: readonly string[]
  readonly proposal: string | null
  readonly risks: readonly string[]
}

export function wordRow({ period, topic }: Question, row: QuestionRow): RowWords {
  const [item, second] = row.items
  const recorded = second === undefined ? item.recorded : undefined
  const proposed = (row.proposed && row.choices[row.proposed]) ?? []
  // The card of an unexplained connection shows the rules that admit it.
  const risks = proposed
    .flatMap((choice) => choice.risks)
    .filter((risk) => !isGeneralRisk(risk) && !(row.isNeighbor && risk.kind === 'admits-unusual'))
  const isInText = (risk: Risk): boolean => risk.kind === 'admits-peers' && !risk.includesPods && proposed.length === 1
  return {
    title: titleOfRow(row.items),
    days: (recorded && period && markDays(recorded, period)) ?? null,
    seen: recorded === undefined ? null : wordTraffic(recorded, period),
    notes: row.isNeighbor
      ? ['an established call, listed here because its rule would also let an unexplained one through']
      : topic === 'usual'
        ? []
        : notesOfRow(row),
    proposal: proposed.length === 0 ? null : wordProposal(item, proposed),
    risks: [...new Set(risks.filter((risk) => !isInText(risk)).map(wordRisk))],
  }
}

/** True if the words of a risk are the same for every row, so that a card has them once. */
export function isGeneralRisk(risk: Risk): boolean {
  return Object.keys(risk).length === 1
}

const maxServers = 8

function titleOfRow(items: QuestionRow['items']): string {
  const connections = items.flatMap((item) => item.connections)
  const [first] = connections
  if (items.length === 1 || first === undefined) return items[0].title
  const clients = clientsOf(items)
  const servers = [...new Set(connections.map(({ destination }) => destination.replace(/\/[^/]+\//, '/')))]
  const port = `${first.port}${first.protocol === 'TCP' ? '' : `/${first.protocol}`}`
  const others = [...new Set(connections.map(({ source }) => source))]
  const client = joinWithLimit(clients.length === 0 ? others : clients, 3)
  return `${client} → ${joinWithLimit(servers, maxServers)}${servers.length === 1 ? ':' : ', on port '}${port}`
}

const notedFacts: ReadonlySet<string> = new Set([
  'unusual',
  'scan',
  'began-with-scan',
  'metadata-server',
  'proxy-absent',
  'inherited',
  'blocked',
  'inside-denial',
  'against-guarantee',
  'rule-against-denial',
  'admitted-by-line',
  'pod-without-owner',
  'denied-today',
  'fails-on-reconnect',
  'workload-gone',
  'other-cluster',
])

function notesOfRow({ items, signs }: QuestionRow): readonly string[] {
  const [item, second] = items
  const [situation, ...facts] = item.facts
  const isOnlyDeclared = second === undefined && item.recorded === undefined
  const lines = [
    ...(situation.kind === 'entrance-declared' ? [] : wordSituation(situation).facts.slice(0, 1)),
    ...facts
      .filter(({ kind }) => notedFacts.has(kind) || (isOnlyDeclared && kind === 'declared'))
      .flatMap((fact) => wordFact(fact)),
  ]
  const addresses = addressesOfRow({ items })
    .flatMap((fact) => wordFact(fact))
    .map(({ text }) => text)
  return [...lines.map(({ text }) => text), ...firstLines(addresses, maxServers), ...wordSigns(signs)]
}

/** Returns what the record shows of the addresses of each name in a row. */
export function addressesOfRow({ items }: Pick<QuestionRow, 'items'>): readonly AddressesFact[] {
  const facts = items.flatMap(({ facts: [, ...shared] }) => shared.filter((fact) => fact.kind === 'server-addresses'))
  return [...new Map(facts.map((fact) => [fact.server, fact])).values()]
}

/** Returns the proposed choices of a row as short sentences, each once. */
function wordProposal(item: QuestionItem, choices: readonly ReviewChoice[]): string {
  const phrases = choices.map((choice) => {
    const { effect, risks } = choice
    if (effect.kind === 'allow-internet') return `Allow the internet on port ${effect.port}.`
    if (effect.kind === 'allow-range' && effect.exceptPorts === undefined) return `Allow ${effect.admits}.`
    if (effect.kind === 'allow-connections' && risks.length === 0) return 'Allow it.'
    if (effect.kind === 'ask-owner' && effect.widerRule === null) return `Ask team ${effect.owner}.`
    return wordChoice(item, { ...choice, isSuggested: false }).text
  })
  return [...new Set(phrases)].join(' ')
}

/** The traffic and the facts of an item state the others. */
const signWords: Partial<Record<Sign, string>> = {
  'other-namespace': 'the server is in another namespace',
  'bare-address': 'the peer is a public address without a name',
  'unusual-port': 'the port is not a web port',
  'only-caller': 'nothing else calls this server on this port',
  'common-server': 'several other workloads call this server too',
  'at-each-start': eachStart,
  'began-with-pod': 'it began when a pod of the client started',
}

export function wordSigns(signs: readonly Sign[]): readonly string[] {
  // Across namespaces, the callers in the server's own namespace are not counted.
  const onlyCaller = signs.includes('other-namespace') && 'nothing else calls it from another namespace'
  return signs.flatMap((sign) => (sign === 'only-caller' && onlyCaller ? onlyCaller : (signWords[sign] ?? [])))
}

const maxOtherCalls = 3

export function wordOtherCalls({ otherCalls, period }: Question): readonly FactLine[] {
  const more = otherCalls.slice(maxOtherCalls).map(({ server }) => server)
  return [
    ...otherCalls.slice(0, maxOtherCalls).map(({ server, recorded }): FactLine => {
      const days = period && markDays(recorded, period)
      return { label: 'Context', text: `it also calls ${server}`, ...(days && { days }) }
    }),
    ...(more.length === 0 ? [] : [{ label: 'Context', text: `and ${joinWithLimit(more, 3)}` }]),
  ]
}
