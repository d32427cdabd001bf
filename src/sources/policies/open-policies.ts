/** The policy files of a review: reads them, proves their edits by a render, and writes them. */

import { cpSync, existsSync, lstatSync, readFileSync, statSync } from 'node:fs'
import { basename, isAbsolute, join, relative, resolve } from 'node:path'
import { badArgument, Failure } from '#base/failure'
import { getOrAdd } from '#base/get-or-add'
import { groupBy } from '#base/group-by'
import { joinWithLimit } from '#base/text'
import type { RawObject } from '#objects/manifests/text/raw-object'
import { type NamespaceInput, parseInput } from '#policies/assessment/workspace'
import { decisionsFile } from '#policies/decisions/decisions'
import type { PolicyFiles } from '#policies/files/parse-policies'
import { parsePolicyFiles } from '#policies/files/policy-files'
import { contentOf, namespaceOf } from '#policies/files/policy-manifest'
import { createPolicyParser } from '#policies/files/policy-parser'
import type { PlainDirectory, Rendering } from '#policies/files/rendering'
import { changedFilesOf, type Edited } from '#policies/plans/edit-workspace'
import { readPolicyFiles, rejectChangedFiles, rejectExcessiveFiles, writeFiles } from '../policy-directory'
import type { ReadOptions } from '../read-text'
import { unrelatedNames } from '../render-cache'
import { createBoundary, isWithin, realPathOf } from '../repository/boundary'
import { isAtOrBelow } from '../repository/glob'
import { readSettings } from '../repository/settings'
import { withScratchDirectory } from '../run-render-tool'
import type { Marks } from './applied-marks'
import { findRoot, isUntrusted, parentsOf } from './find-root'
import { groupPieces, type Repository, type Scope } from './group-pieces'
import { renderNamespace } from './render-namespace'
import { isFile, type Piece, tracePolicies } from './trace-policies'

/** The input of one namespace's review. `pathOf` turns a key of `files` into a path, and `pieces` is empty for a plain directory. */
export type NamespaceFiles = NamespaceInput & {
  readonly directory: string | undefined
  readonly rendering: Rendering | PlainDirectory
  readonly pieces: readonly Piece[]
  /** Set if a plain directory has files that the settings exclude. */
  readonly hasExcluded?: boolean
  readonly hasHome?: boolean
  readonly sharer?: string | undefined
  readonly obstacle?: string | undefined
  readonly pathOf: (key: string) => string
}

export type PolicyStore = {
  /** The files as they were read. */
  readonly filesOf: (namespace: string) => NamespaceFiles
  readonly write: (edited: Edited) => Promise<void>
}

