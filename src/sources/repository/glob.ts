/** Matches paths against the glob patterns of Argo CD, Flux and `.portolan.yaml`. */
import { memoize } from '#base/memoize'
import { posix } from '#system/paths'

/** True if the path matches a glob with `*`, `?`, `[a-z]`, `{a,b}`, or `**`, which also matches slashes. */
export function matchesGlob(pattern: string, path: string): boolean {
  if (!/[*?[{]/.test(pattern)) return posix.normalize(pattern) === path
  const [, head, options, tail] = /^([^{]*)\{([^{}]*)\}(.*)$/.exec(pattern) ?? []
  // Each group multiplies the work, and real patterns have one or two.
  if (options !== undefined && pattern.split('{').length <= 4)
    return options.split(',').some((option) => matchesGlob(`${head}${option.trim()}${tail}`, path))
  // The ends of all matches so far. A regular expression, such as that of picomatch, can take exponential time.
  let ends = [0]
  for (const token of posix.normalize(pattern).match(/\*\*\/|\*+|\[[^\]]+\]|./gs) ?? []) {
    ends = [...new Set(ends.flatMap((start) => advance(token, path, start)))]
    if (ends.length === 0) return false
  }
  return ends.includes(path.length)
}

function advance(token: string, path: string, start: number): readonly number[] {
  const rest = path.slice(start)
  if (token.startsWith('*')) {
    const length = token === '*' ? (rest.split('/')[0]?.length ?? 0) : rest.length
    const ends = Array.from({ length: length + 1 }, (_, index) => start + index)
    return token === '**/' ? ends.filter((end) => end === start || path[end - 1] === '/') : ends
  }
  const [next] = rest
  if (next === undefined) return []
  const isMatch = token === '?' ? next !== '/' : token.length > 1 ? isInClass(token.slice(1, -1), next) : token === next
  return isMatch ? [start + 1] : []
}

function isInClass(members: string, character: string): boolean {
  if (/^[!^]/.test(members)) return !isInClass(members.slice(1), character)
  return [...members.matchAll(/(.)(?:-(.))?/g)].some(([, from = '', to = from]) => from <= character && character <= to)
}

/** Whether a pattern matches the path or one of its parent directories. */
export function isAtOrBelow(patterns: readonly string[], path: string): boolean {
  const { plain, globs } = splitPatterns(patterns)
  if (plain.has('.') || plain.has(path)) return true
  for (let end = path.indexOf('/'); end >= 0; end = path.indexOf('/', end + 1))
    if (plain.has(path.slice(0, end))) return true
  return globs.some((pattern) => matchesGlob(pattern, path) || matchesGlob(`${pattern}/**`, path))
}

/** Most patterns are plain paths, which a lookup of each parent directory finds. */
const splitPatterns = memoize((patterns: readonly string[]) => {
  const all = patterns.map((pattern) => pattern.replace(/\/$/, ''))
  const isPlain = (pattern: string): boolean =>
    pattern === '.' || (!/[*?[{]/.test(pattern) && !/^\.$|\/$/.test(posix.normalize(pattern)))
  const plain = all.filter(isPlain).map((pattern) => posix.normalize(pattern))
  return { plain: new Set(plain), globs: all.filter((pattern) => !isPlain(pattern)) }
})
