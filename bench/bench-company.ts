/** Judges the proposals of the review on generated companies. */
import { join } from 'node:path'
import { companyOf } from './company/company'
import { judgeCompany } from './company/judge-company'
import type { Row } from './print-rows'

export async function benchCompany(seeds: readonly number[], directory: string): Promise<readonly Row[]> {
  const rows: Row[] = []
  for (const seed of seeds)
    for (const platform of ['calico', 'eks', 'cilium'] as const) {
      const figures = await judgeCompany(companyOf(seed, platform), join(directory, `company-${seed}-${platform}`))
      for (const [title, figure, target] of figures)
        rows.push([`Company ${seed} on ${platform}: ${title}`, figure, '', '', target])
    }
  return rows
}
