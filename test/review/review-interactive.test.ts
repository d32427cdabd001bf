/** `policy review -i` with typed lines. test/package/interactive.test.ts runs it in a real terminal. */

import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  utimesSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { beforeEach, expect, onTestFinished, test, vi } from 'vitest'
import { copyOfCase } from '../support/review-copy'
import { runWords } from '../support/run-words'
import { statedCluster } from '../support/stated-cluster'
import { expandLines } from '../support/stored-lines'

const record = ['-n', 'shop', '--flows', 'samples/review/flows.jsonl', '--from', 'samples/review/cluster.yaml']

function newDirectory(): string {
  const root = mkdtempSync(join(tmpdir(), 'portolan-interactive-'))
  onTestFinished(() => rmSync(root, { recursive: true }))
  return join(root, 'policies')
}

beforeEach(() => {
  vi.stubEnv('XDG_STATE_HOME', newDirectory())
  return () => vi.unstubAllEnvs()
})

/** A function among the lines runs while the review waits for the next one. */
function type(words: readonly string[], ...lines: (string | (() => unknown))[]) {
  const stdin = (async function* () {
    for (const line of lines)
      if (typeof line === 'string') yield new TextEncoder().encode(`${line}\n`)
      else await line()
  })()
  return runWords(['policy', 'review', ...words, '-i'], {
    stdin,
    isTerminal: true,
    isMonochrome: true,
    hasKeyboard: () => true,
  })
}

const filesIn = (directory: string) =>
  // Each directory has an owner of its own.
  readdirSync(directory).map((file) => [file, readFileSync(join(directory, file), 'utf8').replace(/^owner .*/m, '')])

test('writes the same files as the command that it prints', async () => {
  const [asked, scripted] = [newDirectory(), newDirectory()]
  const { code, out } = await type([asked, ...record], 'r', 'incident 7', 'b', 'a', '')
  expect(code).toBe(0)
  const flags =
    /^Same as .* (--deny febf6d34 --reason 'incident 7' --deny 548c4bc7 --reason 'incident 7' --allow usual)$/m.exec(
      out,
    )?.[1] ?? ''
  const words = flags.match(/'[^']*'|\S+/g)?.map((word) => word.replaceAll("'", '')) ?? []
  await runWords(['policy', 'review', scripted, ...record, ...words])
  expect(filesIn(asked)).toEqual(filesIn(scripted))
})

test('undoes a choice, also the last one, and rejects other keys', async () => {
  const { out } = await type([newDirectory(), ...record], '2', 'u', '9', '1', 's', 'u', '1', '')
  expect(out).toContain('Type one of these keys')
  expect(out).toMatch(/^Same as .* --deny febf6d34 --deny 548c4bc7 --allow usual$/m)
})

test('q saves what was decided, and writes nothing without a decision', async () => {
  const directory = newDirectory()
  expect((await type([directory, ...record], 's', 'q')).code).toBe(1)
  expect(existsSync(directory)).toBe(false)
  await type([directory, ...record], '1', 'q')
  expect(expandLines(readFileSync(join(directory, 'portolan-access.txt'), 'utf8'))).toContain('deny febf6d34')
})

test('the usual connections can be decided one at a time', async () => {
  const { out } = await type([newDirectory(), ...record], '1', 'e', '', '2', '1', '1', '1', '')
  expect(out).toMatch(/^Same as .* --deny cd313370 --allow d04fb113 --allow cec54d92 --allow 52139ab5$/m)
})

