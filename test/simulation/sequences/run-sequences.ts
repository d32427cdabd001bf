/** `npm run fuzz:sequences -- [LENGTH] [--lines] [CLUSTER]...` runs the exhaustive check, and prints the shortest faults of each kind. */

import { groupBy } from '#base/group-by'
import { checkSequences, printFault } from './check-sequences'
import { commandsOf } from './commands'
import { lineCommandsOf } from './line-commands'
import { smallClusters } from './small-clusters'

const [length = '4', ...names] = process.argv.slice(2).filter((word) => word !== '--lines')
const steps = process.argv.includes('--lines') ? lineCommandsOf : commandsOf
const maxExamples = Number(process.env.PORTOLAN_EXAMPLES ?? 3)

for (const cluster of smallClusters.filter(({ name }) => names.length === 0 || names.includes(name))) {
  const started = process.cpuUsage()
  const { sequences, faults } = await checkSequences(cluster, Number(length), steps)
  const { user, system } = process.cpuUsage(started)
  const seconds = Math.round((user + system) / 1e6)
  console.log(`${cluster.name}: ${sequences} sequences, ${faults.length} faults, ${seconds} s of CPU time`)
  for (const same of groupBy(faults, ({ kind }) => kind).values())
    for (const fault of same.slice(0, maxExamples)) console.log(`  ${printFault(fault)}`)
  if (faults.length > 0) process.exitCode = 1
}
