/** The first invariant: a choice does what its typed effect says, and nothing else. */

import { checkShownLines, rowsIn } from './check-lines'
import { type Allows, isOutsideCluster } from './evaluator'
import { forEachMember, groupsOf } from './groups'
import { isLookup, isPublic, matcherOf, packetMatcherOf, ruleMatcherOf } from './patterns'
import {
  type Choice,
  hasEnds,
  type Item,
  isNamedBy,
  namesEnd,
  type Review,
  type ReviewConnection,
} from './review-output'
import { refute, type Session } from './session'
import { type Connection, type End, existsOn } from './world'

export type Decision = { readonly item: Item; readonly choice: Choice }

const allowing = [
  'allow-connections',
  'allow-addresses',
  'allow-internet',
  'allow-range',
  'allow-name',
  'allow-family',
  'ask-owner',
]
const blocking = ['block-connections', 'block-by-removing-rule', 'enforce-denial']
const removing = ['remove-rule', 'block-by-removing-rule', 'enforce-denial', 'remove-pattern', 'remove-group']

/**
 * Makes the decisions in one command, and checks their effects. Returns the error message if the command is refused.
 * `seenUntil` is the last day of the record in which the choices were listed.
 */
export async function makeDecisions(
  session: Session,
  decisions: readonly Decision[],
  { args = decisions.flatMap(({ choice }) => choice.args), seenUntil = session.day } = {},
): Promise<string | undefined> {
  const before = session.closedAccess()
  for (const { item, choice } of decisions)
    session.log.push(
      `# ${choice.args.join(' ')}: ${choice.effect.kind} [${choice.risks.map(({ kind }) => kind)}] for ${item.code} ${item.title}`,
    )
  const rows = rowsIn(session)
  const refusal = await session.decide(...args)
  if (refusal !== undefined) return refusal
  if (decisions.length === 1 && seenUntil === session.day) checkShownLines(session, decisions[0].choice, args, rows)
  const after = session.closedAccess()
  const difference = differenceOf(session, before, after)
  const alike = (probe: Connection): Connection[] => forEachMember(session, groupsOf(session.review), probe)
  const takesGroup = decisions.some(({ choice }) => choice.effect.kind === 'state-group')
  // A group that this command takes shares what its members have, and what the same command gives them.
  const isSharedNow = (probe: Connection): boolean =>
    takesGroup && alike(probe).some((one) => before(one) || decisions.some((decision) => mayOpen(decision, one)))
  const opened = difference.opened.filter((probe) => !isSharedNow(probe))
  const opens = (decision: Decision, probe: Connection): boolean =>
    (decision.choice.risks.some(({ kind }) => kind === 'admits-group') ? alike(probe) : [probe]).some((one) =>
      mayOpen(decision, one),
    )
  const isStated = statedMatcherOf(session)
  const claim = args.join(' ')
  const kind = seenUntil < session.day ? 'old-id-opens-more' : 'choice-opens-more'
  refute(
    kind,
    claim,
    opened.find((probe) => !isStated(probe) && !decisions.some((decision) => opens(decision, probe))),
  )
  refute(
    'choice-closes-more',
    claim,
    difference.closed.find((probe) => !decisions.some((decision) => mayClose(session, decision, probe))),
  )
  if (seenUntil === session.day)
    refute(
      'offer-omits-access',
      claim,
      opened.find(
        (probe) =>
          !isStated(probe) &&
          !decisions.some((decision) => opens(decision, probe) && isOffered(session, decision.choice, probe)),
      ),
    )
  for (const decision of decisions) remember(session, decision)
  if (seenUntil === session.day) for (const decision of decisions) checkPromise(session, decision, decisions)
  return undefined
}

/** The choices of items that these flags make. `--ask` also takes the id of a choice that allows. */
export function decisionsOf({ items }: Review, args: readonly string[]): Decision[] {
  const text = args.join(' ')
  return items.flatMap((item) => {
    const made = item.choices.filter((choice) => text.includes(choice.args.join(' ')))
    const asked = item.choices.filter(({ verb, args: [, id] }) => verb === 'allow' && text.includes(`--ask ${id}`))
    if (made.length + asked.length === 0 && text.includes('--allow usual'))
      return item.takenBy === 'usual' ? { item, choice: item.choices[0] } : usualMembersOf(item)
    return (made.length > 0 ? made : asked).map((choice) => ({ item, choice }))
  })
}

/** The decisions that `--allow usual` makes for the recorded clients of an entrance. */
function usualMembersOf(item: Item): Decision[] {
  const usual = item.code === 'entrance-declared' ? item.facts[0].members.filter(({ isUsual }) => isUsual) : []
  return usual.map(({ id, title }) => ({
    item: { ...item, title, connections: item.connections.filter(({ source }) => title.startsWith(source)) },
    choice: {
      verb: 'allow',
      args: ['--allow', id],
      effect: { kind: 'allow-connections' },
      risks: [],
      isSuggested: false,
    },
  }))
}

