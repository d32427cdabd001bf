/** What a repository deploys to a namespace, traced to its files, and what it should deploy after an edit. */

import { isRecord, recordOf } from '#base/json'
import type { parseManifestText } from '#objects/manifests/parse-text'
import type { RawObject } from '#objects/manifests/text/raw-object'
import type { Deployed } from './deployed-objects'
import { contentOf, deletedFile, isKustomization, mayHavePolicy, refOfManifest } from './policy-manifest'
import type { PolicyRelease } from './policy-release'

/** Where a new file goes, and the kustomization that must list it. `directory` is empty or ends with a slash. */
export type Home = {
  readonly directory: string
  readonly kustomization?: string | undefined
  /** The cluster's own directory, if what deploys the folder also takes the files there. */
  readonly clusterDirectory?: string
  /** The prefix and the suffix that Kustomize adds to each name. */
  readonly affixes?: readonly [string, string]
}

/** `object` is as it is deployed, and `source` as it is written. `lock` is the reason why the text must not be edited. */
export type RenderedPolicy = {
  /** Set if a merge does not deploy it. */
  readonly isAppliedByHand?: boolean
  /** Set if a Flux or Argo CD object deploys it, and is neither suspended nor synced by hand. */
  readonly isDeployedByMerge?: boolean
  readonly object: RawObject
  readonly source?: RawObject | undefined
  readonly lock?: string | undefined
  /** Set if the reason is that its file is outside the cluster's directory, or goes to several namespaces. */
  readonly isShared?: boolean | undefined
  /** Set if a chart's template renders it. */
  readonly release?: PolicyRelease | undefined
  /** Set if what deploys it would also delete it. */
  readonly isPrunable?: boolean
  /** The keys of its file and of what renders that. Each is the same in every checkout. */
  readonly sourceKeys?: readonly string[]
}

/** A Flux Kustomization, an Application or a release. `isRead` is set if it was rendered in full. */
export type DeployerState = { readonly isRead: boolean; readonly prunes: boolean }

/** A source that can have workloads or policies, such as a remote chart. */
export type UnreadSource = {
  /** Set for a template that was rendered, but only with the default values of its chart. */
  readonly isReadWithDefaults?: boolean
  readonly name: string
  readonly digest: string
  /** Set if files of the repository fail to render. Its policies would have `key` among their `sourceKeys`. */
  readonly failure?: { readonly key: string; readonly reason: string }
  /** Why a release could not be rendered even with its chart. */
  readonly blocker?: string | undefined
  /** Set if a file of a source that was not rendered can have a policy. */
  readonly hasPolicyFile?: boolean
  /** The mark of its applied objects. */
  readonly mark?: string | undefined
  /** Set for a release of which the cluster has nothing. */
  readonly isNew?: boolean
  /** The names that its policies can have. */
  readonly policyNames?: readonly string[]
}

/** A file or a directory that can give the namespace other policies than the rendered ones. */
export type UnreadPolicies = {
  readonly file: string
  readonly message: string
  readonly hint: string
  /** True if it can only have NetworkPolicies of Kubernetes, whose rules only allow. */
  readonly isNetworkPolicy: boolean
}

export type Rendering = {
  readonly deployed?: Deployed | undefined
  readonly policies: readonly RenderedPolicy[]
  /** The files as they were when they were rendered. */
  readonly files: ReadonlyMap<string, string>
  readonly home: Home
  readonly doubts: readonly string[]
  readonly parse?: typeof parseManifestText
  /** By the mark that they leave on applied objects. */
  readonly owners?: ReadonlyMap<string, DeployerState>
  readonly unread?: readonly UnreadSource[]
  /** The names of the sources in the repository that can have policies for the namespace, and were not rendered. */
  readonly unrendered?: readonly string[]
  /** With `-n`, those of the other namespaces. */
  readonly unrenderedElsewhere?: readonly string[]
  /** What keeps the check from confirming a claim about the namespace. */
  readonly unreadPolicies?: readonly UnreadPolicies[]
  /** Set if the repository's own manifests take the place of a cluster. */
  readonly isOwnCluster?: boolean | undefined
}

/** A directory that needs no rendering. Unless `isOnly`, it is reviewed for every namespace. */
export type PlainDirectory = Pick<
  Rendering,
  | 'doubts'
  | 'parse'
  | 'deployed'
  | 'owners'
  | 'unread'
  | 'unrendered'
  | 'unrenderedElsewhere'
  | 'unreadPolicies'
  | 'isOwnCluster'
> & {
  readonly isOnly?: boolean
  /** The folder of the access file that has the namespace's line, or that gets it. It is empty or ends with a slash. */
  readonly accessFolder?: string | undefined
}

/**
 * Predicts the policies that the edited files will render.
 * The caller that writes the files renders them first, and compares.
 */
export function predictRendering(
  { policies, files: rendered, home }: Rendering,
  files: ReadonlyMap<string, string>,
  parse: (path: string) => readonly RawObject[],
): readonly RenderedPolicy[] {
  const changed = new Map(
    [...files].flatMap(([path, text]) =>
      text !== rendered.get(path) && /\.(?:ya?ml|json)$/i.test(path) && mayHavePolicy(text) && !isKustomization(path)
        ? [[path, parse(path)] as const]
        : [],
    ),
  )
  const idOf = (object: RawObject): string => JSON.stringify(refOfManifest(object))
  const isDeleted = (path: string): boolean => files.get(path) === deletedFile && rendered.get(path) !== deletedFile
  const kept = policies.flatMap((policy) => {
    const { file } = policy.object.origin
    if (files.get(file) === rendered.get(file)) return policy
    if (isDeleted(file)) return []
    const { object, source, lock } = policy
    const edited = source && changed.get(file)?.find((one) => idOf(one) === idOf(source))
    // The file stays for its other objects.
    if (source !== undefined && lock === undefined && edited === undefined) return []
    if (source === undefined || edited === undefined) return policy
    const value = lock === undefined ? withVariables(edited, source, object).value : object.value
    return { ...policy, object: { ...object, value, origin: edited.origin } }
  })
  const [prefix, suffix] = home.affixes ?? ['', '']
  const renamed = (object: RawObject): RawObject => {
    const metadata = { ...recordOf(object.value.metadata), name: prefix + refOfManifest(object).name + suffix }
    return prefix + suffix === '' ? object : { ...object, value: { ...object.value, metadata } }
  }
  return [
    ...kept,
    ...[...changed].flatMap(([path, objects]) =>
      rendered.has(path) ? [] : objects.map((object) => ({ object: renamed(object) })),
    ),
  ]
}

/** Whether only the name, the namespace and the values of variables differ. */
export function isRenderedAsWritten(source: RawObject, object: RawObject): boolean {
  return contentOf(withVariables(source, source, object)) === contentOf(object)
}

/** `object` with the rules of `edited`. Each variable has the value that it got when `source` became `object`. */
function withVariables(edited: RawObject, source: RawObject, object: RawObject): RawObject {
  const values = new Map<unknown, unknown>()
  const learn = (written: unknown, rendered: unknown): void => {
    if (typeof written === 'string' && written.includes('${')) values.set(written, rendered)
    else if (Array.isArray(written) || isRecord(written))
      for (const [key, one] of Object.entries(written)) learn(one, Object(rendered)[key])
  }
  learn(source.value, object.value)
  const { spec, specs } = JSON.parse(JSON.stringify(edited.value, (_, one: unknown) => values.get(one) ?? one))
  return { ...object, value: { ...object.value, ...(spec && { spec }), ...(specs && { specs }) } }
}
