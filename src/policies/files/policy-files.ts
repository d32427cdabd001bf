/** The policies that a set of files deploys: as a repository renders them, or else as kubectl applies a directory. */

import { isMap, isSeq, LineCounter, type Node } from 'yaml'
import { type Finding, type ObjectRef, type Origin, printOrigin, printRef } from '#base/finding'
import { getOrAdd } from '#base/get-or-add'
import { recordOf } from '#base/json'
import { memoize, once } from '#base/memoize'
import { badRequest } from '#diagnosis/context/query-error'
import { buildCluster } from '#objects/manifests/build-cluster'
import type { RawObject } from '#objects/manifests/text/raw-object'
import type { Cluster } from '#objects/model/cluster'
import { reviewFinding } from '#policies/findings/review-findings'
import { findNode, parseNode, parseYamlPath, type YamlPath } from './edit-yaml'
import { type DirectoryListing, listPlainDirectory } from './list-plain-directory'
import { type PolicyFiles, parsePolicies, rejectErrors, splitDocuments } from './parse-policies'
import { keyOfObject, namespaceOf } from './policy-manifest'
import type { PolicyRelease } from './policy-release'
import { type Home, type PlainDirectory, predictRendering, type Rendering } from './rendering'

export type ParsedFiles = {
  /** Only the policies. */
  readonly cluster: Cluster
  /** The manifest of each policy, by `printRef`. */
  readonly manifests: ReadonlyMap<string, RawObject>
  /** Why the text of a policy must not be edited, by `printRef`. */
  readonly locks: ReadonlyMap<string, string>
  /** The locked policies whose files another deployment reads. */
  readonly shared: ReadonlySet<string>
  /** The release of each policy that a chart's template renders, by `printRef`. */
  readonly releases: ReadonlyMap<string, PolicyRelease>
  readonly templated: readonly string[]
  readonly home: Home
  readonly rendering: Rendering | undefined
  readonly sources: Pick<Rendering, 'owners' | 'unread'> & Required<Pick<Rendering, 'unrendered'>>
  readonly deployed: Rendering['deployed']
  /** Reasons why the files can differ from the policies that they become. */
  readonly doubts: readonly Finding[]
}

/** Throws for a broken file. `root` names the directory in messages. With `own`, the policies of other namespaces are left out. */
export function parsePolicyFiles(
  files: PolicyFiles,
  namespace: string,
  root: string,
  given: Rendering | PlainDirectory = { doubts: [] },
  scope: 'all' | 'own' = 'all',
): ParsedFiles {
  const rendering = 'policies' in given ? given : undefined
  const { policies, templated, home, doubts } = listPolicyFiles(files, namespace, root, given, scope)
  const [manifests, locks] = [new Map<string, RawObject>(), new Map<string, string>()]
  const releases = new Map<string, PolicyRelease>()
  const shared = new Set<string>()
  for (const { object, lock, isShared, release } of policies) {
    if (scope === 'own' && (namespaceOf(object) ?? namespace) !== namespace) continue
    const key = keyOfObject(object)
    const first = manifests.get(key)?.origin
    if (first !== undefined)
      throw badRequest(
        `${root}${printOrigin(object.origin)}: ${key} is also in ${root}${printOrigin(first)}; delete one of them, or list its file under exclude in .portolan.yaml`,
      )
    manifests.set(key, object)
    if (lock !== undefined) locks.set(key, lock)
    if (isShared) shared.add(key)
    if (release !== undefined) releases.set(key, release)
  }
  const { value: cluster, findings } = buildCluster([...manifests.values()])
  const [gap] = cluster.gaps.values()
  rejectErrors(findings, root, gap === undefined ? 'error' : 'warning')
  if (gap !== undefined) throw badRequest(`${gap.message}; ${gap.hint}`)
  const own = [...manifests.values()].filter((object) => (namespaceOf(object) ?? namespace) === namespace)
  const notes = [...doubts, ...own.flatMap((object) => doubtNullLists(object, root))].map((message) =>
    reviewFinding('review.not-evaluated', { message }),
  )
  return {
    cluster,
    manifests,
    locks,
    shared,
    releases,
    templated,
    home,
    rendering,
    // An excluded source raises no doubt. Only a review that cannot be READY may rely on what it has not read.
    sources: { ...given, unrendered: notes.length === 0 ? [] : (given.unrendered ?? []) },
    deployed: given.deployed,
    doubts: notes,
  }
}

