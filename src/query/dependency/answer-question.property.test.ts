/** A question examines only the namespaces at the ends of its calls, and has the answer that the whole analysis gives. */

import { expect, test } from 'vitest'
import { sortedJson } from '#base/json'
import { runWithProgress } from '#base/progress-generator'
import { examineCluster } from '#diagnosis/checks/check-cluster'
import { type Answer, answerOf } from '#diagnosis/verdict/answer'
import { assess } from '#diagnosis/verdict/assessment'
import { fuzzFactor, type Random, randomOf, seedOfRun } from '../../../test/random/random'
import * as shop from '../../../test/support/shop-objects'
import { answerQuestion } from './answer-question'
import { parseQuestion } from './parse-question'

const namespaces = ['far', 'lab', 'pay', 'shop', 'web'] as const
const apps = ['api', 'db'] as const
const ids = namespaces.flatMap((namespace) => apps.map((app) => `${namespace}/${app}`))

const inNamespace = (name: string): object => ({ matchLabels: { 'kubernetes.io/metadata.name': name } })

function randomPolicy(random: Random, id: string): object {
  const [namespace, app] = [random.pick(namespaces), random.pick(apps)]
  const peer = random.pick([
    { namespaceSelector: inNamespace(namespace), podSelector: shop.app(app) },
    { namespaceSelector: inNamespace(namespace) },
    { namespaceSelector: { matchLabels: { name: namespace } } },
    { namespaceSelector: {} },
    { podSelector: shop.app(app) },
  ])
  const ports = random.pick([undefined, [{ port: 8080 }], [{ port: 80 }]])
  const podSelector = random.pick([{}, shop.app(random.pick(apps))])
  const egress = [{ to: [peer], ports }, ...(random.chance(0.7) ? [shop.toDns] : [])]
  return random.chance(0.5)
    ? shop.policy(id, { podSelector, ingress: [{ from: [peer], ports }] })
    : shop.policy(id, { podSelector, policyTypes: ['Egress'], egress })
}

/** Each workload declares a call, and cluster DNS, a Service or a policy on its way can be wrong. */
function randomCluster(random: Random): { objects: readonly object[]; calls: readonly (readonly [string, string])[] } {
  const calls = ids.map((id) => [id, `${random.pick(apps)}.${random.pick(namespaces)}`] as const)
  const faults = [{ selector: { app: 'gone' } }, { ports: [{ port: 80, targetPort: 'none' }] }] as const
  const objects = [
    ...namespaces.map((name) => shop.namespace(name)),
    ...calls.map(([id, host]) => shop.workload(id, { env: { NEXT_URL: `http://${host}:80` } })),
    ...ids.map((id) => shop.service(id, random.chance(0.15) ? random.pick(faults) : {})),
    ...ids.flatMap((id) => (random.chance(0.35) ? randomPolicy(random, id) : [])),
    ...random.pick([[], shop.clusterDns(), shop.clusterDns(), shop.clusterDns(['unready'])]),
    ...(random.chance(0.2) ? [shop.policy('kube-system/closed', { podSelector: {}, policyTypes: ['Ingress'] })] : []),
  ]
  return { objects, calls }
}

/** Any of the clients that share a cause can come first. */
function withSortedFindings({ causes, ...answer }: Answer): object {
  const sorted = causes.map(({ finding: { related, ...finding }, ...cause }) => ({
    ...cause,
    findings: [finding, ...related]
      .map(({ code, object, message, affects }) => sortedJson({ code, object, message, affects }))
      .sort(),
  }))
  return { ...answer, causes: sorted }
}

test('explain has the status and the causes that the analysis of the whole cluster gives', () => {
  const statuses = new Set<string>()
  for (let seed = seedOfRun(); seed < seedOfRun() + 15 * fuzzFactor; seed++) {
    const { objects, calls } = randomCluster(randomOf(seed))
    const ofAll = shop.contextOf(objects)
    const assessment = assess(ofAll, runWithProgress(examineCluster(ofAll)).groups)
    for (const [source, host] of calls) {
      const [context, request] = [shop.contextOf(objects), { source, to: `http://${host}:80` }]
      const { answer } = answerQuestion(context, parseQuestion(context, request))
      const expected = answerOf(assessment, parseQuestion(ofAll, request))
      expect(withSortedFindings(answer), `seed ${seed}: ${source} -> ${host}`).toEqual(withSortedFindings(expected))
      statuses.add(answer.status)
    }
  }
  expect([...statuses]).toEqual(expect.arrayContaining(['ok', 'failed']))
})
