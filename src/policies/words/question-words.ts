/** Puts a question into words: its title, a line for each row, and its answers. Every front end shows this card. */

import { groupBy } from '#base/group-by'
import { joinWithLimit } from '#base/text'
import { waitDays } from '#policies/decisions/waits'
import { isNetworkChoice } from '#policies/items/network-offer'
import type { ReviewChoice } from '#policies/review/describe-item'
import {
  type Answer,
  type AnswerKind,
  answerKinds,
  answersOf,
  clientsOf,
  followedAnswerOf,
  idOfQuestion,
  isOfRelease,
  itemsOf,
  onlyItemOf,
  type Question,
  type QuestionItem,
  usualId,
} from '#policies/review/questions/question'
import { wordRisk } from './choice-words'
import { orderedChoices, wordChangedLines, wordChoice, wordItem } from './item-words'
import { usualCaution } from './lay-out-items'
import { type FactLine, note } from './layout'
import { wordOverriddenAnswers, wordUsualOnlyHere } from './like-words'
import { needsNoAnswer, wordRelease } from './open-rule-words'
import { counted, printCount } from './phrases'
import { isGeneralRisk, type RowWords, wordOtherCalls, wordRow, wordSigns } from './row-words'

export type Card = {
  readonly id: string
  readonly title: string
  readonly owners: readonly string[]
  /** Empty for a question about one item, which `facts` describes. */
  readonly rows: readonly RowWords[]
  readonly facts: readonly FactLine[]
  readonly answers: readonly CardAnswer[]
}

/** A letter means the same on every card. A second way to allow an item has only its digit. */
export type CardAnswer = Omit<Answer, 'kind'> & {
  readonly letter: (typeof letters)[Answer['kind']] | null
  readonly text: string
  /** Its edit of the access files. */
  readonly lines: readonly string[]
  readonly risks: readonly string[]
}

const letters = { allow: 'a', block: 'b', ask: 'o', mixed: 't' } as const

export function wordQuestion(question: Question): Card {
  const items = itemsOf(question)
  const owners = [...new Set(items.flatMap((item) => item.owners))].sort()
  const item = onlyItemOf(question)
  const common = {
    id: idOfQuestion(question),
    owners: [...new Set([...owners, ...(question.sharingTeams ?? [])])].sort(),
  }
  if (item === undefined)
    return {
      ...common,
      title: titleOf(question),
      rows: question.rows.map((row) => wordRow(question, row)),
      facts: [...wordOtherCalls(question), ...notesOf(question)],
      answers: answersOf(question).map((answer) => wordAnswer(question, answer, owners)),
    }
  const signs = wordSigns(question.rows.flatMap((row) => row.signs)).map(note)
  const facts = [...wordItem(item, question.period).facts, ...signs, ...wordOtherCalls(question)]
  return { ...common, title: item.title, rows: [], facts, answers: answersOfItem(question, item) }
}

/** Returns the decisions of an answer, each with the id of its item. */
export function decisionsOf({
  id,
  verb,
  picks,
}: CardAnswer): readonly (Pick<ReviewChoice, 'verb' | 'id'> & { readonly item: string })[] {
  if (id === usualId) return [{ verb, id, item: usualId }]
  return picks.map(({ item, choice }) => ({ verb: choice.verb, id: choice.id, item: item.id }))
}

function answersOfItem({ rows: [row] }: Question, item: QuestionItem): readonly CardAnswer[] {
  const choiceOf = (kind: AnswerKind): ReviewChoice | undefined => row?.choices[kind]?.[0]
  return [...new Set([...orderedChoices(item), choiceOf('ask') ?? []].flat())].map((choice) => {
    const kind = answerKinds.find((one) => choiceOf(one) === choice)
    const { text, lines, risks } = wordChoice(item, { ...choice, isSuggested: false })
    const isProposed = kind !== undefined && kind === row?.proposed
    return {
      verb: choice.verb,
      id: choice.id,
      letter: kind ? letters[kind] : null,
      text,
      lines,
      risks,
      isProposed,
      picks: [{ item, choice }],
    }
  })
}

