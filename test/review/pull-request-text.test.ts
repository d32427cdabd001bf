/** The Markdown of `policy review --base`, for the shop of `samples/review`. */
import { cpSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { runWords } from '../support/run-words'

const root = mkdtempSync(join(tmpdir(), 'portolan-text-'))
const [empty, closed] = [join(root, 'empty'), join(root, 'closed')]
const objects = 'samples/review/cluster.yaml'
const decisions = [
  '--start',
  'shop',
  '--deny',
  '548c4bc7',
  '--deny',
  'febf6d34',
  '--allow',
  'cec54d92',
  '--allow',
  'usual',
]

function review(directory: string, ...words: string[]) {
  const input = ['-A', '--flows', 'samples/review/flows.jsonl', '--from', objects]
  return runWords(['policy', 'review', directory, ...input, ...words])
}

const textOf = async (head: string, base = empty) => (await review(head, '--base', base, '-o', 'md')).out

function copyOfClosed(name: string): string {
  cpSync(closed, join(root, name), { recursive: true })
  return join(root, name)
}

beforeAll(async () => {
  mkdirSync(empty)
  await review(closed, ...decisions)
})
afterAll(() => rmSync(root, { recursive: true }))

test('closing a namespace lists what stays allowed with its evidence, in place of what is lost', async () => {
  const text = await textOf(closed)
  expect(text.split('\n').filter((line) => line.startsWith('| shop |'))).toEqual([
    '| shop | shop/web | shop/api | TCP 8080 | 6,420 connections until 2026-12-15 |',
    '| shop | shop/api | shop/db | TCP 5432 | 943 connections until 2026-12-15, declared by DB_ADDR of Deployment shop/api |',
    '| shop | shop/backup | shop/db | TCP 5432 | 2 connections until 2026-12-13, declared by DB_ADDR of CronJob shop/backup |',
    '| shop | edge/proxy | shop/web | TCP 8080 | 13,890 connections until 2026-12-15 |',
  ])
  expect(text).toMatch(
    /Will stop.*shop\/web → shop\/db:5432.*Permissive:\*\* edge and kube-system have no default deny/s,
  )
  expect(text).toContain('The policies deny all other ingress and egress of shop')
  expect(text).not.toMatch(/Access lost|Ports changed/)
})

test('a connection that only a handwritten rule admits is listed too, without evidence', async () => {
  const head = copyOfClosed('handwritten')
  const from = '{namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: edge}}}'
  writeFileSync(
    join(head, 'shop/own.yaml'),
    `{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {namespace: shop, name: own}, spec: {podSelector: {matchLabels: {app: db}}, ingress: [{from: [${from}], ports: [{port: 9187}]}]}}`,
  )
  expect(await textOf(head)).toContain('| shop | edge/proxy | shop/db | TCP 9187 | not recorded, and not declared |')
})

test('it says nothing is denied in a direction that stays open', async () => {
  const head = join(root, 'ingress')
  await review(head, '--start', 'shop', '--direction', 'ingress', '--deny', 'febf6d34', '--allow', 'usual')
  expect(await textOf(head)).toContain('The policies deny all other ingress of shop,')
})

test('it does not say that the rest is denied while a trial allows it', async () => {
  const head = copyOfClosed('trial')
  const trial = await runWords(['policy', 'trial', '-n', 'shop', '--for', '7d', '--from', objects])
  writeFileSync(join(head, 'shop/trial.yaml'), trial.out)
  const text = await textOf(head)
  expect(text).toContain('Allowed after the change')
  expect(text).not.toContain('deny all other')
})

test('a newly allowed connection has its evidence', async () => {
  const base = copyOfClosed('without-api')
  await review(base, '--remove', 'shop/api -> shop/db:5432')
  expect(await textOf(closed, base)).toContain(
    '**Opens:** shop/api → shop/db:5432 (943 connections until 2026-12-15, declared by DB_ADDR of Deployment shop/api)',
  )
})
