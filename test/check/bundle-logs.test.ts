/** A bundle's logs are judged by their own ends, and each part that is not read is named. */
import { execFileSync } from 'node:child_process'
import { linkSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { gzipSync } from 'node:zlib'
import { expect, onTestFinished, test } from 'vitest'
import { ago, app, base, logOf, server } from '../support/reported-objects'
import { runWords } from '../support/run-words'

type Files = Readonly<Record<string, string | Buffer>>

const objects = JSON.stringify({ apiVersion: 'v1', kind: 'List', items: [base, app('api'), server('web')].flat(4) })
const refused = 'ERROR dial tcp web.shop.svc:80: connect: connection refused'
const ages = [170, 160, 150, 140]
const log = logOf(refused, ages)
const path = 'shop/api-0/main.log'

function write(files: Files): string {
  const root = mkdtempSync(join(tmpdir(), 'portolan-bundle-'))
  onTestFinished(() => rmSync(root, { recursive: true }))
  for (const [name, content] of Object.entries({ 'pods.json': objects, ...files })) {
    mkdirSync(dirname(join(root, 'bundle', name)), { recursive: true })
    writeFileSync(join(root, 'bundle', name), content)
  }
  return join(root, 'bundle')
}

function tarOf(directory: string, ...words: readonly string[]): string {
  execFileSync('tar', ['cf', `${directory}.tar`, '-C', directory, ...(words.length > 0 ? words : ['.'])])
  return `${directory}.tar`
}

const check = (input: string) => runWords(['check', input, '-o', 'wide'])
const asDocker = (age: number): string =>
  `${JSON.stringify({ log: `${refused}\n`, stream: 'stderr', time: ago(age) })}\n`
const withoutZone = (text: string): string => text.replaceAll(/T([\d:.]+)Z/g, ' $1')
const olderLines = logOf(
  `INFO ${'a'.repeat(900)}`,
  Array.from({ length: 6000 }, (_, index) => 200 + index),
)

test.each<[string, Files, number]>([
  ['another log that was saved later', { [path]: log, 'shop/web-0/main.log': logOf('INFO sent', [3]) }, 1],
  ['a log that continues without the error', { [path]: log + logOf('INFO served', [3]) }, 0],
  ['a log that ended long before', { [path]: logOf(refused, [920, 910, 900]), 'web-0.log': logOf('INFO a', [3]) }, 0],
  ['UTF-16', { [path]: Buffer.from(`\ufeff${log}`, 'utf16le') }, 1],
  ['the JSON of Docker', { [path]: ages.map(asDocker).join('') }, 1],
  ['the newest line first', { [path]: logOf(refused, ages.toReversed()) }, 1],
  ['the newest line first in a long log', { [path]: logOf(refused, ages.toReversed()) + olderLines }, 1],
  ['a later date in a message', { [path]: log, 'web-0.log': `renewed expire_time=${ago(-9000)}\n` }, 1],
  ['clocks without a zone', { [path]: withoutZone(log), 'web-0.log': withoutZone(logOf('INFO a', [-3600])) }, 1],
  ['the log of an earlier run', { 'shop/api-0/main/0.log': logOf('INFO a', [900]), 'shop/api-0/main/1.log': log }, 1],
  ['an older copy', { [path]: logOf('INFO a', [900]), 'shop/api-0/main.new.log': log }, 1],
  ['a Git directory', { [path]: log, '.git/HEAD': 'ref: refs/heads/main\n' }, 1],
  ['a kustomization', { [path]: log, 'app/kustomization.yaml': 'resources: []\n' }, 1],
  ['the log of a namesake in another namespace', { 'staging/api-0/main.log': log }, 0],
  ['a path without a namespace', { 'logs/api-0/main.log': log }, 1],
])('the status of a bundle with %s', async (_title, files, code) => {
  expect(await check(write(files))).toMatchObject({ code })
})

test.each<[string, Buffer]>([
  ['is damaged', gzipSync(log).subarray(0, -20)],
  ['unpacks to more than the size limit', Buffer.concat(Array(5000).fill(gzipSync('INFO served\n'.repeat(5e5))))],
])('a compressed log that %s is named', async (problem, content) => {
  const { out } = await check(write({ [`${path}.gz`]: content }))
  expect(out.replaceAll(/\s+/g, ' ')).toContain(`${path}.gz ${problem}`)
  expect(out).toContain('few or no logs could be read')
})

test.each<[string, Files]>([
  [`errors at the end of ${path} count as stopped`, { [path]: log, 'web-0.log': logOf('INFO a', [-600]) }],
  [
    `${path}.gz is damaged`,
    { [`${path}.gz`]: gzipSync(log).subarray(0, 30), 'shop/api-0/main.1.log': logOf('INFO a', [900]) },
  ],
])('the default output says: %s', async (text, files) => {
  const { out } = await runWords(['check', write(files)])
  expect(out.replaceAll(/\s+/g, ' ')).toContain(text)
})

test('a link that leaves the bundle is named, and does not make it a repository', async () => {
  const directory = write({ [path]: log, '../outside/a.yaml': 'kind: [' })
  symlinkSync('../outside', join(directory, 'other'))
  symlinkSync('../outside/a.yaml', join(directory, 'web-0.log'))
  const { code, out } = await check(directory)
  expect([code, out]).toEqual([1, expect.stringContaining('web-0.log is a link')])
  expect(out).not.toContain('a.yaml')
})

test('an archive follows a link to a log, and names one to objects that it skipped', async () => {
  const directory = write({ 'a.log': log, 'deny.bak': objects })
  linkSync(join(directory, 'a.log'), join(directory, 'api-0.log'))
  linkSync(join(directory, 'deny.bak'), join(directory, 'deny.json'))
  const { out } = await check(tarOf(directory, 'pods.json', 'a.log', 'api-0.log', 'deny.bak', 'deny.json'))
  expect(out).toContain('is refused by Service shop/web')
  expect(out.replaceAll(/\s+/g, ' ')).toContain('deny.json is a link to a file that was not read')
})

test('a tar archive that is cut between two entries is refused', async () => {
  const archive = tarOf(write({ [path]: log }), 'pods.json', path)
  writeFileSync(archive, readFileSync(archive).subarray(0, 512 * (1 + Math.ceil(objects.length / 512))))
  expect(await check(archive)).toMatchObject({ code: 2, err: expect.stringContaining('without the end marker') })
})

test('an archive with only hidden files says so', async () => {
  const { err } = await check(tarOf(write({ '.cache/pods.json': objects }), '.cache'))
  expect(err).toMatch(/has only hidden files.*\.cache/s)
})
