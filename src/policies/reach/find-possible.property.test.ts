import { expect, test } from 'vitest'
import { printIp } from '#base/ip'
import { createContext } from '#diagnosis/context/context'
import { preparedPoliciesOf } from '#diagnosis/context/policies'
import { directoryOfCluster } from '#flows/directory-of-cluster'
import { buildCluster } from '#objects/manifests/build-cluster'
import { parsePattern } from '#policies/patterns/parse-pattern'
import { createFlowCollector } from '#policies/record/gather-flows'
import { buildLastingInventory } from '#policies/record/select-pods'
import { decideNaively, type NaiveEnd, type NaiveWorld } from '../../../test/policy/naive-evaluator'
import { policyObjects } from '../../../test/random/policy-objects'
import { fuzzFactor, randomOf, seedOfRun } from '../../../test/random/random'
import {
  connectionsAmong,
  randomFuturePods,
  randomOutsideEnd,
  randomPattern,
  randomPodsEnd,
  withDefaultDenies,
} from '../../../test/random/random-patterns'
import { nodeName, outsideIps, type RawPolicy, randomPolicies } from '../../../test/random/random-policies'
import { randomTiers } from '../../../test/random/random-tiers'
import { findPaths, isCertain } from './find-paths'
import { findPossible } from './find-possible'
import { type Member, type Population, populationOf } from './population'

type Variant = 'NetworkPolicy' | 'admin tiers' | 'Cilium' | 'Calico'

function randomWorld(seed: number, variant: Variant, closedShare: number): NaiveWorld {
  const random = randomOf(seed + 7)
  const [first, second] = [randomPolicies(seed), randomPolicies(seed + 500_009)]
  const more = second.policies.map((policy) => ({ ...policy, name: `more-${policy.name}` }))
  const policies = [...first.policies, ...more].flatMap((policy) =>
    variant === 'Cilium' ? alikeUnderCilium(policy) : policy,
  )
  const sketch = withDefaultDenies(random, { ...first, policies }, closedShare)
  return { sketch, tiers: variant === 'admin tiers' ? randomTiers(random) : [], podNode: nodeName }
}

/**
 * Cilium matches no pod by its address, shares port names between pods, and also applies the rules of a direction that
 * `policyTypes` lacks. The reference evaluator knows none of that.
 */
function alikeUnderCilium({ spec: { policyTypes: _, ...spec }, ...policy }: RawPolicy): readonly RawPolicy[] {
  return /ipBlock|"port":"/.test(JSON.stringify(spec)) ? [] : [{ ...policy, spec }]
}

/** Adds calls between namespaces, because the random rules alone rarely make a path of several hops. */
function withRandomEdges(seed: number, world: NaiveWorld): NaiveWorld {
  const random = randomOf(seed + 29)
  const edges = ['x', 'y', 'z'].flatMap((namespace) =>
    ['a', 'b', 'c'].map((app) => {
      const peers = () => [
        { namespaceSelector: {}, podSelector: { matchLabels: { app: random.pick(['a', 'b', 'c']) } } },
      ]
      const spec = {
        podSelector: { matchLabels: { app } },
        ingress: [{ from: [...peers(), ...peers()] }],
        egress: [{ to: [...peers(), ...peers()] }],
      }
      return { namespace, name: `edges-${app}`, spec }
    }),
  )
  return { ...world, sketch: { ...world.sketch, policies: [...world.sketch.policies, ...edges] } }
}

function populationOfWorld({ sketch, tiers }: NaiveWorld, variant: Variant): Population {
  const ofTiers = tiers.map(({ kind, name, spec }) => {
    const version = kind === 'ClusterNetworkPolicy' ? 'v1alpha2' : 'v1alpha1'
    return { apiVersion: `policy.networking.k8s.io/${version}`, kind, metadata: { name }, spec }
  })
  const objects = [...policyObjects(sketch), ...ofTiers].map((value) => ({
    kind: String(value.kind),
    apiVersion: String(value.apiVersion),
    value,
    origin: { file: 'random' },
  }))
  const cluster = buildCluster(objects).value
  const semantics = variant === 'Cilium' ? 'cilium' : variant === 'Calico' ? 'calico' : undefined
  const context = createContext({ cluster }, { semantics })
  const { policyIndex } = preparedPoliciesOf(context)
  const inventory = buildLastingInventory(createFlowCollector(directoryOfCluster(cluster)))
  return populationOf({ context, policyIndex, inventory })
}

function naiveEndOf({ of, endpoint }: Member, name: string): NaiveEnd {
  if (endpoint.kind === 'address') return { kind: 'address', ip: printIp(endpoint.ip) }
  const ip = of.ip === undefined ? '' : printIp(of.ip)
  const ports = of.ports.map(({ name: own, protocol, port }) => ({ name: own, protocol, containerPort: port }))
  return { kind: 'pod', pod: { namespace: of.namespace ?? '', name, labels: of.labels, ip, ports } }
}

function withNamespace(world: NaiveWorld, name: string, labels: Readonly<Record<string, string>>): NaiveWorld {
  return { ...world, sketch: { ...world.sketch, namespaces: [...world.sketch.namespaces, { name, labels }] } }
}

