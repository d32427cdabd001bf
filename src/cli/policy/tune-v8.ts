/** Process-wide settings that limit the time and the memory which V8 spends on a large review. */

import { readdirSync, statSync } from 'node:fs'
import { setFlagsFromString } from 'node:v8'
import { undefinedOnError } from '#base/failure'
import type { Cluster } from '#objects/model/cluster'
import { findGitRoot } from '#sources/repository/boundary'
import { join } from '#system/paths'
import type { FlowSource } from '../input/broker-flows'

/** V8 rejects its code cache once a flag changes. That would slow a small review, and spoil the cache that the build saves. */
const minPods = 50

const costlyPasses = ['inlining', 'escape', 'loop-peeling', 'load-elimination']

/** V8 prints an error for a flag that it does not know, so only the versions in Node.js 20 to 24 get any. */
const [v8OfNode20, v8OfNode24] = [11, 13]
const version = Number.parseInt(process.versions.v8, 10)

/**
 * Turns off the costly passes of the optimizing compiler for a cluster of some size.
 * A review runs thousands of functions, each for a moment, and optimizing them fully takes almost as long as running them.
 * Call it after the lazy imports, because a chunk that loads later cannot use the code cache.
 */
export function tuneCompilerFor({ pods }: Cluster): void {
  if (pods.size >= minPods) tuneCompiler()
}

const minManifests = 300
const maxListedDirectories = 200

/** The same for a command that reads no pods. An overlay has few files itself, so those of the repository around it count. */
export function tuneCompilerForRepository(directory: string): void {
  tuneCompilerForDirectory(findGitRoot(directory) ?? directory)
}

/** It stops counting early, because a repository can be huge. */
function tuneCompilerForDirectory(directory: string): void {
  const queue = [directory]
  let manifests = 0
  for (const parent of queue) {
    for (const entry of undefinedOnError(() => readdirSync(parent, { withFileTypes: true })) ?? []) {
      if (/\.ya?ml$/.test(entry.name)) manifests++
      if (entry.isDirectory() && !entry.name.startsWith('.') && queue.length < maxListedDirectories)
        queue.push(join(parent, entry.name))
    }
    if (manifests >= minManifests) break
  }
  if (manifests >= minManifests) tuneCompiler()
}

const minFileBytes = 2_000_000

/** The same for one question about the files of `--from`, which spends most of its time on reading them. */
export function tuneCompilerForInput(paths: readonly string[] = []): void {
  for (const path of paths)
    if ((undefinedOnError(() => statSync(path).size) ?? 0) >= minFileBytes) tuneCompiler()
    else tuneCompilerForDirectory(path)
}

function tuneCompiler(): void {
  if (version > v8OfNode24) return
  for (const pass of costlyPasses) setFlagsFromString(`--no-turbo-${pass}`)
  // Later versions have a cheaper compiler that comes first.
  if (version === v8OfNode20) setFlagsFromString('--interrupt-budget=1500000')
}

/** A smaller record needs too little memory to be worth more garbage collections. */
const minFlows = 100_000

/**
 * Returns the same source, which limits the growth of the heap once it has passed many flows.
 * By default, V8 lets the heap grow to as much as four times its live objects before it collects again.
 */
export function limitingHeapGrowth(source: FlowSource): FlowSource {
  if (version > v8OfNode24) return source
  let count = 0
  return {
    ...source,
    read: (take) =>
      source.read((flows) => {
        if (count < minFlows && count + flows.length >= minFlows) setFlagsFromString('--heap-growing-percent=20')
        count += flows.length
        take(flows)
      }),
  }
}
