/** A closed cluster in a Git repository, on whose branches two people decide. */
import { spawnSync } from 'node:child_process'
import { rmSync } from 'node:fs'
import { closedSource } from './closed-source'
import type { ClusterSketch } from './cluster-sketch'

export async function closedRepository(sketch?: ClusterSketch) {
  const source = await closedSource(sketch)
  rmSync(source.path('base'), { recursive: true })
  const settings = ['-c', 'user.name=Test', '-c', 'user.email=test@example.org', '-c', 'commit.gpgsign=false']
  const git = (...words: string[]) =>
    spawnSync('git', [...settings, ...words], { cwd: source.path('.'), encoding: 'utf8' })
  const commit = (): void => {
    git('add', 'policies')
    git('commit', '--quiet', '--allow-empty', '--message', 'Decide')
  }
  git('init', '--quiet', '--initial-branch', 'main')
  commit()
  return {
    ...source,
    git,
    commit,
    remove: (client: string, server: string) => source.run('policy', 'remove', client, server, './policies'),
    /** Makes each change on its own branch, and joins the branches. Returns the files with a conflict. */
    async merge(ours: () => unknown, theirs: () => unknown, how = 'merge'): Promise<readonly string[]> {
      git('checkout', '--quiet', '-B', 'other')
      await theirs()
      commit()
      git('checkout', '--quiet', 'main')
      await ours()
      commit()
      git(how, 'other')
      return git('diff', '--name-only', '--diff-filter=U').stdout.split('\n').filter(Boolean)
    },
  }
}
