/** Makes random decisions about random namespaces, and judges the files with an evaluator that shares no code with the review. */

import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import fc from 'fast-check'
import { dump } from 'js-yaml'
import { expect, test } from 'vitest'
import { flowsFileReader } from '#flows/file/read-flows-file'
import { verbsOf } from '../support/item-choices'
import { allows, type End, type Pod, parsePolicies } from '../support/plain-network-policy'
import { reviewer } from '../support/review'
import { runWords } from '../support/run-words'

const seed = Number(process.env.PORTOLAN_SEED ?? 79)
const numRuns = 40 * Number(process.env.PORTOLAN_FUZZ_FACTOR ?? 1)

const pod = (namespace: string, name: string, port: number, tier: string): Pod => ({
  namespace,
  kind: 'Deployment',
  name,
  labels: { app: name, tier },
  port,
})
const own = [pod('pay', 'web', 8080, 'front'), pod('pay', 'api', 8080, 'back'), pod('pay', 'db', 5432, 'back')]
const pods = [...own, pod('ops', 'metrics', 9090, 'back'), pod('lab', 'api', 8080, 'front')]
const addresses = ['172.20.1.5', '81.2.69.10', '169.254.169.254']
const ends: End[] = [...pods, ...addresses]
const dns = { ...pod('kube-system', 'coredns', 53, ''), labels: { 'k8s-app': 'kube-dns' } }
const strangers = [
  { ...pod('pay', 'new', 1, ''), labels: {} },
  { ...pod('lab', 'new', 1, ''), labels: {} },
  '151.101.7.7',
]
const ports = [22, 443, 5432, 8080, 9090]

const nameOf = (end: End): string => (typeof end === 'string' ? end : `${end.namespace}/${end.kind}/${end.name}`)
const isOwn = (end: End): boolean => typeof end !== 'string' && end.namespace === 'pay'
const portOf = (target: End): number => (typeof target === 'string' ? 443 : target.port)
const keyOf = (source: End, target: End, port = portOf(target)): string => `${nameOf(source)} ${nameOf(target)} ${port}`

const selector = fc.oneof(
  ...own.map(({ name }) => fc.constant({ matchLabels: { app: name } })),
  fc.constantFrom({}, { matchLabels: { tier: 'back' } }),
)
const peer = fc.oneof(
  fc.record({ podSelector: selector }),
  fc.constantFrom(
    { namespaceSelector: { matchLabels: { 'kubernetes.io/metadata.name': 'ops' } } },
    { ipBlock: { cidr: '172.20.0.0/16' } },
    { ipBlock: { cidr: '0.0.0.0/0', except: ['10.0.0.0/8'] } },
  ),
)
const rules = (side: string) =>
  fc.array(
    fc.record(
      {
        [side]: fc.array(peer, { minLength: 1, maxLength: 2 }),
        ports: fc.array(fc.record({ port: fc.constantFrom(...ports, 'main') }), { minLength: 1, maxLength: 2 }),
      },
      { requiredKeys: [side] },
    ),
    { maxLength: 2 },
  )
const spec = fc.record(
  {
    podSelector: selector,
    policyTypes: fc.constantFrom(['Ingress'], ['Egress'], ['Ingress', 'Egress']),
    ingress: rules('from'),
    egress: rules('to'),
  },
  { requiredKeys: ['podSelector'] },
)
const world = fc.record({
  calls: fc.array(
    fc.record({
      source: fc.constantFrom(...ends.slice(0, -1)),
      target: fc.constantFrom(...ends),
      seenBy: fc.constantFrom('source', 'target', 'both'),
      isDropped: fc.nat(5).map((one) => one === 0),
    }),
    { minLength: 2, maxLength: 8 },
  ),
  declared: fc.array(fc.tuple(fc.constantFrom(...own), fc.constantFrom(...pods)), { maxLength: 2 }),
  specs: fc.array(spec, { maxLength: 3 }),
  choices: fc.array(fc.nat(), { minLength: 30, maxLength: 30 }),
})

