/** The third invariant: `-A`, `-n`, the library, `eval`, `reach` and `explain` agree, under each name of both ends. */
import { analyze } from '#query/library'
import type { Random } from '../random/random'
import { deniedConnections } from './check-claims'
import { byAnyRoute, throughMesh, throughService } from './mesh'
import { lookupsOf } from './probes'
import { type Session, Violation } from './session'
import { type Connection, type End, existsOn, hasNameRules, podOf } from './world'
import { objectsOf, printObjects } from './world-objects'

export async function compareReviews(session: Session, random: Random): Promise<void> {
  const { status, namespaces } = session.review
  const statuses = new Map<string, string>()
  for (const { namespace } of namespaces) {
    const { out, err } = await session.run(
      'policy',
      'review',
      './policies',
      '-n',
      namespace,
      ...session.inputs,
      '-o',
      'json',
    )
    if (out === '') throw new Violation('namespace-refused', err)
    statuses.set(namespace, JSON.parse(out).status)
  }
  if (statuses.size === 0) return
  const areReady =
    [...statuses.values()].every((one) => one === 'ready') &&
    (status === 'ready' || !(isViolatedInEmptyNamespaces(session) || (await isViolatedInSystem(session))))
  if (areReady !== (status === 'ready'))
    throw new Violation('namespace-disagrees', `-A is ${status}, and -n gives ${[...statuses].join(' ')}`)
  const [namespace, expected] = random.pickFrom([...statuses])
  // The library has no counterpart of --since.
  if (session.since !== undefined) return
  const [manifests, flows] = ['objects.json', 'flows.jsonl'].map((name) => [{ name, text: session.read(name) }])
  const actual = analyze({ manifests }).review({ files: session.files(), namespace, flows }).status
  if (actual !== expected)
    throw new Violation('library-disagrees', `${namespace} is ${expected}, and ${actual} in the library`)
}

const sources = ['--from', './unprotected.json', '--from', './policies']

/** Asks each command about one connection, and compares its exit status with the evaluator's verdict. */
export async function compareVerdicts(session: Session, random: Random): Promise<void> {
  const { world, day } = session
  if (session.policies().length === 0) return
  session.write('unprotected.json', printObjects(objectsOf(world, day)))
  const onWire = session.access()
  const allows = throughMesh(world, onWire)
  const isRunning = ({ workload, address }: End): boolean =>
    workload !== undefined && workload.kind !== 'CronJob' && podOf(world, workload, day).address === address
  const isAskable = ({ client, server, protocol }: Connection): boolean =>
    protocol === 'TCP' &&
    client.id !== server.id &&
    isRunning(client) &&
    (isRunning(server) || (server.kind !== 'pod' && !server.name))
  const askable = session.probes.filter(isAskable)
  const denied = deniedConnections(session).filter(isAskable)
  const chosen = random.pickFrom(random.pick([askable, askable.filter(allows), denied])) ?? random.pickFrom(askable)
  if (chosen === undefined) return
  const { client, server, port } = chosen
  const expectStatus = async (command: string, isThroughService: boolean, ...words: string[]): Promise<string> => {
    const { code, out, err } = await session.run(...words, ...sources)
    const isAllowed = (command === 'reach' ? byAnyRoute(world, onWire) : allows)({ ...chosen, isThroughService })
    // A rule for a name can cover any outside address, and these commands have no record of the lookups.
    const mayBeUnknown = server.kind !== 'pod' && !isAllowed && hasNameRules(world.platform)
    // Some installations of a mesh keep the application's port, so reach does not rule out a rule for it.
    const mayBeUntunneled = command === 'reach' && !isAllowed && onWire(chosen)
    if (code !== (isAllowed ? 0 : 1) && !(code === 3 && (mayBeUnknown || mayBeUntunneled)))
      throw new Violation(`${command}-disagrees`, `the files ${isAllowed ? 'allow' : 'deny'} it\n${out}${err}`)
    return out
  }
  const nameOf = (end: End): string => random.pickFrom(namesOf(end))
  const [from, to] = [nameOf(client), nameOf(server)]
  // In a mesh, eval assumes that a call to a named pod goes through its Service.
  const isRelayed = to !== server.address && throughService(world, chosen) !== chosen
  await expectStatus('eval', isRelayed, 'policy', 'eval', from, `${to}:${port}`)
  const target = server.workload ? random.pick([server.id, server.address]) : server.address
  await expectStatus('reach', false, 'policy', 'reach', `${client.id} -> ${target}:${port}`)
  if (server.workload?.port !== port) return
  // A call to a Service starts with a lookup, which fails while the client's name server has no rule.
  const ownLookups = lookupsOf(world, day).filter((one) => one.client.id === client.id)
  const { namespace, name, servicePort = port } = server.workload
  const words = ['explain', nameOf(client), `${namespace}/svc/${name}:${servicePort}`, '-o', 'json']
  const out = ownLookups.every(onWire)
    ? await expectStatus('explain', true, ...words)
    : (await session.run(...words, ...sources)).out
  if (denied.includes(chosen) && JSON.parse(out).findings.some(({ policy }) => policy))
    throw new Violation('explain-reopens-denial', 'explain prints a rule for a connection that the user has blocked')
}

function namesOf({ workload, namespace, name, address }: End): string[] {
  if (workload === undefined) return [address]
  return [address, `${namespace}/${name}`, `${namespace}/${workload.kind.toLowerCase()}/${workload.name}`]
}

/** `--start all` leaves kube-system out, but a guarantee about it counts. `-n` assumes its default deny, and asks for that. */
async function isViolatedInSystem(session: Session): Promise<boolean> {
  const { guarantees } = session.review.summary.patterns
  if (!guarantees.some(({ status, pattern }) => status === 'violated' && pattern.includes('kube-system/'))) return false
  const { out } = await session.run(
    'policy',
    'review',
    './policies',
    '-n',
    'kube-system',
    ...session.inputs,
    '-o',
    'json',
  )
  return out !== '' && JSON.parse(out).status !== 'ready'
}

/** A guarantee also covers the future pods of an empty namespace. `-n` refuses such a namespace, so only `-A` reports it. */
function isViolatedInEmptyNamespaces({ review, world, day }: Session): boolean {
  const isEmpty = (name: string): boolean =>
    name in world.namespaces && !world.workloads.some((one) => one.namespace === name && existsOn(one, day))
  return review.summary.patterns.guarantees.some(({ status, pattern }) => {
    const namespaces = [...pattern.matchAll(/(?:^|-> )([a-z*][\w*-]*)\//g)].map(([, name]) => name)
    return status === 'violated' && namespaces.length > 0 && namespaces.every(isEmpty)
  })
}
