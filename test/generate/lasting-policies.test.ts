/** Drafts must hold for the next release, and no check may pass without evidence. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, describe, expect, test } from 'vitest'
import { runWords } from '../support/run-words'

const directory = mkdtempSync(join(tmpdir(), 'portolan-lasting-'))
afterAll(() => rmSync(directory, { recursive: true, force: true }))

const input = (name: string): string => readFileSync(`test/policy/pay/${name}`, 'utf8')
let count = 0
function saved(text: string): string {
  const path = join(directory, `${count++}.yaml`)
  writeFileSync(path, text)
  return path
}
const run = (words: string) => runWords(words.replaceAll('@', 'test/policy/pay/').split(' '))
const netpol = 'generate netpol -n pay --flows @flows.jsonl --allow-dns'
const cnp = 'generate cnp -n pay --flows @hubble.jsonl --from @cilium.yaml'
const draft = async (words: string): Promise<string> => saved((await run(words)).out)

describe('the next release', () => {
  test('is allowed', async () => {
    const next = saved(input('app.yaml').replace('version: v1', 'version: v2'))
    const policies = await draft(`${netpol} --from @app.yaml`)
    expect(await run(`policy eval pay/web pay/db --from ${next} --from ${policies}`)).toMatchObject({ code: 0 })
    expect(readFileSync(policies, 'utf8')).not.toContain('version: v1')
  })

  test('is allowed if the selector is unknown', async () => {
    const next = saved(input('app.yaml').replace('version: v1', 'version: v2'))
    const policies = await draft(netpol)
    expect(await run(`policy eval pay/web pay/db --from ${next} --from ${policies}`)).toMatchObject({ code: 0 })
  })
})

describe('a job that did not run', () => {
  test('is named with the servers that deny it, beside the recorded period', async () => {
    const { err } = await run(`${netpol} --from @app.yaml`)
    expect(err).toMatch(/CronJob pay\/settle: it did not run in the recorded period, .* to pay\/db/)
    expect(err).toContain('Recorded 2026-12-20 06:00 to 2026-12-20 06:10 UTC (10 minutes)')
  })

  test('gets the call that its settings declare, also from another namespace', async () => {
    const job = input('app.yaml').split('---\n').at(-1).replace('namespace: pay', 'namespace: ops')
    const other = saved(job.replace('image: settle', 'image: settle, env: [{name: DB_ADDR, value: "db.pay:5432"}]'))
    const policies = await draft(`${netpol} --from @app.yaml --from ${other}`)
    const objects = `--from @app.yaml --from ${other} --from ${policies}`
    expect(await run(`policy eval ops/cronjob/settle pay/db:5432 ${objects}`)).toMatchObject({ code: 0 })
    expect(await run(`policy eval ops/cronjob/settle pay/web:8080 ${objects}`)).toMatchObject({ code: 1 })
  })

  test('keeps its rule in the policy that a draft replaces', async () => {
    const { out, err } = await run(`${netpol} --from @app.yaml --from @current.yaml`)
    expect(err).toMatch(/keeps 1 rule of the applied one .* app=settle/)
    const kept = await run(`policy audit --flows @flows.jsonl --policies ${saved(out)}`)
    expect(kept.code).toBe(0)
    expect(out).toContain('app: settle')
  })

  test('is a warning in check --apply, as is the rule that it loses', async () => {
    const policies = await draft(`${netpol} --from @app.yaml`)
    const { out } = await run(`check --from @app.yaml --from @current.yaml --apply ${policies} --flows @flows.jsonl`)
    expect(out).toMatch(/^WARN/)
    expect(out).toContain('CronJob pay/settle: it did not run')
    expect(out).toMatch(/drops ingress from pods with app=settle[^[]*\[change\.rule-dropped\]/)
  })
})

describe('a Cilium draft', () => {
  test('allows the ingress proxy and a peer of another cluster, also in the audit', async () => {
    const { out } = await run(cnp)
    expect(out).toMatch(/fromEntities:\n +- ingress/)
    expect(out).toContain('k8s:io.cilium.k8s.policy.cluster: spoke')
    const audit = 'policy audit --flows @hubble.jsonl --from @cilium.yaml --cilium 1.20 --policies'
    expect((await run(`${audit} ${saved(out)}`)).out).toContain('4 allowed, 0 denied, 0 unknown')
    const local = saved(out.replace(/.*policy\.cluster: spoke\n/, ''))
    expect((await run(`${audit} ${local}`)).out).toContain('3 allowed, 1 denied')
  })

  test('is audited with the names in the flows', async () => {
    const renamed = saved((await run(cnp)).out.replace('matchName: cards', 'matchName: other'))
    const audit = await run(`policy audit --flows @hubble.jsonl --policies ${renamed}`)
    expect(audit).toMatchObject({ code: 1, out: expect.stringContaining('1 denied, 0 unknown') })
  })

  test('names the rule of an applied policy that it drops', async () => {
    const applied = saved((await run(cnp)).out.replace('k8s:app: batch', 'k8s:app: monthly'))
    expect((await run(`${cnp} --from ${applied}`)).err).toMatch(
      /db-statefulset: the draft replaces it, and drops .*monthly/,
    )
  })

  test('of the kind NetworkPolicy fails in generate and in the audit, because flows from Hubble show the engine', async () => {
    const { code, out, err } = await run('generate netpol -n pay --flows @hubble.jsonl')
    expect(code).toBe(1)
    expect(err).toMatch(/Cilium would deny 2 .* to the API server/)
    expect((await run(`policy audit --flows @hubble.jsonl --policies ${saved(out)}`)).out).toContain(
      '2 allowed, 2 denied',
    )
  })
})

test('an audit does not pass a proposed policy that no flow tested', async () => {
  const audit = await run(
    'policy audit --flows @flows.jsonl --from @app.yaml --from @current.yaml --policies @lock-settle.yaml',
  )
  expect(audit).toMatchObject({ code: 3, out: expect.stringMatching(/Not tested.*\n {2}NetworkPolicy pay\/lock\n$/) })
  const applied = await run(
    'policy audit --flows @flows.jsonl --from @lock-settle.yaml --policies @current.yaml -o json',
  )
  expect(applied.code).toBe(0)
  expect(JSON.parse(applied.out).untested).toEqual([{ kind: 'NetworkPolicy', namespace: 'pay', name: 'lock' }])
})

test('an export of one direction gets a warning', async () => {
  const ingress = saved(input('hubble.jsonl').split('\n').slice(0, 2).join('\n'))
  expect((await run(`generate cnp -n pay --flows ${ingress}`)).err).toContain('only ingress flows were recorded')
  expect((await run(cnp)).err).not.toContain('generate.one-direction')
})

test('a name that becomes addresses stays in a comment, with a warning', async () => {
  const { out, err } = await run(netpol)
  expect(out.match(/# an address of cards\.example\.net/g)).toHaveLength(3)
  expect(err).toContain('the 3 recorded addresses of cards.example.net')
})
