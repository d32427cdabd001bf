/** What the simulated user does in each kind of step. */

import { appendFileSync } from 'node:fs'
import { type Random, randomOf } from '../random/random'
import { type Decision, decisionsOf, differenceOf, makeDecisions, statedMatcherOf } from './check-choices'
import { checkReport, forbiddenBy, recordedConnections } from './check-claims'
import { compareReviews, compareVerdicts } from './check-commands'
import { forgetFlows, renameWorkloads } from './check-lasting'
import { checkOrders } from './check-orders'
import { addNamespace, closeCluster, openCluster } from './close-cluster'
import { enforceGuarantee } from './enforce-guarantee'
import { finishReview } from './finish-review'
import { forEachMember, groupsOf, hasMember } from './groups'
import { forbidsDefaultDeny, isLookup, matcherOf, packetMatcherOf } from './patterns'
import { openPullRequest } from './pull-request'
import { isNamedBy, proposalOf, type ReviewConnection } from './review-output'
import { runPrintedCommands } from './run-printed-commands'
import type { Step } from './scenario'
import { refute, type Session, Violation } from './session'
import type { Connection } from './world'

export async function takeStep(session: Session, step: Step): Promise<void> {
  const random = randomOf(step.pick)
  switch (step.kind) {
    case 'choose':
      return decideListed(session, pickDecision(session, random))
    case 'choose-late':
      return chooseLate(session, pickDecision(session, random), step.days)
    case 'allow-usual':
      return decideListed(session, decisionsOf(session.review, ['--allow', 'usual']), ['--allow', 'usual'])
    case 'try-offers':
      return tryOffers(session)
    case 'try-choices':
      return tryChoices(session)
    case 'forget':
      return forgetFlows(session)
    case 'rename':
      return renameWorkloads(session)
    case 'reorder':
      return checkOrders(session, random)
    case 'answer':
      return answerQuestion(session, random)
    case 'state':
      return statePattern(session, step.pattern)
    case 'group':
      return stateGroup(session, random)
    case 'ungroup':
      return removeGroup(session, random)
    case 'guarantee':
      return stateGuarantee(session, step)
    case 'enforce':
      return enforceGuarantee(session, step)
    case 'close-cluster':
      return closeCluster(session)
    case 'open-cluster':
      return openCluster(session)
    case 'add-namespace':
      return addNamespace(session, random)
    case 'remove':
      return removePattern(session, random)
    case 'retype':
      return retypeDecisions(session, random)
    case 'apply':
      await runPrintedCommands(session)
      session.applied = session.policies()
      session.pass(random.between(1, 4))
      return session.refresh()
    case 'wait':
      session.pass(step.days)
      return session.refresh()
    case 'compare':
      await compareVerdicts(session, random)
      return compareReviews(session, random)
    case 'pull-request':
      return openPullRequest(session, step.change, random)
    case 'finish':
      await finishReview(session, random.pick(['questions', 'questions', 'items']))
      await runPrintedCommands(session)
      if (session.givenUp.length > 0) await checkReport(session)
  }
}

/** Picks one choice, if any is listed. Each is ranked by its own flags, so the pick outlasts the removal of other items in shrinking. */
function pickDecision({ review }: Session, random: Random): Decision[] {
  const salt = random.below(2 ** 30)
  const rankOf = ({ choice: { args } }: Decision): number =>
    randomOf(salt + args[0].length + Number.parseInt(args[1], 16)).below(2 ** 30)
  const listed = review.items.flatMap((item) => item.choices.map((choice) => ({ item, choice })))
  return listed.sort((left, right) => rankOf(left) - rankOf(right)).slice(0, 1)
}

/** Takes each further offer of the items, and undoes it. A random choice would rarely be one of them. */
async function tryOffers(session: Session): Promise<void> {
  const offers = session.review.items.flatMap((item) =>
    item.choices
      .filter(({ verb }) => verb === 'allow')
      .slice(1)
      .map((choice) => ({ item, choice })),
  )
  const oneOfEachKind = new Map(offers.map((offer) => [`${offer.item.code} ${offer.choice.effect.kind}`, offer]))
  for (const offer of oneOfEachKind.values()) await session.undoAfter(() => decideListed(session, [offer]))
}

/** Runs each listed choice alone, and undoes it. Each must be accepted, and change a file or end its item. */
async function tryChoices(session: Session): Promise<void> {
  const before = JSON.stringify(session.files())
  for (const { id, code, choices } of session.review.items)
    for (const { args, effect } of choices)
      await session.undoAfter(async () => {
        const refusal = await session.decide(...args)
        if (forbidsDefaultDeny(refusal)) return
        if (refusal !== undefined) throw new Violation('listed-choice-refused', `${code} ${effect.kind}: ${refusal}`)
        if (JSON.stringify(session.files()) === before && session.review.items.some((item) => item.id === id))
          throw new Violation('listed-choice-does-nothing', `${code} ${effect.kind}`)
      })
}

