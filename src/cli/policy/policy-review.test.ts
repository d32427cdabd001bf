import {
  chmodSync,
  lstatSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { runWords } from '../../../test/support/run-words'

let root = ''
beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'portolan-review-'))
})
afterEach(() => rmSync(root, { recursive: true, force: true }))

const review = (...words: string[]) =>
  runWords([
    'policy',
    'review',
    join(root, 'p'),
    '-n',
    'pay',
    '--flows',
    'test/policy/pay/flows.jsonl',
    '--from',
    'test/policy/pay/app.yaml',
    ...words,
  ])

test('a new directory is created by the first decision, and the status follows the items', async () => {
  const first = await review('-o', 'json')
  expect([first.code, readdirSync(root)]).toEqual([1, []])
  expect(await review('--allow', 'all')).toMatchObject({ code: 3, out: expect.stringMatching(/^UNKNOWN/) })
  const unseen = JSON.parse(first.out).items.filter(({ kind }) => kind === 'unseen')
  const decisions = unseen.flatMap(({ id, choices }) => [
    `--${choices.some(({ verb }) => verb === 'deny') ? 'deny' : 'allow'}`,
    id,
  ])
  expect(await review(...decisions)).toMatchObject({ code: 0, out: expect.stringMatching(/^READY/) })
  expect((await review()).code).toBe(0)
  const audit = await runWords([
    'policy',
    'audit',
    '--flows',
    'test/policy/pay/flows.jsonl',
    '--policies',
    join(root, 'p'),
  ])
  expect(audit).toMatchObject({ code: 0, out: expect.stringContaining('5 allowed, 0 denied') })
})

test('an edited file keeps its mode, and a link stays a link', async () => {
  mkdirSync(join(root, 'p'))
  mkdirSync(join(root, '.git'))
  const target = join(root, 'db.yaml')
  writeFileSync(target, readFileSync('test/policy/pay/current.yaml', 'utf8').replace('app: web', 'app: other'))
  chmodSync(target, 0o600)
  symlinkSync(target, join(root, 'p', 'db.yaml'))
  expect((await review('--remove', 'pay/settle -> pay/db:5432')).err).toBe('')
  expect(readFileSync(target, 'utf8')).not.toContain('app: settle')
  expect([statSync(target).mode & 0o777, lstatSync(join(root, 'p', 'db.yaml')).isSymbolicLink()]).toEqual([0o600, true])
})

test('no file is written if one cannot be', async () => {
  mkdirSync(join(root, 'p', 'zz-pay.default-deny-ingress.networkpolicy.yaml'), { recursive: true })
  expect(await review('--allow', 'all')).toMatchObject({
    code: 2,
    out: '',
    err: expect.stringContaining('cannot be written'),
  })
  expect(readdirSync(join(root, 'p'))).toHaveLength(1)
})

test('a file in another encoding is rejected', async () => {
  mkdirSync(join(root, 'p'))
  writeFileSync(join(root, 'p', 'a.yaml'), Buffer.from('# caf\xe9\nkind: NetworkPolicy\n', 'latin1'))
  expect(await review()).toMatchObject({ code: 2, err: expect.stringContaining('a.yaml is not UTF-8') })
})

test.each([
  ['a.yaml', Buffer.from('# db\rkind: NetworkPolicy\r'), 'a.yaml ends lines with a carriage return'],
  ['kustomization.yaml', Buffer.from('# db\rresources: []\r'), 'kustomization.yaml ends lines with a carriage return'],
  ['portolan-decisions.txt', Buffer.from('deny 548c4bc7\n', 'utf16le'), 'decisions.txt is not UTF-8'],
])('%s as another editor saves it is rejected with the cause', async (name, bytes, cause) => {
  mkdirSync(join(root, 'p'))
  writeFileSync(join(root, 'p', name), bytes)
  expect(await review()).toMatchObject({ code: 2, err: expect.stringContaining(cause) })
})

test.each(['\r', '\r\n'])('decisions count with the line end %j', async (end) => {
  mkdirSync(join(root, 'p'))
  writeFileSync(join(root, 'p', 'portolan-decisions.txt'), `# ours${end}direction pay egress${end}`)
  expect(JSON.parse((await review('-o', 'json')).out).directions).toEqual(['egress'])
})

test('a Hubble flow whose pod has no name is a gap, and is not lost silently', async () => {
  const flows = readFileSync('test/policy/pay/hubble.jsonl', 'utf8').replace(/"pod_name":"[^"]*",/, '')
  writeFileSync(join(root, 'hubble.jsonl'), flows)
  const { out, err } = await runWords([
    'policy',
    'review',
    join(root, 'p'),
    '-n',
    'pay',
    '--flows',
    join(root, 'hubble.jsonl'),
  ])
  expect(err).toContain('hubble.jsonl:1: the flow lacks the pod_name')
  expect(out).toContain('a gap in the record')
})