/** Finds the manifests of the policies, and does not parse their fields. */
export function listPolicyFiles(
  files: PolicyFiles,
  namespace: string,
  root: string,
  given: Rendering | PlainDirectory = { doubts: [] },
  scope: 'all' | 'own' = 'all',
): DirectoryListing {
  if (!('policies' in given)) return listPlainDirectory(files, namespace, root, given, scope)
  const policies = predictRendering(given, files, (path) => parsePolicies(files, path, root, given))
  return { ...given, templated: [], policies }
}

/**
 * Returns a message for each list of rules that is null.
 * A key with only comments below it is null. A custom resource has no nullable list, so a server-side apply can reject it.
 */
function doubtNullLists(object: RawObject, root: string): readonly string[] {
  if (object.apiVersion === 'networking.k8s.io/v1') return []
  const specs = [object.value.spec, object.value.specs].flat().map(recordOf)
  return ['ingress', 'egress', 'ingressDeny', 'egressDeny']
    .filter((key) => specs.some((spec) => spec[key] === null))
    .map(
      (key) =>
        `${keyOfObject(object)} in ${root}${object.origin.file} has a null ${key} list, so the API server can reject it; delete the key, or add a rule`,
    )
}

/** The YAML document that has a policy. `root` is the policy's path in it, which is not empty in a List. */
export type PolicyPlace = { readonly file: string; readonly document: number; readonly root: YamlPath }

type Outline = {
  readonly text: string
  readonly parse: () => Node | null
  readonly lineAt: (offset: number) => number
  readonly lastLine: number
}

const outlines = memoize((_files: PolicyFiles) => new Map<string, readonly Outline[]>())

/** Parses a document on demand and once, however many items point into it. `lineAt` needs it parsed. */
function outlineOf(files: PolicyFiles, file: string): readonly Outline[] {
  let lines = 0
  return getOrAdd(outlines(files), file, () =>
    splitDocuments(files.get(file) ?? '').map((text) => {
      const [first, counter] = [lines, new LineCounter()]
      lines += text.split('\n').length - Number(text.endsWith('\n'))
      return {
        text,
        parse: once(() => parseNode(text, counter)),
        lineAt: (offset: number) => first + counter.linePos(offset).line,
        lastLine: lines,
      }
    }),
  )
}

/** Returns the file and the document of a policy, if the files have it. */
export function findPolicyPlace(
  files: PolicyFiles,
  { manifests }: ParsedFiles,
  policy: ObjectRef,
): PolicyPlace | undefined {
  return findPlaceAt(files, manifests.get(printRef(policy))?.origin, policy)
}

export function findPlaceAt(
  files: PolicyFiles,
  origin: Origin | undefined,
  policy: ObjectRef,
): PolicyPlace | undefined {
  const { file = '', line = 1 } = origin ?? {}
  const outline = files.has(file) ? outlineOf(files, file) : []
  const document = outline.findIndex(({ lastLine }) => lastLine >= line)
  if (document < 0) return undefined
  // A policy with thousands of peers is slow to parse with its positions, and only a List needs those.
  const { text = '', parse } = outline[document] ?? {}
  const list = /items|\\/.test(text) ? findNode(parse?.() ?? null, ['items']) : undefined
  if (!isSeq(list)) return { file, document, root: [] }
  const place = list.items.findIndex(
    (item) =>
      isMap(item) &&
      item.getIn(['metadata', 'name']) === policy.name &&
      (item.get('kind') ?? policy.kind) === policy.kind &&
      (item.getIn(['metadata', 'namespace']) ?? policy.namespace) === policy.namespace,
  )
  return { file, document, root: ['items', place] }
}

/** The line of a field such as `spec.ingress[0]`, or else of its policy. */
export function lineOfField(files: PolicyFiles, { file, document, root }: PolicyPlace, path: string): number {
  const { parse, lineAt } = outlineOf(files, file)[document] ?? {}
  const node = parse?.() ?? null
  return lineAt?.(findNode(node, [...root, ...parseYamlPath(path)])?.range?.[0] ?? 0) ?? 1
}
