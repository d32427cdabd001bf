/** Runs work that starts processes, with about one process for each core. */

import { availableParallelism } from 'node:os'

const maxProcesses = 8

/** The results have the order of the inputs. */
export async function mapOnCores<Input, Result>(
  inputs: readonly Input[],
  work: (input: Input, index: number) => Promise<Result>,
): Promise<Result[]> {
  const results: Result[] = []
  const waiting = inputs.entries()
  const run = async (): Promise<void> => {
    for (const [at, input] of waiting) results[at] = await work(input, at)
  }
  await Promise.all(Array.from({ length: Math.min(maxProcesses, availableParallelism()) }, run))
  return results
}
