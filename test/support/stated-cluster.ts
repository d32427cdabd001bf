/** A small cluster with a week of traffic, as files that the command line reviews. */
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { onTestFinished } from 'vitest'
import { type ClusterSketch, flowsOf, objectsOf } from './cluster-sketch'
import { runWords } from './run-words'
import { shareSetup } from './shared-setup'

/** `options` are added to each review. */
export function statedCluster(sketch: ClusterSketch, ...options: string[]) {
  const root = mkdtempSync(join(tmpdir(), 'portolan-patterns-'))
  onTestFinished(() => rmSync(root, { recursive: true }))
  const path = (file: string): string => join(root, file)
  const write = (file: string, text: string): void => {
    mkdirSync(dirname(path(file)), { recursive: true })
    writeFileSync(path(file), text)
  }
  const record = (next: ClusterSketch): void => {
    write('cluster.yaml', objectsOf(next))
    write('flows.jsonl', flowsOf(next))
  }
  record(sketch)
  mkdirSync(path('policies'))
  /** A word that starts with `./` is a path in the directory. */
  const run = (...words: string[]) => runWords(words.map((word) => (word.startsWith('./') ? path(word) : word)))
  const print = (...words: string[]) => {
    const scope = words.includes('-n') ? [] : ['-A']
    return run(
      'policy',
      'review',
      './policies',
      ...scope,
      '--from',
      './cluster.yaml',
      '--flows',
      './flows.jsonl',
      ...options,
      ...words,
    )
  }
  const review = async (...words: string[]) => {
    const { code, out, err } = await print('-o', 'json', ...words)
    const result = JSON.parse(out || '{}')
    const reports = (result.namespaces ?? [result]).filter(({ status }) => status !== 'not-started')
    const items = reports.flatMap((one) => one.items ?? [])
    return { ...result, code, err, items, codes: items.map((item) => item.code) }
  }
  return {
    path,
    write,
    record,
    run,
    print,
    review,
    read: (file: string) => readFileSync(path(file), 'utf8'),
    copyPolicies: (to: string) => cpSync(path('policies'), path(to), { recursive: true }),
    /** Closes every namespace, and accepts what the short record lacks. */
    close: (...words: string[]) =>
      shareSetup(root, [options, words], async () => {
        const { items } = await review('--start', 'all', '--allow', 'usual', ...words)
        const accepted = items.filter(({ kind }) => kind === 'unseen').flatMap(({ id }) => ['--allow', id])
        return review(...accepted)
      }),
    /** The exit status of `policy eval` under the files. */
    async evaluate(client: string, server: string, ...words: string[]) {
      return (
        await run(
          'policy',
          'eval',
          client,
          server,
          '--from',
          './cluster.yaml',
          '--from',
          './policies',
          ...options,
          ...words,
        )
      ).code
    },
  }
}
