/** Removes the enforcement datapath from a node: detaches every interface and deletes the pins. */
import { existsSync, readdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import type { Native } from '../native'
import { openDatapath } from './datapath'
import { foldersAt } from './tables'

/** Returns the names of the detached interfaces. Fails while an agent holds the datapath. */
export function removeDatapath(folder: string, native: Native): readonly string[] {
  if (datapathRoots(folder).length === 0) return []
  const datapath = openDatapath({ folder, native })
  try {
    const held = datapath.interfaces()
    for (const one of held) datapath.detach(one)
    for (const path of datapathRoots(folder)) rmSync(path, { recursive: true, force: true })
    return held.map(({ name }) => name)
  } finally {
    datapath.close()
  }
}

/** The directory may also hold other programs' pins. */
function datapathRoots(folder: string): readonly string[] {
  const paths = existsSync(folder) ? readdirSync(folder).map((name) => join(folder, name)) : []
  return paths.filter((path) => existsSync(foldersAt(path).links))
}