test('a refused decision is asked again, and the others are kept', async () => {
  const copy = copyOfCase('kiln')
  copy.write(
    'closed/portolan-decisions.txt',
    'deny 00000001 kiln/glaze → kiln/shelf:22\ndeny 00000002 kiln/shelf → kiln/glaze:22\n',
  )
  copy.write(
    'closed/wide.yaml',
    readdirSync(copy.path('wide/policies'))
      .map((file) => copy.read(`wide/policies/${file}`))
      .join('---\n')
      .replaceAll('  namespace: kiln\n', '$&  labels: {app.kubernetes.io/managed-by: portolan}\n'),
  )
  rmSync(copy.path('closed/policies.yaml'))
  const inputs = ['-n', 'kiln', '--from', copy.path('cluster.yaml'), '--flows', copy.path('range/flows.jsonl')]
  const { out } = await type([copy.path('closed'), ...inputs], '1', '1', '', '2', '')
  expect(out).toMatch(/^Refused .*^ +To keep that connection, .*[^.]\.\n +Your other decisions are kept\.$/ms)
  expect(out).toMatch(/^Same as .* --allow usual --allow \w{8}$/m)
})

test.each([
  [{ isTerminal: false, hasKeyboard: () => true }, []],
  [{ isTerminal: true, hasKeyboard: () => false }, []],
  [{ isTerminal: true, hasKeyboard: () => true }, ['-o', 'json']],
])('is a usage error with %o and %j', async (io, words) => {
  const result = await runWords(['policy', 'review', newDirectory(), ...record, '-i', ...words], io)
  expect(result).toMatchObject({ code: 2, out: '', err: expect.stringContaining('-i ') })
})

test('a pattern can be typed in place of a choice, and a mistake in it returns to the question', async () => {
  const pattern = 'shop/web -> 203.0.113.0/24:443'
  const keys = ['e', '', '1', 'p', 'all', 'p', 'shop/wep -> 203.0.113.0/24:443', '1', '', 'p', pattern, '', 'q']
  const { out } = await type([newDirectory(), ...record], ...keys)
  expect(out).toMatch(/A pattern has an arrow.*^Refused .*did you mean.*web/ims)
  expect(out).toContain(`--deny febf6d34 --allow usual --allow '${pattern}'`)
})

test('one row of a table can differ, and t takes the proposal of the rest', async () => {
  const { code, out } = await type([newDirectory(), ...record], 'e', '7', 'e', '2', 'b', 't', 't', '')
  expect(out).toContain('The rows have the numbers 1 to 2.')
  expect(out).toMatch(/^Same as .* --deny 548c4bc7 --ask febf6d34 --allow usual$/m)
  expect(code).toBe(0)
})

test('a file that changes meanwhile loses no answer, and the next start continues', async () => {
  const directory = newDirectory()
  const decisions = join(directory, 'portolan-decisions.txt')
  mkdirSync(directory)
  writeFileSync(decisions, '# ours\n')
  const failed = await type([directory, ...record], 'b', () => writeFileSync(decisions, '# pulled\n'), 'a', '')
  expect(failed).toMatchObject({ code: 2, out: expect.stringMatching(/^Same as .* --deny febf6d34/m) })
  expect(await type([`${directory}/`, ...record], '')).toMatchObject({
    code: 0,
    out: expect.stringContaining('3 decisions'),
  })
  expect(readFileSync(decisions, 'utf8')).toContain('# pulled')
  expect(expandLines(readFileSync(join(directory, 'portolan-access.txt'), 'utf8'))).toContain('deny febf6d34')
  expect((await type([directory, ...record])).out).not.toContain('An earlier review')
})

test.each([
  [['', 'a', ''], '--deny'],
  [['n', 'o', 'a', ''], '--ask'],
])('after an interruption, %j continues or discards the answers', async (keys, flag) => {
  const directory = newDirectory()
  await type([directory, ...record], 'b', hangUp)
  expect(existsSync(directory)).toBe(false)
  expect((await type([directory, ...record], ...keys)).out).toContain(`${flag} febf6d34 ${flag} 548c4bc7 --allow usual`)
})

test('answers that cannot be saved are printed at once', async () => {
  writeFileSync(process.env.XDG_STATE_HOME, '')
  const { out } = await type([newDirectory(), ...record], 'b', 'q')
  expect(out).toMatch(/Not saved .*--deny febf6d34.*2 of 2/s)
})

function hangUp(): never {
  throw new Error('the terminal was closed')
}

