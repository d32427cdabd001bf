/** The fifth invariant: a denial and a wait outlive their flows and the names of their workloads. */
import { isNamedBy, type ReviewConnection, type Wait } from './review-output'
import { refute, type Session, Violation } from './session'
import { existsOn, idOf, type World } from './world'
import { type Attempt, attemptsOn } from './world-flows'

/** Answers the same with a record that lacks the denied and the waiting calls. */
export async function forgetFlows(session: Session): Promise<void> {
  const isWaiting = ({ client, server, port }: Attempt): boolean =>
    session.review.waiting.some(
      ({ title }) =>
        title === `${client.id} → ${server.kind === 'pod' ? server.id : (server.name ?? server.address)}:${port}`,
    )
  // A namespace without any workload in the input is not reviewed, so the flows of its last pod stay.
  const inhabited = session.world.workloads
    .filter((one) => existsOn(one, session.day))
    .map(({ namespace }) => namespace)
  const isLastTrace = ({ client }: Attempt): boolean => client.kind === 'pod' && !inhabited.includes(client.namespace)
  const attempts = session.attempts.filter(
    (attempt) => isLastTrace(attempt) || (!isListed(session.denied, attempt) && !isWaiting(attempt)),
  )
  if (attempts.length > 0) await checkDecisions(session, 'forgetting', { attempts })
}

/** Answers the same after each Deployment that is only a client has a new name, and the same selector. */
export async function renameWorkloads(session: Session): Promise<void> {
  const { world, day } = session
  const isRenamed = (id: string): boolean =>
    world.workloads.some(
      (one) => idOf(one) === id && one.kind === 'Deployment' && !one.controller && existsOn(one, day),
    ) &&
    world.calls.every(({ server }) => server !== id) &&
    world.calls.some(({ client }) => client === id)
  const renamed: World = {
    ...world,
    workloads: world.workloads.map((one) => (isRenamed(idOf(one)) ? { ...one, name: `new${one.name}` } : one)),
    calls: world.calls.map((call) =>
      isRenamed(call.client) ? { ...call, client: call.client.replace('/', '/new') } : call,
    ),
  }
  const attempts = Array.from({ length: day + 1 }, (_, at) => attemptsOn(renamed, at)).flat()
  await checkDecisions(session, 'renaming', { world: renamed, attempts, applied: [] })
}

function isListed(listed: readonly ReviewConnection[], attempt: Attempt): boolean {
  return listed.some((connection) => isNamedBy(connection, attempt))
}

async function checkDecisions(session: Session, change: string, input: object): Promise<void> {
  const [wait] = session.review.waiting
  if (wait === undefined) return compareDecisions(session, change, input, undefined)
  await session.undoAfter(async () => {
    await removeLinesAdmitting(session, wait)
    // The removal of a wider line deletes a wait inside it, whose id can end with it.
    const isGone = !session.review.waiting.some(({ id }) => id === wait.id)
    await compareDecisions(session, change, input, isGone ? undefined : wait)
  })
}

/** A line can defeat the denial of a wait. Its item must then list no denial, and have the command that removes that line. */
async function removeLinesAdmitting(session: Session, wait: Wait): Promise<void> {
  const refusal = await session.undoAfter(() => session.decide('--deny', wait.id))
  const [, line, command] =
    /because (the line at \S+) admits .*\n.*\n +(portolan policy remove .*)/.exec(refusal ?? '') ?? []
  if (command === undefined) return
  // The removal of an earlier line also deletes a wait inside that line, and the wait then has no item.
  if (session.review.waiting.some(({ id }) => id === wait.id))
    await checkItemOfWait(session, wait, refusal, [line, command])
  const before = JSON.stringify(session.files())
  await session.run(...command.replaceAll("'", '').split(' ').slice(1), './policies')
  if (JSON.stringify(session.files()) === before) throw new Violation('command-removes-no-line', refusal)
  await session.refresh()
  await removeLinesAdmitting(session, wait)
}

async function checkItemOfWait(session: Session, wait: Wait, refusal: string, texts: readonly string[]): Promise<void> {
  const { out } = await session.run(
    ...['policy', 'review', './policies', '-A', '--start', 'all', ...session.inputs],
    ...['--owner', wait.owner.split(', ')[0]],
  )
  const item = out.split('\n\n').find((block) => block.includes(`--allow ${wait.id}`)) ?? ''
  if (/--deny /.test(item)) throw new Violation('listed-choice-refused', refusal)
  if (!texts.every((text) => item.replaceAll(/\s+/g, ' ').includes(text)))
    throw new Violation('wait-names-no-line', `${refusal}\n${item}`)
}

/** In the changed input, `--allow usual` must reopen no denial, and blocking a wait must close the same calls. */
async function compareDecisions(
  session: Session,
  change: string,
  input: object,
  wait: Wait | undefined,
): Promise<void> {
  const { world, attempts, applied } = session
  const allowedBefore = session.access()
  const denied = attempts.filter((attempt) => isListed(session.denied, attempt) && !allowedBefore(attempt))
  if (denied.length === 0 && wait === undefined) return
  let waiting: Attempt[] = []
  if (wait !== undefined)
    await session.undoAfter(async () => {
      const refusal = await session.decide('--deny', wait.id)
      if (refusal !== undefined) throw new Violation('wait-cannot-be-blocked', refusal)
      const allowedAfter = session.access()
      waiting = attempts.filter((attempt) => allowedBefore(attempt) && !allowedAfter(attempt))
    })
  await session.undoAfter(async () => {
    Object.assign(session, input).pass(0)
    const refusal = await session.decide('--allow', 'usual', ...(wait ? ['--deny', wait.id] : []))
    if (refusal !== undefined) throw new Violation(`refused-after-${change}`, refusal)
    refute(`denial-lost-by-${change}`, '--allow usual', denied.find(session.access()))
    refute(`wait-lost-by-${change}`, `--deny ${wait?.id}`, waiting.find(session.access()))
  })
  Object.assign(session, { world, attempts, applied }).pass(0)
}