function titleOf({ topic, rows }: Question): string {
  const asked = itemsOf({ rows: rows.filter(({ isNeighbor }) => !isNeighbor) })
  const clients = clientsOf(asked)
  const connections = asked.flatMap((item) => item.connections)
  switch (topic) {
    case 'blocked':
      return `${counted(asked.length, 'client')} of one server were blocked on the same day`
    case 'overdue':
      return `${counted(asked.length, 'connection')} have waited for their team for more than ${waitDays} days`
    case 'unexplained':
      if (asked.length === 1) return asked.map(({ title }) => title).join()
      if (clients.length === 1)
        return `${clients[0]} made ${counted(countConnections(asked), 'call')} that nothing explains`
      return `${counted(asked.length, 'call')} to one server that nothing explains`
    case 'less-unusual':
      return `${counted(asked.length, 'more call')} that nothing explains, and that look less unusual`
    case 'like':
      return `${asked.map(followedAnswerOf)[0]?.cluster} has answered ${counted(rows.length, 'question')} of this cluster`
    case 'elsewhere':
      return `The other cluster has ${counted(rows.length, 'rule')} for which this one shows no need`
    case 'new-workloads':
      return `${joinWithLimit(clients, 3)} appeared during the record, with ${counted(asked.length, 'call')}`
    case 'each-start':
      return `${counted(asked.length, 'call')} that pods make each time they start`
    case 'moving-servers':
      return `${counted(countConnections(asked), 'connection depends', 'connections depend')} on the address of a private server that can move`
    case 'groups':
      return `${counted(rows.length, 'group')} of pods that more can join`
    case 'outside-servers':
      return `${counted(clients.length, 'workload calls', 'workloads call')} ${counted(new Set(connections.map((one) => one.destination)).size, 'external destination')}`
    case 'entrances':
      return `${counted(rows.length, 'port')} for webhooks and for clients outside the pods`
    case 'shared-peers':
      return `${counted(rows.length, 'rule')} could be shared by every pod`
    case 'open-rules':
      if (asked.every(isOfRelease))
        return `${counted(rows.length, 'Helm release')} have ${counted(countOpenRules(asked), 'open rule')}`
      return `${counted(countOpenRules(asked), 'rule')} are open to everyone`
    case 'unseen':
      return `${counted(rows.length, 'event was', 'events were')} not recorded, so ${rows.length === 1 ? 'its' : 'their'} calls may fail`
    case 'usual':
      return titleOfUsual(asked)
    default:
      return `${counted(asked.length, 'more connection')} have no rule yet`
  }
}

function countConnections(items: readonly QuestionItem[]): number {
  return items.reduce((sum, { connections, connectionCount = connections.length }) => sum + connectionCount, 0)
}

function countOpenRules(items: readonly QuestionItem[]): number {
  const counts = items.map(
    ({ facts: [situation] }) => (situation.kind === 'rule-open' && situation.members?.length) || 1,
  )
  return counts.reduce((sum, count) => sum + count, 0)
}

function titleOfUsual(items: readonly QuestionItem[]): string {
  const count = items.filter(({ kind }) => kind === 'denied').length
  if (count === 0) return `${counted(items.length, 'namespace has', 'namespaces have')} no default deny yet.`
  return `Allow ${counted(count, 'regular connection')}?`
}

const usualMeaning = 'A regular connection recurs, or is both declared and recorded.'

function notesOf(question: Question): readonly FactLine[] {
  const items = itemsOf(question)
  if (question.topic === 'usual')
    return [
      ...(items.some(({ recorded }) => recorded) ? [usualMeaning, usualCaution] : []),
      ...wordUsualOnlyHere(items),
    ].map(note)
  if (question.topic === 'open-rules') {
    const releases = items.flatMap(
      ({ facts: [situation] }) => (situation.kind === 'rule-open' && situation.release) || [],
    )
    return releases.length === 0 ? [] : [needsNoAnswer, ...releases.flatMap(wordRelease)]
  }
  if (question.topic === 'each-start')
    return [note('a pod can keep such a connection open, and the record then shows nothing more of it')]
  if (question.topic === 'moving-servers' && items.some(({ choices }) => choices.some(isNetworkChoice)))
    return [note('a rule for the present addresses would cut these at the next failover or upgrade')]
  const hasNameWithoutRule = items.some(
    ({ choices, connections }) =>
      connections[0]?.destinationKind === 'name' && choices.some(({ effect }) => effect.kind === 'allow-addresses'),
  )
  return question.topic === 'outside-servers' && hasNameWithoutRule
    ? [
        note('the network plugin cannot filter by name, so a rule allows fixed addresses or every public address'),
        note('to give a server only its recorded addresses, decide its row separately'),
      ]
    : []
}

