/** The policies that a set of files deploys: as a repository renders them, or else as kubectl applies a directory. */

import { isMap, isSeq, LineCounter, type Node } from 'yaml'
import {
  type Finding,
  type ObjectRef,
  printFinding,
  printOrigin,
  printRef,
  type Severity,
  severityRank,
} from '#base/finding'
import { getOrAdd } from '#base/get-or-add'
import { groupBy } from '#base/group-by'
import { recordOf } from '#base/json'
import { memoize } from '#base/memoize'
import { joinWithLimit } from '#base/text'
import { badRequest } from '#diagnosis/context/query-error'
import { buildCluster } from '#objects/manifests/build-cluster'
import { parseManifestText } from '#objects/manifests/parse-text'
import { parseDocument } from '#objects/manifests/text/parse-document'
import type { RawObject, RawRecord } from '#objects/manifests/text/raw-object'
import { splitYaml } from '#objects/manifests/text/split-yaml'
import type { Cluster } from '#objects/model/cluster'
import { reviewFinding } from '#policies/findings/review-findings'
import { findNode, parseNode, parseYamlPath, type YamlPath } from './edit-yaml'
import {
  inNamespace,
  isClusterWide,
  isKustomization,
  isNetworkPolicy,
  mayHavePolicy,
  namespaceOf,
  refOfManifest,
} from './policy-manifest'
import { type Homes, type PlainDirectory, predictRendering, type Rendering } from './rendering'

/** The text of each file, by its path, with `/` as the separator. */
export type PolicyFiles = ReadonlyMap<string, string>

export type ParsedFiles = {
  /** Only the policies. */
  readonly cluster: Cluster
  /** The manifest of each policy, by `printRef`. */
  readonly manifests: ReadonlyMap<string, RawObject>
  /** Why the text of a policy must not be edited, by `printRef`. */
  readonly locks: ReadonlyMap<string, string>
  readonly templated: readonly string[]
  readonly homes: Homes
  readonly rendering: Rendering | undefined
  readonly deployed: Rendering['deployed']
  /** Reasons why the files can differ from the policies that they become. */
  readonly doubts: readonly Finding[]
}

type Listing = Pick<ParsedFiles, 'templated' | 'homes'> & {
  readonly policies: readonly { readonly object: RawObject; readonly lock?: string | undefined }[]
  readonly doubts: readonly string[]
}

/** Throws for a broken file. `root` names the directory in messages. */
export function parsePolicyFiles(
  files: PolicyFiles,
  namespace: string,
  root: string,
  given: Rendering | PlainDirectory = { doubts: [] },
): ParsedFiles {
  const rendering = 'policies' in given ? given : undefined
  const { policies, templated, homes, doubts }: Listing =
    rendering === undefined
      ? listDirectory(files, namespace, root, given)
      : {
          ...rendering,
          templated: [],
          policies: predictRendering(rendering, files, (path) => parsePolicies(files, path, root, given)),
        }
  const [manifests, locks] = [new Map<string, RawObject>(), new Map<string, string>()]
  for (const { object, lock } of policies) {
    const key = printRef(refOfManifest(object))
    const first = manifests.get(key)?.origin
    if (first !== undefined)
      throw badRequest(
        `${root}${printOrigin(object.origin)}: ${key} is also in ${root}${printOrigin(first)}; delete one of them`,
      )
    manifests.set(key, object)
    if (lock !== undefined) locks.set(key, lock)
  }
  const { value: cluster, findings } = buildCluster([...manifests.values()])
  const [gap] = cluster.gaps.values()
  rejectErrors(findings, root, gap === undefined ? 'error' : 'warning')
  if (gap !== undefined) throw badRequest(`${gap.message}; ${gap.hint}`)
  const notes = doubts.map((message) => reviewFinding('review.not-evaluated', { message }))
  return { cluster, manifests, locks, templated, homes, rendering, deployed: given.deployed, doubts: notes }
}

