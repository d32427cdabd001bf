/** Judges the proposals of the review on one company, and keeps its files. */
import { resolve } from 'node:path'
import { pathToFileURL } from 'node:url'
import { platforms } from '../test/simulation/world'
import { judgeCompany } from './company/judge-company'

const [path, directory, name = 'calico', seed = '1'] = process.argv.slice(2)
const platform = platforms.find((one) => one === name && one !== 'eks-auto')
if (path === undefined || directory === undefined || platform === undefined || !/^\d+$/.test(seed)) {
  console.error('Usage: npx tsx bench/measure-company.ts MODULE NEW_DIR [calico|cilium|eks|gke] [SEED]')
  process.exit(2)
}
const { companyOf } = await import(pathToFileURL(resolve(path)).href)
for (const [title, figure, target] of await judgeCompany(companyOf(Number(seed), platform), directory))
  console.log(`${title}: ${figure}${target && ` (target: ${target})`}`)
