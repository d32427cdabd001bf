/** Opens a copy of a case in `test/review-files`. */
import { cpSync, existsSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished } from 'vitest'
import { runWords } from './run-words'

/** `name` is `GROUP/CASE`. The cases of `lab` are the namespaces of one recording. */
export function open(name: string) {
  const [group, own] = name.split('/')
  const root = mkdtempSync(join(tmpdir(), 'portolan-case-'))
  onTestFinished(() => rmSync(root, { recursive: true }))
  const source = `test/review-files/${group === 'lab' ? group : name}`
  if (existsSync(`${source}/policies`)) cpSync(`${source}/policies`, root, { recursive: true })
  const inLab = own === 'shop' ? ['shop.jsonl', 'shop.yaml'] : ['flows.jsonl', 'cluster.yaml']
  const [flows, ...objects] = {
    code: ['flows.jsonl', 'objects.yaml'],
    upstream: ['flows.jsonl', '../common.yaml', 'objects.yaml'],
    outages: ['flows.jsonl', 'cluster.yaml'],
    lab: inLab,
  }[group].map((file) => join(source, file))
  const from = objects.flatMap((file) => ['--from', file])
  const namespace = group === 'lab' ? own : 'shop'
  const run = (...words: string[]) =>
    runWords(['policy', 'review', root, '-n', namespace, '--flows', flows, ...from, '-o', 'json', ...words])
  const review = async (...words: string[]) => {
    const { out, err } = await run(...words)
    expect(out, err).not.toBe('')
    const result = JSON.parse(out)
    const blocking = result.items.filter(({ kind }) => kind !== 'unused' && kind !== 'fragile')
    return { ...result, blocking, titles: blocking.map(({ kind, title }) => `${kind} ${title}`) }
  }
  return {
    root,
    from,
    flows,
    run,
    print: (...words: string[]) =>
      runWords(['policy', 'review', root, '-n', namespace, '--flows', flows, ...from, ...words]),
    review,
    text: () =>
      readdirSync(root)
        .filter((file) => file !== 'portolan-access.txt')
        .map((file) => readFileSync(join(root, file), 'utf8'))
        .join('\n'),
    /** Allows every item by its id. */
    async finish() {
      const { blocking } = await review()
      expect((await review('--allow', 'all', ...blocking.flatMap(({ id }) => ['--allow', id]))).titles).toEqual([])
    },
    evaluate: async (...ends: string[]) => (await runWords(['policy', 'eval', ...ends, ...from, '--from', root])).code,
  }
}