/** The probes whose verdict changes. The default deny brings the rule for cluster DNS, so that gain does not count. */
export function differenceOf(
  { probes }: Session,
  before: Allows,
  after: Allows,
): Record<'opened' | 'closed', Connection[]> {
  const changed = probes.filter((probe) => before(probe) !== after(probe))
  return { opened: changed.filter((probe) => after(probe) && !isLookup(probe)), closed: changed.filter(before) }
}

/** Tests for the connections of the stored patterns. Any decision can write their rules, when it starts a namespace. */
export function statedMatcherOf({ review, world }: Session, meaningOf = packetMatcherOf): Allows {
  const matchers = review.summary.patterns.allowed.map(({ pattern }) => meaningOf(pattern, world))
  return (connection) => matchers.some((matches) => matches(connection))
}

function checkPromise(session: Session, { item, choice }: Decision, all: readonly Decision[]): void {
  const allows = session.access()
  const isCurrent = ({ workload }: End): boolean => workload === undefined || existsOn(workload, session.day)
  const subjects = [
    ...session.attempts.filter(
      ({ client, server, day }) => day > session.day - 7 && isCurrent(client) && isCurrent(server),
    ),
    ...session.probes.filter(({ client, server }) => client.workload && server.workload),
  ].filter((connection) => item.connections.some((listed) => !isGuess(listed) && isNamedBy(listed, connection)))
  const claim = `${choice.args.join(' ')} (${choice.effect.kind})`
  const others = all.filter((other) => other.item !== item)
  if (allowing.includes(choice.effect.kind))
    refute(
      'allowed-choice-fails',
      claim,
      subjects.find((one) => !allows(one) && !others.some((other) => mayClose(session, other, one))),
    )
  // A range leaves out what the user has blocked.
  // A server that the input lacks gets no rule, and its item says that the other end denies the call.
  const lacksServer = item.connections.some(({ destination }) => isGuess({ source: '', destination }))
  if (allowing.includes(choice.effect.kind) && session.givenUp.length === 0 && !lacksServer)
    refute(
      'offer-lacks-access',
      claim,
      offeredBy(session, choice).find((one) => !allows(one)),
    )
  if (blocking.includes(choice.effect.kind))
    refute(
      'blocked-choice-works',
      claim,
      subjects.find((one) => allows(one) && !others.some((other) => mayOpen(other, one))),
    )
  refute(
    'announced-cut-works',
    claim,
    session.probes.find(
      (one) => isAnnouncedCut(choice, one) && allows(one) && !others.some((other) => mayOpen(other, one)),
    ),
  )
}

/** The probes that the patterns in the `admits` of a choice have. */
function offeredBy({ probes, world }: Session, { admits = [] }: Choice): Connection[] {
  return admits.filter(isPattern).flatMap((text) => {
    const matching = probes.filter(matcherOf(text, world.platform))
    // A pod inside a range of addresses gets no rule of its own.
    return /\.0\/\d/.test(text)
      ? matching.filter(({ client, server }) => [client, server].some(isOutsideCluster))
      : matching
  })
}

const isPattern = (text: string): boolean => /^\S+ -> \S+$/.test(text)

/** Whether an end stands for a peer that the input does not show. Only the other end then gets a rule. */
function isGuess({ source, destination }: ReviewConnection): boolean {
  return [source, destination].some((name) => /^(?:any|every) /.test(name))
}

/** Whether the item has the connection. An item for a range of ports also has those that are recorded later. */
function hasConnection({ connections, choices }: Item, connection: Connection): boolean {
  const isInRange = choices.some(
    ({ effect }) => effect.kind === 'allow-range' && isInPortRange(effect.admits, connection.port),
  )
  return connections.some((listed) => (isInRange ? hasEnds : isNamedBy)(listed, connection))
}

function mayOpen({ item, choice }: Decision, probe: Connection): boolean {
  const { verb, effect, risks } = choice
  if (verb === 'deny' || verb === 'remove' || effect.kind === 'accept') return false
  const hasRisk = (...kinds: string[]): boolean => risks.some(({ kind }) => kinds.includes(kind))
  const { client, server, port } = probe
  if (effect.kind === 'share-rule')
    return item.facts.some(({ pattern }) => pattern && matcherOf(pattern, 'calico')(probe))
  const wider = effect.admits ?? effect.widerRule ?? ''
  return item.connections.some((listed) => {
    const [hasClient, hasServer] = [namesEnd(listed.source, client), namesEnd(listed.destination, server)]
    if (listed.protocol !== probe.protocol) return false
    if (hasEnds(listed, probe) && isInPortRange(wider, port)) return true
    if (listed.port !== port) return false
    if (hasClient && hasServer) return true
    if (effect.kind === 'allow-family')
      return isDescribedBy(effect.client, client) && isDescribedBy(effect.server, server)
    if (!hasClient && !hasServer) return false
    const other = hasClient ? server : client
    if (hasRisk('admits-everyone-for-nodes', hasClient ? 'admits-every-address' : 'admits-every-client')) return true
    if (effect.kind === 'allow-internet') return isPublic(other)
    const ranges = [wider, ...risks.map((risk) => risk.peers)].filter(Boolean)
    return ranges.some((range) => isInAddressRange(range, other))
  })
}

