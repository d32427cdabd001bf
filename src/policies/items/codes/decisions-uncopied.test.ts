import { appendFileSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { parse } from 'yaml'
import { caseFile, closedCluster, withFiles } from '../../../../test/support/enforcement-cases'
import { runWords } from '../../../../test/support/run-words'
import { uncopiedId } from './decisions-uncopied'

const carrierIn = (root: string, name: string): string =>
  join(root, name, `zz-${name}.default-deny-ingress.networkpolicy.yaml`)
const annotationsIn = (root: string, name: string) =>
  parse(readFileSync(carrierIn(root, name), 'utf8')).metadata.annotations
const copyIn = (root: string, name: string): string | undefined => annotationsIn(root, name)['portolan.dev/decisions']
const situationIn = ({ items }) => items.find(({ id }) => id === uncopiedId)?.facts[0]

async function copiedCluster() {
  const cluster = closedCluster()
  await cluster.review('--allow', uncopiedId)
  return cluster
}

test('one choice writes the missing copies, and the status stays the same', async () => {
  const { review, root, print } = closedCluster()
  expect(situationIn(await review())).toMatchObject({ missing: ['data', 'sandbox'], stale: [] })
  await review('--allow', uncopiedId)
  expect(annotationsIn(root, 'data')).toEqual({
    'argocd.argoproj.io/sync-wave': '1',
    'portolan.dev/decisions': expect.stringContaining(
      'deny sandbox/* -> data/*\ndeny ed1a2e86 sandbox/export → data/pg:5432\n',
    ),
  })
  const after = await review('--fail-on', 'unapplied')
  expect([after.code, situationIn(after)]).toEqual([0, undefined])
  expect((await print()).out).toContain('policy apply')
})

test('a decision updates the copies of its ends, without its reason', async () => {
  const { review, root } = await copiedCluster()
  const before = copyIn(root, 'data')
  const after = await review('--never', 'sandbox/* -> shop/orders', '--reason', 'a private remark')
  expect(copyIn(root, 'sandbox')).toContain('deny sandbox/* -> shop/orders\n')
  expect(copyIn(root, 'shop')).toContain('deny sandbox/* -> shop/orders\n')
  expect(copyIn(root, 'shop')).not.toContain('private')
  expect([copyIn(root, 'data'), situationIn(after)]).toEqual([before, undefined])
})

test('a decision writes the first copy of its ends, and of no other namespace', async () => {
  const { review, root } = closedCluster()
  await review()
  expect(['data', 'sandbox', 'shop'].flatMap((name) => copyIn(root, name) ?? [])).toEqual([])
  const after = await review('--never', 'sandbox/* -> shop/orders')
  expect(copyIn(root, 'sandbox')).toContain('deny sandbox/* -> data/*\n')
  expect([copyIn(root, 'data'), situationIn(after).missing]).toEqual([undefined, ['data']])
})

test('a decision with -n reaches the copy at its other end', async () => {
  const { review, root, objects } = await copiedCluster()
  const input = ['--flows', caseFile('base'), ...objects]
  await runWords(['policy', 'review', root, '-n', 'sandbox', ...input, '--never', 'sandbox/* -> shop/orders'])
  expect(copyIn(root, 'shop')).toContain('deny sandbox/* -> shop/orders\n')
  expect(situationIn(await review())).toBeUndefined()
})

test('closing a namespace writes the decisions that concern it', async () => {
  const { review, root } = closedCluster()
  rmSync(carrierIn(root, 'data'))
  await review('--allow', 'all')
  expect(copyIn(root, 'data')).toContain('deny sandbox/* -> data/*\n')
})

test('each copy with --start all has the accepted open namespaces', async () => {
  const { review, root } = closedCluster()
  const line = 'accept 12345678 namespace labs is open'
  appendFileSync(join(root, 'data/portolan-decisions.txt'), `${line}\n`)
  await review('--allow', uncopiedId)
  expect(copyIn(root, 'sandbox')).toContain(line)
})

test('a copy is current with its lines in any order, as a merge can leave them', async () => {
  const { review, root } = await copiedCluster()
  const carrier = carrierIn(root, 'data')
  writeFileSync(carrier, readFileSync(carrier, 'utf8').replace(/( +deny .*\n)( +deny .*\n)/, '$2$1$2'))
  expect(situationIn(await review())).toBeUndefined()
})

test('a typed line makes the copy stale, and a file with CRLF keeps its line endings', async () => {
  const { review, root } = await copiedCluster()
  const carrier = carrierIn(root, 'data')
  writeFileSync(carrier, readFileSync(carrier, 'utf8').replaceAll('\n', '\r\n'))
  appendFileSync(join(root, 'portolan-decisions.txt'), 'deny data/* -> internet\n')
  expect(situationIn(await review())).toMatchObject({ missing: [], stale: ['data'] })
  await review('--allow', uncopiedId)
  expect(copyIn(root, 'data')).toContain('deny data/* -> internet')
  expect(readFileSync(carrier, 'utf8')).not.toMatch(/[^\r]\n/)
})

test('decisions that do not fit are left out of the copy, with a warning', async () => {
  const { review, root } = await copiedCluster()
  appendFileSync(join(root, 'data/portolan-decisions.txt'), `accept 12345678 ${'long '.repeat(20_001)}\n`)
  expect((await review('--allow', uncopiedId)).warnings).toContain('at most 100000 bytes')
  expect(copyIn(root, 'data')).toMatch(/^deny .* -> /m)
  expect(copyIn(root, 'data')).not.toContain('12345678')
})

test.each([[[]], [['--flows', caseFile('base')]]])(
  'a review without a directory finds a broken guarantee (%j)',
  async (record) => {
    const { root, objects, write } = await copiedCluster()
    const applied = ['--from', write('applied.yaml', readFileSync(carrierIn(root, 'data'), 'utf8'))]
    const review = (...more: string[]) =>
      runWords(['policy', 'review', '-A', ...record, ...objects, ...applied, ...more])
    expect((await review()).out).toMatch(/never sandbox\/\* -> data\/\* holds/)
    expect(await review(...withFiles('hotfix.yaml'))).toMatchObject({
      code: 1,
      out: expect.stringContaining('1 guarantee is violated'),
    })
  },
)
