/** A connection of the simulation gets the same access and the same refusal by its id, by `policy allow` and by a typed line. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, onTestFinished, test } from 'vitest'
import { isLookup } from '../simulation/patterns'
import { scenarioOf } from '../simulation/scenario'
import { Session } from '../simulation/session'

const first = Number(process.env.PORTOLAN_SEED ?? 1)
const seeds = Array.from({ length: Number(process.env.PORTOLAN_SEEDS ?? 4) }, (_, at) => first + at)
const objects = ['--from', './objects.json']

let [compared, guaranteed] = [0, 0]
afterAll(() => expect(Math.min(compared, guaranteed)).toBeGreaterThanOrEqual(seeds.length))

test.each(seeds)('in the cluster of seed %i', async (seed) => {
  const root = mkdtempSync(join(tmpdir(), 'portolan-one-meaning-'))
  onTestFinished(() => rmSync(root, { recursive: true }))
  const session = new Session(scenarioOf(seed), root)
  await session.refresh()
  const closing = session.review.items.filter(({ code }) => code === 'default-deny-missing')
  expect(await session.decide(...closing.flatMap(({ id }) => ['--allow', id]))).toBeUndefined()
  const choices = session.review.items
    .flatMap((item) => item.choices)
    .filter(({ effect, admits }) => /^allow-(?:connections|ports|range)$/.test(effect.kind) && admits?.length === 1)
    .filter(({ admits: [pattern] }) => /^\S+ -> \S+:[\d-]+(?:\/UDP)?$/.test(pattern) && !/:53\b/.test(pattern))

  const resultOf = async (write: () => Promise<boolean>) => {
    let result: { readonly isRefused: boolean; readonly open: readonly string[] }
    await session.undoAfter(async () => {
      const isRefused = await write()
      const allows = session.access()
      const open = session.probes.filter((probe) => !isLookup(probe) && allows(probe))
      result = { isRefused, open: open.map(({ client, server, port }) => `${client.id} -> ${server.id}:${port}`) }
    })
    return result
  }
  /** `policy compile` refuses a line inside a guarantee with status 1, because the files then contradict each other. */
  const isRefusedCommand = async (...words: string[]): Promise<boolean> => {
    const before = JSON.stringify(session.files())
    const { code } = await session.run('policy', ...words, './policies', ...objects)
    return (code === 1 || code === 2) && JSON.stringify(session.files()) === before
  }
  /** Returns whether all three ways are refused. */
  const compareWays = async (args: readonly string[], pattern: string): Promise<boolean> => {
    const byCommand = await resultOf(() => isRefusedCommand('allow', ...pattern.split(' -> ')))
    const byLine = await resultOf(() => {
      const namespaces = pattern.split(' -> ').map((end) => end.split('/')[0])
      const hasEnd = (text: string): boolean =>
        namespaces.some((name) => new RegExp(`^namespace ${name}( |$)`, 'm').test(text))
      session.editDecisions((text) => (hasEnd(text) ? `${text}allow ${pattern}\n` : text))
      return isRefusedCommand('compile')
    })
    expect(byLine, `typed: ${pattern}`).toEqual(byCommand)
    expect(await resultOf(async () => (await session.decide(...args)) !== undefined), `id: ${pattern}`).toEqual(
      byCommand,
    )
    return byCommand.isRefused
  }
  for (const { args, admits } of choices) {
    const [pattern] = admits
    compared++
    await compareWays(args, pattern)
    await session.undoAfter(async () => {
      if ((await session.decide('--never', pattern)) !== undefined) return
      guaranteed++
      expect(await compareWays(args, pattern), `under a guarantee: ${pattern}`).toBe(true)
    })
  }
})