/** Nothing renders an uploaded directory, so its kustomization counts only as a list of files. */
function listDirectory(files: PolicyFiles, namespace: string, root: string, given: PlainDirectory): Listing {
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
  const folders = groupBy(objects, ({ origin }) => origin.file.replace(/[^/]*$/, ''))
  const isNamed = (folder: string): boolean => `/${folder}`.includes(`/${namespace}/`)
  const isOnly = given.isOnly !== false && ![...folders.keys()].some(isNamed)
  // A policy without a namespace goes to the one that its folder names.
  const policies = [...folders].flatMap(([folder, own]) => {
    const [named, second] = new Set(own.flatMap((one) => namespaceOf(one) ?? []))
    const isOurs = isNamed(folder) || (folder === '' && given.isOnly !== false)
    const usual = isOurs
      ? namespace
      : named !== undefined && second === undefined
        ? named
        : isOnly
          ? namespace
          : undefined
    return own.flatMap((one) => {
      const place = forced ?? namespaceOf(one) ?? usual
      if (place === undefined && folder === '' && !isClusterWide(one))
        throw badRequest(
          `${root}${printOrigin(one.origin)}: the policy has no namespace; add metadata.namespace, or use -n`,
        )
      return place === undefined && !isClusterWide(one) ? [] : { object: inNamespace(one, String(place)) }
    })
  })
  const ours = policies.flatMap(({ object }) => (namespaceOf(object) === namespace ? object.origin.file : []))
  const [folder = ''] =
    /^.*\//.exec(ours[0] ?? [...files.keys()].find((path) => path.startsWith(`${namespace}/`)) ?? '') ?? []
  const isApart =
    kustomization === undefined &&
    ours.every((path) => path.startsWith(folder)) &&
    (isNamed(folder) || ours.length < policies.length)
  const names = (some: readonly string[]): string => joinWithLimit(some.map((path) => root + path))
  const doubts = [
    ...given.doubts,
    templated.length > 0 && `the review cannot evaluate the templates ${names(templated)}`,
    unrendered.length > 0 &&
      `${names(unrendered)} must be rendered; review the repository on the command line, with kubectl and helm`,
    unlisted.length > 0 && `the kustomization does not list ${names(unlisted)}, so the review leaves that out`,
  ].filter((message) => message !== false)
  const home = { directory: isApart ? folder : '', kustomization }
  return {
    policies,
    templated: templated.map((path) => root + path),
    homes: { namespace: home, workloads: home },
    doubts,
  }
}

const gitOpsObject = /\bapiVersion\W+(?:kustomize\.toolkit\.fluxcd\.io\/|argoproj\.io\/v1alpha1\W+kind\W+Application)/
const placeholder = /^[^#\n]*(?:\{\{|\$\{)/m

/** Another object of the file can have such characters in a script or a message. */
function isTemplate(text: string, path: string): boolean {
  if (!placeholder.test(text)) return false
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

function parsePolicies(
  files: PolicyFiles,
  path: string,
  root: string,
  { parse = parseManifestText }: PlainDirectory,
): readonly RawObject[] {
  const text = files.get(path) ?? ''
  const { value, findings, refusal } = parse(text, path)
  // The values of a chart can have a policy below some key.
  if (refusal?.reason === 'empty' || (refusal?.reason === 'foreign' && !/^\W*kind\b/m.test(text))) return []
  if (refusal !== undefined) throw badRequest(`${root}${path}: ${refusal.message}`)
  // A parser that skips a line, or a value that a duplicate key hides, would change what the file allows.
  rejectErrors(findings, root, 'warning')
  return value.filter(isNetworkPolicy)
}

export function rejectErrors(findings: readonly Finding[], root: string, least: Severity = 'error'): void {
  const error = findings.find(({ severity }) => severityRank[severity] <= severityRank[least])
  if (error === undefined) return
  const origin = error.origin && { origin: { ...error.origin, file: root + error.origin.file } }
  throw badRequest(printFinding({ ...error, ...origin }).replace(/^\w+: /, ''))
}

/** The YAML document that has a policy. `root` is the policy's path in it, which is not empty in a List. */
export type PolicyPlace = { readonly file: string; readonly document: number; readonly root: YamlPath }

/** Splits before each `---`, so that joining the parts restores the text. */
export function splitDocuments(text: string): readonly string[] {
  return text.split(/^(?=---)/m)
}

type Outline = { readonly node: Node | null; readonly lineAt: (offset: number) => number; readonly lastLine: number }

const outlines = memoize((_files: PolicyFiles) => new Map<string, readonly Outline[]>())

/** Parses each document once, however many items point into it. */
function outlineOf(files: PolicyFiles, file: string): readonly Outline[] {
  let lines = 0
  return getOrAdd(outlines(files), file, () =>
    splitDocuments(files.get(file) ?? '').map((text) => {
      const [first, counter] = [lines, new LineCounter()]
      lines += text.split('\n').length - Number(text.endsWith('\n'))
      return {
        node: parseNode(text, counter),
        lineAt: (offset: number) => first + counter.linePos(offset).line,
        lastLine: lines,
      }
    }),
  )
}

/** Returns undefined for a policy that is not in the files. */
export function findPolicyPlace(
  files: PolicyFiles,
  { manifests }: ParsedFiles,
  policy: ObjectRef,
): PolicyPlace | undefined {
  const { file = '', line = 1 } = manifests.get(printRef(policy))?.origin ?? {}
  const outline = files.has(file) ? outlineOf(files, file) : []
  const document = outline.findIndex(({ lastLine }) => lastLine >= line)
  if (document < 0) return undefined
  const list = findNode(outline[document]?.node ?? null, ['items'])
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
  const { node = null, lineAt } = outlineOf(files, file)[document] ?? {}
  return lineAt?.(findNode(node, [...root, ...parseYamlPath(path)])?.range?.[0] ?? 0) ?? 1
}
