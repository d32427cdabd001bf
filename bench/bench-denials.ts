/** Measures what denied ranges of ports add to the review of a closed cluster. */
import { appendFileSync, cpSync, mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { itemId } from '#policies/store/item-id'
import { type Call, flowsOf, objectsOf } from '../test/support/cluster-sketch'
import { alternate, cpuRow, emptyRepository, measureReview } from './compare-reviews'
import type { Row } from './print-rows'

const workloadsPerNamespace = 50

/** Each workload calls the next one of its namespace. Every fourth is denied the high ports of that server. */
export async function benchDenials(count: number, rounds: number, parent: string): Promise<readonly Row[]> {
  const directory = join(parent, 'denials')
  mkdirSync(directory)
  const nameOf = (at: number, offset = 0): string =>
    `team${Math.floor(at / workloadsPerNamespace)}/app${(at + offset) % workloadsPerNamespace}`
  const workloads = Array.from({ length: count }, (_, at) => nameOf(at))
  const calls = workloads.map((client, at): Call => [client, nameOf(at, 1), 8080])
  const [objects, flows] = [join(directory, 'cluster.yaml'), join(directory, 'flows.jsonl')]
  writeFileSync(objects, objectsOf({ workloads, calls }))
  writeFileSync(flows, flowsOf({ workloads, calls }))
  const inputs = ['-A', '--from', objects, '--flows', flows]

  const [plain, denying] = [emptyRepository(directory), emptyRepository(directory)]
  await measureReview([plain, ...inputs, '--start', 'all', '--allow', 'usual'])
  cpSync(plain, denying, { recursive: true })
  const denied = calls.filter((_, at) => at % 4 === 0).map(([client, server]) => `${client} → ${server}:32768-60999`)
  const lines = denied.map((title) => `deny ${itemId('denied', '', title)} ${title}\n`)
  appendFileSync(join(denying, 'portolan-decisions.txt'), lines.join(''))
  // The next write gives each denial its line in the stored access.
  await measureReview([denying, ...inputs, '--allow', 'usual'])

  const { without, withDenials } = await alternate(rounds, {
    without: () => measureReview([plain, ...inputs]),
    withDenials: () => measureReview([denying, ...inputs]),
  })
  const title = `policy review -A of ${count} workloads with ${denied.length} denied ranges, against none`
  return [cpuRow(title, 'CPU ratio 1.3', withDenials, without)]
}