async function decideListed(session: Session, decisions: readonly Decision[], args?: readonly string[]): Promise<void> {
  if (decisions.length === 0) return
  const refusal = await makeDecisions(session, decisions, { args })
  if (refusal === undefined || forbidsDefaultDeny(refusal)) return
  if (!decisions.some(({ choice }) => mustBeNarrowedByHand(choice, refusal)))
    throw new Violation('listed-choice-refused', refusal)
}

/** A handwritten rule that admits a denied connection stays while others need it. The refusal says so. */
function mustBeNarrowedByHand({ effect }: Decision['choice'], refusal: string): boolean {
  return effect.kind === 'enforce-denial' && refusal.includes('narrow the rule by hand')
}

/** Passes an id after the record has grown. The review may refuse it, but must not write more than it had offered. */
async function chooseLate(session: Session, decisions: readonly Decision[], days: number): Promise<void> {
  const seenUntil = session.day
  session.pass(days)
  if ((await makeDecisions(session, decisions, { seenUntil })) !== undefined) await session.refresh()
}

async function answerQuestion(session: Session, random: Random): Promise<void> {
  const { questions } = session.review
  const question = random.pickFrom(questions.filter(({ choices }) => choices.length > 0))
  if (question === undefined) return
  const { args } = random.pick([proposalOf(question), random.pickFrom(question.choices)])
  await decideListed(session, decisionsOf(session.review, args), args)
}

/** A random pattern can be invalid or contradict a guarantee, so a refusal is no violation. */
async function statePattern(session: Session, pattern: string): Promise<void> {
  const before = session.closedAccess()
  if ((await session.decide('--allow', pattern)) !== undefined) return
  const { opened, closed } = differenceOf(session, before, session.closedAccess())
  const [matches, isStated] = [matcherOf(pattern, session.world.platform), statedMatcherOf(session)]
  refute(
    'pattern-opens-more',
    pattern,
    opened.find((probe) => !matches(probe) && !isStated(probe)),
  )
  refute('pattern-closes', pattern, closed[0])
  // As `policy allow` does, it lifts the denial of exactly its ends. Every other denial must still hold.
  const [client, server] = pattern.replace(/:[^:]*$/, '').split(' -> ')
  const isLifted = (listed: ReviewConnection): boolean =>
    wordsOfEnd(session, listed.source).includes(client) &&
    wordsOfEnd(session, listed.destination).includes(server) &&
    session.probes.some((probe) => isNamedBy(listed, probe) && matches(probe))
  session.denied = session.denied.filter((listed) => !isLifted(listed))
}

/** Returns the words for exactly one end of a connection: its name, and the whole selector of a workload. */
function wordsOfEnd({ world }: Session, end: string): readonly string[] {
  const workload = world.workloads.find(({ namespace, kind, name }) => `${namespace}/${kind}/${name}` === end)
  if (workload === undefined) return [end.replace('the nodes', 'nodes').replace('the API server', 'api-server')]
  const labels = Object.entries(workload.selector).map((label) => label.join('='))
  return [workload.name, labels.join()].map((word) => `${workload.namespace}/${word}`)
}

/** A random group can be empty or overlap another, but its rules may be refused only for a guarantee. */
async function stateGroup(session: Session, random: Random): Promise<void> {
  const { namespace, selector, labels } = random.pickFrom(
    session.world.workloads.filter((one) => one.namespace !== 'kube-system'),
  )
  const pods = `${namespace}/${random.pickFrom(['*', ...Object.entries({ ...selector, ...labels }).map((label) => label.join('='))])}`
  const before = session.closedAccess()
  const refusal = await session.decide('--group', pods)
  if (refusal?.includes(`--group '${pods}':`)) return
  const wouldBreakGuarantee = (): boolean =>
    session.review.summary.patterns.guarantees
      .flatMap((guarantee) => forbiddenBy(session, guarantee))
      .some(
        (probe) => !before(probe) && forEachMember(session, [...groupsOf(session.review), pods], probe).some(before),
      )
  if (refusal?.includes("the guarantee '") && wouldBreakGuarantee()) return
  if (refusal !== undefined) throw new Violation('group-refused', refusal)
  const { opened, closed } = differenceOf(session, before, session.closedAccess())
  const isStated = statedMatcherOf(session)
  refute(
    'group-opens-more',
    pods,
    opened.find((probe) => !isStated(probe) && !forEachMember(session, groupsOf(session.review), probe).some(before)),
  )
  refute('group-closes', pods, closed[0])
}