test.each<Variant>(['NetworkPolicy', 'admin tiers', 'Cilium', 'Calico'])(
  'under %s, a pattern without a connection has no counterexample, and each example is real',
  (variant) => {
    const counts = { allowed: 0, none: 0, unknown: 0 }
    for (let seed = seedOfRun(); seed < seedOfRun() + 80 * fuzzFactor; seed++) {
      const random = randomOf(seed + 13)
      const world = randomWorld(seed, variant, 0.75)
      const population = populationOfWorld(world, variant)
      const larger = withNamespace(world, 'later', random.pick([{}, { team: 'red' }, { team: 'blue' }]))
      const ends: readonly NaiveEnd[] = [
        ...[...world.sketch.pods, ...randomFuturePods(random, ['x', 'y', 'z', 'later'], 14)].map(
          (pod) => ({ kind: 'pod', pod }) as const,
        ),
        ...[...outsideIps, '203.0.113.200', '8.8.8.8'].map((ip) => ({ kind: 'address', ip }) as const),
      ]
      const exists = (end: NaiveEnd): boolean => end.kind === 'pod' && end.pod.namespace !== 'later'
      const connections = [...connectionsAmong(ends)].filter(({ source, target }) => exists(source) || exists(target))
      for (let round = 0; round < 4; round++) {
        // Under Cilium, a selector with only negations also matches addresses.
        const outside =
          variant === 'Cilium' ? undefined : random.pick(['client', 'server', undefined, undefined, undefined])
        const draw = () =>
          randomPattern(
            random,
            outside === 'client' ? randomOutsideEnd(random) : randomPodsEnd(random),
            outside === 'server' ? randomOutsideEnd(random) : randomPodsEnd(random),
          )
        const [pattern, exceptions] = [draw(), Array.from({ length: random.below(3) }, draw)]
        const note = `seed ${seed}: ${pattern.text}, except ${exceptions.map(({ text }) => text).join(' and ')}`
        const result = findPossible(population, {
          pattern: parsePattern(pattern.text, 'test'),
          exceptions: exceptions.map(({ text }) => parsePattern(text, 'test')),
        })
        counts[result.kind]++
        if (result.kind === 'unknown') expect(result.doubt, note).toBe('undecided-rule')
        const isForbidden = (one: (typeof connections)[number]): boolean =>
          pattern.has(one) && !exceptions.some(({ has }) => has(one))
        if (result.kind === 'none')
          expect(
            connections.find((one) => isForbidden(one) && decideNaively(larger, one) !== 'denied'),
            note,
          ).toBeUndefined()
        if (result.kind !== 'allowed') continue
        const { client, server, ports } = result.example
        const own = [client, server].reduce(
          (all, { of }) => withNamespace(all, of.namespace ?? '', of.namespaceLabels),
          world,
        )
        const [source, target] = [naiveEndOf(client, 'client'), naiveEndOf(server, 'server')]
        // The reference evaluator has only IPv4.
        if ([client, server].some(({ of }) => of.ip?.family === 'ipv6')) continue
        for (const [protocol, ranges] of ports)
          for (const port of ranges.flatMap(({ from, to }) => [from, to])) {
            const connection = { source, target, protocol, port }
            expect([isForbidden(connection), decideNaively(own, connection)], note).toEqual([true, 'allowed'])
          }
      }
    }
    expect(Math.min(counts.allowed, counts.none)).toBeGreaterThan(30)
    // Equal priorities and domain names leave some admin rules undecided.
    if (variant !== 'admin tiers') expect(counts.unknown).toBe(0)
  },
)

test('each path is as short as the reference evaluator allows, and none is missing', () => {
  let longer = 0
  for (let seed = seedOfRun(); seed < seedOfRun() + 100 * fuzzFactor; seed++) {
    const world = withRandomEdges(seed, randomWorld(seed, 'NetworkPolicy', 0.9))
    const population = populationOfWorld(world, 'NetworkPolicy')
    const ends = world.sketch.pods.map((pod) => ({ kind: 'pod', pod }) as const)
    const titleOf = (end: NaiveEnd): string => (end.kind === 'pod' ? `${end.pod.namespace}/${end.pod.name}` : '')
    const edges = [...connectionsAmong(ends)]
      .filter((one) => decideNaively(world, one) === 'allowed')
      .map(({ source, target }) => [titleOf(source), titleOf(target)])
    for (const isForward of [true, false]) {
      const distances = new Map([['x/pod-0', 0]])
      for (let hop = 1; hop <= 3; hop++)
        for (const [from = '', to = ''] of isForward ? edges : edges.map((edge) => edge.toReversed()))
          if (distances.get(from) === hop - 1 && !distances.has(to)) distances.set(to, hop)
      distances.delete('x/pod-0')
      const paths = [...findPaths(population, parsePattern(isForward ? 'x/pod-0 -> *' : '* -> x/pod-0', 'test'), 3)]
      const found = paths
        .filter(isCertain)
        .map((path) => [isForward ? path.at(-1)?.to : path[0]?.from, path.length] as const)
      expect(new Map(found), `seed ${seed}`).toEqual(distances)
      longer += paths.filter(({ length }) => length > 1).length
    }
  }
  expect(longer).toBeGreaterThan(10)
})
