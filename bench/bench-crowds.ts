/** Measures how the review grows with the names that one crawler calls, and with the short-lived pods in the record. */

import type { Usage } from './bench-check'
import {
  alternate,
  cpuRow,
  emptyRepository,
  measureReview,
  printReview,
  readReview,
  withBaseline,
} from './compare-reviews'
import { writeCrowdedRecord } from './crowded-record'
import type { Row } from './print-rows'

export function benchCrawler(count: number, rounds: number, directory: string): Promise<readonly Row[]> {
  // The id of the choice depends on the release, and not on the number of names.
  const idIn = (checkout: string): string => {
    const { items } = readReview([emptyRepository(directory), ...writeCrowdedRecord('names', 100, directory)], checkout)
    const item = items.find(({ connections }) => connections.some(({ port }) => port === 443))
    if (item === undefined) throw new Error(`the review of ${checkout} has no item for the crawler`)
    return item.id
  }
  return measureGrowth(count, rounds, {
    titleOf: (names) => `policy review that allows the internet for a crawler with ${names} names`,
    measure: (names, checkout) => {
      const inputs = writeCrowdedRecord('names', names, directory)
      const decisions = ['--allow', 'usual', '--allow', idIn(checkout)]
      return measureReview([emptyRepository(directory), ...inputs, ...decisions], checkout, [0])
    },
  })
}

/** The record has three weeks, so the names of its first week are too old for one item, and each is a row. */
export async function benchManyNames(count: number, rounds: number, directory: string): Promise<readonly Row[]> {
  const wordsFor = (names: number): readonly string[] => [
    emptyRepository(directory),
    ...writeCrowdedRecord('names', names, directory, 21),
  ]
  const { whole, tenth } = await alternate(rounds, {
    whole: () => measureReview([...wordsFor(count), '-o', 'json']),
    tenth: () => measureReview([...wordsFor(count / 10), '-o', 'json']),
  })
  const [bytes, tenthBytes] = [count, count / 10].map((names) => printReview([...wordsFor(names), '-o', 'json']).length)
  const [question = ''] = /^1 of \d+: .*?(?=^2 of \d+: )/ms.exec(printReview(wordsFor(count))) ?? []
  if (question === '') throw new Error('the review prints no question about the names')
  const title = `policy review -o json of a client with ${count} names, each on one day`
  const megabytes = (size: number): string => `${(size / 1e6).toFixed(1)} MB`
  return [
    cpuRow(`${title}, against ${count / 10}`, 'CPU ratio 12', whole, tenth),
    ['its JSON', megabytes(bytes), megabytes(tenthBytes), (bytes / tenthBytes).toFixed(2), '12', ''],
    ['lines of its question in a terminal', String(question.trimEnd().split('\n').length), '', '', 'at most 50', ''],
  ]
}

export async function benchShortLivedPods(count: number, rounds: number, directory: string): Promise<readonly Row[]> {
  const titleOf = (pods: number): string => `policy review of a record with ${pods} short-lived pods`
  const measure = (pods: number, checkout: string, days?: number): Promise<Usage> =>
    measureReview([emptyRepository(directory), ...writeCrowdedRecord('pods', pods, directory, days)], checkout)
  const growth = await measureGrowth(count, rounds, { titleOf, measure })
  // Only a record of more than two weeks has pods whose connections can count as ended.
  const { month, twoWeeks } = await alternate(rounds, {
    month: () => measure(count / 10, '.', 30),
    twoWeeks: () => measure(count / 10, '.'),
  })
  return [...growth, cpuRow(`${titleOf(count / 10)} in 30 days, against 14 days`, '', month, twoWeeks)]
}

type GrowingWork = {
  readonly titleOf: (count: number) => string
  readonly measure: (count: number, checkout: string) => Promise<Usage>
}

/** Compares `count` with a tenth of it. The baseline gets a twenty-fifth, because release 0.9.0 is quadratic. */
async function measureGrowth(
  count: number,
  rounds: number,
  { titleOf, measure }: GrowingWork,
): Promise<readonly Row[]> {
  const few = count / 25
  const { whole, tenth, own, baseline } = await alternate(rounds, {
    whole: () => measure(count, '.'),
    tenth: () => measure(count / 10, '.'),
    own: withBaseline(() => measure(few, '.')),
    baseline: withBaseline((checkout) => measure(few, checkout)),
  })
  return [
    cpuRow(`${titleOf(count)}, against ${count / 10}`, 'CPU ratio 12, and 1 GB', whole, tenth),
    cpuRow(`${titleOf(few)}, against the baseline`, '', own, baseline),
  ]
}
