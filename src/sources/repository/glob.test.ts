import { expect, test } from 'vitest'
import { isAtOrBelow, matchesGlob } from './glob'

const patterns = [
  '.',
  './',
  'apps',
  'apps/',
  './apps/shop',
  'apps//shop/',
  'apps/../infra',
  'apps/*',
  'app',
  'a+b',
  '*/shop',
]
const paths = [
  '.',
  'apps',
  'apps/shop',
  'apps/shop/web.yaml',
  'apps/shops',
  'apps.yaml',
  'infra/dns',
  'a+b/c',
  'x/apps',
]

test.each(patterns)('the lookup of the pattern %s finds the paths that it matches as a glob', (pattern) => {
  const glob = pattern.replace(/\/$/, '')
  const matching = paths.filter((path) => glob === '.' || matchesGlob(glob, path) || matchesGlob(`${glob}/**`, path))
  expect(paths.filter((path) => isAtOrBelow(['other', pattern], path))).toEqual(matching)
})

test('a pattern with many wildcards, as a pull request can add, does not stall the match', () => {
  expect(matchesGlob(`${'*a'.repeat(30)}b`, 'a'.repeat(100))).toBe(false)
  expect(matchesGlob(`${'**/a/'.repeat(30)}b`, `${'a/'.repeat(60)}b`)).toBe(true)
})
