/** Measures the first review of an untidy company, and the commands that decide it. */
import { join } from 'node:path'
import { cacheRecent } from '#base/cache-recent'
import { proposalOf } from '../test/simulation/review-output'
import type { Usage } from './bench-check'
import { companyOf } from './company/company'
import { writeCompany } from './company/company-files'
import { alternate, cpuRow, emptyRepository, measureReview, readReview, withBaseline } from './compare-reviews'
import type { Row } from './print-rows'

export async function benchDecisions(rounds: number, directory: string): Promise<readonly Row[]> {
  const company = companyOf(1, 'calico')
  const { objects, flows } = writeCompany(company, join(directory, 'decisions'))
  const inputs = ['-A', '--start', 'all', '--from', objects, '--flows', flows]
  // Each release takes its own proposals, because their ids differ.
  const proposalsOf = cacheRecent(2, (checkout: string) =>
    readReview([emptyRepository(directory), ...inputs], checkout).questions.flatMap(
      (question) => proposalOf(question)?.args ?? [],
    ),
  )
  const decide = (decisions: readonly string[], checkout = '.'): Promise<Usage> =>
    measureReview([emptyRepository(directory), ...inputs, ...decisions], checkout)
  const { first, baselineFirst, usual, baselineUsual, all, baselineAll } = await alternate(rounds, {
    first: () => decide([]),
    baselineFirst: withBaseline((checkout) => decide([], checkout)),
    usual: withBaseline(() => decide(['--allow', 'usual'])),
    baselineUsual: withBaseline((checkout) => decide(['--allow', 'usual'], checkout)),
    all: () => decide(proposalsOf('.')),
    baselineAll: withBaseline((checkout) => decide(proposalsOf(checkout), checkout)),
  })
  const title = `policy review -A of a company with ${company.workloads.length} workloads`
  return [
    cpuRow(`${title}, against the baseline`, 'CPU ratio 1.15', first, baselineFirst),
    cpuRow(`${title} with --allow usual, against the baseline`, 'CPU ratio 1.15', usual, baselineUsual),
    cpuRow(`${title} with every proposal, against the baseline`, 'CPU ratio 0.7', all, baselineAll),
    cpuRow(`${title} with every proposal, against none`, 'CPU ratio 2', all, first),
  ]
}
