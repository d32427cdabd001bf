/** `check` and the review without a record deny the same declared connections. */
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { statedCluster } from '../support/stated-cluster'

const seed = Number(process.env.PORTOLAN_SEED ?? 129)
const numRuns = 40 * Number(process.env.PORTOLAN_FUZZ_FACTOR ?? 1)

const servers = {
  'a Service with another port': { host: 'server:80', service: 'ports: [{port: 80, targetPort: 8080}]' },
  'a named port': { host: 'server:80', service: 'ports: [{port: 80, targetPort: http}]' },
  'a headless Service': { host: 'server:8080', service: 'clusterIP: None, ports: [{port: 8080}]' },
  'one replica': { host: 'server-1.server:8080', service: 'clusterIP: None, ports: [{port: 8080}]' },
}

const selector = fc.constantFrom('{}', '{matchLabels: {app: client}}', '{matchLabels: {app: server}}')
const rule = fc.record({
  direction: fc.constantFrom('Ingress', 'Egress'),
  subject: selector,
  peer: fc.option(selector),
  port: fc.constantFrom('80', '8080', 'http'),
})
const situation = fc.record({
  server: fc.constantFrom(...Object.values(servers)),
  caller: fc.constantFrom('client', 'server'),
  rules: fc.array(rule, { minLength: 1, maxLength: 3 }),
})

function manifestsOf({ server: { host, service }, caller, rules }): string {
  const workload = (name: string): string => {
    const env = name === caller ? `env: [{name: PEER_URL, value: "http://${host}"}], ` : ''
    const template = `{metadata: {labels: {app: ${name}}}, spec: {containers: [{name: c, image: x, ${env}ports: [{name: http, containerPort: 8080}]}]}}`
    return `{apiVersion: apps/v1, kind: StatefulSet, metadata: {namespace: shop, name: ${name}}, spec: {replicas: 2, serviceName: ${name}, selector: {matchLabels: {app: ${name}}}, template: ${template}}}`
  }
  const policies = rules.map(({ direction, subject, peer, port }, at) => {
    const side = direction === 'Ingress' ? 'from' : 'to'
    const own = peer === null ? [] : [`{${side}: [{podSelector: ${peer}}], ports: [{port: ${port}}]}`]
    const dns = direction === 'Egress' ? ['{ports: [{port: 53, protocol: UDP}, {port: 53}]}'] : []
    return `{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {namespace: shop, name: p${at}}, spec: {podSelector: ${subject}, policyTypes: [${direction}], ${direction.toLowerCase()}: [${[...own, ...dns]}]}}`
  })
  const ofServer = `{apiVersion: v1, kind: Service, metadata: {namespace: shop, name: server}, spec: {selector: {app: server}, ${service}}}`
  return [workload('client'), workload('server'), ofServer, ...policies].join('\n---\n')
}

test(`check and the review deny the same declared connections (seed ${seed})`, async () => {
  const { write, run } = statedCluster({ workloads: [], calls: [] })
  const results = new Set<boolean>()
  await fc.assert(
    fc.asyncProperty(situation, async (given) => {
      write('repo/all.yaml', manifestsOf(given))
      const review = JSON.parse((await run('policy', 'review', './repo', '-n', 'shop', '-o', 'json')).out)
      const isDenied = review.items.some(
        ({ code, title }) => code === 'connection-denied' && title.startsWith(`shop/${given.caller} → shop/server`),
      )
      const { out } = await run('check', './repo', '-o', 'wide')
      results.add(isDenied)
      expect(/PEER_URL refers to/.test(out), out).toBe(isDenied)
    }),
    { seed, numRuns },
  )
  expect(results.size).toBe(2)
})