/** `only` is the namespace that the user has named. */
export async function openPolicies(
  given: string,
  {
    meantFor,
    marks = new Map(),
    releases = [],
    ...wanted
  }: ReadOptions & { readonly meantFor?: string; readonly marks?: Marks },
  only: string | undefined,
): Promise<PolicyStore> {
  if (given === '-') throw badArgument('DIR cannot be standard input; save the manifests in a directory, and name that')
  if (isFile(given)) throw badArgument(`${given} is a file; specify the directory of the policies`)
  const top = await findRoot(given)
  const parse = createPolicyParser()
  const options: ReadOptions = { ...(isWithin(top, meantFor ?? top) && wanted), releases, parse }
  const root = isAbsolute(given) ? top : relative('.', top) || '.'
  const directory = join(root, relative(top, given))
  const boundary = createBoundary(root)
  const mayRead = (path: string): boolean => !isUntrusted() || boundary.contains(path)
  if (!mayRead(directory)) throw new Failure('usage.bad-argument', boundary.describe(directory))
  const { exclude } = await readSettings(root)
  const isExcluded = (path: string): boolean => isAtOrBelow(exclude, boundary.nameOf(path))
  const isSkipped = (path: string): boolean => isExcluded(path) && !isExcluded(directory)
  await rejectExcessiveFiles(directory, (path) => mayRead(path) && !isSkipped(path))
  const repository = await readRepository({ root, directory, marks }, options)
  // Only a plain directory needs these, and a repository can have files that would fail here.
  const plain = await readPolicyFiles(given, mayRead, isSkipped).catch((error: unknown) =>
    error instanceof Failure ? error : Promise.reject(error),
  )
  const kept = plain instanceof Failure ? [] : [...plain].filter(([key]) => !isSkipped(join(directory, key)))
  const plainFiles: PolicyFiles = new Map(kept.filter(([key]) => key !== decisionsFile))
  const scopeOf = (namespace: string): Scope => ({ namespace, isOnly: namespace === only })
  const decisionFiles = new Map<string, NamespaceInput['decisions']>()
  /** The nearest file that exists, or else the first of the places. */
  const findDecisions = (places: readonly string[], limit: string): NamespaceInput['decisions'] => {
    const above = parentsOf(resolve(places[0] ?? ''))
      .filter((one) => isWithin(limit, one))
      .map((one) => join(root, relative(top, one)))
    const candidates = [...places, ...above, directory].map((one) => join(one, decisionsFile))
    const path = candidates.find(isFile) ?? candidates[0] ?? ''
    if (!mayRead(path)) throw new Failure('usage.bad-argument', boundary.describe(path))
    return getOrAdd(decisionFiles, resolve(path), () => ({
      path,
      text: isFile(path) ? readFileSync(path, 'utf8') : undefined,
    }))
  }
  const readView = (scope: Scope): NamespaceFiles => {
    const found = renderNamespace(repository, scope)
    if ('rendering' in found) {
      const decisions = findDecisions(found.places, root)
      const { files, homes } = found.rendering
      return {
        ...found,
        files,
        decisions,
        rendering: { ...found.rendering, parse },
        directory: undefined,
        hasOthers: scope.isOnly,
        isOutside:
          !found.hasHome || found.obstacle !== undefined || !isWithin(directory, homes.workloads.directory || '.'),
        pathOf: (key) => (key === decisionsFile ? decisions.path : key),
      }
    }
    if (plain instanceof Failure) throw plain
    const input = {
      files: plainFiles,
      directory: given,
      rendering: { ...found, ...scope, parse },
      hasOthers: scope.isOnly,
    }
    const decisions = findDecisions([join(given, parseInput(scope.namespace, input).homes.namespace.directory)], given)
    return {
      ...input,
      decisions,
      pieces: [],
      hasExcluded: kept.length < plain.size,
      obstacle: found.obstacle,
      isOutside: found.obstacle !== undefined,
      pathOf: (key) => (key === decisionsFile ? decisions.path : join(given, key)),
    }
  }
  const views = new Map<string, NamespaceFiles>()
  const filesOf = (namespace: string): NamespaceFiles => getOrAdd(views, namespace, () => readView(scopeOf(namespace)))
  return {
    filesOf,
    async write(edited) {
      const edits = new Map<string, string>()
      const withPolicies = new Set<string>()
      for (const namespace of edited.paths.keys()) {
        const view = filesOf(namespace)
        const changed = changedFilesOf(edited, namespace)
        rejectUndeployable(view, changed, given, namespace)
        for (const [key, text] of changed) {
          const path = view.pathOf(key)
          if (!boundary.contains(path)) throw refusal(`${path} leads outside the repository`, [])
          if ((edits.get(resolve(path)) ?? text) !== text)
            throw refusal(`two namespaces would write ${path} differently; decide them one at a time`, [])
          edits.set(resolve(path), text)
          if (key !== decisionsFile) withPolicies.add(namespace)
        }
      }
      if (edits.size === 0) return
      const expected = [...withPolicies]
        .map((namespace) => ({ ...filesOf(namespace), scope: scopeOf(namespace) }))
        .filter((view) => view.directory === undefined)
        .map((view) => ({ ...view, files: edited.workspace.get(view.scope.namespace)?.files ?? view.files }))
      if (expected.length > 0) await proveEdits(repository, edits, expected, options, withPolicies)
      rejectChangedFiles(textsOf([...views.values()]), [...edits.keys()])
      writeFiles(given, new Map([...edits].map(([path, text]) => [relative(given, path), text])))
    },
  }
}

/** The text that the review has read of each file, by its absolute path. */
function textsOf(views: readonly NamespaceFiles[]): ReadonlyMap<string, string> {
  const texts = new Map<string, string>()
  for (const [files, [{ pathOf }]] of groupBy(views, (view) => view.files))
    for (const [key, text] of files) texts.set(resolve(pathOf(key)), text)
  for (const { decisions } of views)
    if (decisions.text !== undefined) texts.set(resolve(decisions.path), decisions.text)
  return texts
}

