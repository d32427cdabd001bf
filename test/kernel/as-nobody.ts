/** Runs the checkout's code as a user without privileges. */
import { runCommand } from './run-command'

const nobody = ['setpriv', '--reuid=65534', '--clear-groups']

/** Returns the prefix of a command. In a private directory, such as a home, the user also gets the right to read files. */
export function asNobody(...capabilities: readonly string[]): string[] {
  const isPrivate = [import.meta.filename, process.execPath].some(
    (path) => !runCommand([...nobody, 'test', '-r', path]).ok,
  )
  const all = [...capabilities, ...(isPrivate ? ['dac_read_search'] : [])]
  const set = ['-all', ...all.map((name) => `+${name}`)].join()
  return [
    ...nobody,
    // access(2) would otherwise ignore the capability.
    ...(isPrivate ? ['--securebits=+no_setuid_fixup'] : []),
    ...['inh-caps', 'ambient-caps', 'bounding-set'].map((name) => `--${name}=${set}`),
  ]
}
