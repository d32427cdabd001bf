import { execFileSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { expect, onTestFinished, test } from 'vitest'
import { join, resolveLinks } from '#system/paths'
import { findGoneOwners, readOwner } from './read-owner'

function checkoutOf(remote?: string): string {
  const root = mkdtempSync(join(tmpdir(), 'portolan-owner-'))
  onTestFinished(() => rmSync(root, { recursive: true }))
  execFileSync('git', ['init', '--quiet'], { cwd: root })
  if (remote !== undefined) execFileSync('git', ['remote', 'add', 'origin', remote], { cwd: root })
  mkdirSync(join(root, 'policies'))
  return join(root, 'policies')
}

test.each([
  'https://example.org/team/shop',
  'https://ci:s3cr@t@Example.org:8443/team/shop.git/',
  'ssh://git@example.org:22/team/shop.git',
  'git@example.org:team/shop.git',
])('a checkout of %s has the owner of every other checkout, without credentials', async (remote) => {
  expect((await readOwner(checkoutOf(remote))).text).toBe('example.org/team/shop//policies')
})

test('without a remote, the owner is the absolute path', async () => {
  const directory = checkoutOf()
  expect((await readOwner(directory)).text).toBe(resolveLinks(directory))
})

test('an owner is gone only if it is a directory of this repository that the checkout lacks', async () => {
  const directory = checkoutOf('https://example.org/team/shop')
  const others = ['shop//policies', 'shop//former', 'shop', 'other//former'].map((end) => `example.org/team/${end}`)
  const gone = findGoneOwners(directory, await readOwner(directory), others)
  expect(gone.map(({ text }) => text)).toEqual(['example.org/team/shop//former'])
})
