/** A colleague edits the files while `policy review --web` has unwritten answers, for the README's shop. */
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import { serveReview } from '#cli/policy/review-in-browser'
import {
  hasOutdatedPending,
  roundsOf,
  type SessionChange,
  withAllChecked,
  withAnswer,
  withRefusal,
  withRepeated,
} from '#query/inbox/review-session'
import { openSessionClient } from '../../src/web/review/session-client'
import { quietIo, runWords } from '../support/run-words'

const [from, flows] = ['samples/review/cluster.yaml', 'samples/review/flows.jsonl']

async function openTab(directory: string) {
  const flags = { namespace: 'shop', from: [from], flows: [flows], web: true, output: 'text' }
  const server = await serveReview(quietIo, directory, flags, 'portolan policy review')
  onTestFinished(server.stop)
  const { origin, hash } = new URL(server.url)
  const post = async (path: string, body: object) => {
    const headers = { authorization: `Bearer ${hash.replace('#token=', '')}`, 'content-type': 'application/json' }
    const response = await fetch(origin + path, { method: 'POST', headers, body: JSON.stringify(body) })
    const reply = await response.json()
    if (!response.ok) throw new Error(reply.detail)
    return reply
  }
  const client = openSessionClient(post, () => {})
  let linesDigest: string | undefined
  const session = () => ({ ...client.state().kept.session, linesDigest })
  const update = (change: SessionChange) => client.change((one) => change({ ...one, linesDigest }))
  /** Does what the page does until it is at rest. */
  const look = async () => {
    await client.sync()
    const { screen, refusal } = await post('/api/v1/cluster-review', { rounds: roundsOf(session()), listsUsual: true })
    if (refusal === undefined) linesDigest = screen.linesDigest
    if (refusal === undefined && !hasOutdatedPending(session())) return screen
    await update((one) => (refusal === undefined ? withAllChecked(one) : withRefusal(one, refusal)))
    return look()
  }
  const answer = async (title: RegExp, label: string, reason?: string) => {
    const { cards } = await look()
    const asked = [...cards, ...cards.flatMap(({ rows }) => rows)].find((one) => title.test(one.title))
    const chosen = asked.answers.find((one) => one.label === label)
    await update((one) => withAnswer(one, chosen, { title: asked.title, reason }))
  }
  const write = () => post('/api/v1/cluster-review/write', { rounds: roundsOf(session()) })
  return { session, update, look, answer, write, resume: () => client.call('resume') }
}

async function startReview() {
  const root = mkdtempSync(join(tmpdir(), 'portolan-web-conflicts-'))
  vi.stubEnv('XDG_STATE_HOME', join(root, 'state'))
  onTestFinished(() => {
    vi.unstubAllEnvs()
    rmSync(root, { recursive: true })
  })
  const directory = join(root, 'policies')
  const path = join(directory, 'portolan-access.txt')
  const pull = async (...lines: string[]) => {
    mkdirSync(directory, { recursive: true })
    writeFileSync(path, ['namespace shop', ...lines, ''].join('\n'))
    expect(await runWords(['policy', 'compile', directory, '--from', from])).toMatchObject({ code: 0 })
  }
  return { directory, tab: await openTab(directory), pull, read: () => readFileSync(path, 'utf8') }
}

test('each contradicted answer is refused at once, and keeps its reason through a restart', async () => {
  const { directory, tab, pull, read } = await startReview()
  await tab.answer(/^shop\/web → shop\/db/, 'Allow', 'reports')
  await tab.answer(/^Allow 4 regular/, 'Allow', 'known')
  await pull('deny shop/web -> shop/db:5432', 'wait shop/web -> shop/api:8080 | owner=api')
  await tab.look()
  const [usual, denied] = tab.session().refused
  expect(usual).toMatchObject({ decision: { reason: 'known' }, message: expect.stringContaining('have changed') })
  expect(denied.message).toMatch(/conflicts with "deny shop\/web -> shop\/db:5432" in \S*portolan-access\.txt\. /)
  expect([usual.again, denied.again]).toEqual([undefined, undefined])

  const next = await openTab(directory)
  await next.resume()
  expect(next.session().refused).toMatchObject([{ decision: { reason: 'known' }, message: usual.message }])
  expect(next.session().unfit).toMatchObject([{ isContradicted: true, decisions: [{ isOutranked: true }] }])
  await pull('wait shop/web -> shop/api:8080 | owner=api')
  await next.look()
  await next.resume()
  await next.look()
  expect(next.session()).toMatchObject({ unfit: [], refused: [{ message: usual.message }] })
  await next.write()
  expect(read().match(/^\w+ shop\/web -> shop\/db.*/gm)).toEqual([expect.stringMatching(/^allow .*reports/)])
})

test('the answer to a row overrides a new wait only after a refusal has quoted that line', async () => {
  const { tab, pull, read } = await startReview()
  await tab.answer(/^shop\/backup → shop\/db/, 'Block', 'has moved')
  const repeat = async (reason: string) => {
    const [refused] = tab.session().refused
    expect(refused.message).toContain(`would override “wait shop/backup → shop/db:5432” (${reason})`)
    await tab.update((one) => withRepeated(one, refused))
    await tab.look()
  }
  await pull('wait shop/backup -> shop/db:5432 | reason=first')
  await tab.look()
  await pull('wait shop/backup -> shop/db:5432 | reason=second')
  await tab.look()
  await repeat('first')
  await repeat('second')
  expect(tab.session().refused).toEqual([])
  await tab.write()
  expect(read().match(/^\w+ shop\/backup -> .*/gm)).toEqual([expect.stringMatching(/^deny .*has moved/)])
})
