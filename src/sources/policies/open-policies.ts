/** The policy files of a review: reads them, keeps the edits of each namespace, proves them by a render, and writes them. */

import { cpSync, existsSync, lstatSync, readFileSync, statSync } from 'node:fs'
import { basename, isAbsolute, join, relative, resolve, sep } from 'node:path'
import { badArgument, Failure } from '#base/failure'
import { printRef } from '#base/finding'
import { joinWithLimit } from '#base/text'
import type { RawObject } from '#objects/manifests/text/raw-object'
import { decisionsFile } from '#policies/decisions/decisions'
import { type PolicyFiles, parsePolicyFiles } from '#policies/files/policy-files'
import { contentOf, namespaceOf, refOfManifest } from '#policies/files/policy-manifest'
import { createPolicyParser } from '#policies/files/policy-parser'
import type { PlainDirectory, Rendering } from '#policies/files/rendering'
import { readPolicyFiles, rejectChangedFiles, writeFiles } from '../policy-directory'
import type { ReadOptions } from '../read-text'
import { unrelatedNames } from '../render-cache'
import { createBoundary, isWithin, realPathOf } from '../repository/boundary'
import { withScratchDirectory } from '../run-render-tool'
import type { Marks } from './applied-marks'
import { findRoot, isUntrusted, parentsOf } from './find-root'
import { groupPieces, type Repository, type Scope } from './group-pieces'
import { renderNamespace } from './render-namespace'
import { isFile, type Piece, tracePolicies } from './trace-policies'

/** The input of one namespace's review. `pathOf` turns a key of `files` into a path, and `pieces` is empty for a plain directory. */
export type NamespaceFiles = {
  readonly files: PolicyFiles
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
  /** Includes the edits so far. */
  readonly filesOf: (namespace: string) => NamespaceFiles
  readonly edit: (namespace: string, changed: PolicyFiles) => void
  readonly write: () => Promise<void>
}

