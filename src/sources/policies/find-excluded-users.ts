/** The settings leave other environments out of the review, but those still deploy the bases that they share. */

import { parseManifestText } from '#objects/manifests/parse-text'
import { dirname } from '#system/paths'
import { pathIn } from '../path-spelling'
import { isWithin } from '../repository/boundary'
import { whyExcessive } from '../repository/excessive-file'
import { findUnits, isSideline, type RepositoryLayout } from '../repository/find-units'
import { isAtOrBelow } from '../repository/glob'
import type { Settings } from '../repository/settings'
import { gitOpsTargetsOf } from '../repository/targets'

type TextOf = (file: string) => string | undefined

/** The name of an excluded entry point, by each file and directory that it uses. `used` has the files of the others. Nothing is rendered. */
export async function findExcludedUsers(
  root: string,
  { paths, exclude }: Settings,
  used: ReadonlySet<string | undefined>,
  textOf: TextOf,
): Promise<ReadonlyMap<string, string>> {
  const users = new Map<string, string>()
  if (paths.length + exclude.length === 0) return users
  const layout = await findUnits(root)
  const starts = [...layout.roots.map(({ file }) => file), ...layout.plainFiles]
  for (const start of starts) {
    const name = layout.boundary.nameOf(start)
    const isExcluded = isAtOrBelow(exclude, name) || (paths.length > 0 && !isAtOrBelow(paths, name))
    if (!isExcluded || used.has(start) || isSideline(name)) continue
    const reached = new Set([start])
    for (const path of reached) {
      if (users.has(path)) continue
      users.set(path, dirname(name))
      for (const included of layout.includesOf(path)) reached.add(included)
      for (const directory of targetsIn(path, layout, textOf)) {
        const files = [layout.fileAt(directory) ?? [directory, ...starts.filter((file) => isWithin(directory, file))]]
        for (const file of files.flat()) reached.add(file)
      }
    }
  }
  return users
}

function targetsIn(file: string, { boundary }: RepositoryLayout, textOf: TextOf): readonly string[] {
  const text = boundary.contains(file) && whyExcessive(file) === undefined ? (textOf(file) ?? '') : ''
  if (!/fluxcd\.io|argoproj\.io/.test(text)) return []
  return parseManifestText(text, file)
    .value.flatMap((object) => gitOpsTargetsOf(object))
    .flatMap(({ path = '.' }) => (path === '.' ? [] : pathIn(boundary.directory, path)))
}
