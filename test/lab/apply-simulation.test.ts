/**
 * Pipelines of several commits apply at once on a real API server, with kills, refused and lost writes, finalizers and trials.
 * PORTOLAN_SEED repeats a round, and PORTOLAN_FUZZ_FACTOR multiplies their number.
 */
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { fuzzFactor, type Random, randomOf, seedOfRun } from '../random/random'
import { admitting, networkPolicy } from '../support/apply-model'
import { variants } from '../support/variants'
import { commitPolicies, git, runInLab, startFaultyProxy } from './apply-lab'
import type { Json } from './control-plane'
import { describeLab } from './describe-lab'
import { accessOf, deny, expectSafeStates, names, startWatchedShop, type WatchedShop } from './watched-shop'

let shop: WatchedShop
const seeds = Array.from({ length: 3 * fuzzFactor }, (_, at) => seedOfRun() + at)
const commits = [0, 1, 2, 3]

/** The names of the policies rotate, so that a rule moves between them and needs a bridge. */
function randomVersion(random: Random): Json[] {
  const shift = random.below(names.length)
  const policies = names.flatMap((server, at) => {
    const clients = random.some(names, 3)
    return clients.length === 0 ? [] : networkPolicy(names[(at + shift) % names.length], admitting(server, ...clients))
  })
  return [...policies, deny]
}

/** No two neighbors are faults, because a write gives up after a few of them. */
function randomFaults(random: Random): string {
  const faults = Array.from({ length: 7 }, () => `pass pass ${random.pick(['429', 'drop', 'lose', 'pass'])}`)
  return `${faults.join(' ')} *`
}

/** `first` and `last` are the indexes of the states at its start and at its end. */
async function runJob(commit: number, flags: string, killAfter?: number) {
  const first = shop.states.length - 1
  const words = `policy apply job-${commit}/policies --yes --wait 0s ${flags}`.trim().split(' ')
  const result = await runInLab(shop.lab, words, killAfter)
  await shop.settle()
  return { ...result, commit, first, last: shop.states.length - 1 }
}

describeLab('several pipelines on one API server', () => {
  beforeAll(async () => {
    shop = await startWatchedShop()
  })
  afterAll(() => shop?.stop())

  test.each(variants(1, seeds))(
    'each state is safe, each status 0 is true, and the newest commit wins (seed %i)',
    async (seed) => {
      const random = randomOf(seed)
      const { lab, states } = shop
      await shop.reset()
      const versions = commits.map(() => randomVersion(random))
      const access = versions.map(accessOf)
      for (const name of ['repo', ...commits.map((at) => `job-${at}`)])
        rmSync(join(lab.directory, name), { recursive: true, force: true })
      for (const at of commits) {
        commitPolicies(lab, 'repo', versions[at], at)
        git(
          lab,
          '.',
          'clone',
          ...(random.chance(0.5) ? ['--depth=1'] : []),
          `file://${lab.directory}/repo`,
          `job-${at}`,
        )
      }
      if (random.chance(0.5)) onTestFinished(shop.startFinalizer())
      expect((await runJob(0, '')).status).toBe(0)
      const start = states.length - 1

      const jobs = commits.slice(1).map(async (commit) => {
        const [delayMs, killAfter] = [random.below(1500), random.chance(0.3) ? random.between(1, 4) : undefined]
        const kubeconfig = await startFaultyProxy(lab, randomFaults(random))
        await sleep(delayMs)
        return runJob(commit, `--kubeconfig ${kubeconfig}`, killAfter)
      })
      const results = await Promise.all(jobs)
      if (results[2].status === 'SIGKILL') results.push(await runJob(3, ''))
      results.push(await runJob(random.below(3), ''))
      expectSafeStates(states.slice(start), access)
      for (const { status, commit, first, last, all } of results) {
        if (status === 0) expect(states.slice(first, last + 1).map(accessOf), all).toContainEqual(access[commit])
        else if (status !== 'SIGKILL')
          expect([status, commit < 3, all]).toEqual([2, true, expect.stringContaining('--older')])
      }
      expect(accessOf(await shop.settle())).toEqual(access[3])

      const subject = random.pick(['-A', '-n shop', 'shop/web'])
      const faulty = `--kubeconfig ${await startFaultyProxy(lab, randomFaults(random))}`
      const trial = await runInLab(lab, `policy trial ${subject} --yes ${faulty}`.split(' '))
      expect(trial, trial.all).toMatchObject({ status: 0, out: expect.stringMatching(/^TRIAL/) })
      const [onTrial, trialStart] = [accessOf(await shop.settle()), states.length - 1]
      const during = await runJob(3, faulty)
      expect([during.status, during.out], during.all).toEqual(
        subject === 'shop/web' ? [0, expect.stringMatching(/^TRIAL/m)] : [1, expect.stringMatching(/^DIFFERS/m)],
      )
      const ending = random.pick([`trial ${subject} --end`, 'apply job-3/policies --end-trial --wait 0s'])
      const ended = await runInLab(lab, `policy ${ending} --yes ${faulty}`.split(' '))
      expect(ended.status, ended.all).toBe(0)
      expect(await shop.appliedNames()).toEqual(versions[3].map(({ metadata }) => metadata.name).sort())
      expectSafeStates(states.slice(trialStart), [onTrial, access[3]])
    },
  )
})