function rowsOf({ source, target, seenBy, isDropped }): object[] {
  const end = (one: End, port: number) =>
    typeof one === 'string'
      ? { kind: null, address: one, port }
      : {
          kind: 'pod',
          namespace: one.namespace,
          name: `${one.name}-0`,
          address: `10.244.1.${pods.indexOf(one) + 10}`,
          workload: { kind: one.kind, name: one.name },
          labels: one.labels,
          port,
        }
  const common = {
    firstSeen: '2026-12-10T00:00:00Z',
    lastSeen: '2026-12-20T00:00:00Z',
    hits: 40,
    protocol: 'TCP',
    decision: isDropped ? 'DROP' : 'ALLOW',
    node: 'a',
  }
  const [from, to] = [end(source, 0), end(target, portOf(target))]
  return [
    typeof source !== 'string' &&
      (seenBy !== 'target' || typeof target === 'string') && { ...common, direction: 'EGRESS', pod: from, peer: to },
    typeof target !== 'string' &&
      (seenBy !== 'source' || typeof source === 'string') && { ...common, direction: 'INGRESS', pod: to, peer: from },
  ].filter(Boolean)
}

function objectsOf(declared: [Pod, Pod][]): string {
  const objects = pods.flatMap((one) => {
    const { namespace, name, labels, port } = one
    const env = declared.flatMap(([client, server], at) =>
      client === one
        ? { name: `S${at}_URL`, value: `http://${server.name}.${server.namespace}.svc.cluster.local:${server.port}` }
        : [],
    )
    const template = {
      metadata: { labels },
      spec: { containers: [{ name: 'c', image: 'i', env, ports: [{ name: 'main', containerPort: port }] }] },
    }
    return [
      {
        apiVersion: 'apps/v1',
        kind: 'Deployment',
        metadata: { namespace, name },
        spec: { selector: { matchLabels: { app: name } }, template },
      },
      {
        apiVersion: 'v1',
        kind: 'Service',
        metadata: { namespace, name },
        spec: { selector: { app: name }, ports: [{ port }] },
      },
    ]
  })
  return JSON.stringify({ apiVersion: 'v1', kind: 'List', items: objects })
}

const closed = { metadata: { namespace: 'pay' }, spec: { podSelector: {}, policyTypes: ['Ingress', 'Egress'] } }
const policiesOf = (files: Map<string, string>) =>
  parsePolicies([...files].sort().flatMap(([name, text]) => (name.endsWith('.yaml') ? text : [])))

function accessOf(policies: object[]): Set<string> {
  const all = [...ends, ...strangers]
  const pairs = all.flatMap((source) =>
    all.flatMap((target) => (isOwn(source) || isOwn(target) ? [[source, target]] : [])),
  )
  return new Set(
    pairs.flatMap(([source, target]) =>
      ports.flatMap((port) => (allows(policies, source, target, port) ? keyOf(source, target, port) : [])),
    ),
  )
}

const keysOf = ({ connections }): string[] =>
  connections.map(({ source, destination, port }) => `${source} ${destination} ${port}`)

