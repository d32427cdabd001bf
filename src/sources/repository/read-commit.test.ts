import { execFileSync } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { readCommit } from './read-commit'

test('reads the commit that git reports: on a branch, with packed refs, in a worktree and detached', () => {
  const root = mkdtempSync(join(tmpdir(), 'portolan-commit-'))
  onTestFinished(() => rmSync(root, { recursive: true }))
  const settings = ['user.name=a', 'user.email=a@example.org', 'commit.gpgsign=false'].flatMap((one) => ['-c', one])
  const git = (line: string) =>
    execFileSync('git', [...settings, ...line.split(' ')], { cwd: root, encoding: 'utf8' }).trim()
  git('init -q')
  expect(readCommit(root)).toBeUndefined()
  for (const line of ['commit --allow-empty -m first', 'pack-refs --all', 'checkout -q --detach']) {
    git(line)
    expect(readCommit(join(root, 'policies')), line).toBe(git('rev-parse HEAD'))
  }
  git('worktree add -q linked')
  git('-C linked commit --allow-empty -m second')
  expect(readCommit(join(root, 'linked'))).toBe(git('rev-parse linked'))
})
