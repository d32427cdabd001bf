/** What a file of flows lacks is an item that the user can accept. */

import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, describe, expect, test } from 'vitest'
import type { ReviewResult } from '#query/review/review-result'
import { verbsOf } from '../support/item-choices'
import { runWords } from '../support/run-words'

const scratch = mkdtempSync(join(tmpdir(), 'unseen-'))
afterAll(() => rmSync(scratch, { recursive: true }))
const read = (path: string) => readFileSync(`test/policy/${path}`, 'utf8')

function reviewOf(flows: string, objects: string) {
  const place = mkdtempSync(join(scratch, 'case-'))
  const paths = { flows: join(place, 'flows.jsonl'), objects: join(place, 'objects.yaml') }
  writeFileSync(paths.flows, flows)
  writeFileSync(paths.objects, objects)
  const print = async (...words: string[]) =>
    (
      await runWords([
        'policy',
        'review',
        join(place, 'policies'),
        '-n',
        'shop',
        '--flows',
        paths.flows,
        '--from',
        paths.objects,
        ...words,
      ])
    ).out
  const run = async (...words: string[]): Promise<ReviewResult> => JSON.parse(await print(...words, '-o', 'json'))
  const unseen = async () =>
    (await run()).items
      .flatMap(({ kind, title, evidence, choices }) =>
        kind === 'unseen' ? [title, ...evidence, choices[0].text].join('; ') : [],
      )
      .join('\n')
  return { paths, print, run, unseen }
}

const hubble = (name: string) => reviewOf(read(`hubble/${name}.jsonl`), read('hubble/objects.yaml'))
const outage = (name: string, edit = (objects: string) => objects) =>
  reviewOf(read(`unseen/${name}.jsonl`), edit(read(`unseen/${name}.yaml`)))

test.each([
  [
    'snapshots',
    () => hubble('snapshots'),
    /gap in the record .* no event of node n1 from 2026-12-01 10:00 to 2026-12-09/,
  ],
  ['node-down', () => hubble('node-down'), /gap in the record .* could not read node n3/],
  ['dns-only', () => hubble('dns-only'), /no successful connection of shop\/db and shop\/web besides DNS/],
  [
    'first-use',
    () => outage('first-use'),
    /start of shop\/web.*login\.example\.net.*themes\.example\.org.*restart deployment\/web/,
  ],
  ['renewal', () => outage('renewal'), /renewal of Certificate shop\/web-tls.*8089.*2026-12-21/],
  ['operator-job', () => outage('operator-job'), /backup, join or restore job of shop\/pg.*cnpg\.io\/cluster=pg/],
])('%s is not ready until the user accepts what it lacks', async (_, open, expected) => {
  const review = open()
  const { status, items } = await review.run('--allow', 'all')
  expect([status, await review.unseen()]).toEqual(['unknown', expect.stringMatching(expected)])
  const accepted = items.flatMap((item) => (item.kind === 'unseen' ? [`--${verbsOf(item)[0]}`, item.id] : []))
  expect((await review.run(...accepted)).status).toBe('ready')
  expect(await review.run(...accepted)).toMatchObject({ status: 'ready', written: [] })
})

test('the covered time is printed, and not the span of the timestamps', async () => {
  const text = (await hubble('snapshots').print()).replaceAll(/\s+/g, ' ')
  expect(text).toContain('of which the export covers less than a minute on n1 and less than a minute on n2')
  expect(text).toContain('the record covers less than a minute')
})

