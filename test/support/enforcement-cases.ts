/**
 * A cluster whose namespaces `shop`, `data` and `sandbox` were closed by 0.10.0, and applied on December 29 at 01:00.
 * Its decisions deny `sandbox/export → data/pg:5432`, and guarantee `sandbox/* -> data/*`. The record ends on December 31 at 22:00.
 */
import { cpSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished } from 'vitest'
import { runWords } from './run-words'

export const caseFile = (name: string): string => `test/review-files/enforcement/${name}`

/** The flags that add these files of objects or flows to the input. */
export const withFiles = (...names: readonly string[]): string[] =>
  names.flatMap((name) => [name.endsWith('.jsonl') ? '--flows' : '--from', caseFile(name)])

export function closedCluster(plugin: string | null = 'calico') {
  const scratch = mkdtempSync(join(tmpdir(), 'portolan-enforcement-'))
  onTestFinished(() => rmSync(scratch, { recursive: true }))
  const root = join(scratch, 'policies')
  cpSync(caseFile('policies'), root, { recursive: true })
  const objects = withFiles('base', ...(plugin === null ? [] : [`plugins/${plugin}.yaml`]))
  const print = (...words: string[]) =>
    runWords(['policy', 'review', root, '-A', '--flows', caseFile('base'), ...objects, ...words])
  async function review(...words: string[]) {
    const { code, out, err } = await print('-o', 'json', ...words)
    expect(out, err).not.toBe('')
    const { namespaces, summary } = JSON.parse(out)
    const started = namespaces.filter(({ status }) => status !== 'not-started')
    return {
      code,
      started,
      items: started.flatMap(({ items }) => items),
      warnings: started.flatMap(({ findings }) => findings.map(({ message }) => message)).join('\n'),
      guarantee: summary.patterns.guarantees[0],
      denial: summary.denials[0],
    }
  }
  /** Writes a file beside the policies, and returns its path. */
  function write(name: string, text: string): string {
    writeFileSync(join(scratch, name), text)
    return join(scratch, name)
  }
  return { root, objects, print, review, write }
}