/** Whether the `admits` of a choice has the connection. A description, or a risk of admitting more, is taken to have it. */
function isOffered({ world }: Session, { admits, risks }: Choice, probe: Connection): boolean {
  if (admits === undefined || risks.some(({ kind }) => kind.startsWith('admits-every'))) return true
  return admits.some((text) => !isPattern(text) || ruleMatcherOf(text, world.platform)(probe))
}

function isInPortRange(admits: string, port: number): boolean {
  const [, from, to] = /(\d+)(?:-| to )(\d+)/.exec(admits) ?? []
  return Number(from) <= port && port <= Number(to)
}

function isInAddressRange(admits: string, end: End): boolean {
  if (admits.includes('outside the cluster')) return isOutsideCluster(end)
  if (admits.includes('public') && isPublic(end)) return true
  return (admits.match(/[\d.]+\/\d+|internet/g) ?? []).some((range) => namesEnd(range, end))
}

function isDescribedBy({ kind, names, namespaces, labels }, end: End): boolean {
  if (kind === 'internet') return isPublic(end)
  if (kind === 'named') return names.some((name) => namesEnd(name, end))
  const selector = Object.entries(labels).map((label) => label.join('='))
  return namespaces.some((namespace) => namesEnd(`${namespace}/${selector}`, end))
}

function mayClose(session: Session, { item, choice }: Decision, probe: Connection): boolean {
  const { attempts } = session
  if (removing.includes(choice.effect.kind)) return !isLookup(probe)
  if (choice.verb !== 'deny') return false
  const { client, server, port } = probe
  // A handwritten range loses the address for every pod that it selects, and so also for one that does not exist yet.
  const isOfFuturePod = client.kind === 'pod' && client.workload === undefined && server.kind === 'outside'
  const alike = isOfFuturePod
    ? attempts.filter((one) => one.server.address === server.address && one.port === port)
    : []
  // The rule of a group loses what is denied to one member, and a later member has no line of its own.
  const hasFuturePod = [client, server].some((end) => end.kind === 'pod' && end.workload === undefined)
  // Neither has a present member that never makes the call. It loses the rule only if the choice says so.
  const isAnnounced =
    choice.risks.some(({ kind }) => kind === 'narrows-group') &&
    !attempts.some((one) => one.client.id === client.id && one.server.id === server.id && one.port === port)
  const ofMembers = hasFuturePod || isAnnounced ? forEachMember(session, groupsOf(session.review), probe) : []
  return [probe, ...alike, ...ofMembers].some(
    (connection) => hasConnection(item, connection) || isAnnouncedCut(choice, connection),
  )
}

/** Whether a denial names the connection among the others that it cuts. Those must then fail. */
function isAnnouncedCut({ verb, risks }: Choice, connection: Connection): boolean {
  if (verb !== 'deny') return false
  return risks
    .flatMap(({ kind, connections }) => (kind === 'cuts-others' ? connections : []))
    .some((title) => {
      const [, source, destination, port, protocol = 'TCP'] = /^(.+) → (.+):(\d+)(?:\/(\w+))?$/.exec(title) ?? []
      return isNamedBy({ source, destination, port: Number(port), protocol }, connection)
    })
}

/** Notes what the user now expects to fail, and what READY no longer promises. */
function remember(session: Session, { item, choice }: Decision): void {
  const { verb, effect } = choice
  const isListed: Allows = (connection) => hasConnection(item, connection)
  if (item.code === 'baseline-offered' && verb === 'deny') return
  if (verb === 'deny' || (effect.kind === 'accept' && item.code === 'connection-unknown'))
    session.givenUp.push((connection) => isListed(connection) || isAnnouncedCut(choice, connection))
  const removedOn = session.day
  // Whoever removes an unused rule although its item names the setting has given up that call, until it is recorded again.
  if (item.code === 'rule-unused' && verb === 'remove' && item.facts.some(({ kind }) => kind === 'declared'))
    session.givenUp.push(
      (connection) => isListed(connection) && !session.attempts.some((one) => one.day > removedOn && isListed(one)),
    )
  if (verb === 'deny' && effect.kind !== 'block-declared') session.denied = [...session.denied, ...item.connections]
  if (verb === 'allow' || verb === 'ask')
    session.denied = session.denied.filter(({ id }) => !item.connections.some((listed) => listed.id === id))
  // The denial of all public clients has another id than the one client that the user then accepts.
  const accepted = verb === 'allow' && item.code === 'connection-admitted' ? session.attempts.filter(isListed) : []
  session.denied = session.denied.filter((listed) => !accepted.some((attempt) => isNamedBy(listed, attempt)))
  // A connection that is allowed by its own id outranks the denial of any pod of its server's namespace.
  const allowed = verb === 'allow' && item.code === 'connection-denied' ? session.attempts.filter(isListed) : []
  session.denied = session.denied.filter(
    (listed) => !listed.destination.startsWith('any pod in') || !allowed.some((attempt) => isNamedBy(listed, attempt)),
  )
}
