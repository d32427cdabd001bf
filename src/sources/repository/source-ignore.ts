/** Applies `.gitignore` files, or the `.sourceignore` files with which Flux leaves files out of a source. */
import { readFileSync, statSync } from 'node:fs'
import ignore from 'ignore'
import { getOrAdd } from '#base/get-or-add'
import { pathIn } from '../path-spelling'
import type { Boundary } from './boundary'

/**
 * Returns a test for whether the ignore files exclude a path, which is relative to the repository.
 * `further` has patterns that apply after those files, as `ignore` of a GitRepository does.
 */
export function createSourceIgnore(
  boundary: Boundary,
  fileName = '.sourceignore',
  further = '',
): (name: string) => boolean {
  const known = new Map<string, readonly IgnoreLine[]>()
  const linesIn = (directory: string): readonly IgnoreLine[] =>
    getOrAdd(known, directory, () => {
      const file = pathIn(boundary.directory, directory, fileName)
      const isReadable = statSync(file, { throwIfNoEntry: false })?.isFile() && boundary.contains(file)
      return parseLines(isReadable ? readFileSync(file, 'utf8') : '')
    })
  const furtherLines = parseLines(further)
  return (name) => {
    const parts = name.split('/')
    const matching = [
      ...parts.flatMap((_part, depth) =>
        linesIn(parts.slice(0, depth).join('/')).filter(({ matches }) => matches(parts.slice(depth).join('/'))),
      ),
      ...furtherLines.filter(({ matches }) => matches(name)),
    ]
    return matching.at(-1)?.isNegated === false
  }
}

type IgnoreLine = { readonly isNegated: boolean; readonly matches: (name: string) => boolean }

/** Each line has its own matcher, because Flux, unlike Git, can include a path below an excluded directory. */
function parseLines(text: string): readonly IgnoreLine[] {
  return (text.match(/^[^#\s].*/gm) ?? []).map((line) => {
    const matcher = ignore({ ignorecase: false, allowRelativePaths: true }).add(line.replace(/^!/, ''))
    // The name can be that of a directory.
    return { isNegated: line.startsWith('!'), matches: (name) => matcher.ignores(name) || matcher.ignores(`${name}/`) }
  })
}