test.each([
  ['only drops', (flows: string) => flows.replaceAll('FORWARDED', 'DROPPED'), /no successful connection/],
  [
    'lost events',
    (flows: string) => `{"lost_events":{"num_events_lost":9},"node_name":"n1"}\n${flows}`,
    /gap in the record of shop\/web; .*Hubble lost events on node n1/,
  ],
  [
    'a record without a time',
    (flows: string) => flows.replace(/"time":"[^"]*",/, ''),
    /1 record cannot be used \(the flow lacks its time/,
  ],
])('an export with %s has an item', async (_, edit, expected) => {
  expect(await reviewOf(edit(read('hubble/two-names.jsonl')), read('hubble/objects.yaml')).unseen()).toMatch(expected)
})

test('a flow whose verdict is unknown is a gap, because its connection may have worked', async () => {
  const [flows, objects] = ['flows.jsonl', 'cluster.yaml'].map((name) => readFileSync(`samples/review/${name}`, 'utf8'))
  const decisions = ['--deny', '548c4bc7', '--deny', 'febf6d34', '--allow', 'usual']
  expect((await reviewOf(flows, objects).run(...decisions)).status).toBe('ready')

  const review = reviewOf(flows.replace('"ALLOW"', '"FORWARDED"'), objects)
  expect((await review.run(...decisions)).status).toBe('unknown')
  expect(await review.unseen()).toContain('1 record cannot be used (the decision "FORWARDED" is neither ALLOW nor DROP')
})

test('an issuer without an HTTP-01 solver starts no pod', async () => {
  expect(await outage('renewal', (objects) => objects.replace('- http01:', '- dns01:')).unseen()).not.toContain(
    'renewal',
  )
})

test('a pod that started within the record is a recorded start, and only a new revision is a release', async () => {
  const started = (objects: string) =>
    objects
      .replaceAll("startTime: '2026-09-20", "startTime: '2026-11-10")
      .replace(/(kind: Deployment\nmetadata:).*?\nspec:/gs, (all, head) =>
        all.includes('namespace: shop')
          ? `${head} {name: web, namespace: shop, labels: {app.kubernetes.io/managed-by: Helm}}\nspec:`
          : all,
      )
  const review = outage('renewal', started)
  expect(await review.unseen()).not.toContain('pod start')
  expect(await review.unseen()).toContain('no recorded Helm release of shop/web')
  const flows = read('unseen/renewal.jsonl')
  const earlier = flows.split('\n').find((line) => /"pod":\s?\{[^}]*"name":\s?"web-/.test(line)) ?? ''
  writeFileSync(
    review.paths.flows,
    `${flows}${earlier.replaceAll(/"web-\w+-/g, '"web-5b6c7d8e9-').replace(/"uid":\s?"/, '"uid":"old')}\n`,
  )
  expect(await review.unseen()).not.toContain('Helm')
})

test('a Helm hook that finished before the record began is no evidence of a release', async () => {
  const hook = `
---
apiVersion: batch/v1
kind: Job
metadata: {name: migrate, namespace: shop, annotations: {helm.sh/hook: pre-upgrade}}
spec: {template: {metadata: {labels: {app: migrate}}, spec: {containers: [{name: c, image: i}]}}}
status: {succeeded: 1, conditions: [{type: Complete, status: 'True'}]}
`
  const asChart = (objects: string) => objects.replaceAll(/\bapp: web\b/g, 'app: web, heritage: Helm')
  const review = outage('first-use', (objects) => asChart(objects) + hook)
  expect(await review.unseen()).toMatch(/hook migrate/)
})

test.each([
  ['pending', 'a pod that never ran', /no recorded pod start of shop\/web/],
  ['scale-up', 'a scale-up after a restart', /no recorded Helm release of shop\/web/],
])('%s: %s is no evidence', async (name, _, expected) => {
  expect(await outage(name).unseen()).toMatch(expected)
})

describe('an export of four hours, in which web starts at 11:30', () => {
  const [atWeb = '', atDb = ''] = read('hubble/two-names.jsonl').split('\n')
  const timeOf = (minute: number) => new Date(Date.UTC(2026, 11, 1, 10, minute)).toISOString()
  const objects = read('hubble/objects.yaml').replaceAll(
    /^(?= {2}podIP: 10.244.(?:1.10|2.20)$)/gm,
    `  startTime: '${timeOf(90)}'\n`,
  )
  const unseenWith = (linesAt: (minute: number) => readonly string[]) => {
    const lines = Array.from({ length: 49 }, (_, step) =>
      linesAt(step * 5).map((line) => line.replace('2026-12-01T10:00:00Z', timeOf(step * 5))),
    )
    return reviewOf(lines.flat().join('\n'), objects).unseen()
  }
  const ofReplica = (line: string) =>
    line.replace('web-7c9d5b6f4-x2k8p', 'web-7c9d5b6f4-q7r2m').replace('10.244.1.10', '10.244.3.7')
  const onItsNode = (line: string) => ofReplica(line).replace('"node_name":"n1"', '"node_name":"n3"')

  test.each<[string, (minute: number) => readonly string[], RegExp]>([
    ['is complete', () => [atWeb, atDb], /^$/],
    [
      'is silent on its node then',
      (minute) => (Math.abs(minute - 90) < 25 ? [atDb] : [atWeb, atDb]),
      /^no recorded pod start of shop\/web;/,
    ],
    [
      'has hourly snapshots',
      (minute) => (minute % 60 === 0 ? [atWeb, atDb] : []),
      /pod start of shop\/db and shop\/web/,
    ],
    [
      'lacks the node of a replica that is gone',
      () => [atWeb, atDb, ofReplica(atDb)],
      /only other nodes have events of pod web-7c9d5b6f4-q7r2m/,
    ],
    [
      'loses that node',
      (minute) => [atWeb, atDb, ofReplica(atDb), ...(minute < 100 ? [onItsNode(atWeb)] : [])],
      /q7r2m from 2026-12-01 11:35/,
    ],
    ['has that node', () => [atWeb, atDb, ofReplica(atDb), onItsNode(atWeb)], /^$/],
    [
      'has a replica on the node of its server',
      () => [atWeb, atDb, ofReplica(atDb).replace('"source":{', '"source":{"ID":7,')],
      /^$/,
    ],
    [
      'lacks a replica that was gone before the start',
      (minute) => [atWeb, atDb, ...(minute < 60 ? [ofReplica(atDb)] : [])],
      /^$/,
    ],
  ])('%s', async (_, linesAt, expected) => {
    const others = (await unseenWith(linesAt)).split('\n').filter((line) => !line.startsWith('less than a week'))
    expect(others.join('\n')).toMatch(expected)
  })
})
