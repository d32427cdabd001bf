/** Writes the objects, the flows and the truth of a company. */
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { daysBetween } from '../../test/simulation/world'
import { type Attempt, attemptsOn, printFlows } from '../../test/simulation/world-flows'
import { objectsOf, printObjects } from '../../test/simulation/world-objects'
import { type Company, lastDay } from './company'

/** Returns the paths of the review's input. */
export function writeCompany(company: Company, directory: string): { objects: string; flows: string } {
  const [objects, flows] = [join(directory, 'cluster.json'), join(directory, 'flows.jsonl')]
  const rows = company.calls.map(({ truth, client, server, ports, days, setting = '' }) =>
    [truth, client, server, ports, days, setting].join('\t'),
  )
  mkdirSync(directory, { recursive: true })
  writeFileSync(objects, printObjects(objectsOf(company, lastDay)))
  writeFileSync(flows, printFlows(recordOf(company)))
  writeFileSync(join(directory, 'truth.tsv'), `truth\tclient\tserver\tport\tdays\tsetting\n${rows.join('\n')}\n`)
  return { objects, flows }
}

export function recordOf(company: Company): Attempt[] {
  return daysBetween(0, lastDay).flatMap((day) => attemptsOn(company, day))
}
