/** Copies of the repositories in test/review-files/clusters, and commands with paths in them. */
import { execFileSync } from 'node:child_process'
import { cpSync, mkdirSync, mkdtempSync, readFileSync, realpathSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { onTestFinished } from 'vitest'
import { parse, stringify } from 'yaml'
import { ownerNamed, withOwner } from '#policies/apply/ownership'
import { readTree } from './read-tree'
import { runWords } from './run-words'
import { shareSetup } from './shared-setup'

export const remote = 'git.example.org/deploy'

export type ClusterCase = ReturnType<typeof clusterCase>

/** A word that starts with `./` is a path in the copy. The output has relative paths. Without a name, the repository is empty. */
export function clusterCase(name?: string) {
  const top = realpathSync(mkdtempSync(join(tmpdir(), 'portolan-cluster-')))
  onTestFinished(() => rmSync(top, { recursive: true }))
  const root = join(top, 'repository')
  if (name === undefined) mkdirSync(root)
  else cpSync(`test/review-files/clusters/${name}`, root, { recursive: true })
  const git = (...words: readonly string[]): string => execFileSync('git', words, { cwd: root, encoding: 'utf8' })
  git('init', '--quiet')
  git('remote', 'add', 'origin', `https://${remote}.git`)
  const path = (file: string): string => join(root, file)
  const read = (file: string): string => readFileSync(path(file), 'utf8')
  const write = (file: string, text: string): void => {
    mkdirSync(dirname(path(file)), { recursive: true })
    writeFileSync(path(file), text)
  }
  const policy = async (line: string) => {
    const words = line.split(' ').map((word) => (word.startsWith('./') ? path(word).replace(/\/$/, '') : word))
    const { code, out, err } = await runWords(['policy', ...words])
    return { code, out, text: (out + err).replaceAll(`${root}/`, '').replaceAll(root, '.').replaceAll(/\s+/g, ' ') }
  }
  /** For a command that only prepares the test. */
  const prepare = (line: string) => shareSetup(top, [line], () => policy(line))
  const files = (): Record<string, string> =>
    Object.fromEntries(Object.entries(readTree(root)).filter(([file]) => !file.startsWith('.git/')))

  /** Saves the export of a cluster that has these manifests, beside the repository. `owner` has applied its policies. */
  const exportCluster = (uid: string, texts: readonly string[], owner?: string): string => {
    const namespaces = ['kube-system', 'shop', 'test', 'pay'].map((one) => ({
      apiVersion: 'v1',
      kind: 'Namespace',
      metadata: { name: one, uid: `${uid}-${one}` },
    }))
    const objects = texts.flatMap((text) => text.split(/^---$/m).flatMap((document) => parse(document) ?? []))
    for (const { metadata } of objects.filter(({ kind }) => owner !== undefined && kind === 'NetworkPolicy'))
      Object.assign(metadata, withOwner({ labels: {}, annotations: {}, ...metadata }, ownerNamed(owner ?? '')))
    write(`../${uid}.yaml`, [...namespaces, ...objects].map((object) => stringify(object)).join('---\n'))
    return `./../${uid}.yaml`
  }
  return { path, read, write, git, policy, prepare, files, exportCluster }
}
