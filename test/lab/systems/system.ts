/** Runs the built program on one operating system, and compares what it does there with what it does on this one. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { closeSync, cpSync, mkdirSync, mkdtempSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join, resolve } from 'node:path'
import { expect, onTestFinished } from 'vitest'
import { readTree } from '../../support/read-tree'

export type Result = { readonly code: number; readonly out: string; readonly err: string }
export type System = (directory: string, words: readonly string[]) => Promise<Result>
export type Files = Readonly<Record<string, string>>

export const shopInput = ['--flows', '../sample/flows.jsonl', '--from', '../sample/cluster.yaml']
export const shopDecisions = ['--deny', 'febf6d34', '--deny', '548c4bc7', '--allow', 'usual']

export function scratchDirectory(): string {
  const directory = mkdtempSync(join(tmpdir(), 'portolan-system-'))
  onTestFinished(() => rmSync(directory, { recursive: true }))
  return directory
}

/** Returns the root of a new Git repository with these files. The shop's sample is beside it. */
export function repositoryWith(files: Files): string {
  const root = join(scratchDirectory(), 'repository')
  mkdirSync(join(root, '.git'), { recursive: true })
  cpSync('samples/review', join(root, '../sample'), { recursive: true })
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(root, name)), { recursive: true })
    writeFileSync(join(root, name), text)
  }
  return root
}

/** Takes the command that starts Node.js. The output goes to files, because Node.js under Wine cannot use a Linux pipe. */
export function systemOf([program = '', ...args]: readonly string[], variables: NodeJS.ProcessEnv = {}): System {
  return async (cwd, words) => {
    const scratch = scratchDirectory()
    const [out, err] = [join(scratch, 'out'), join(scratch, 'err')]
    const outputs = [openSync(out, 'w'), openSync(err, 'w')]
    const child = spawn(program, [...args, resolve('bin/portolan.js'), ...words], {
      cwd,
      env: { ...process.env, XDG_CACHE_HOME: scratch, ...variables },
      stdio: ['ignore', ...outputs],
    })
    for (const output of outputs) closeSync(output)
    const [code] = await once(child, 'exit')
    return { code, out: readFileSync(out, 'utf8'), err: readFileSync(err, 'utf8') }
  }
}

export const linux = systemOf([process.execPath])

/** A repository without a remote gets a random owner. */
function withoutRandomOwner(files: Files): Files {
  const masked = (text: string): string => text.replace(/^owner directory-[0-9a-f]{16}$/m, 'owner directory-random')
  return Object.fromEntries(Object.entries(files).map(([name, text]) => [name, masked(text)]))
}

/** Runs a command in two copies of a repository, and expects the same status, output and files. Returns those. */
export async function expectSameAsLinux(
  system: System,
  files: Files,
  words: readonly string[],
): Promise<Result & { readonly files: Files }> {
  const runOn = async (run: System) => {
    const root = repositoryWith(files)
    return { ...(await run(root, words)), files: withoutRandomOwner(readTree(root)) }
  }
  const [expected, actual] = await Promise.all([runOn(linux), runOn(system)])
  expect(actual).toEqual(expected)
  return actual
}