/** With `isOnly`, the user has named one namespace. */
export async function openPolicies(
  given: string,
  {
    meantFor,
    marks = new Map(),
    releases = [],
    ...wanted
  }: ReadOptions & { readonly meantFor?: string; readonly marks?: Marks },
  isOnly: boolean,
): Promise<PolicyStore> {
  if (isFile(given)) throw badArgument(`${given} is a file; specify the directory of the policies`)
  const top = await findRoot(given)
  const parse = createPolicyParser()
  const options: ReadOptions = { ...(isWithin(top, meantFor ?? top) && wanted), releases, parse }
  const root = isAbsolute(given) ? top : relative('.', top) || '.'
  const directory = join(root, relative(top, given))
  const boundary = createBoundary(root)
  const mayRead = (path: string): boolean => !isUntrusted() || boundary.contains(path)
  if (!mayRead(directory)) throw new Failure('usage.bad-argument', boundary.describe(directory))
  const repository = await readRepository({ root, directory, marks }, options)
  // Only a plain directory needs these, and a repository can have files that would fail here.
  const plain = await readPolicyFiles(given, mayRead).catch((error: unknown) =>
    error instanceof Failure ? error : Promise.reject(error),
  )
  const { isExcluded } = repository
  const isKept = ([key]: readonly [string, string]): boolean =>
    isExcluded(directory) || !isExcluded(join(directory, key))
  const [read, edits] = [new Map<string, string>(), new Map<string, string>()]
  const [views, edited] = [new Map<string, NamespaceFiles>(), new Set<string>()]
  /** The policies of each edited namespace as they are deployed, and the path of each. */
  const placed = new Map<string, readonly (readonly [string, RawObject])[]>()
  const editors = new Map<string, string>()
  const readView = (scope: Scope): NamespaceFiles => {
    const found = renderNamespace(repository, scope)
    const isPlain = !('rendering' in found)
    if (isPlain && plain instanceof Failure) throw plain
    const files = new Map(isPlain ? (plain instanceof Failure ? [] : [...plain].filter(isKept)) : found.rendering.files)
    const places = isPlain
      ? [
          join(
            given,
            parsePolicyFiles(files, scope.namespace, join(given, sep), { ...found, ...scope, parse }).homes.namespace
              .directory,
          ),
        ]
      : found.places
    const above = parentsOf(resolve(places[0] ?? ''))
      .filter((one) => isWithin(isPlain ? given : root, one))
      .map((one) => join(root, relative(top, one)))
    const candidates = [...places, ...above, directory].map((one) => join(one, decisionsFile))
    const decisions = candidates.find((path) => edits.has(resolve(path)) || isFile(path)) ?? candidates[0] ?? ''
    if (!mayRead(decisions)) throw new Failure('usage.bad-argument', boundary.describe(decisions))
    files.delete(decisionsFile)
    if (isFile(decisions)) files.set(decisionsFile, read.get(resolve(decisions)) ?? readFileSync(decisions, 'utf8'))
    const pathOf = (key: string): string => (key === decisionsFile ? decisions : isPlain ? join(given, key) : key)
    for (const [key, text] of files) read.set(resolve(pathOf(key)), text)
    return isPlain
      ? {
          files,
          directory: given,
          rendering: { ...found, ...scope, parse },
          pieces: [],
          hasExcluded: !(plain instanceof Failure) && ![...plain].every(isKept),
          obstacle: found.obstacle,
          pathOf,
        }
      : { ...found, rendering: { ...found.rendering, parse }, files, directory: undefined, pathOf }
  }
  const filesOf = (namespace: string): NamespaceFiles => {
    const view = views.get(namespace) ?? readView({ namespace, isOnly })
    views.set(namespace, view)
    const files = new Map(view.files)
    const keyOf = (path: string): string =>
      view.directory === undefined ? join(root, relative(top, path)) : relative(given, path).replaceAll(sep, '/')
    const isApart = (other = namespace): boolean => other !== namespace && (edited.has(other) || !view.directory)
    for (const [path, text] of edits) {
      if (path === resolve(view.pathOf(decisionsFile))) files.set(decisionsFile, text)
      else if (basename(path) !== decisionsFile && (files.has(keyOf(path)) || !isApart(editors.get(path))))
        files.set(keyOf(path), text)
    }
    // Only its own rendering shows what a file of another namespace becomes, so this view gets the result.
    const known = new Set(
      'policies' in view.rendering ? view.rendering.policies.map(({ object }) => nameOf(object)) : [],
    )
    for (const [path, object] of [...placed].flatMap(([other, policies]) => (isApart(other) ? policies : [])))
      if (!view.files.has(keyOf(path)) && !known.has(nameOf(object)))
        files.set(keyOf(path), `${files.get(keyOf(path)) ?? ''}---\n${JSON.stringify(object.value)}\n`)
    return { ...view, files }
  }
  return {
    filesOf,
    edit(namespace, changed) {
      const { pathOf, directory: isPlain, files, hasHome, sharer, rendering, obstacle } = filesOf(namespace)
      if (obstacle !== undefined && [...changed.keys()].some((key) => key !== decisionsFile))
        throw refusal(obstacle, [])
      const added = [...changed].flatMap(([key, text]) => (files.has(key) || key === decisionsFile ? [] : text))
      if (hasHome === false && added.length > 0)
        throw refusal(
          `no kustomization or chart of ${given} deploys only to ${namespace} in one cluster${sharer ? ` (shared by ${sharer})` : ''}. A separate directory of policies can be reviewed instead`,
          added,
        )
      for (const [key, text] of changed) {
        if (!mayRead(pathOf(key))) throw new Failure('usage.bad-argument', boundary.describe(pathOf(key)))
        edits.set(resolve(pathOf(key)), text)
        editors.set(resolve(pathOf(key)), namespace)
        if (key !== decisionsFile && !isPlain) edited.add(namespace)
      }
      if ([...changed.keys()].every((key) => key === decisionsFile)) return
      const { manifests } = parsePolicyFiles(filesOf(namespace).files, namespace, '', rendering)
      const own = [...manifests.values()].filter((one) => namespaceOf(one) === namespace)
      placed.set(
        namespace,
        own.map((one) => [resolve(pathOf(one.origin.file)), one]),
      )
    },
    async write() {
      if (edits.size === 0) return
      const expected = [...edited].map((namespace) => ({ scope: { namespace, isOnly }, ...filesOf(namespace) }))
      if (expected.length > 0) await proveEdits(repository, edits, expected, options, new Set(placed.keys()))
      rejectChangedFiles(read, [...edits.keys()])
      writeFiles(given, new Map([...edits].map(([path, text]) => [relative(given, path), text])))
    },
  }
}

const nameOf = (object: RawObject): string => printRef(refOfManifest(object))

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
