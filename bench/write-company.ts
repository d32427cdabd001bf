/** Writes an untidy company to a directory, to try a review on. */
import { platforms } from '../test/simulation/world'
import { companyOf } from './company/company'
import { writeCompany } from './company/company-files'

const [directory, name = 'calico', seed = '1'] = process.argv.slice(2)
const platform = platforms.find((one) => one === name && one !== 'eks-auto')
if (directory === undefined || platform === undefined || !/^\d+$/.test(seed)) {
  console.error('Usage: npx tsx bench/write-company.ts DIR [calico|cilium|eks|gke] [SEED]')
  process.exit(2)
}
const { objects, flows } = writeCompany(companyOf(Number(seed), platform), directory)
console.log(`portolan policy review ${directory}/policies -A --start all --from ${objects} --flows ${flows}`)
