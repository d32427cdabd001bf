/** Lets the tests of a worker share the commands that only prepare their files, such as the closing of a cluster. */
import { createHash } from 'node:crypto'
import { mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { onTestFinished, vi } from 'vitest'
import { readTree } from './read-tree'

type Outcome = { readonly written: readonly (readonly [string, string])[]; readonly deleted: readonly string[] }

/** The outcomes as JSON, with this mark in place of the directory. */
const outcomes = new Map<string, string>()
const rootMark = '<directory of the test>'

/** Two directories of one test must not get the same random owner. */
const usedByThisTest = new Set<string>()

/**
 * Runs `prepare`, which changes only text files below `root` and returns plain data. `words` are the variables that it reads.
 * If an earlier test has run it with the same `words`, files and environment, its changes and its result are repeated instead.
 */
export async function shareSetup<Result>(
  root: string,
  words: readonly unknown[],
  prepare: () => Promise<Result>,
): Promise<Result> {
  const [paths, before] = [readdirSync(root, { recursive: true }), readTree(root)]
  const input = JSON.stringify([String(prepare), words, paths, before, process.env, vi.getMockedSystemTime()])
  const key = createHash('sha256').update(input).digest('hex')
  if (usedByThisTest.has(key)) return prepare()
  usedByThisTest.add(key)
  onTestFinished(() => usedByThisTest.clear())

  const quotedRoot = JSON.stringify(root).slice(1, -1)
  const earlier = outcomes.get(key)
  if (earlier !== undefined) {
    const { result, ...outcome } = JSON.parse(earlier.replaceAll(rootMark, quotedRoot))
    repeat(root, outcome)
    return result
  }
  const result = await prepare()
  outcomes.set(key, JSON.stringify({ ...outcomeOf(before, readTree(root)), result }).replaceAll(quotedRoot, rootMark))
  return result
}

function outcomeOf(before: Readonly<Record<string, string>>, after: Readonly<Record<string, string>>): Outcome {
  return {
    written: Object.entries(after).filter(([path, text]) => before[path] !== text),
    deleted: Object.keys(before).filter((path) => !(path in after)),
  }
}

function repeat(root: string, { written, deleted }: Outcome): void {
  for (const path of deleted) rmSync(join(root, path))
  for (const [path, text] of written) {
    mkdirSync(dirname(join(root, path)), { recursive: true })
    writeFileSync(join(root, path), text)
  }
}
