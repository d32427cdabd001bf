/** Random sequences of answers, undos, restarts, commands and hand edits, in two tabs of `policy review --web`, against a list of the answers. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import fc from 'fast-check'
import { afterAll, beforeAll, expect, test, vi } from 'vitest'
import { serveReview } from '#cli/policy/review-in-browser'
import { decisionsOfChange } from '#query/inbox/access/access-change'
import { toRequested } from '#query/inbox/requested-decision'
import {
  pendingOf,
  roundsOf,
  type SessionChange,
  withAllChecked,
  withOwnRound,
  withoutDecision,
  withoutRefusal,
  withoutUnfit,
  withRefusal,
} from '#query/inbox/review-session'
import { openAnswerStore } from '#sources/policies/saved-answers'
import { openSessionClient } from '../../src/web/review/session-client'
import { quietIo } from '../support/run-words'
import { statedCluster } from '../support/stated-cluster'

const seed = Number(process.env.PORTOLAN_SEED ?? 1)
const numRuns = 12 * Number(process.env.PORTOLAN_FUZZ_FACTOR ?? 1)
const state = mkdtempSync(join(tmpdir(), 'portolan-web-session-'))
beforeAll(() => void vi.stubEnv('XDG_STATE_HOME', state))
afterAll(() => {
  vi.unstubAllEnvs()
  rmSync(state, { recursive: true })
})

const clients = ['shop/web', 'shop/job', 'shop/mail']
const tab = fc.constantFrom(0, 1)
const change = { client: fc.constantFrom(...clients), action: fc.constantFrom('allow', 'block') }
const step = fc.oneof(
  { weight: 5, arbitrary: fc.record({ kind: fc.constant('answer'), tab, ...change }) },
  {
    weight: 5,
    arbitrary: fc.record({
      kind: fc.constant('question'),
      tab,
      client: change.client,
      action: fc.constantFrom('allow', 'block', 'ask'),
    }),
  },
  { weight: 3, arbitrary: fc.record({ kind: fc.constant('command'), ...change }) },
  { weight: 2, arbitrary: fc.record({ kind: fc.constant('wait'), client: change.client }) },
  {
    weight: 2,
    arbitrary: fc.record({ kind: fc.constant('edit'), tab, client: change.client, isBroken: fc.boolean() }),
  },
  { weight: 2, arbitrary: fc.record({ kind: fc.constant('write'), tab }) },
  { weight: 2, arbitrary: fc.record({ kind: fc.constant('look'), tab }) },
  fc.record({ kind: fc.constant('undo'), tab }),
  fc.record({ kind: fc.constant('dismiss'), tab }),
  fc.record({ kind: fc.constant('scope'), tab, start: fc.constantFrom(['all'], ['shop']) }),
  fc.record({ kind: fc.constant('restart'), client: change.client }),
)

type Step = typeof step extends fc.Arbitrary<infer Value> ? Value : never
type Cluster = ReturnType<typeof statedCluster>

/** `saw` has the lines of the screen on which the user gave it, and `after` the numbers of the answers on that screen. */
type Answer = {
  readonly number: string
  readonly client: string
  readonly action: string
  readonly saw: string[]
  readonly after?: string[]
}

const accessFile = 'policies/shop/portolan-access.txt'
const letters = { allow: 'a', block: 'b', ask: 'o' }
const verbs = { allow: 'allow', block: 'deny', ask: 'wait' }

/** Each line has a reason of its own, so a line that was replaced differs from the earlier one. */
function linesOf(cluster: Cluster): string[] {
  return cluster.read(accessFile).match(/^(allow|deny|wait) .* -> shop\/db:8080.*/gm) ?? []
}

