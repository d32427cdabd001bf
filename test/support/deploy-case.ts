/** Runs `portolan policy` on a copy of the files that test the limits of a deployment. */
import { cpSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { onTestFinished } from 'vitest'
import { runWords } from './run-words'

export function copyCase() {
  const root = mkdtempSync(join(tmpdir(), 'portolan-deploy-'))
  onTestFinished(() => rmSync(root, { recursive: true }))
  cpSync('test/review-files/deploy', root, { recursive: true })
  const path = (name: string): string => join(root, name)
  const policy = async (line: string) => {
    const words = line.split(' ').map((word) => (word.startsWith('./') ? path(word) : word))
    const { code, out, err } = await runWords(['policy', ...words])
    return { code, out, text: `${out}${err}`.replaceAll(/\s+/g, ' ') }
  }
  return { path, policy }
}

export const onCalico = '-n shop --flows ./flows.jsonl --from ./calico.yaml --allow usual'
