/** `--base` skips what both sides share. It must find what a comparison of every policy and every pair finds. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import fc from 'fast-check'
import { dump } from 'js-yaml'
import { afterAll, expect, test } from 'vitest'
import { allows } from '../support/plain-network-policy'
import { workload } from '../support/review'
import { runWords } from '../support/run-words'

const seed = Number(process.env.PORTOLAN_SEED ?? 17)
const numRuns = 60 * Number(process.env.PORTOLAN_FUZZ_FACTOR ?? 1)
const scratch = mkdtempSync(join(tmpdir(), 'portolan-comparison-'))
afterAll(() => rmSync(scratch, { recursive: true }))

const namespaces = ['east', 'west', 'north']
const apps = ['ant', 'bee', 'cat']
const ports = [80, 81]
const pods = namespaces.flatMap((namespace) =>
  apps.map((name) => ({ namespace, kind: 'Deployment', name, labels: { app: name }, port: 80 })),
)
const connections = pods.flatMap((from) =>
  pods.flatMap((to) => (from === to ? [] : ports.map((port) => ({ from, to, port })))),
)
type Connection = (typeof connections)[number]
const nameOf = ({ namespace, name }: Connection['from']): string => `${namespace}/${name}`

const anyPodSelector = fc.constantFrom({}, ...apps.map((app) => ({ matchLabels: { app } })))
const anyNamespaceSelector = fc.constantFrom(
  {},
  ...namespaces.map((name) => ({ matchLabels: { 'kubernetes.io/metadata.name': name } })),
)
const anyPeer = fc.record(
  { podSelector: anyPodSelector, namespaceSelector: anyNamespaceSelector },
  { requiredKeys: ['podSelector'], noNullPrototype: true },
)
const anyRules = (side: string) =>
  fc.array(
    fc
      .tuple(fc.array(anyPeer, { minLength: 1, maxLength: 3 }), fc.subarray(ports, { minLength: 1 }))
      .map(([peers, some]) => ({ [side]: peers, ports: some.map((port) => ({ port })) })),
    { maxLength: 3 },
  )
const anySpec = fc.record({
  podSelector: anyPodSelector,
  policyTypes: fc.subarray(['Ingress', 'Egress'], { minLength: 1 }),
  ingress: anyRules('from'),
  egress: anyRules('to'),
})
/** Two files for each namespace, either of which can be absent. */
const fileCount = 2 * namespaces.length
const anyFile = fc.option(anySpec, { freq: 4 })
const anyFiles = fc.array(anyFile, { minLength: fileCount, maxLength: fileCount })

function policiesOf(specs: readonly (object | null)[]) {
  return specs.flatMap((spec, index) => {
    const metadata = { name: `policy-${index}`, namespace: namespaces[index % namespaces.length] }
    return spec === null ? [] : { apiVersion: 'networking.k8s.io/v1', kind: 'NetworkPolicy', metadata, spec }
  })
}

function writeTree(name: string, policies: ReturnType<typeof policiesOf>, print: (policy: object) => string): void {
  rmSync(join(scratch, name), { recursive: true, force: true })
  mkdirSync(join(scratch, name, '.git'), { recursive: true })
  for (const policy of policies) {
    mkdirSync(join(scratch, name, policy.metadata.namespace), { recursive: true })
    writeFileSync(join(scratch, name, policy.metadata.namespace, `${policy.metadata.name}.yaml`), print(policy))
  }
}

const printPlainly = (policy: object): string => dump(JSON.parse(JSON.stringify(policy)))
/** The API server's defaults and another order of keys leave no text in common with the plain form. */
const printDifferently = (policy: object): string =>
  dump(JSON.parse(JSON.stringify(policy).replaceAll('{"port":', '{"protocol":"TCP","port":')), { sortKeys: true })

function printFlows({ from, to, port }: Connection): string {
  const endOf = (pod: Connection['from'], own: number) => ({
    kind: 'pod',
    namespace: pod.namespace,
    name: `${pod.name}-0`,
    address: `10.244.1.${10 + pods.indexOf(pod)}`,
    workload: { kind: pod.kind, name: pod.name },
    labels: pod.labels,
    port: own,
  })
  const common = { firstSeen: '2026-12-10T00:00:00Z', lastSeen: '2026-12-20T00:00:00Z', protocol: 'TCP', hits: 50 }
  return [
    { ...common, decision: 'ALLOW', direction: 'EGRESS', pod: endOf(from, 0), peer: endOf(to, port) },
    { ...common, decision: 'ALLOW', direction: 'INGRESS', pod: endOf(to, port), peer: endOf(from, 0) },
  ]
    .map((flow) => `${JSON.stringify(flow)}\n`)
    .join('')
}

async function reviewChange() {
  const [head, base, flows, objects] = ['head', 'base', 'flows.jsonl', 'objects.yaml'].map((one) => join(scratch, one))
  const words = ['policy', 'review', head, '--base', base, '--flows', flows, '--from', objects, '-o', 'json']
  const { out, err, code } = await runWords(words)
  expect(code, err).not.toBe(2)
  // The account lists each file that is written differently, also if it means the same.
  return { ...JSON.parse(out), account: undefined }
}

test(`a change of one file has the result of a full comparison (seed ${seed})`, async () => {
  writeFileSync(join(scratch, 'objects.yaml'), pods.map((pod) => workload(nameOf(pod))).join(''))
  let runsWithCuts = 0
  const anyRecord = fc.shuffledSubarray(connections, { minLength: 30, maxLength: 60 })
  const anyEdit = fc.tuple(fc.nat(fileCount - 1), anyFile)
  const property = fc.asyncProperty(anyFiles, anyEdit, anyRecord, async (specs, [edited, spec], recorded) => {
    const [old, next] = [policiesOf(specs), policiesOf(specs.with(edited, spec))]
    writeFileSync(join(scratch, 'flows.jsonl'), recorded.map(printFlows).join(''))
    writeTree('head', next, printPlainly)
    writeTree('base', old, printPlainly)
    const result = await reviewChange()
    writeTree('base', old, printDifferently)
    expect(await reviewChange()).toEqual(result)

    const isAllowed = (policies: typeof old, { from, to, port }: Connection): boolean =>
      allows(policies, from, to, port)
    // No rule names port 82, which shows whether a pair is open on every port.
    const changed = [...connections, ...connections.map((one) => ({ ...one, port: 82 }))].filter(
      (one) => isAllowed(old, one) !== isAllowed(next, one),
    )
    const pairs = result.access.map(({ src, dst }) => `${src} ${dst}`.replaceAll('[Deployment]', ''))
    expect(new Set(pairs.filter((pair) => !pair.includes('[External]')))).toEqual(
      new Set(changed.map(({ from, to }) => `${nameOf(from)} ${nameOf(to)}`)),
    )

    const cut = recorded.filter((one) => isAllowed(old, one) && !isAllowed(next, one))
    const reported = result.items
      .filter(({ code }) => code === 'connection-denied')
      .flatMap((item) => item.connections)
      .filter(({ port }) => port !== 53)
      .map(({ source, destination, port }) => `${source} ${destination} ${port}`.replaceAll('/Deployment/', '/'))
    expect(new Set(reported)).toEqual(new Set(cut.map(({ from, to, port }) => `${nameOf(from)} ${nameOf(to)} ${port}`)))
    if (cut.length > 0) runsWithCuts++
  })
  await fc.assert(property, { seed, numRuns, endOnFailure: true })
  expect(runsWithCuts).toBeGreaterThan(numRuns / 5)
})
