/** The namespace `library` with two weeks of flows, and the files of `test/review-files/living` that add events to it. */
import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished } from 'vitest'
import { runWords } from './run-words'
import { shareSetup } from './shared-setup'

export const inOneLine = (text: string): string => text.replace(/\s+/g, ' ')

export function livingCluster() {
  const root = mkdtempSync(join(tmpdir(), 'portolan-living-'))
  onTestFinished(() => rmSync(root, { recursive: true }))
  cpSync('test/review-files/living', root, { recursive: true })
  const path = (name: string): string => join(root, name)
  const read = (name: string): string => readFileSync(path(name), 'utf8')
  const write = (name: string, text: string): void => writeFileSync(path(name), text)
  /** A word that ends in `.jsonl` or `.yaml` adds that file to the input. */
  const inputOf = (words: readonly string[]): string[] =>
    words.flatMap((word) => {
      if (word.endsWith('.jsonl')) return ['--flows', path(word)]
      return /\.(?:yaml|json)$/.test(word) ? ['--from', path(word)] : [word]
    })
  const reviewOf = (directory: string, ...words: string[]) =>
    runWords(['policy', 'review', path(directory), '-A', ...inputOf(words)])
  const review = (...words: string[]) => reviewOf('work', 'flows.jsonl', 'cluster.yaml', ...words)

  async function json(...words: string[]) {
    const { code, out, err } = await review(...words, '-o', 'json')
    expect(out, err).not.toBe('')
    const result = JSON.parse(out)
    const started = result.namespaces.filter(({ status }) => status !== 'not-started')
    return { ...result, code, items: started.flatMap(({ items }) => items) }
  }

  const policiesText = (): string =>
    readdirSync(path('work/library'))
      .filter((name) => name.endsWith('.yaml'))
      .map((name) => `---\n${read(`work/library/${name}`)}`)
      .join('')

  return {
    path,
    read,
    write,
    reviewOf,
    review,
    json,
    policiesText,
    /** Closes the namespace, and lets `notify` call the internet on port 443. */
    async close(): Promise<void> {
      const words = ['--start', 'all', '--allow', 'usual', '--allow', 'e233c215']
      const { code, err } = await shareSetup(root, words, () => review(...words))
      expect(code, err).toBe(0)
    },
    addFile: (name: string): void => cpSync(path(name), path(`work/library/${name}`)),
    /** Saves the present policies as `applied.yaml`. */
    apply: (): void => write('applied.yaml', policiesText()),
  }
}

export async function closedLibrary(): Promise<ReturnType<typeof livingCluster>> {
  const cluster = livingCluster()
  await cluster.close()
  return cluster
}