function wordAnswer(question: Question, { kind, ...answer }: Answer, owners: readonly string[]): CardAnswer {
  // Beside a rule for the internet, no new address can cut a call of that client and port.
  const portOf = ({ connections: [first] }: QuestionItem): string => `${first?.source} ${first?.port}`
  const open = new Set(answer.picks.filter(opensInternet).map(({ item }) => portOf(item)))
  const risks = answer.picks.flatMap(({ item, choice }) =>
    choice.risks.filter((risk) => risk.kind !== 'address-can-change' || !open.has(portOf(item))),
  )
  // The rows have the particular risks of their proposals.
  const shown = answer.isProposed
    ? risks.filter(isGeneralRisk)
    : risks.filter((risk) => risk.kind !== 'undone-by-wide-rule' && risk.kind !== 'admits-unusual')
  const firstOfEachKind = shown.filter((risk, at) => shown.findIndex((other) => other.kind === risk.kind) === at)
  return {
    ...answer,
    letter: letters[kind],
    text: textOf(question, { ...answer, kind }, owners),
    lines: wordChangedLines(answer.picks.flatMap(({ choice }) => choice.lines ?? [])),
    risks: [...wordOverriddenAnswers(answer.picks), ...firstOfEachKind.map(wordRisk)],
  }
}

function opensInternet({ choice }: Answer['picks'][number]): boolean {
  return choice.risks.some(({ kind }) => kind === 'data-can-leave' || kind === 'admits-every-address')
}

function textOf(question: Question, answer: Answer, owners: readonly string[]): string {
  const { rows } = question
  const asked = rows.filter(({ isNeighbor }) => !isNeighbor).length
  const subject = asked === rows.length ? 'them all' : asked === 1 ? 'row 1' : `rows 1 to ${asked}`
  const rest =
    asked === rows.length
      ? ''
      : ` The other rows are allowed for good${answer.picks.some((pick) => pick.choice.verb === 'allow' && opensInternet(pick)) ? ', with unrestricted egress on their port' : ''}.`
  switch (answer.kind) {
    case 'mixed':
      return `${wordSourceOfProposals(question)}: ${wordProposals(question)}.`
    case 'ask':
      return `Ask ${owners.length === 1 ? `team ${owners[0]}` : 'their teams'} about ${subject}. Nothing is blocked, and the answer is due in ${waitDays} days.${wordWaitingRules(answer)}${rest}`
    case 'allow':
      return wordAllowing(question, answer)
    default:
      return wordBlocking(question, answer, subject)
  }
}

function wordWaitingRules({ picks }: Answer): string {
  const ranges = picks.flatMap(({ choice: { effect } }) => (effect.kind === 'ask-owner' && effect.widerRule) || [])
  return ranges.length === 0 ? '' : ` Meanwhile, the rules admit ${joinWithLimit([...new Set(ranges)], 3)}.`
}

function wordSourceOfProposals(question: Question): string {
  const cluster = question.topic === 'like' ? itemsOf(question).map(followedAnswerOf)[0]?.cluster : undefined
  return cluster === undefined ? 'Take the proposal of each row' : `Answer as ${cluster} did`
}

const proposalVerbs = { block: 'block', allow: 'allow', ask: 'ask about' } as const

function wordProposals({ rows }: Question): string {
  const verbs = answerKinds.flatMap((kind) =>
    rows
      .filter(({ proposed, isNeighbor }) => (isNeighbor ? 'allow' : proposed) === kind)
      .map(({ choices }) => verbOfAnswer(kind, choices[kind]?.[0])),
  )
  const parts = [...groupBy(verbs, (words) => words.join()).values()].map((same) => {
    const [[verb, noun]] = same
    return `${verb} ${noun === undefined ? printCount(same.length) : counted(same.length, noun)}`
  })
  return parts.join(', ')
}