const pull = (directory: string, flags: string) =>
  runWords(['policy', 'review', directory, ...record, ...flags.split(' ')])

function answersFile(): string {
  const directory = join(process.env.XDG_STATE_HOME, 'portolan/answers')
  return join(directory, readdirSync(directory)[0])
}

const readSaved = () => JSON.parse(readFileSync(answersFile(), 'utf8')).answers
const savedFlags = () => readSaved().map(({ verb, id }) => `--${verb} ${id}`)

test('lists the saved answers with their date, and the end of the input writes none of them', async () => {
  const directory = newDirectory()
  await type([directory, ...record], 'b', 'a', hangUp)
  const day = readSaved()[0].savedAt.slice(0, 10)
  const { out } = await type([directory, ...record])
  expect(out).toMatch(new RegExp(`^${day}  shop/web → shop/db:5432\n +Your answer  Block.*Enter continues`, 'ms'))
  expect(existsSync(directory)).toBe(false)
  expect(savedFlags()).toEqual(['--deny febf6d34', '--deny 548c4bc7', '--allow usual'])
})

test.each([
  ['the same connection', 'edge/proxy', false],
  ['all pods of its namespace', 'edge/*', false],
  ['another client', 'shop/backup', true],
])('a saved line does not override a later denial of %s', async (_, client, isAllowed) => {
  const directory = newDirectory()
  await type([directory, ...record], 'b', hangUp)
  await pull(directory, '--deny febf6d34 --deny 548c4bc7 --allow usual')
  const line = { verb: 'allow', id: 'line:edge/proxy -> shop/db:5432', round: 0, title: 'The line', text: 'Allowed' }
  writeFileSync(answersFile(), JSON.stringify({ answers: [{ ...readSaved()[0], saw: undefined, ...line }] }))
  await runWords(['policy', 'block', client, 'shop/db:5432', directory, '--from', 'samples/review/cluster.yaml'])
  const { out } = await type([directory, ...record], '', 'q')
  expect(/Refused +the access file has changed since you decided/.test(out)).toBe(!isAllowed)
  const from = ['--from', 'samples/review/cluster.yaml', '--from', directory]
  expect((await runWords(['policy', 'reach', 'edge/proxy -> shop/db:5432', ...from])).code).toBe(isAllowed ? 0 : 1)
})

test('resumes the answers of 0.10.0, which keep the date of their file', async () => {
  const directory = newDirectory()
  await type([directory, ...record], 'b', hangUp)
  cpSync('test/recordings/0.10.0/answers.json', answersFile())
  utimesSync(answersFile(), new Date('2026-12-20'), new Date('2026-12-20'))
  await type([directory, ...record], '', 'a', hangUp)
  const { code, out } = await type([directory, ...record], '')
  expect(out).toMatch(/^2026-12-20 +shop\/web → shop\/db:5432.*--deny febf6d34 --deny 548c4bc7 --allow usual$/ms)
  expect(code).toBe(0)
})

test.each([
  ['0.11.0', '2027-01-04'],
  ['0.12.0', '2027-01-04'],
  ['0.13.0', '2027-01-06'],
  ['0.14.0', '2027-01-10'],
])('resumes the answers of %s, which keep their own date', async (version, date) => {
  const directory = newDirectory()
  await type([directory, ...record], 'b', hangUp)
  cpSync(`test/recordings/${version}/answers.json`, answersFile())
  utimesSync(answersFile(), new Date('2026-12-20'), new Date('2026-12-20'))
  await type([directory, ...record], '', 'a', hangUp)
  const { code, out } = await type([directory, ...record], '')
  expect(out).toMatch(
    new RegExp(`^${date} +shop/web → shop/db:5432.*--deny febf6d34 --deny 548c4bc7 --allow usual$`, 'ms'),
  )
  expect(code).toBe(0)
})

