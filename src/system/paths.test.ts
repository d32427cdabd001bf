import native from 'node:path'
import { expect, test } from 'vitest'
import { relative, resolve, withSlashes } from './paths'

const names = ['', '.', '..', '...', '.a', 'a', 'a.', 'a:', 'a\\b']
const paths = [
  ...names,
  ...names.flatMap((first) => names.flatMap((second) => [`${first}/${second}`, `a/${first}/${second}`])),
]

test('resolves each path as node:path does', () => {
  expect(paths.map((path) => resolve(path))).toEqual(paths.map((path) => withSlashes(native.resolve(path))))
})

test('relates each pair of paths as node:path does', () => {
  const pairs = paths.flatMap((from) => paths.map((to) => [from, to] as const))
  expect(pairs.filter(([from, to]) => relative(from, to) !== withSlashes(native.relative(from, to)))).toEqual([])
})