test(`a review loses no need, changes only what is decided, and agrees with the other commands (seed ${seed})`, async () => {
  let ready = 0
  const property = fc.asyncProperty(world, async ({ calls: all, declared, specs, choices }) => {
    const calls = [{ source: own[0], target: own[2], seenBy: 'both', isDropped: false }, ...all].filter(
      ({ source, target }) => isOwn(source) || isOwn(target),
    )
    const lines = calls
      .flatMap(rowsOf)
      .map((row) => `${JSON.stringify(row)}\n`)
      .join('')
    const setting = { flows: [...flowsFileReader('flows').add(lines)], objects: objectsOf(declared) }
    const needs = [
      ...calls.flatMap(({ source, target, isDropped }) => (isDropped ? [] : [[source, target]])),
      ...declared,
    ]

    const listed = reviewer(setting).run().items.flatMap(keysOf)
    for (const [source, target] of [...calls.map((one) => [one.source, one.target]), ...declared])
      expect(listed, 'every record is in a need').toContain(keyOf(source, target))

    const texts = specs.map((one, at) => [
      `own-${at}.yaml`,
      dump({
        apiVersion: 'networking.k8s.io/v1',
        kind: 'NetworkPolicy',
        metadata: { name: `own-${at}`, namespace: 'pay' },
        spec: JSON.parse(JSON.stringify(one)),
      }),
    ])
    const review = reviewer({ ...setting, files: Object.fromEntries(texts) })
    const [waived, denied, refused] = [new Set(), new Set(), new Set()]
    let result = review.run()
    for (const choice of choices) {
      const options = result.items.flatMap((item) =>
        verbsOf(item).flatMap((verb) => (refused.has(verb + item.id) ? [] : { item, verb })),
      )
      if (options.length === 0) break
      const { item, verb } = options[choice % options.length]
      const before = accessOf([...policiesOf(review.files), closed])
      try {
        result = review.run({ [verb]: [item.id] })
      } catch (error) {
        expect(error.message).toMatch(/^no file was changed/)
        refused.add(verb + item.id)
        continue
      }
      const after = accessOf([...policiesOf(review.files), closed])
      const named = keysOf(item)
      const opened = [...after].filter((key) => !before.has(key) && !(verb === 'allow' && named.includes(key)))
      expect(opened, `--${verb} ${item.title} opens only its item`).toEqual([])
      if (verb !== 'remove')
        expect(
          [...before].filter((key) => !after.has(key)),
          'only --remove closes',
        ).toEqual([])
      for (const key of named) {
        if (verb !== 'allow') waived.add(key)
        if (verb === 'deny' && item.kind === 'denied') denied.add(key)
        if (verb === 'allow' && item.kind === 'open') denied.delete(key)
      }
    }
    if (result.status !== 'ready') return
    ready++
    const policies = policiesOf(review.files)
    const kept = needs.filter(([source, target]) => !waived.has(keyOf(source, target)))
    for (const [source, target] of kept)
      expect(allows(policies, source, target, portOf(target)), keyOf(source, target)).toBe(true)
    expect(
      [...accessOf(policies)].filter((key) => denied.has(key)),
      'a denial stays out',
    ).toEqual([])
    expect(accessOf(policies), 'the namespace is closed').toEqual(accessOf([...policies, closed]))
    if (specs.length === 0)
      for (const applied of policies.map((_, at) => policies.slice(0, at + 1)))
        for (const [source, target] of kept) {
          expect(allows(applied, source, target, portOf(target)), 'each prefix of the apply order is safe').toBe(true)
          expect(allows(applied, source, dns, 53, 'UDP'), 'DNS survives each prefix').toBe(true)
        }
    await expectAgreement(
      review.files,
      setting.objects,
      calls.filter(({ source, target }) => !waived.has(keyOf(source, target))),
      kept,
      declared.some(([a, b]) => waived.has(keyOf(a, b))) || [...waived].some((key) => key.endsWith(' 53')),
    )
  })
  await fc.assert(property, { seed, numRuns, endOnFailure: true })
  expect(ready).toBeGreaterThan(numRuns * 0.9)
})

async function expectAgreement(
  files: Map<string, string>,
  objects: string,
  calls,
  needs: End[][],
  hasDeniedSetting: boolean,
): Promise<void> {
  const root = mkdtempSync(join(tmpdir(), 'portolan-agreement-'))
  const [directory, from, flows] = ['policies', 'objects.json', 'flows.jsonl'].map((name) => join(root, name))
  try {
    mkdirSync(directory)
    for (const [name, text] of files) writeFileSync(join(directory, name), text)
    writeFileSync(from, objects)
    writeFileSync(
      flows,
      calls
        .flatMap(rowsOf)
        .map((row) => `${JSON.stringify(row)}\n`)
        .join(''),
    )
    const run = (...words: string[]) => runWords([...words, '--from', from])
    if (calls.length > 0) {
      const audit = JSON.parse(
        (await run('policy', 'audit', '--policies', directory, '--flows', flows, '-o', 'json')).out,
      )
      expect([audit.groups, audit.unknowns], 'policy audit').toEqual([[], []])
    }
    for (const [source, target] of needs.filter(([a, b]) => a !== b).slice(-2)) {
      const { code, out } = await run(
        'policy',
        'eval',
        nameOf(source),
        `${nameOf(target)}:${portOf(target)}`,
        '--from',
        directory,
      )
      expect(code, out).toBe(0)
    }
    const { code, out } = await run('check', '--apply', directory)
    if (!hasDeniedSetting) expect(code === 1 && out, 'check --apply').toBe(false)
  } finally {
    rmSync(root, { recursive: true })
  }
}
