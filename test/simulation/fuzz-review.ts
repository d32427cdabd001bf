/** `npm run fuzz:review`: simulates many seeds, and prints the failures by kind, each with one shrunk example. */
import { mkdirSync, mkdtempSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { parseArgs } from 'node:util'
import { closedClusterScenarioOf, orderScenarioOf, scenarioOf } from './scenario'
import { type Failure, printFailure, shrink, simulate } from './simulate'

// No command may reach the developer's own cluster or broker.
Object.assign(process.env, { KUBECONFIG: '/dev/null', PORTOLAN_PROGRESS: '0' })
delete process.env.PORTOLAN_BROKER

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    keep: { type: 'string' },
    examples: { type: 'string', default: '1' },
    'every-choice': { type: 'boolean' },
    orders: { type: 'boolean' },
    'close-cluster': { type: 'boolean' },
  },
})
const seeds = (positionals.length > 0 ? positionals : ['1-2000']).flatMap(parseSeeds)
const byKind = new Map<string, { seed: number; failure: Failure }[]>()
const draw = values['close-cluster'] ? closedClusterScenarioOf : scenarioOf
for (const seed of seeds) {
  const scenario = values.orders ? orderScenarioOf(seed) : draw(seed)
  const steps = scenario.steps.map((step) =>
    values['every-choice'] && step.kind === 'try-offers' ? { ...step, kind: 'try-choices' as const } : step,
  )
  const failure = await simulate({ ...scenario, steps })
  if (failure === undefined) continue
  console.log(`seed ${seed}: ${failure.kind} on ${failure.scenario.platform}: ${failure.detail.split('\n')[0]}`)
  byKind.set(failure.kind, [...(byKind.get(failure.kind) ?? []), { seed, failure }])
}
const { user, system } = process.cpuUsage()

for (const { seed, failure } of [...byKind.values()].flatMap((failed) => failed.slice(0, Number(values.examples)))) {
  const example = await shrink(failure)
  console.log(`\nSeed ${seed}, ${printFailure(example)}`)
  if (values.keep === undefined) continue
  mkdirSync(values.keep, { recursive: true })
  const directory = mkdtempSync(join(resolve(values.keep), `${seed}-`))
  await simulate(example.scenario, directory)
  console.log(`  The files are in ${directory}`)
}
console.log()
for (const [kind, failed] of byKind)
  console.log(`${failed.length} ${kind}: ${failed.map(({ seed }) => seed).join(' ')}`)
const count = [...byKind.values()].flat().length
console.log(`${count} of ${seeds.length} seeds failed, in ${Math.round((user + system) / 1e6)} s of CPU time`)
process.exitCode = count > 0 ? 1 : 0

function parseSeeds(text: string): number[] {
  const [first, last = first] = text.split('-').map(Number)
  if (!/^\d+(?:-\d+)?$/.test(text) || last < first) throw new Error(`"${text}" is not a seed or a range such as 1-200`)
  return Array.from({ length: last - first + 1 }, (_, at) => first + at)
}
