/** Applies `.gitignore` files, or the `.sourceignore` files with which Flux leaves files out of a source. */
import { readFileSync, statSync } from 'node:fs'
import { pathIn } from '../path-spelling'
import type { Boundary } from './boundary'
import { isAtOrBelow } from './glob'

/**
 * Returns a test for whether the ignore files exclude a path, which is relative to the repository.
 * `further` has patterns that apply after those files, as `ignore` of a GitRepository does.
 */
export function createSourceIgnore(
  boundary: Boundary,
  fileName = '.sourceignore',
  further = '',
): (name: string) => boolean {
  const known = new Map<string, readonly string[]>()
  const linesIn = (directory: string): readonly string[] => {
    const file = pathIn(boundary.directory, directory, fileName)
    const read = (): string =>
      statSync(file, { throwIfNoEntry: false })?.isFile() && boundary.contains(file) ? readFileSync(file, 'utf8') : ''
    const lines = known.get(directory) ?? patternsIn(read())
    known.set(directory, lines)
    return lines
  }
  return (name) => {
    const parts = name.split('/')
    const matching = [
      ...parts.flatMap((_part, depth) =>
        linesIn(parts.slice(0, depth).join('/')).filter((line) => matches(line, parts.slice(depth).join('/'))),
      ),
      ...patternsIn(further).filter((line) => matches(line, name)),
    ]
    return matching.at(-1)?.startsWith('!') === false
  }
}

const patternsIn = (text: string): readonly string[] => text.match(/^[^#\s].*/gm) ?? []

function matches(line: string, name: string): boolean {
  const pattern = line.trim().replace(/^!/, '')
  return isAtOrBelow([/\/./.test(pattern) ? pattern.replace(/^\//, '') : `**/${pattern}`], name)
}
