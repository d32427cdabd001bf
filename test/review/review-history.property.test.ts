/** Closes a cluster, lets random things happen to it for months, and judges each READY with the independent evaluator. */
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { createContext } from '#diagnosis/context/context'
import { parseCluster } from '#objects/manifests/parse-cluster'
import { planTrials } from '#policies/trial/plan-trials'
import { clients, type Dependency, History, portOf, servers, targets } from '../support/history'
import { allows } from '../support/plain-network-policy'

const seed = Number(process.env.PORTOLAN_SEED ?? 90)
const numRuns = 10 * Number(process.env.PORTOLAN_FUZZ_FACTOR ?? 1)

const dependency = fc
  .tuple(fc.constantFrom(...clients), fc.constantFrom(...targets))
  .filter(([client, target]) => client !== target && (servers.includes(target) || !/^the nodes|^preview/.test(client)))
const dependencies = fc.uniqueArray(dependency, { minLength: 3, maxLength: 9, selector: String })
const eventsOf = (...kinds: string[]) =>
  fc.array(
    fc.record({ kind: fc.constantFrom(...kinds), pick: fc.nat(50), days: fc.constantFrom(1, 3, 9, 20), dependency }),
    {
      minLength: 3,
      maxLength: 6,
    },
  )
const harmless = ['release', 'failover', 'pause', 'nothing']

function advance(history: History, name: string): void {
  history.generations.set(name, (history.generations.get(name) ?? 0) + 1)
}

function allowEverything(history: History): void {
  let review = history.review()
  for (let round = 0; round < 3 && !review.isReady; round++) {
    const allow = review.blocking.flatMap(({ id, code }) => (code === 'files-conflict' ? [] : id))
    // A deleted policy has no choice, and its item says to compile.
    if (allow.length === 0) history.compile()
    review = history.review({ allow })
  }
  expect(review.blocking).toEqual([])
  history.apply()
}

/** The record has both addresses of the name, and one run of the monthly job. */
function closed(given: readonly Dependency[]): History {
  const history = Object.assign(new History(), { dependencies: [...given] })
  history.pass(2)
  advance(history, 'pg.corp.example')
  for (const [client, target] of given)
    history.record(history.memberOf(client), history.memberOf(target), portOf(target))
  history.pass(7)
  allowEverything(history)
  return history
}

function happen(history: History, { kind, pick, days, dependency: added }, denied: Set<string>): void {
  const server = servers[pick % servers.length]
  const [client, target] = history.dependencies[pick % history.dependencies.length]
  if (kind === 'release') advance(history, server)
  if (kind === 'failover') advance(history, 'pg.corp.example')
  if (kind === 'pause') history.paused.add(`${client} ${target}`)
  if (kind === 'new' && !history.dependencies.map(String).includes(String(added))) history.dependencies.push(added)
  // A denial names a workload, so its successor under another name is a new decision.
  if (kind === 'rename' && ![...denied].some((key) => key.includes(server)))
    history.renamed.set(server, `slot${'abcdefg'[history.day % 7]}${server.at(-1)}`)
  if (kind === 'delete') history.files = new Map([...history.files].filter((_, at) => at !== pick % history.files.size))
  if (kind === 'forget') {
    history.decisions = undefined
    denied.clear()
  }
  if (kind === 'deny' || kind === 'remove') undo(history, kind, [client, target], denied)
  history.pass(days)
  history.paused.clear()
  // A group shows that it changes with its second member.
  history.pass(2)
}

function undo(history: History, verb: string, [client, target]: Dependency, denied: Set<string>): void {
  const comment = new RegExp(`# ${client} → ${target}:.*\\[review (\\w+)\\]`)
  const [, id] = comment.exec([...history.files.values()].join()) ?? []
  if (id === undefined || history.renamed.has(client) || history.renamed.has(target)) return
  history.review({ [verb]: [id] })
  if (verb === 'deny') denied.add(`${client} ${target}`)
  history.apply()
}

