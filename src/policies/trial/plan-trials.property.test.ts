import { expect, test } from 'vitest'
import { decideNaively, type NaiveConnection, type NaiveEnd } from '../../../test/policy/naive-evaluator'
import { policyObjects } from '../../../test/random/policy-objects'
import { fuzzFactor, randomOf, seedOfRun } from '../../../test/random/random'
import {
  nodeName,
  type PolicyPod,
  type PolicySketch,
  type RawPolicy,
  randomPolicies,
} from '../../../test/random/random-policies'
import { contextOf, duringTrial, trialOf } from '../../../test/support/trials'
import { listTrials } from './list-trials'
import type { TrialPlan } from './plan-trials'

const seeds = Array.from({ length: 150 * fuzzFactor }, (_, at) => seedOfRun() + at)
const linkLocal: NaiveEnd = { kind: 'address', ip: '169.254.169.254' }
const ports = ['TCP', 'UDP', 'SCTP'].flatMap((protocol) => [53, 80, 8080, 9000].map((port) => ({ protocol, port })))

/** The random policies close parts of namespaces, and some namespaces get a default deny too. */
function randomCluster(seed: number): PolicySketch {
  const sketch = randomPolicies(seed)
  const random = randomOf(seed + 1_000_000)
  const denies = sketch.namespaces
    .filter(() => random.chance(0.35))
    .map(
      ({ name }): RawPolicy => ({
        namespace: name,
        name: 'deny',
        spec: { podSelector: {}, policyTypes: ['Ingress', 'Egress'] },
      }),
    )
  const pods = sketch.pods.map((pod) => ({ ...pod, labels: { ...pod.labels, name: pod.name } }))
  return { ...sketch, pods, policies: [...sketch.policies, ...denies] }
}

/** Includes pods that start after the trial was printed. */
function outcomesOf(sketch: PolicySketch, { manifests }: TrialPlan) {
  const later = randomPolicies(sketch.seed + 1)
    .pods.slice(0, 3)
    .map((pod, at) => ({ ...pod, name: `later-${at}`, ip: `10.244.0.3${at}` }))
  const pods = [...sketch.pods, ...later].map((pod): NaiveEnd => ({ kind: 'pod', pod }))
  const ends: NaiveEnd[] = [...pods, linkLocal, { kind: 'address', ip: '203.0.113.7' }]
  const added = manifests.map(({ metadata, spec }) => ({ ...metadata, spec }) as RawPolicy)
  const onTrial = { ...sketch, policies: [...sketch.policies, ...added] }
  const allows = (given: PolicySketch, connection: NaiveConnection): boolean =>
    decideNaively({ sketch: given, tiers: [], podNode: nodeName }, connection) === 'allowed'
  return ends
    .flatMap((source) => ends.flatMap((target) => ports.map((at) => ({ source, target, ...at }))))
    .map((connection) => ({ connection, before: allows(sketch, connection), after: allows(onTrial, connection) }))
}

function isPromised(subject: PolicyPod, { source, target, protocol, port }: NaiveConnection): boolean {
  if (source.kind === 'pod' && source.pod === subject) return target !== linkLocal
  if (target.kind !== 'pod' || target.pod !== subject) return false
  return (
    subject.ports.length === 0 || subject.ports.some((one) => one.protocol === protocol && one.containerPort === port)
  )
}

test('a workload’s trial adds its calls and the calls to its declared ports, and changes nothing else', () => {
  let opened = 0
  for (const seed of seeds) {
    const sketch = randomCluster(seed)
    const subject = sketch.pods[seed % sketch.pods.length]
    const objects = policyObjects(sketch)
    const plan = trialOf(objects, { workloads: [`${subject.namespace}/${subject.name}`] })
    const outcomes = outcomesOf(sketch, plan)
    const wrong = outcomes.find(
      ({ connection, before, after }) => after !== (before || isPromised(subject, connection)),
    )
    expect(wrong, `PORTOLAN_SEED=${seed}`).toBeUndefined()
    const trials = listTrials(contextOf([...objects, ...plan.manifests]).cluster, duringTrial)
    expect(
      trials.flatMap(({ wider }) => wider),
      `PORTOLAN_SEED=${seed}`,
    ).toEqual([])
    opened += outcomes.filter(({ before, after }) => after && !before).length
  }
  expect(opened).toBeGreaterThan(seeds.length * 20)
})

test('a namespace’s trial has the effect of deleting that namespace’s policies', () => {
  for (const seed of seeds.slice(0, seeds.length / 5)) {
    const sketch = randomCluster(seed)
    const without = { ...sketch, policies: sketch.policies.filter(({ namespace }) => namespace !== 'x') }
    const world = { sketch: without, tiers: [], podNode: nodeName }
    const outcomes = outcomesOf(sketch, trialOf(policyObjects(sketch), { namespaces: ['x'] }))
    const wrong = outcomes.find(({ connection, after }) => after !== (decideNaively(world, connection) === 'allowed'))
    expect(wrong, `PORTOLAN_SEED=${seed}`).toBeUndefined()
  }
})