function rejectUndeployable(view: NamespaceFiles, changed: PolicyFiles, given: string, namespace: string): void {
  const { files, hasHome, sharer, obstacle } = view
  const policies = [...changed].filter(([key]) => key !== decisionsFile)
  if (obstacle !== undefined && policies.length > 0) throw refusal(obstacle, [])
  const added = policies.flatMap(([key, text]) => (files.has(key) ? [] : text))
  if (hasHome === false && added.length > 0)
    throw refusal(
      `no kustomization or chart of ${given} deploys only to ${namespace} in one cluster${sharer ? ` (shared by ${sharer})` : ''}. A separate directory of policies can be reviewed instead`,
      added,
    )
}

async function readRepository(
  { root, directory, marks }: Pick<Repository, 'root' | 'directory' | 'marks'>,
  options: ReadOptions,
): Promise<Repository> {
  const traced = existsSync(root)
    ? await tracePolicies(root, options)
    : { pieces: [], textOf: () => undefined, isExcluded: () => false }
  return groupPieces(traced, root, directory, marks)
}

/** Renders a copy with the edits. Each namespace must get the policies that its review judged. */
function proveEdits(
  { root, directory, marks }: Repository,
  edits: PolicyFiles,
  expected: readonly (NamespaceFiles & { readonly scope: Scope })[],
  options: ReadOptions,
  edited: ReadonlySet<string | undefined>,
): Promise<void> {
  return withScratchDirectory(async (scratch) => {
    const [real, copy] = [realPathOf(root), join(scratch, basename(resolve(root)))]
    const inCopy = (path: string): string =>
      isWithin(real, realPathOf(path)) ? join(copy, relative(real, realPathOf(path))) : path
    const filter = (path: string): boolean =>
      !unrelatedNames.includes(basename(path)) &&
      (lstatSync(path).isSymbolicLink() || statSync(path).isDirectory() || isFile(path))
    cpSync(real, copy, { recursive: true, verbatimSymlinks: true, filter })
    const outside = [...edits.keys()].find((path) => inCopy(path) === path)
    if (outside !== undefined) throw badArgument(`${outside} leads outside the repository, and is not written`)
    writeFiles(copy, new Map([...edits].map(([path, text]) => [relative(copy, inCopy(path)), text])))
    const after = await readRepository(
      { root: copy, directory: inCopy(directory), marks },
      { ...options, values: options.values?.map(inCopy) },
    )
    for (const { scope, files, rendering } of expected) {
      const found = renderNamespace(after, scope)
      // Another edited namespace is compared with its own review.
      const counts = (one: RawObject): boolean => namespaceOf(one) === scope.namespace || !edited.has(namespaceOf(one))
      const judged = [...parsePolicyFiles(files, scope.namespace, '', rendering).manifests.values()].filter(counts)
      const actual = 'rendering' in found ? found.rendering : { ...found, policies: [] }
      const contents = actual.policies.flatMap(({ object }) => (counts(object) ? contentOf(object) : []))
      const known = new Set(contents)
      const wrong = judged.filter((object) => !known.has(contentOf(object)))
      const doubt = actual.doubts.length > rendering.doubts.length ? actual.doubts.at(-1) : undefined
      if (wrong.length === 0 && contents.length === judged.length && doubt === undefined) continue
      const paths = [...new Set(wrong.map(({ origin }) => origin.file))]
      const reason =
        doubt?.replaceAll(copy, root) ??
        (paths.length > 0 ? `it changes or omits ${joinWithLimit(paths, 3)}` : 'other policies change too')
      const texts = paths.map((path) => `# ${path}\n${files.get(path)}`)
      throw refusal(`the repository would not deploy the edit as it is: ${reason}`, texts)
    }
  })
}

function refusal(reason: string, texts: readonly string[]): Failure {
  const advice = texts.length === 0 ? '' : `. Add these rules by hand:\n${texts.join('---\n').trimEnd()}`
  return badArgument(`no file was changed, because ${reason}${advice}`)
}