async function start(cluster: Cluster) {
  const flags = {
    from: [cluster.path('cluster.yaml')],
    flows: [cluster.path('flows.jsonl')],
    web: true,
    output: 'text',
  }
  const server = await serveReview(quietIo, cluster.path('policies'), flags, 'portolan policy review')
  const { origin, hash } = new URL(server.url)
  const post = async (path: string, body: object) => {
    const headers = { authorization: `Bearer ${hash.replace('#token=', '')}`, 'content-type': 'application/json' }
    const response = await fetch(origin + path, { method: 'POST', headers, body: JSON.stringify(body) })
    const reply = await response.json()
    if (!response.ok) throw new Error(reply.detail)
    return reply
  }
  const tabs = [0, 1].map(() => ({
    shared: openSessionClient(post, () => {}),
    linesDigest: '',
    saw: [],
    after: [],
    rows: [],
  }))
  return { stop: server.stop, post, tabs }
}

async function play(steps: readonly Step[]): Promise<void> {
  const workloads = [...clients, 'shop/api', 'shop/db']
  const cluster = statedCluster({ workloads, calls: [['shop/api', 'shop/api', 8080]] })
  await cluster.close()
  // Each of these calls is a question.
  cluster.record({
    workloads,
    calls: [['shop/api', 'shop/api', 8080], ...clients.map((client) => [client, 'shop/db', 8080] as const)],
  })
  const compile = async () =>
    expect(await cluster.run('policy', 'compile', './policies', '--from', './cluster.yaml')).toMatchObject({ code: 0 })
  let run = await start(cluster)
  let answers: readonly Answer[] = []
  /** The refused answers that the user has neither dismissed nor replaced. */
  let refusals: readonly Answer[] = []
  const clientOf = new Map<string, string>()
  let scope: readonly string[] | undefined
  const keptOf = (at: number) => run.tabs[at].shared.state().kept
  const requestOf = (at: number) => ({
    start: keptOf(at).session.start,
    rounds: roundsOf(keptOf(at).session).map((round) => round.map(toRequested)),
  })
  const update = (at: number, next: SessionChange) => {
    const { shared, linesDigest } = run.tabs[at]
    return shared.change((session) => next({ ...session, linesDigest }))
  }
  /** Does what the summary does: it checks all answers, and takes back each one that is refused. */
  const look = async (at: number): Promise<void> => {
    await run.tabs[at].shared.sync()
    if (pendingOf(keptOf(at).session).length > 0) await update(at, withAllChecked)
    const request = requestOf(at)
    const { screen, refusal } = await run.post('/api/v1/cluster-review', request)
    if (screen !== undefined) {
      const rows = [...screen.cards, ...screen.waiting].flatMap((card) => (card.rows.length > 0 ? card.rows : card))
      const shown = { linesDigest: screen.linesDigest, saw: linesOf(cluster), rows }
      return void Object.assign(run.tabs[at], shown, { after: answers.map(({ number }) => number) })
    }
    expect(refusal.uncompiled).toBeUndefined()
    const { reason } = request.rounds[refusal.round][refusal.index]
    const refused = answers.find(({ number }) => number === reason)
    const [seen, present] = [refused.saw, linesOf(cluster)].map((lines) =>
      lines.filter((one) => one.includes(refused.client)),
    )
    // Another answer, or its undo, can end a question.
    const isOfClient = (number: string) => clientOf.get(number) === refused.client
    const earlier = answers.slice(0, answers.indexOf(refused)).map(({ number }) => number)
    if (refused.after === undefined || refused.after.filter(isOfClient).join() === earlier.filter(isOfClient).join())
      expect(seen, `${refusal.message}, although its lines are as the user saw them`).not.toEqual(present)
    await update(at, (session) => withRefusal(session, refusal))
    expect(keptOf(at).session.refused.map(({ decision }) => decision.reason)).toContain(reason)
    answers = answers.filter((one) => one !== refused)
    refusals = [...refusals, refused]
    return look(at)
  }
  const answer = (at: number, number: string, client: string, action: 'allow' | 'block') => {
    const made = { client, server: 'shop/db', ports: '8080', action }
    const decisions = decisionsOfChange(made, undefined).map((one) => ({ ...one, reason: number, title: '', text: '' }))
    return update(at, (session) => withOwnRound(session, decisions))
  }
  const write = async (at: number): Promise<void> => {
    const { session, generation } = keptOf(at)
    const request = { ...requestOf(at), generation }
    const numbers = request.rounds.flat().map(({ reason }) => reason)
    const before = linesOf(cluster)
    // A tab offers the button only with a summary of its own answers, which may be outdated by now.
    if (pendingOf(session).length > 0 || numbers.some((one) => !answers.some(({ number }) => number === one))) return
    const isWritten = await run.post('/api/v1/cluster-review/write', request).then(
      () => true,
      () => false,
    )
    const after = linesOf(cluster)
    if (!isWritten) return expect(after).toEqual(before)
    const written = answers.filter(({ number }) => numbers.includes(number))
    for (const line of before.filter((one) => !after.includes(one))) {
      const { saw } = written.findLast(({ client }) => line.includes(client)) ?? { saw: [] }
      const decisionOf = (text: string) => `${text.split(' |')[0]} ${/reason="[^"]*"/.exec(text)}`
      const isKept = after.some((one) => decisionOf(one) === decisionOf(line))
      if (!isKept) expect(saw).toContain(line)
    }
    for (const client of clients) {
      const { action } = written.findLast((one) => one.client === client) ?? {}
      const found = after.filter((line) => line.includes(client)).map((line) => line.split(' ')[0])
      if (action !== undefined) expect(found).toEqual([verbs[action]])
    }
    answers = answers.filter((one) => !written.includes(one))
    await look(at)
  }
  const restart = async (client: string): Promise<void> => {
    await run.stop()
    await answer(0, 'unsent', client, 'allow')
    expect(run.tabs[0].shared.state().hasDropped).toBe(true)
    expect(keptOf(0).session.decisions.map(({ reason }) => reason)).not.toContain('unsent')
    run = await start(cluster)
    await run.tabs[0].shared.sync()
    expect(keptOf(0).hasOffer).toBe(answers.length + refusals.length > 0)
    if (keptOf(0).hasOffer) await run.tabs[0].shared.call('resume')
    else scope = undefined
    // An answer whose question has changed stays saved, until the user discards it.
    const { unfit } = keptOf(0).session
    const listed = unfit.flatMap(({ decisions }) => decisions.map(({ saved }) => saved.reason))
    answers = answers.filter(({ number, after }) => after === undefined || !listed.includes(number))
    refusals = refusals.filter(({ number, after }) => after === undefined || !listed.includes(number))
    await update(0, (session) => withoutUnfit(session, unfit))
    await look(0)
    await look(1)
  }
  const edit = async (at: number, client: string, isBroken: boolean): Promise<void> => {
    const text = cluster.read(accessFile)
    if (text.includes(`shop/api -> ${client}`)) return
    cluster.write(accessFile, `${text}${isBroken ? '<<<<<<< ours' : `allow shop/api -> ${client}:8080`}\n`)
    await run.tabs[at].shared.sync()
    const { generation } = keptOf(at)
    const { refusal } = await run.post('/api/v1/cluster-review', requestOf(at)).catch(() => ({}))
    if (refusal !== undefined) expect(refusal.uncompiled, refusal.message).toBeDefined()
    if (isBroken) cluster.write(accessFile, text)
    else await compile()
    await run.tabs[at].shared.sync()
    expect(keptOf(at).generation).not.toBe(generation)
  }
  try {
    await look(0)
    await look(1)
    for (const [at, one] of steps.entries()) {
      const number = `step ${at}`
      if ('client' in one) clientOf.set(number, one.client)
      if (one.kind === 'answer') {
        answers = [...answers, { ...one, number, saw: run.tabs[one.tab].saw }]
        await answer(one.tab, number, one.client, one.action)
      } else if (one.kind === 'question') {
        const { rows, saw, after } = run.tabs[one.tab]
        const row = rows.find(({ title }) => title.startsWith(`${one.client} → shop/db`))
        const chosen = row?.answers.find(({ letter }) => letter === letters[one.action])
        if (chosen === undefined) continue
        answers = [...answers, { ...one, number, saw, after }]
        const decisions = chosen.decisions.map((decision) => ({ ...decision, reason: number, title: number, text: '' }))
        await update(one.tab, (session) => withOwnRound(session, decisions))
      } else if (one.kind === 'wait') {
        const own = linesOf(cluster).filter((line) => line.includes(one.client))
        const others = own.reduce((text, line) => text.replace(`${line}\n`, ''), cluster.read(accessFile))
        const fields = `date=${new Date().toISOString().slice(0, 10)} owner=security reason="${number}"`
        cluster.write(accessFile, `${others}wait ${one.client} -> shop/db:8080 | ${fields}\n`)
        await compile()
      } else if (one.kind === 'edit') await edit(one.tab, one.client, one.isBroken)
      else if (one.kind === 'dismiss') {
        await run.tabs[one.tab].shared.sync()
        const dismissed = keptOf(one.tab).session.refused.slice(0, 1)
        refusals = refusals.filter(({ number }) => number !== dismissed[0]?.decision.reason)
        await update(one.tab, (session) => dismissed.reduce(withoutRefusal, session))
      } else if (one.kind === 'undo') {
        const undone = keptOf(one.tab).session.decisions.slice(-1)
        answers = answers.filter(({ number }) => number !== undone[0]?.reason)
        await update(one.tab, (session) => withAllChecked(undone.reduce(withoutDecision, session)))
      } else if (one.kind === 'scope') {
        scope = one.start
        await update(one.tab, (session) => ({ ...session, start: one.start }))
      } else if (one.kind === 'command') {
        const words = [one.client, 'shop/db:8080', './policies', '--from', './cluster.yaml', '--reason', number]
        expect(await cluster.run('policy', one.action, ...words)).toMatchObject({ code: 0 })
      } else if (one.kind === 'restart') await restart(one.client)
      else await (one.kind === 'write' ? write : look)(one.tab)
      // A third tab, so that the two others stay outdated.
      const { session } = await run.post('/api/v1/cluster-review/session/read', {})
      expect(session.decisions.map(({ reason }) => reason).sort()).toEqual(answers.map(({ number }) => number).sort())
      const notices = session.refused.map(({ decision }) => decision.reason)
      // A new answer about the same client can replace a refused one.
      if (one.kind === 'answer' || one.kind === 'question')
        refusals = refusals.filter(({ client, number }) => client !== one.client || notices.includes(number))
      expect(notices.sort()).toEqual(refusals.map(({ number }) => number).sort())
      const stored = openAnswerStore(cluster.path('policies'), {}).read()
      expect(stored.map(({ reason }) => reason).sort()).toEqual(
        [...answers, ...refusals].map(({ number }) => number).sort(),
      )
      expect(session.start).toEqual(scope)
    }
  } finally {
    await run.stop()
  }
}

test('a refused answer stays saved through a restart and a write', { timeout: 120_000 }, () =>
  play([
    { kind: 'answer', tab: 0, client: 'shop/web', action: 'block' },
    { kind: 'question', tab: 0, client: 'shop/job', action: 'allow' },
    { kind: 'wait', client: 'shop/web' },
    { kind: 'look', tab: 0 },
    { kind: 'restart', client: 'shop/mail' },
    { kind: 'write', tab: 0 },
    { kind: 'restart', client: 'shop/mail' },
    { kind: 'dismiss', tab: 0 },
    { kind: 'restart', client: 'shop/mail' },
  ]),
)

test('no answer is lost, and no line that the user has not seen is deleted', { timeout: 3_600_000 }, async () => {
  await fc.assert(fc.asyncProperty(fc.array(step, { minLength: 1, maxLength: 30, size: 'max' }), play), {
    seed,
    numRuns,
    endOnFailure: true,
  })
})