/** Judges the next member of each group, which no record has. */
function expectPromise(history: History, denied: ReadonlySet<string>): void {
  const policies = history.policies()
  for (const [client, target] of history.dependencies) {
    const wasRecorded = history.rows.some(
      ({ pod, peer }) => pod.labels.app === 'monthly' && peer.port === portOf(target),
    )
    if (client === 'shop/monthly' && !wasRecorded) continue
    const isAllowed = allows(
      policies,
      history.memberOf(client, history.day + 1),
      history.memberOf(target),
      portOf(target),
    )
    // A name can fail over to an address that this client has never had.
    const isKnown = servers.includes(target) || client !== 'shop/monthly'
    if (isKnown)
      expect(isAllowed, `${client} → ${target} on day ${history.day}`).toBe(!denied.has(`${client} ${target}`))
  }
  const stranger = { namespace: 'shop', kind: 'Pod', name: 'stranger', labels: {}, port: 1 }
  for (const server of servers) expect(allows(policies, stranger, history.memberOf(server), portOf(server))).toBe(false)
}

test(`a history without a new dependency adds no blocking item, and loses no connection (seed ${seed})`, () => {
  const property = fc.property(dependencies, eventsOf(...harmless), (given, events) => {
    const history = closed(given)
    for (const event of events) {
      happen(history, event, new Set())
      const { isReady, blocking } = history.review()
      expect([isReady, blocking.map(({ title, evidence }) => `${title}: ${evidence}`)]).toEqual([true, []])
      expectPromise(history, new Set())
    }
    expect(history.rows.filter(({ decision }) => decision === 'DROP')).toEqual([])
  })
  fc.assert(property, { seed, numRuns, endOnFailure: true })
})

test(`after any replacement, pause, decision or undo, READY keeps its promise (seed ${seed})`, () => {
  const events = eventsOf(...harmless, 'new', 'rename', 'delete', 'deny', 'remove', 'forget')
  const property = fc.property(dependencies, events, (given, all) => {
    const history = closed(given)
    const denied = new Set<string>()
    for (const event of all) {
      happen(history, event, denied)
      allowEverything(history)
      expectPromise(history, denied)
    }
  })
  fc.assert(property, { seed, numRuns, endOnFailure: true })
})

test('the needs are plain data, and the same under any policies', () => {
  const history = closed(clients.slice(1).map((client) => [client, 'shop/web']))
  const needs = structuredClone(history.review().needs.all)
  Object.assign(history, { files: new Map(), applied: [], decisions: undefined })
  expect(needs.size).toBeGreaterThan(20)
  expect(history.review().needs.all).toEqual(needs)
})

test(`ending a trial after --allow denies nothing that its item listed (seed ${seed})`, () => {
  const property = fc.property(dependencies, dependencies, fc.constantFrom(...servers), (given, others, subject) => {
    const history = closed(given)
    const context = createContext({ cluster: parseCluster(history.objects()).value })
    const [{ manifests }] = planTrials(context, { workloads: [subject], until: '2026-02-01T00:00:00Z' })
    history.applied.push(...manifests)
    const added = [
      ...others.filter((one) => one.includes(subject)),
      ...targets.flatMap((target) => (target === subject ? [] : [[subject, target]])),
    ]
    history.dependencies.push(...added)
    history.pass(3)
    expect(history.rows.filter(({ decision }) => decision === 'DROP')).toEqual([])
    const own = history.review().blocking.filter(({ section }) => section === 'trial')
    expect(own.length).toBeLessThanOrEqual(1)
    history.review({ allow: own.map(({ id }) => id) })
    for (const [client, target] of added.filter(([one]) => one === subject))
      expect(allows(history.policies(), history.memberOf(client), history.memberOf(target), portOf(target))).toBe(true)
    allowEverything(history)
    expectPromise(history, new Set())
  })
  fc.assert(property, { seed, numRuns, endOnFailure: true })
})