test.each([
  ['--allow', 'allow it.', 'm', 1],
  ['--allow', 'allow it.', 'f', 0],
  ['--ask', 'allow it until its team answers.', 'm', 1],
])('asks again about a saved denial if a pull brings %s (%s), and follows %s', async (flag, effect, key, status) => {
  const directory = newDirectory()
  await type([directory, ...record], 'b', hangUp)
  await pull(directory, `${flag} febf6d34 --deny 548c4bc7 --allow usual`)
  // Enter alone does not answer that question.
  const { out } = await type([directory, ...record], '', '', key)
  expect(out).toContain(`The files now ${effect}`)
  expect(out).toMatch(/files\.example\.net:443\n.*\n.*The files already block it/)
  const from = ['--from', 'samples/review/cluster.yaml', '--from', directory]
  expect((await runWords(['policy', 'eval', 'shop/web', 'shop/db:5432', ...from])).code).toBe(status)
  expect((await type([directory, ...record])).out).not.toContain('An earlier review')
})

test('a saved answer does not lift a denial that a pull brings', async () => {
  const directory = newDirectory()
  await type([directory, ...record], 'e', '1', 'a', hangUp)
  await pull(directory, '--deny febf6d34 --deny 548c4bc7 --allow usual')
  const before = filesIn(directory)
  const { out } = await type([directory, ...record], '', 'm')
  expect(out).toMatch(/The files now block it.*^Refused/ms)
  expect(filesIn(directory)).toEqual(before)
})

test('names a saved answer whose question has changed, and asks it again', async () => {
  const directory = newDirectory()
  await type([directory, ...record], 's', 'a', hangUp)
  await pull(directory, '--deny cd313370')
  const { out } = await type([directory, ...record], '', 'b', 'a', '')
  expect(out).toMatch(/Its question has changed.*2 of 2: Usual/s)
  expect((await type([directory, ...record])).out).not.toContain('An earlier review')
})

test('two reviews at once keep the answers of both', async () => {
  const words = [newDirectory(), ...record]
  await type(words, () => type(words, 'b', hangUp), 's', 'a', hangUp)
  expect(savedFlags()).toEqual(['--deny febf6d34', '--deny 548c4bc7', '--allow usual'])
})

test('the review of another namespace keeps these answers, also that about the usual connections', async () => {
  const directory = newDirectory()
  await type([directory, ...record], 'b', 'a', hangUp)
  const { out } = await type([directory, ...record.with(1, 'edge')], '', 't', 't', 't', '')
  expect(out).toMatch(/It stays saved for -n shop.*^Same as .* --allow usual/ms)
  expect(savedFlags()).toEqual(['--deny febf6d34', '--deny 548c4bc7', '--allow usual'])
})

test('does not say READY if the files cannot be written, and keeps the answers', async () => {
  const directory = newDirectory()
  mkdirSync(directory)
  writeFileSync(join(directory, 'portolan-decisions.txt'), '', { mode: 0o444 })
  const { code, out, err } = await type([directory, ...record], 'b', 'a', '')
  expect({ code, err }).toMatchObject({ code: 2, err: expect.stringContaining('read-only') })
  expect(out).not.toContain('READY')
  expect(savedFlags()).toHaveLength(3)
})

test('a question with many rows fits on one screen, and d prints all of them', async () => {
  const clients = Array.from({ length: 45 }, (_, at) => `shop/app${at}`)
  const { path } = statedCluster({
    workloads: clients,
    calls: clients.map((client, at) => [client, `151.101.${at}.7 api${at}.example.com`, 443]),
  })
  const words = [path('policies'), '-n', 'shop', '--flows', path('flows.jsonl'), '--from', path('cluster.yaml')]
  const rowsIn = (text: string) => new Set(text.match(/api\d+\.example\.com/g)).size
  const { out: short } = await type(words, hangUp)
  const question = short.slice(short.indexOf('45 workloads'), short.lastIndexOf('>'))
  expect(question).toContain('d shows all details')
  expect(question.split('\n').length).toBeLessThanOrEqual(40)
  expect(rowsIn((await type(words, 'd', hangUp)).out)).toBe(45)
})
