/** Finds the files that would exhaust the memory of Portolan or of Kustomize. */

import { readFileSync, statSync } from 'node:fs'
import { expandsTooFar } from '#objects/manifests/text/parse-yaml'
import { splitYaml } from '#objects/manifests/text/split-yaml'
import { type ReadBytes, textOfBytes } from '../tree-reader'

const maxMegabytes = 64

/** Returns the end of a sentence that starts with the name of the file. */
export function whyExcessive(path: string, readBytes: ReadBytes = readFileSync): string | undefined {
  const stats = statSync(path, { throwIfNoEntry: false })
  if (!stats?.isFile()) return undefined
  if (stats.size > maxMegabytes * 1024 * 1024) return `is larger than ${maxMegabytes} MB`
  const text = textOfBytes(readBytes(path))
  return /&\S/.test(text) && splitYaml(text).some(expandsTooFar)
    ? `is refused, because its aliases (*name) expand to more than ${maxMegabytes} MB`
    : undefined
}
