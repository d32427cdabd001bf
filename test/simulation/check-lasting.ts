/** The fifth invariant: a denial and a wait outlive their flows and the names of their workloads. */
import { isNamedBy, type ReviewConnection } from './review-output'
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

/** In the changed input, `--allow usual` must reopen no denial, and blocking a wait must close the same calls. */
async function checkDecisions(session: Session, change: string, input: object): Promise<void> {
  const { world, attempts, applied, review } = session
  const allowedBefore = session.access()
  const denied = attempts.filter((attempt) => isListed(session.denied, attempt) && !allowedBefore(attempt))
  const [wait] = review.waiting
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
