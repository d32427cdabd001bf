/**
 * Opens pull requests against a Flux repository, and reviews each twice: with the commits that the cluster has deployed, and
 * without them, which renders every unit. Both must give the same status.
 */
import { cpSync, mkdirSync, rmSync } from 'node:fs'
import { dirname } from 'node:path'
import { dump } from 'js-yaml'
import { type Random, randomOf } from '../random/random'
import { parsePolicies } from '../support/plain-network-policy'
import { commitAll, fluxKustomization, labelsOfFlux, syncedKustomization } from '../support/synced-cluster'
import type { Scenario } from './scenario'
import { defaultDenyOf, Session, Violation } from './session'
import { clusterDns, existsOn } from './world'
import { manifestsOf, namespaceOf, objectsOf, printObjects } from './world-objects'

/** The objects of each unit, by its name. */
type Units = Record<string, Manifest[]>
type Manifest = ReturnType<typeof JSON.parse>

export type PullRequestPlan = { readonly seed: number; readonly count: number; readonly isBehind: boolean }

/** Returns the status of each pull request. With `isBehind`, the base has a further change that the cluster lacks. */
export async function simulateClusterPullRequests(
  scenario: Scenario,
  root: string,
  plan: PullRequestPlan,
): Promise<readonly number[]> {
  const session = new Session(scenario, root)
  const random = randomOf(plan.seed)
  await session.decide('--allow', 'all')
  const deployed = unitsOf(session, random)
  writeRepository(session, 'base', deployed)
  writeCluster(session, deployed, commitAll(session.path('base')))
  const statuses: number[] = []
  while (statuses.length < plan.count) {
    const base = plan.isBehind ? withChange(session, deployed, random) : deployed
    if (plan.isBehind) writeRepository(session, 'base', base)
    writeRepository(session, 'head', withChange(session, base, random))
    const whole = await review(session)
    const partial = await review(session, '--from', './deployers.json')
    if (partial.code !== whole.code || (partial.code !== 2 && !(partial.fromCluster > 0)))
      throw new Violation(
        'partial-render-differs',
        [...session.log.slice(-4), JSON.stringify({ whole, partial }, null, 1)].join('\n'),
      )
    statuses.push(whole.code)
  }
  return statuses
}

async function review(session: Session, ...more: string[]) {
  const words = ['./head', '--base', './base', '--flows', './flows.jsonl', '--from', './cluster.json', ...more]
  const { code, out, err } = await session.run('policy', 'review', ...words, '-o', 'json')
  const { items = [], renderScope } = JSON.parse(out || '{}')
  return { code, err, titles: items.map(({ title }) => title), fromCluster: renderScope?.fromCluster }
}

const keyOf = ({ kind, metadata }: Manifest): string => `${kind} ${metadata.namespace}/${metadata.name}`

/** Each workload is a unit, and so are the policies of each namespace. Some Services are deployed apart from their pods. */
function unitsOf(session: Session, random: Random): Units {
  const { world, day } = session
  const workloads = world.workloads.filter((one) => one !== clusterDns && !one.controller && existsOn(one, day))
  const placed = [
    ...Object.keys(world.namespaces).map((name) => ['namespaces', namespaceOf(world, name)]),
    ...workloads.flatMap((workload) =>
      manifestsOf(world, workload, day).map((object: Manifest) => [
        object.kind === 'Service' && random.pick([true, false]) ? 'services' : `${workload.namespace}-${workload.name}`,
        object,
      ]),
    ),
    ...parsePolicies(session.files().flatMap(({ name, text }) => (name.endsWith('.yaml') ? text : []))).map(
      (policy) => [`policies-${policy.metadata.namespace ?? 'cluster'}`, policy],
    ),
  ]
  const units: Units = {}
  // The versions of a workload share their Service.
  for (const [unit, object] of new Map(placed.map((entry) => [keyOf(entry[1]), entry])).values())
    units[unit] = [...(units[unit] ?? []), JSON.parse(JSON.stringify(object))]
  return units
}

