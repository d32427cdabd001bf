/** Lets labels, clients, nodes and Services change, and compares what the commands say about the same policies. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import fc from 'fast-check'
import { afterAll, expect, test } from 'vitest'
import { clients, type Dependency, History, portOf, servers, targets } from '../support/history'
import { allows, parsePolicies } from '../support/plain-network-policy'
import { runWords } from '../support/run-words'

const seed = Number(process.env.PORTOLAN_SEED ?? 102)
const numRuns = 12 * Number(process.env.PORTOLAN_FUZZ_FACTOR ?? 1)
const root = mkdtempSync(join(tmpdir(), 'portolan-agree-'))
afterAll(() => rmSync(root, { recursive: true }))

const dependency = fc
  .tuple(fc.constantFrom(...clients), fc.constantFrom(...targets))
  .filter(([client, target]) => client !== target && (servers.includes(target) || !/^the nodes|^preview/.test(client)))
const dependencies = fc.uniqueArray(dependency, { minLength: 3, maxLength: 7, selector: String })
const kinds = ['release', 'failover', 'rename', 'new', 'stop', 'delete', 'deny'] as const
const event = fc.record({
  kind: fc.constantFrom(...kinds),
  pick: fc.nat(50),
  days: fc.constantFrom(1, 4, 16),
  dependency,
})
const events = fc.array(event, { minLength: 1, maxLength: 3 })

function recorded(given: readonly Dependency[]): History {
  const history = Object.assign(new History(), { dependencies: [...given] })
  history.pass(6)
  return history
}

function happen(history: History, { kind, pick, days, dependency: added }): void {
  const server = servers[pick % servers.length]
  const chosen = history.dependencies[pick % history.dependencies.length]
  const advance = (name: string) => history.generations.set(name, (history.generations.get(name) ?? 0) + 1)
  if (kind === 'release') advance(server)
  if (kind === 'failover') advance('pg.corp.example')
  if (kind === 'rename') history.renamed.set(server, `slot${'abcdefg'[history.day % 7]}${server.at(-1)}`)
  if (kind === 'new' && !history.dependencies.map(String).includes(String(added))) history.dependencies.push(added)
  if (kind === 'stop') history.paused.add(chosen.join(' '))
  if (kind === 'delete') history.files = new Map([...history.files].filter((_, at) => at !== pick % history.files.size))
  history.pass(days)
  if (kind === 'deny' && history.files.size > 0) denyOne(history, pick)
}

function denyOne(history: History, pick: number): void {
  const denied = history
    .review()
    .blocking.filter(({ kind, connections }) => kind === 'denied' && connections.length > 0)
  if (denied.length > 0) history.review({ deny: [denied[pick % denied.length].id] })
}

/** Writes the objects, the flows and the policies, and returns a function that runs a command on them. */
function save(history: History, policies: ReadonlyMap<string, string>) {
  const directory = mkdtempSync(join(root, 'run-'))
  const write = (file: string, text: string): void => writeFileSync(join(directory, file), text)
  mkdirSync(join(directory, 'policies'))
  write('objects.json', history.objects())
  write('flows.jsonl', history.rows.map((row) => `${JSON.stringify(row)}\n`).join(''))
  for (const [name, text] of policies) write(`policies/${name.replaceAll('/', '-')}`, text)
  const { text, access } = history.decisions ?? {}
  if (text !== undefined) write('policies/portolan-decisions.txt', text)
  if (access !== undefined) write('policies/portolan-access.txt', access)
  return async (command: string) => {
    const words = `${command} --from ./objects.json -o json`.split(' ')
    const { code, out, err } = await runWords(words.map((word) => word.replace(/^\.\//, `${directory}/`)))
    expect(out, err).not.toBe('')
    return { code, out, err, json: JSON.parse(out) }
  }
}

const audit = 'policy audit --flows ./flows.jsonl --policies ./policies'

/** The dependencies that the last day of the record has. */
function activeOf({ dependencies: all, paused }: History): readonly Dependency[] {
  return all.filter((one) => one[0] !== 'shop/monthly' && !paused.has(one.join(' ')))
}

/** Returns a regular expression for the name that the output has for an end. Runs and previews have a suffix. */
function titleOf(history: History, name: string): string {
  const end = history.memberOf(name)
  if (typeof end === 'string') return name
  if (name === 'preview/app') return String.raw`pr-\S+/app`
  return /^(?:ci|data\/migrate)/.test(name) ? String.raw`${name}\S*` : `${end.namespace}/${end.name}`
}

function isAllowed(history: History, policies: unknown, [client, target]: Dependency, day = history.day): boolean {
  return allows(policies, history.memberOf(client, day), history.memberOf(target), portOf(target))
}

test(`the audit, check --apply and the review find the same connections cut off (seed ${seed})`, async () => {
  const answers = new Set<boolean>()
  const property = fc.asyncProperty(dependencies, events, async (given, all) => {
    const history = recorded(given)
    history.review({ allow: history.review().blocking.map(({ id }) => id) })
    for (const one of all) {
      happen(history, one)
      const { cutOff } = history.review()
      const run = save(history, history.files)
      const audited = await run(audit)
      const checked = await run('check --flows ./flows.jsonl --apply ./policies')
      const isCutOff = cutOff.length > 0
      expect((audited.json.cutOff ?? []).map(({ client, server }) => `${client} ${server}`)).toEqual(
        cutOff.map(({ client, server }) => `${client} ${server.replace(/:\d+(?:\/UDP)?$/, '')}`),
      )
      expect([audited.code === 1, checked.out.includes('change.traffic-denied')]).toEqual([isCutOff, isCutOff])
      const isBroken = activeOf(history).some((active) => !isAllowed(history, history.policies(), active))
      if (isBroken && !all.some(({ kind }) => kind === 'deny')) expect(isCutOff).toBe(true)
      answers.add(isCutOff)
    }
  })
  await fc.assert(property, { seed, numRuns, endOnFailure: true })
  expect(answers.size).toBe(2)
})

test(`the drafts of generate allow each recorded connection, or say that it is unexplained or needs a wider rule (seed ${seed})`, async () => {
  const property = fc.asyncProperty(dependencies, events, async (given, all) => {
    const history = recorded(given)
    for (const one of all) happen(history, one)
    const { code, json, err } = await save(
      history,
      new Map(),
    )('generate networkpolicy -A --allow-dns --flows ./flows.jsonl')
    const drafts = new Map<string, string>(json.items.map((draft, at) => [`${at}.json`, JSON.stringify(draft)]))
    const policies = parsePolicies([...drafts.values()])
    expect(drafts.size).toBeGreaterThan(0)
    for (const active of activeOf(history)) {
      // The next node and the next namespace need a wider rule. The next run of a job does not.
      const day = /^ci|^data\/migrate/.test(active[0]) ? history.day + 1 : history.day
      const connection = `${titleOf(history, active[0])} → ${titleOf(history, active[1])}:${portOf(active[1])}`
      const isListed = code === 1 && new RegExp(`(?:^|\\s)${connection} .*\\[generate.unexplained]`).test(err)
      expect(isAllowed(history, policies, active, day) || isListed, active.join(' → ')).toBe(true)
    }
    const { cutOff = [] } = (await save(history, drafts)(audit)).json
    expect(cutOff.length > 0, JSON.stringify(cutOff)).toBe(/\[generate\.(?:needs-wider-rule|unexplained)]/.test(err))
  })
  await fc.assert(property, { seed, numRuns, endOnFailure: true })
})

test(`the fix of explain allows its connection, also after the next release (seed ${seed})`, async () => {
  const ends = fc.shuffledSubarray(servers, { minLength: 2, maxLength: 2 })
  const property = fc.asyncProperty(ends, events, async ([client, server], all) => {
    const history = recorded([[client, server]])
    for (const one of all) happen(history, one)
    const closed = ['shop', 'data'].map((namespace) => {
      const spec = { podSelector: {}, policyTypes: ['Ingress', 'Egress'] }
      const metadata = { name: 'default-deny', namespace }
      return JSON.stringify({ apiVersion: 'networking.k8s.io/v1', kind: 'NetworkPolicy', metadata, spec })
    })
    const run = save(history, new Map(closed.map((text, at) => [`${at}.json`, text])))
    const { namespace, name } = history.memberOf(client)
    const service = server.replace('/', '/svc/')
    const { json } = await run(`explain ${namespace}/deployment/${name} ${service}:${portOf(server)} --from ./policies`)
    const fix = json.findings.find(({ policy }) => policy).policy
    expect(isAllowed(history, parsePolicies(closed), [client, server])).toBe(false)
    for (const end of [client, server]) history.generations.set(end, 99)
    expect(isAllowed(history, parsePolicies([...closed, fix]), [client, server])).toBe(true)
  })
  await fc.assert(property, { seed, numRuns, endOnFailure: true })
})
