/** Runs whole reviews in turns, with this checkout and with that of PORTOLAN_BENCH_BASELINE. */
import { spawnSync } from 'node:child_process'
import { mkdirSync, mkdtempSync } from 'node:fs'
import { join } from 'node:path'
import type { Review } from '../test/simulation/review-output'
import { row, run, type Usage } from './bench-check'
import { type Row, skippedRow } from './print-rows'

export type Measure = () => Promise<Usage>

const verdictStatuses = [0, 1, 3]

export function measureReview(words: readonly string[], checkout = '.', statuses = verdictStatuses): Promise<Usage> {
  return run(['policy', 'review', ...words], checkout, statuses)
}

/** Returns the JSON of a review. Only that of one namespace has `items`. */
export function readReview(words: readonly string[], checkout = '.'): Pick<Review, 'items' | 'questions'> {
  return JSON.parse(printReview([...words, '-o', 'json'], checkout))
}

export function printReview(words: readonly string[], checkout = '.'): string {
  const args = [join(checkout, 'bin/portolan.js'), 'policy', 'review', ...words]
  const { stdout, stderr } = spawnSync(process.execPath, args, { encoding: 'utf8', maxBuffer: 2 ** 28 })
  if (stdout === '') throw new Error(stderr)
  return stdout
}

/** Returns a new repository without policies, so that no round sees the decisions of an earlier one. */
export function emptyRepository(parent: string): string {
  const directory = mkdtempSync(join(parent, 'policies-'))
  mkdirSync(join(directory, '.git'))
  return directory
}

/** Returns the measurement with the baseline's checkout, or undefined if there is none. */
export function withBaseline(measure: (checkout: string) => Promise<Usage>): Measure | undefined {
  const checkout = process.env.PORTOLAN_BENCH_BASELINE
  return checkout ? () => measure(checkout) : undefined
}

/** Runs the measurements in turns, and returns the run of each with the median CPU time. */
export async function alternate<Name extends string>(
  rounds: number,
  measures: Readonly<Record<Name, Measure | undefined>>,
): Promise<Partial<Record<Name, Usage>>> {
  if (!(rounds >= 1)) throw new Error('PORTOLAN_BENCH_ROUNDS must be at least 1')
  const series = Object.entries<Measure | undefined>(measures).map(([name, measure]) => ({
    name,
    measure,
    runs: [] as Usage[],
  }))
  for (let round = 0; round < rounds; round++)
    for (const { measure, runs } of series) if (measure !== undefined) runs.push(await measure())
  return Object.fromEntries(series.map(({ name, runs }) => [name, medianOf(runs)])) as Partial<Record<Name, Usage>>
}

function medianOf(runs: readonly Usage[]): Usage | undefined {
  return runs.toSorted((a, b) => a.cpuSeconds - b.cpuSeconds)[runs.length >> 1]
}

/** Returns a row with the ratio of the CPU times, and with the peak memory of both runs. */
export function cpuRow(title: string, target: string, own: Usage | undefined, other: Usage | undefined): Row {
  if (own === undefined || other === undefined)
    return skippedRow(title, 'set PORTOLAN_BENCH_BASELINE to a built checkout')
  return row(title, target, own, other, 'cpuSeconds').with(-1, `${own.megabytes} MB : ${other.megabytes} MB`)
}