async function removeGroup(session: Session, random: Random): Promise<void> {
  const pods = random.pickFrom(groupsOf(session.review))
  if (pods === undefined) return
  const before = session.closedAccess()
  // A call that the user's own policies allow does not depend on the group.
  const byHand = session.closedAccess(
    session.policies().filter(({ metadata }) => metadata.labels?.['app.kubernetes.io/managed-by'] !== 'portolan'),
  )
  const undecided = session.review.items.filter(({ code }) => code === 'connection-undecided')
  const refusal = await session.decide('--remove', pods)
  if (refusal !== undefined) throw new Violation('ungrouping-refused', refusal)
  const after = session.closedAccess()
  const { opened, closed } = differenceOf(session, before, after)
  const isStated = statedMatcherOf(session)
  const isStillListed = ({ id }: { id: string }): boolean => session.review.items.some((item) => item.id === id)
  const unlisted = undecided.filter((item) => !isStillListed(item)).flatMap(({ connections }) => connections)
  refute(
    'ungrouping-allows-undecided',
    pods,
    session.attempts.find(
      (one) => after(one) && !byHand(one) && !isStated(one) && unlisted.some((listed) => isNamedBy(listed, one)),
    ),
  )
  refute(
    'ungrouping-opens',
    pods,
    opened.find((probe) => !isStated(probe)),
  )
  refute(
    'ungrouping-closes-more',
    pods,
    closed.find((probe) => !hasMember([pods], probe)),
  )
}

async function stateGuarantee(
  session: Session,
  { pattern, exception, isTyped }: Step & { kind: 'guarantee' },
): Promise<void> {
  const before = session.closedAccess()
  if (isTyped) {
    const line = `deny ${pattern}\n`
    session.log.push(`echo '${line.trim()}' >> policies/portolan-decisions.txt`)
    appendFileSync(session.path('policies/portolan-decisions.txt'), line)
    if ((await session.decide()) !== undefined) session.editDecisions((text) => text.replace(line, ''))
  } else await session.decide('--never', pattern, ...(exception ? ['--except', exception] : []))
  const { opened, closed } = differenceOf(session, before, session.closedAccess())
  const isStated = statedMatcherOf(session)
  refute('guarantee-changes-access', pattern, closed[0] ?? opened.find((probe) => !isStated(probe)))
}

/** Takes away a stored pattern, or a recorded connection between two workloads. */
async function removePattern(session: Session, random: Random): Promise<void> {
  const before = session.closedAccess()
  const stored = session.review.summary.patterns.allowed.map(({ pattern }) => pattern)
  const recorded = random.pickFrom(
    recordedConnections(session).filter(
      (one) => one.client.workload && one.server.workload && !isLookup(one) && before(one),
    ),
  )
  const pattern = random.pickFrom([
    ...stored,
    ...(recorded ? [`${recorded.client.id} -> ${recorded.server.id}:${recorded.port}/${recorded.protocol}`] : []),
  ])
  if (pattern === undefined || (await session.decide('--remove', pattern)) !== undefined) return
  const after = session.closedAccess()
  const { opened, closed } = differenceOf(session, before, after)
  const matches = packetMatcherOf(pattern, session.world)
  const isStated = statedMatcherOf(session)
  // Under Cilium, a pattern for a name has also allowed the lookups through the DNS proxy.
  const hasOwnLookups = session.world.platform === 'cilium' && /-> [^/\s]*[a-z]\.[a-z]+(?::|$)/.test(pattern)
  // A group has a connection only as long as one of its members has it.
  const isOfLaterMember = (probe: Connection): boolean =>
    [probe.client, probe.server].some(({ kind, workload }) => kind === 'pod' && workload === undefined) &&
    forEachMember(session, groupsOf(session.review), probe).some(matches)
  refute(
    'removal-opens',
    pattern,
    opened.find((probe) => !isStated(probe)),
  )
  refute(
    'removal-closes-more',
    pattern,
    closed.find((probe) => !matches(probe) && !(hasOwnLookups && isLookup(probe)) && !isOfLaterMember(probe)),
  )
  if (stored.includes(pattern.replace(/\/TCP$/, ''))) return
  refute('removed-connection-works', pattern, [recorded].find(after))
  session.givenUp.push(matches)
}

const retypings: readonly ((text: string) => string)[] = [
  (text) => text.replaceAll('→', '->'),
  (text) => text.replaceAll('->', '→'),
  (text) => text.replaceAll(' → ', '→'),
  (text) => text.replaceAll(/\r?\n/g, '\r\n'),
  (text) => `${text.trimEnd().split('\n').reverse().join('\n')}\n`,
]

/** Edits the decisions without changing their meaning. */
async function retypeDecisions(session: Session, random: Random): Promise<void> {
  const outcome = (): string =>
    `${session.review.status} ${session.review.items.map(({ id, code }) => `${code} ${id}`).sort()}`
  // The output of a command that only restores a blocked connection has no other item.
  await session.refresh()
  const before = outcome()
  const retype = random.pickFrom(retypings)
  session.log.push(`# The user edits the decisions: ${retype}`)
  session.editDecisions(retype)
  await session.refresh()
  if (outcome() !== before) throw new Violation('retyping-changes-review', `${before} became ${outcome()}`)
}
