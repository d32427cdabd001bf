/** The policies of a directory that kubectl applies as it is, and the namespace to which each goes. */

import { printOrigin } from '#base/finding'
import { getOrAdd } from '#base/get-or-add'
import { groupBy } from '#base/group-by'
import { recordOf } from '#base/json'
import { memoize } from '#base/memoize'
import { directoryNamesOf, portableNameOf } from '#base/portable-name'
import { joinWithLimit } from '#base/text'
import { badRequest } from '#diagnosis/context/query-error'
import { parseManifestText } from '#objects/manifests/parse-text'
import { parseDocument } from '#objects/manifests/text/parse-document'
import type { RawObject, RawRecord } from '#objects/manifests/text/raw-object'
import { splitYaml } from '#objects/manifests/text/split-yaml'
import { doubtExtension } from './doubt-extension'
import { type PolicyFiles, parsePolicies, splitDocuments } from './parse-policies'
import {
  directoryOf,
  inNamespace,
  isClusterWide,
  isGenerated,
  isKustomization,
  isNetworkPolicy,
  mayHavePolicy,
  namespaceOf,
  selectsAllPods,
} from './policy-manifest'
import type { Home, PlainDirectory, RenderedPolicy } from './rendering'

export type DirectoryListing = {
  readonly policies: readonly Pick<RenderedPolicy, 'object' | 'lock' | 'isShared' | 'release'>[]
  readonly templated: readonly string[]
  readonly home: Home
  readonly doubts: readonly string[]
}

/** The policies of one subdirectory. `byNamespace` has those that name none under undefined. */
type Folder = { readonly path: string; readonly byNamespace: ReadonlyMap<string | undefined, readonly RawObject[]> }

/** What is the same for every namespace. */
type DirectoryContents = Pick<DirectoryListing, 'templated' | 'doubts'> & {
  readonly kustomization: string | undefined
  readonly forced: string | undefined
  readonly folders: readonly Folder[]
}

const knownContents = memoize((_files: PolicyFiles) => new Map<string, DirectoryContents>())

function cachedContents(files: PolicyFiles, root: string, given: PlainDirectory): DirectoryContents {
  return getOrAdd(knownContents(files), `${root} ${given.deployed === undefined}`, () => contentsOf(files, root, given))
}

/** The policies of every namespace, as they are written. There are none of others if a kustomization sets the namespace. */
export function plainPoliciesOf(files: PolicyFiles, root: string, given: PlainDirectory): readonly RawObject[] {
  return allPoliciesIn(cachedContents(files, root, given))
}

const allPoliciesIn = memoize(({ folders, forced }: DirectoryContents): readonly RawObject[] =>
  forced === undefined ? folders.flatMap(({ byNamespace }) => [...byNamespace.values()].flat()) : [],
)

export function listPlainDirectory(
  files: PolicyFiles,
  namespace: string,
  root: string,
  given: PlainDirectory,
  scope: 'all' | 'own',
): DirectoryListing {
  const contents = cachedContents(files, root, given)
  const { kustomization, forced, folders } = contents
  const names = directoryNamesOf(namespace)
  const isNamed = (folder: string): boolean => names.some((name) => `/${folder}`.includes(`/${name}/`))
  const isOnly = given.isOnly !== false && !folders.some(({ path }) => isNamed(path))
  // A policy without a namespace goes to the one that its folder names.
  const usualNamespaceOf = ({ path, byNamespace }: Folder): string | undefined => {
    if (isNamed(path) || (path === '' && given.isOnly !== false)) return namespace
    const [named, second] = [...byNamespace.keys()].filter((one) => one !== undefined)
    if (named !== undefined && second === undefined) return named
    return isOnly ? namespace : undefined
  }
  const policies: RawObject[] = []
  for (const folder of folders)
    for (const [named, objects] of folder.byNamespace) {
      const place = forced ?? named ?? usualNamespaceOf(folder)
      const unplaced = place === undefined && folder.path === '' && objects.find((one) => !isClusterWide(one))
      if (unplaced)
        throw badRequest(
          `${root}${printOrigin(unplaced.origin)}: the policy has no namespace; add metadata.namespace, or use -n`,
        )
      const wide = named === undefined ? objects.filter(isClusterWide) : []
      const isWanted = place === namespace || (place !== undefined && scope === 'all')
      for (const object of isWanted ? objects : wide) policies.push(inNamespace(object, place ?? ''))
    }
  const ownPolicies = policies.filter((object) => namespaceOf(object) === namespace)
  const defaultDenies = ownPolicies.filter(selectsAllPods)
  // Whatever applies a default deny then applies the new policies too.
  const folder =
    folderOfPolicy(defaultDenies.find(isGenerated)) ??
    given.accessFolder ??
    (kustomization === undefined ? namedFolderOf(files, ownPolicies, names) : '') ??
    folderOfPolicy(defaultDenies[0])
  const home = { directory: folder ?? (given.isOnly !== false ? '' : `${portableNameOf(namespace)}/`), kustomization }
  const skipped = (kustomization === undefined ? policies : [])
    .filter((object) => (namespaceOf(object) ?? namespace) === namespace)
    .flatMap(({ origin }) => doubtExtension(root + origin.file) ?? [])
  return {
    policies: policies.map((object) => ({ object })),
    templated: contents.templated,
    home,
    doubts: [...given.doubts, ...contents.doubts, ...new Set(skipped)],
  }
}

