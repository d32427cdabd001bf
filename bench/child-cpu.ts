/** The CPU time of the child processes that have ended, on Linux. */
import { readFileSync } from 'node:fs'

/** Adds the fields cutime and cstime, which include the programs that a child has run. */
export function childCpuSeconds(): number {
  const [user, system] = readFileSync('/proc/self/stat', 'utf8').replace(/.*\) /s, '').split(' ').slice(13, 15)
  return (Number(user) + Number(system)) / 100
}