/** The verb follows the row, because the answers of another cluster put connections and offers into one question. */
function verbOfAnswer(kind: AnswerKind, choice: ReviewChoice | undefined): readonly [verb: string, noun?: string] {
  if (choice?.effect.kind === 'state-group') return ['take', 'group']
  if (choice?.effect.kind === 'keep-members-apart') return ['decline', 'group']
  if (choice?.effect.kind === 'block-connections' && choice.effect.proxies) return ['admit only the proxy for', 'port']
  return choice !== undefined && declinesOffer(choice) ? ['decline', 'offer'] : [proposalVerbs[kind]]
}

function declinesOffer({ effect }: ReviewChoice): boolean {
  return ['keep-members-apart', 'keep-separate-rules', 'skip-dns-proxy'].includes(effect.kind)
}

function wordAllowing({ topic }: Question, { picks }: Answer): string {
  if (topic === 'usual')
    return picks.some(({ item }) => item.kind === 'denied')
      ? 'Allow them all, so that they keep working.'
      : 'Write the default deny.'
  if (topic === 'unseen') return 'Go on without them. A call that is neither recorded nor declared will fail.'
  if (topic === 'elsewhere') return 'Write their rules here too, for example before a release that needs them.'
  if (topic === 'groups') return 'Take them all. Each rule of a member is then for its whole group.'
  if (topic === 'open-rules') return 'Keep these rules. They go on allowing all of that traffic.'
  if (topic === 'shared-peers') return 'Write each rule for every pod of every namespace that has a default deny.'
  if (topic === 'moving-servers' && picks.some(({ choice }) => isNetworkChoice(choice)))
    return "Allow each server's network on its port, so that they keep working when it moves."
  const open = clientsOf(picks.filter(opensInternet).map(({ item }) => item))
  const wide =
    open.length === 0 ? '' : ` ${counted(open.length, 'workload gets', 'workloads get')} unrestricted egress on a port.`
  return `Allow them all, so that they keep working.${wide}`
}

function wordBlocking({ topic, rows }: Question, { picks }: Answer, subject: string): string {
  if (topic === 'open-rules')
    return 'Delete these rules. Each recorded connection that depended on one gets a rule, or becomes a question.'
  if (topic === 'shared-peers')
    return 'Do not share them. This blocks nothing: each recorded connection gets its own rule.'
  if (topic === 'groups') return 'Take none. Each present member has its own rules, and a new one has none.'
  if (topic === 'unseen') return 'Mark them all as unwanted, and add no rule for them.'
  if (topic === 'blocked') return 'Keep them all blocked.'
  if (picks.every(({ choice: { effect } }) => effect.kind === 'block-connections' && effect.proxies))
    return 'Admit only the recorded proxies. Any other client of these ports fails.'
  const declined = picks.filter(({ choice }) => declinesOffer(choice))
  if (declined.length === picks.length) return 'Decline these offers. This blocks nothing.'
  const ofOffers = declined.length === 0 ? '' : ' An offer is only declined, which blocks nothing.'
  const neighbors = rows.flatMap((row) => (row.isNeighbor ? (row.choices.block ?? []) : []))
  const separated = new Set(
    picks
      .filter(({ choice }) => choice.verb === 'deny' || choice.effect.kind === 'allow-addresses')
      .flatMap(({ item }) => item.connections.map(({ destination }) => destination)),
  )
  const undone = picks.filter(
    ({ choice: { effect, risks } }) =>
      effect.kind === 'mark-unwanted' ||
      risks.some((risk) => 'servers' in risk && !risk.servers.every((server) => separated.has(server))),
  )
  if (undone.length > 0) {
    const titles = joinWithLimit(
      undone.map(({ item }) => item.title),
      3,
    )
    const others =
      picks.filter(({ choice }) => choice.verb === 'deny').length > undone.length ? ' The others fail.' : ''
    return `Mark ${subject} as unwanted. The rule for a wanted server can still let ${titles} through.${others}${ofOffers}`
  }
  return neighbors.length === 0
    ? `Block them all. They fail once the policies are enforced.${ofOffers}`
    : `Block ${subject}. The network plugin cannot filter by name, so the wanted servers then get only their recorded addresses.`
}
