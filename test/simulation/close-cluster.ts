/** `namespace *` changes no connection of today's namespaces, and a later namespace reaches only cluster DNS. */
import type { Random } from '../random/random'
import { type Allows, evaluatorOf, type Policy } from './evaluator'
import { isOfMesh } from './mesh'
import { isLookup } from './patterns'
import { lookupsOf } from './probes'
import { refute, type Session, Violation } from './session'
import { type Connection, daysBetween, type End, existsOn, idOf, namespaceLabelsOf, type Workload } from './world'

const objects = ['--from', './objects.json']
const defaultLine = /^namespace \*.*\r?\n/m

/** The namespace of the strangers among the probes. */
const strangersNamespace = 'later'

export async function closeCluster(session: Session): Promise<void> {
  const { world, applied } = session
  const [files, policies] = [JSON.stringify(session.files()), session.policies()]
  const { code, err } = await session.run('policy', 'compile', './policies', '--close', '*', ...objects)
  if (world.platform !== 'calico' && world.platform !== 'cilium') {
    if (code !== 2 || JSON.stringify(session.files()) !== files) throw new Violation('closed-without-plugin', err)
    return
  }
  if (code === 2) throw new Violation('closing-refused', err)
  session.closesNewNamespaces = true
  checkNewNamespace(session, session.access(), 'the new files', strangersNamespace)

  // The other invariants promise access to the strangers too, so their namespace must stay open.
  session.log.push(`echo 'exempt ${strangersNamespace}' >> policies/portolan-access.txt`)
  session.editDecisions((text) => text.replace(defaultLine, `$&exempt ${strangersNamespace}\n`))
  const exempted = await session.run('policy', 'compile', './policies')
  if (exempted.code === 2) throw new Violation('exemption-refused', exempted.err)

  const added = session.policies().filter(isClusterDefault)
  const kind = 'closing-changes-connection'
  refute(kind, 'the files', findChanged(session, policies, session.policies()))
  // A deployer can apply the new policy before the other files.
  refute(kind, 'the cluster', findChanged(session, applied, [...applied, ...added]))
  await session.refresh()
}

/** Deleting the line opens a namespace without lines, and changes nothing among the closed and the exempt ones. */
export async function openCluster(session: Session): Promise<void> {
  if (!session.closesNewNamespaces) return
  const policies = session.policies()
  const lines = session.files().flatMap(({ text }) => [...text.matchAll(/^(?:namespace|exempt) ([\w-]+)/gm)])
  const named = new Set(lines.map(([, namespace]) => namespace))
  session.log.push('# The user deletes the line "namespace *".')
  session.editDecisions((text) => text.replace(defaultLine, ''))
  const { code, err } = await session.run('policy', 'compile', './policies', ...objects)
  if (code === 2) throw new Violation('opening-refused', err)
  session.closesNewNamespaces = false
  const hasLine = ({ kind, namespace }: End): boolean => kind !== 'pod' || named.has(namespace)
  const changed = findChanged(
    session,
    policies,
    session.policies(),
    (one) => hasLine(one.client) && hasLine(one.server),
  )
  refute('opening-changes-connection', 'the files', changed)
  const [allows, allowsOthers] = [
    session.access(),
    evaluatorOf(
      session.world.platform,
      policies.filter((one) => !isClusterDefault(one)),
    ),
  ]
  const stillClosed = probesIn(session, 'unlisted').find((one) => allows(one) !== allowsOthers(one))
  refute('new-namespace-stays-closed', 'the files', stillClosed)
  await session.refresh()
}

export function isClusterDefault({ metadata }: Policy): boolean {
  return metadata.name === 'zz-new-namespaces'
}

function findChanged(
  { world, day, probes, attempts }: Session,
  old: readonly Policy[],
  next: readonly Policy[],
  isTested: Allows = () => true,
): Connection | undefined {
  const [before, after] = [old, next].map((policies) => evaluatorOf(world.platform, policies))
  return [...probes, ...attempts, ...lookupsOf(world, day)].find((one) => isTested(one) && before(one) !== after(one))
}

/** Someone creates a namespace without lines, whose workload calls a server. The applied policies block that. */
export async function addNamespace(session: Session, random: Random): Promise<void> {
  const { world, day } = session
  const server = random.pickFrom(
    world.workloads.filter(
      (one) => one.port && one.namespace !== 'kube-system' && !isOfMesh(one) && existsOn(one, day),
    ),
  )
  if (!session.closesNewNamespaces || server === undefined) return
  const client: Workload = {
    ...{ namespace: 'fresh', name: 'app', kind: 'Deployment', subnet: 40, firstDay: day + 1 },
    selector: { app: 'app' },
  }
  const call = { client: idOf(client), server: idOf(server), ports: [server.port], days: daysBetween(day + 1, 70) }
  const grown = {
    ...world,
    namespaces: { ...world.namespaces, [client.namespace]: {} },
    workloads: [...world.workloads, client],
    calls: [...world.calls, random.chance(0.5) ? { ...call, setting: 'SERVER_URL' } : call],
  }
  session.log.push(`# ${call.client} appears, and calls ${call.server}.`)
  Object.assign(session, { world: grown }).pass(random.between(1, 3))
  await session.refresh()
}

/** A namespace without a line reaches cluster DNS over both protocols, and nothing else. */
export function checkNewNamespace(session: Session, allows: Allows, claim: string, namespace = 'unlisted'): void {
  if (!session.closesNewNamespaces) return
  const probes = probesIn(session, namespace)
  const lookups = probes.filter(isLookup).flatMap((one): Connection[] => [one, { ...one, protocol: 'TCP' }])
  refute('new-namespace-open', claim, probes.filter((one) => !isLookup(one)).find(allows))
  refute(
    'new-namespace-lacks-dns',
    claim,
    lookups.find((one) => !allows(one)),
  )
}

/** Returns the probes of the strangers, after they have moved to this namespace. */
function probesIn({ world, probes }: Session, namespace: string): Connection[] {
  const namespaceLabels = namespaceLabelsOf(world, namespace)
  const isStranger = (end: End): boolean => end.namespace === strangersNamespace
  const ends = new Set(probes.flatMap(({ client, server }) => [client, server]).filter(isStranger))
  const moved = new Map(
    [...ends].map((end) => [end, { ...end, id: `${namespace}/stranger`, namespace, namespaceLabels }]),
  )
  return probes
    .filter(({ client, server }) => isStranger(client) || isStranger(server))
    .map((one) => ({
      ...one,
      client: moved.get(one.client) ?? one.client,
      server: moved.get(one.server) ?? one.server,
    }))
}