const folderOfPolicy = (policy: RawObject | undefined): string | undefined => policy && directoryOf(policy.origin.file)

/** Returns the folder with the name of a namespace, or the directory itself if that has a policy of the namespace. */
function namedFolderOf(
  files: PolicyFiles,
  policies: readonly RawObject[],
  names: readonly string[],
): string | undefined {
  const paths = policies.map(({ origin }) => origin.file)
  if (paths.some((path) => directoryOf(path) === '')) return ''
  for (const path of paths) {
    const parents = path.split('/').slice(0, -1)
    const depth = parents.findIndex((parent) => names.includes(parent))
    if (depth >= 0) return `${parents.slice(0, depth + 1).join('/')}/`
  }
  return names.map((name) => `${name}/`).find((folder) => [...files.keys()].some((path) => path.startsWith(folder)))
}

/**
 * Lists the objects of a plain directory by subdirectory and namespace.
 * Nothing renders a directory in memory, so its kustomization counts only as a list of files.
 */
function contentsOf(files: PolicyFiles, root: string, given: PlainDirectory): DirectoryContents {
  const kustomizations = [...files.keys()].filter(isKustomization)
  const kustomization = kustomizations.find((path) => !path.includes('/'))
  const {
    resources,
    namespace: forced,
    apiVersion: _version,
    kind: _kind,
    ...others
  } = parseKustomization(files, kustomization, root)
  const listed = [resources ?? []].flat().map((one) => String(one).replace(/^\.\//, ''))
  const isList = Object.keys(others).length === 0 && listed.every((path) => files.has(path))
  // With `deployed`, the repository was rendered, and nothing in it deploys these files.
  const isGitOps = (path: string): boolean => !given.deployed && gitOpsObject.test(files.get(path) ?? '')
  const unrendered = [...files.keys()].filter(
    (path) =>
      isGitOps(path) || /(?:^|\/)Chart\.yaml$/.test(path) || (path === kustomization ? !isList : isKustomization(path)),
  )
  const isApplied = (path: string): boolean =>
    kustomization === undefined
      ? !kustomizations.some((one) => path.startsWith(one.replace(/[^/]*$/, '')))
      : listed.includes(path)
  const paths = [...files].flatMap(([path, text]) =>
    (/\.(?:ya?ml|json)$/i.test(path) || listed.includes(path)) && !isKustomization(path) && mayHavePolicy(text)
      ? path
      : [],
  )
  const unlisted = paths.filter((path) => !isApplied(path))
  const templated = paths.filter((path) => isApplied(path) && isTemplate(files.get(path) ?? '', path))
  const objects = paths
    .filter((path) => isApplied(path) && !templated.includes(path))
    .flatMap((path) => parsePolicies(files, path, root, given))
  const names = (some: readonly string[]): string => joinWithLimit(some.map((path) => root + path))
  const doubts = [
    templated.length > 0 && `the review cannot evaluate the templates ${names(templated)}`,
    unrendered.length > 0 &&
      `${names(unrendered)} must be rendered; review the repository on the command line, with kubectl and helm`,
    unlisted.length > 0 && `the kustomization does not list ${names(unlisted)}, so the review leaves that out`,
  ].filter((message) => message !== false)
  const folders = [...groupBy(objects, ({ origin }) => directoryOf(origin.file))]
  return {
    kustomization,
    forced: forced === undefined || forced === null ? undefined : String(forced),
    folders: folders.map(([path, own]) => ({ path, byNamespace: groupBy(own, namespaceOf) })),
    templated: templated.map((path) => root + path),
    doubts,
  }
}

const gitOpsObject = /\bapiVersion\W+(?:kustomize\.toolkit\.fluxcd\.io\/|argoproj\.io\/v1alpha1\W+kind\W+Application)/
const placeholder = /^[^#\n]*(?:\{\{|\$\{)/m

/**
 * True if placeholders keep the file's policies from being read.
 * Another object of the file can have such characters in a script or a message.
 */
function isTemplate(text: string, path: string): boolean {
  if (!/[{$]\{/.test(text) || !placeholder.test(text)) return false
  const { value, refusal, gaps = [] } = parseManifestText(text, path)
  if (refusal !== undefined || gaps.length > 0 || /^\{\{/m.test(text)) return true
  return value.some(isNetworkPolicy) && splitDocuments(text).some((one) => mayHavePolicy(one) && placeholder.test(one))
}

function parseKustomization(files: PolicyFiles, path: string | undefined, root: string): RawRecord {
  const [document] = splitYaml(files.get(path ?? '') ?? '')
  const {
    value,
    problems: [problem],
  } = document === undefined ? { value: {}, problems: [] } : parseDocument(document)
  if (problem !== undefined) throw badRequest(`${root}${path}:${problem.line}: ${problem.reason}`)
  return recordOf(value)
}
