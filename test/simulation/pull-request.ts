/** Opens a pull request, and checks that `--base` fails it if it breaks something, and passes it if it is harmless. */
import { cpSync, renameSync, rmSync } from 'node:fs'
import type { Random } from '../random/random'
import { deniedConnections, forbiddenBy, isGivenUp, recordedConnections } from './check-claims'
import { checkNewNamespace } from './close-cluster'
import type { Allows, Policy } from './evaluator'
import { byAnyRoute } from './mesh'
import type { Change } from './scenario'
import { defaultDenyOf, refute, type Session, Violation } from './session'
import { clusterDns, type End, existsOn, type World } from './world'
import { manifestsOf, namespaceOf, printObjects } from './world-objects'

/** A change of the policies is then merged, whatever its review says. */
export async function openPullRequest(session: Session, change: Change, random: Random): Promise<void> {
  if (namespacedPolicies(session).length === 0) return
  for (const directory of ['base', 'head']) {
    rmSync(session.path(directory), { recursive: true, force: true })
    cpSync(session.path('policies'), session.path(directory), { recursive: true })
  }
  session.log.push(`# Pull request: ${change.kind}`)
  const before = session.access()
  const after = makeChange(session, change, random)
  const { code, out, err } = await session.run(
    'policy',
    'review',
    './head',
    '--base',
    './base',
    ...session.inputs,
    '-o',
    'json',
  )
  if (code === 2) throw new Violation('base-refused', err)
  if (code === 0) checkPassed(session, before, after)
  else if (change.kind === 'add-idle-policy' || change.kind === 'rename-settings')
    throw new Violation(
      `base-fails-${change.kind}`,
      JSON.parse(out)
        .items.map((item) => `${item.code} ${item.title}`)
        .join('\n'),
    )
  if (change.kind !== 'add-policies' && change.kind !== 'delete-file') return
  rmSync(session.path('policies'), { recursive: true })
  renameSync(session.path('head'), session.path('policies'))
  await session.refresh()
  if (change.kind !== 'delete-file') return
  // Until a deleted policy of Portolan's is restored, its namespace refuses every write.
  await session.run('policy', 'compile', './policies', '--from', './objects.json')
  await session.refresh()
}

function namespacedPolicies(session: Session): Policy[] {
  return session.policies().filter(({ metadata }) => metadata.namespace !== undefined)
}

function checkPassed(session: Session, before: Allows, after: Allows): void {
  const isOpened: Allows = (connection) => after(connection) && !before(connection)
  const isCut: Allows = (connection) => before(connection) && !after(connection) && !isGivenUp(session, connection)
  refute('base-passes-cut', 'READY', recordedConnections(session).find(isCut))
  refute('base-passes-denied', 'READY', deniedConnections(session).find(isOpened))
  checkNewNamespace(session, after, 'a change that passes')
  for (const guarantee of session.review.summary.patterns.guarantees)
    refute(
      'base-passes-violation',
      guarantee.pattern,
      forbiddenBy(session, guarantee).find(
        (one) => byAnyRoute(session.world, after)(one) && !byAnyRoute(session.world, before)(one),
      ),
    )
}

/** Edits the directory `head`, and returns the verdicts after its merge. */
function makeChange(session: Session, change: Change, random: Random): Allows {
  const { world, day } = session
  const { namespace } = random.pickFrom(namespacedPolicies(session)).metadata
  const writeManifests = (changed: World, render: (version: World) => object[]): void => {
    session.write('base/manifests.yaml', printObjects(render(world)))
    session.write('head/manifests.yaml', printObjects(render(changed)))
  }
  switch (change.kind) {
    case 'add-policies':
      session.writePolicies('head', change.policies)
      break
    case 'delete-file': {
      const { name } = random.pickFrom(session.files().filter((file) => file.name.endsWith('.yaml')))
      session.log.push(`rm head/${name}`)
      rmSync(session.path(`head/${name}`))
      break
    }
    case 'add-idle-policy': {
      const spec = { podSelector: { matchLabels: { quarantined: 'yes' } }, policyTypes: ['Ingress'] }
      session.writePolicies('head', [{ ...defaultDenyOf(namespace), spec }])
      break
    }
    case 'rename-settings': {
      const calls = world.calls.map((call) => ({ ...call, setting: call.setting && `MAIN_${call.setting}` }))
      const present = world.workloads.filter((workload) => workload !== clusterDns && existsOn(workload, day))
      writeManifests({ ...world, calls }, (version) =>
        present.flatMap((workload) => manifestsOf(version, workload, day)),
      )
      break
    }
    case 'label-namespace': {
      const added = random.pick([{ trusted: 'yes' }, { team: 'platform' }])
      const namespaces = { ...world.namespaces, [namespace]: { ...world.namespaces[namespace], ...added } }
      writeManifests({ ...world, namespaces }, (version) => [namespaceOf(version, namespace)])
      const relabel = (end: End): End =>
        end.namespace === namespace ? { ...end, namespaceLabels: { ...end.namespaceLabels, ...added } } : end
      const allows = session.access('head')
      return (connection) =>
        allows({ ...connection, client: relabel(connection.client), server: relabel(connection.server) })
    }
  }
  return session.access('head')
}