function writeRepository(session: Session, side: string, units: Units): void {
  for (const directory of ['cluster', 'units'])
    rmSync(session.path(`${side}/${directory}`), { recursive: true, force: true })
  mkdirSync(session.path(`${side}/.git`), { recursive: true })
  for (const [name, objects] of Object.entries(units)) {
    session.write(`${side}/cluster/${name}.yaml`, dump(fluxKustomization(name, `units/${name}`)))
    session.write(
      `${side}/units/${name}/kustomization.yaml`,
      `resources: [${objects.length === 0 ? '' : 'all.yaml'}]\n`,
    )
    if (objects.length > 0)
      session.write(`${side}/units/${name}/all.yaml`, objects.map((one) => dump(one)).join('---\n'))
  }
  for (const { name } of session.files().filter((file) => file.name.endsWith('.txt'))) {
    const target = dirname(name) === '.' ? name : `units/policies-${name}`
    cpSync(session.path(`policies/${name}`), session.path(`${side}/${target}`))
  }
}

function writeCluster(session: Session, units: Units, commit: string): void {
  const marked = Object.entries(units).flatMap(([name, objects]) =>
    objects.map((object) => ({
      ...object,
      metadata: { ...object.metadata, labels: { ...object.metadata.labels, ...labelsOfFlux(name) } },
    })),
  )
  const written = new Set(marked.map(keyOf))
  const others = objectsOf(session.world, session.day).filter((object) => !written.has(keyOf(object)))
  session.write('cluster.json', printObjects([...others, ...marked]))
  session.write(
    'deployers.json',
    printObjects(Object.keys(units).map((name) => syncedKustomization(name, `units/${name}`, commit))),
  )
}

type Edit = { readonly kind: RegExp; readonly apply: (object: Manifest, unit: Manifest[]) => unknown }

const remove: Edit['apply'] = (object, unit) => unit.splice(unit.indexOf(object), 1)
const containerOf = ({ spec }: Manifest): Manifest => spec.template.spec.containers[0]

/** The API server rejects an FQDNNetworkPolicy without a rule. */
function deleteRule(policy: Manifest, unit: Manifest[]): void {
  const rules = policy.spec.ingress ?? policy.spec.egress
  rules?.pop()
  if (policy.kind === 'FQDNNetworkPolicy' && rules.length === 0) remove(policy, unit)
}

const edits: Readonly<Record<string, Edit>> = {
  'delete a policy': { kind: /Policy$/, apply: remove },
  'delete a rule': { kind: /Policy$/, apply: deleteRule },
  'open a policy': { kind: /^NetworkPolicy$/, apply: ({ spec }) => spec.ingress?.push({}) },
  'add an idle policy': {
    kind: /^NetworkPolicy$/,
    apply: ({ metadata }, unit) =>
      unit.push({
        ...defaultDenyOf(metadata.namespace),
        metadata: { namespace: metadata.namespace, name: `idle-${unit.length}` },
        spec: { podSelector: { matchLabels: { quarantined: 'yes' } }, policyTypes: ['Ingress'] },
      }),
  },
  'delete a Service': { kind: /^Service$/, apply: remove },
  'move a target port': { kind: /^Service$/, apply: ({ spec }) => Object.assign(spec.ports[0], { targetPort: 9999 }) },
  'switch a Service': { kind: /^Service$/, apply: ({ spec }) => Object.assign(spec, { selector: { app: 'other' } }) },
  'delete a workload': { kind: /^(?:Deployment|StatefulSet|CronJob)$/, apply: remove },
  'relabel a workload': {
    kind: /^Deployment$/,
    apply: ({ spec }) => {
      spec.selector.matchLabels = { app: 'renamed' }
      spec.template.metadata.labels = { app: 'renamed' }
    },
  },
  'update an image': {
    kind: /^Deployment$/,
    apply: (object) => Object.assign(containerOf(object), { image: 'new:2' }),
  },
  'rename settings': {
    kind: /^Deployment$/,
    apply: (object) => containerOf(object).env.map((one) => Object.assign(one, { name: `MAIN_${one.name}` })),
  },
  'label a namespace': {
    kind: /^Namespace$/,
    apply: ({ metadata }) => Object.assign(metadata.labels, { trusted: 'yes' }),
  },
}

function withChange(session: Session, given: Units, random: Random): Units {
  const units: Units = JSON.parse(JSON.stringify(given))
  const possible = Object.entries(edits).flatMap(([title, { kind, apply }]) => {
    const objects = Object.values(units).flatMap((unit) =>
      unit.filter((one) => kind.test(one.kind)).map((object) => ({ object, unit })),
    )
    return objects.length === 0 ? [] : { title, apply, objects }
  })
  const { title, apply, objects } = random.pickFrom(possible)
  const { object, unit } = random.pickFrom(objects)
  session.log.push(`# ${title}: ${keyOf(object)}`)
  apply(object, unit)
  return units
}
