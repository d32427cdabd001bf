/** The policy files below a directory. */
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { loadAll } from 'js-yaml'
import { readTree } from './read-tree'

/** The parsed documents of each YAML file, by its path. */
export function parseTree(directory: string): Record<string, unknown[]> {
  const files = Object.entries(readTree(directory)).filter(([path]) => path.endsWith('.yaml'))
  return Object.fromEntries(files.map(([path, text]) => [path, loadAll(text)]))
}

/** Deletes the files of Portolan's policies. */
export function deletePolicies(directory: string): void {
  for (const [path, text] of Object.entries(readTree(directory)))
    if (text.includes('app.kubernetes.io/managed-by: portolan')) rmSync(join(directory, path))
}
