/** Reviews a recording of `test/review-files` with a copy of its policies. */
import { cpSync, existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { gunzipSync } from 'node:zlib'
import { expect, onTestFinished } from 'vitest'
import { runWords } from './run-words'

type Files = { readonly flows?: readonly string[]; readonly objects?: readonly string[] }
type ReviewedItem = { readonly id: string; readonly kind: string; readonly title: string }

export function openRecording(name: string, namespace: string) {
  const root = mkdtempSync(join(tmpdir(), 'portolan-recording-'))
  onTestFinished(() => rmSync(root, { recursive: true }))
  cpSync(join('test/review-files', name), root, { recursive: true })
  const policies = join(root, 'policies')
  const files: Required<Files> = { flows: ['flows.jsonl'], objects: ['cluster.yaml'] }
  const flagsOf = (flag: string, names: readonly string[]): string[] => names.flatMap((one) => [flag, join(root, one)])
  const run = (...words: string[]) => {
    const inputs = [...flagsOf('--flows', files.flows), ...flagsOf('--from', files.objects)]
    return runWords(['policy', 'review', policies, '-n', namespace, ...inputs, '-o', 'json', ...words])
  }
  const review = async (...words: string[]) => {
    const { out, err } = await run(...words)
    expect(out, err).not.toBe('')
    const result = JSON.parse(out)
    const blocking: ReviewedItem[] = result.items.filter(({ kind }) => kind !== 'unused' && kind !== 'fragile')
    return { ...result, blocking, titles: blocking.map(({ kind, title }) => `${kind} ${title}`) }
  }
  const read = (file: string): string => {
    const bytes = readFileSync(join(root, file))
    return (file.endsWith('.gz') ? gunzipSync(bytes) : bytes).toString()
  }
  return {
    run,
    review,
    read,
    use: (others: Files): void => void Object.assign(files, others),
    write: (file: string, text: string): void => writeFileSync(join(root, file), text),
    policyText: (): string =>
      (existsSync(policies) ? readdirSync(policies) : [])
        .filter((file) => file.endsWith('.yaml'))
        .map((file) => read(join('policies', file)).replaceAll(/#.*/g, ''))
        .join('\n'),
    /** Allows every item by its id. */
    async allowEach() {
      const { blocking } = await review()
      return review(...blocking.flatMap(({ id, choices }) => (choices.length === 0 ? [] : ['--allow', id])))
    },
    /** The exit status of `policy eval` under the reviewed files. */
    evaluate: async (...ends: string[]): Promise<number> =>
      (await runWords(['policy', 'eval', ...ends, ...flagsOf('--from', files.objects), '--from', policies])).code,
  }
}
