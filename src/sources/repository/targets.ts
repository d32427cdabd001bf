/** Reads what a Flux Kustomization, a HelmRelease or an Argo CD Application deploys. */

import type { Origin } from '#base/finding'
import { isRecord, recordOf } from '#base/json'
import { ownDestinations } from '#objects/manifests/deployer-kinds'
import type { RawObject } from '#objects/manifests/text/raw-object'
import { posix } from '#system/paths'
import type { HelmReleaseOptions } from '../render-directory'
import { unappliedField } from './unapplied-field'

export type GitOpsTarget = {
  /** The object that deploys the target, such as `HelmRelease shop/web`. */
  readonly owner: string
  /** The ApplicationSet from which that object is generated. */
  readonly generator?: string
  /** The directory, relative to the repository. It is undefined for a chart from a registry. */
  readonly path: string | undefined
  /** The path that the object names, if that is relative to an artifact. */
  readonly pathInArtifact?: string
  /** The destination cluster. It is empty for the cluster that runs the controller. */
  readonly cluster: string
  readonly namespace: string | undefined
  /**
   * A Flux Kustomization replaces every namespace and substitutes variables. Other owners only fill in a
   * missing namespace.
   */
  readonly isFluxKustomization: boolean
  /** Whether the controller deletes the objects that the source no longer has. */
  readonly prunes?: boolean
  readonly variables?: unknown
  /** The variables that an unreadable Secret or ConfigMap can set. */
  readonly hiddenVariables?: readonly string[] | 'any'
  /** Labels that the controller adds to the metadata of each object. */
  readonly labels?: unknown
  /** The patterns with which Argo CD selects the files of a directory. */
  readonly files?: { readonly include: string | undefined; readonly exclude: string | undefined }
  /** The definition of the target, to detect a change to one that cannot be rendered. */
  readonly definition?: unknown
  /** The fields of an Application that another one for the same namespace would need. */
  readonly application?: Readonly<Record<'project' | 'destination' | 'automated', unknown>>
  readonly assumptions?: readonly string[]
  readonly isRecursive: boolean
  /** The Helm settings. The paths of value files are relative to the repository. */
  readonly release?: HelmReleaseOptions & {
    readonly ignoresMissingFiles?: boolean
    /** Flux's `valuesFiles` replace the chart's `values.yaml`. */
    readonly replacesDefaults?: boolean
  }
  /** Set for a chart from a registry. `origin` is the object that deploys it. */
  readonly chart?: RemoteChart & { readonly origin: Origin }
  /** The ConfigMaps and Secrets that may have the values which the target lacks, to detect a change to them. */
  readonly unreadValues?: readonly unknown[]
  /** The reason why the target cannot be rendered from the repository alone. */
  readonly blocker?: string
  /** Kustomizations that the controller applies to the objects, in order. */
  readonly overlays?: readonly Overlay[]
}

/** The components are relative to the repository. `fields` are further fields of a kustomization. */
export type Overlay = {
  readonly patches: readonly unknown[]
  readonly components: readonly string[]
  readonly ignoresMissingComponents: boolean
  readonly fields: Readonly<Record<string, unknown>>
}

/** `version` can be a range. */
export type RemoteChart = {
  readonly name: string
  readonly version: string | undefined
  readonly repository: string | undefined
}

/** Returns the objects of a kind that are deployed with an object, the nearest first. */
export type ObjectsOfKind = (kind: string) => readonly unknown[]

export function ownerName({ kind, value }: RawObject): string {
  const namespace = textAt(value, 'metadata', 'namespace')
  return `${kind} ${namespace ? `${namespace}/` : ''}${textAt(value, 'metadata', 'name') ?? ''}`
}

/** Returns the directory of the repository for a path in an OCI artifact or a bucket. */
export type LocatePath = (path: string) => string

export function gitOpsTargetsOf(
  object: RawObject,
  lookUp: ObjectsOfKind = () => [],
  locatePushed: LocatePath = (path) => path,
): readonly GitOpsTarget[] {
  const { kind, apiVersion, value, origin } = object
  const { group, read } = readers.get(kind) ?? {}
  if (read === undefined || apiVersion.split('/')[0] !== group) return []
  const name = textAt(value, 'metadata', 'name') ?? ''
  const namespace = textAt(value, 'metadata', 'namespace')
  const source = {
    owner: ownerName(object),
    name,
    namespace,
    spec: value.spec,
    origin,
    lookUp,
    locatePushed,
  }
  const field = unappliedField(kind, value.spec)
  const blocker = `Portolan does not apply its field spec.${field}`
  const targets = [read(source)].flat()
  if (field !== undefined && targets.length === 0)
    return [{ ...blockedTarget(source.owner, blocker), definition: value.spec }]
  return targets.map((target) => ({ definition: value.spec, ...target, ...(field !== undefined && { blocker }) }))
}

type TargetReader = (source: TargetSource) => GitOpsTarget | readonly GitOpsTarget[]

const readers = new Map<string, { readonly group: string; readonly read: TargetReader }>([
  ['Kustomization', { group: 'kustomize.toolkit.fluxcd.io', read: kustomization }],
  ['HelmRelease', { group: 'helm.toolkit.fluxcd.io', read: helmRelease }],
  ['Application', { group: 'argoproj.io', read: application }],
])

export function blockedTarget(owner: string, blocker: string): GitOpsTarget {
  return {
    owner,
    path: '.',
    cluster: '',
    namespace: undefined,
    isFluxKustomization: false,
    isRecursive: false,
    blocker,
  }
}

type TargetSource = {
  readonly owner: string
  readonly name: string
  readonly namespace: string | undefined
  readonly spec: unknown
  readonly origin: Origin
  readonly lookUp: ObjectsOfKind
  readonly locatePushed: LocatePath
}

/**
 * Returns the Kustomize changes that a Flux or Argo CD object asks for.
 * Images are left out, because they do not change connections.
 */
function overlaysOf(spec: unknown, path: string): readonly Overlay[] {
  // Only inline patches are kept. A `path` is not valid in these objects, and could be a URL.
  const patches = [
    ...listAt(spec, 'patchesStrategicMerge').map((patch) => ({ patch })),
    ...listAt(spec, 'patches'),
    ...listAt(spec, 'patchesJson6902'),
  ].map((one) => ({
    patch: textAt(one, 'patch') ?? JSON.stringify(valueAtPath(one, 'patch')),
    target: valueAtPath(one, 'target'),
  }))
  const components = listAt(spec, 'components').map((one) => normalize(`${path}/${one}`))
  const pairs = valueAtPath(spec, 'commonLabels')
  const includeSelectors = valueAtPath(spec, 'labelWithoutSelector') !== true
  const includeTemplates = valueAtPath(spec, 'labelIncludeTemplates') === true
  const replicas = listAt(spec, 'replicas').map((one) => ({
    name: valueAtPath(one, 'name'),
    count: Number(valueAtPath(one, 'count')),
  }))
  const fields = Object.entries({
    namespace: textAt(spec, 'namespace'),
    namePrefix: textAt(spec, 'namePrefix'),
    nameSuffix: textAt(spec, 'nameSuffix'),
    commonAnnotations: valueAtPath(spec, 'commonAnnotations'),
    labels: isRecord(pairs) ? [{ pairs, includeSelectors, includeTemplates }] : undefined,
    replicas: replicas.length > 0 ? replicas : undefined,
  }).filter(([, value]) => value !== undefined)
  const ignoresMissingComponents = valueAtPath(spec, 'ignoreMissingComponents') === true
  return patches.length + components.length + fields.length === 0
    ? []
    : [{ patches, components, ignoresMissingComponents, fields: Object.fromEntries(fields) }]
}

type LookupScope = Pick<TargetSource, 'namespace' | 'lookUp'>

/** Returns the data of a referenced ConfigMap. A Secret has none, because a repository has it only in encrypted form. */
function referencedData(reference: unknown, scope: LookupScope): unknown {
  return valueAtPath(reference, 'kind') === 'ConfigMap' ? valueAtPath(referenced(reference, scope), 'data') : undefined
}

/**
 * Returns the object that a reference names.
 * It prefers the right namespace, because several namespaces often use one name, such as `values`.
 */
function referenced(reference: unknown, { namespace, lookUp }: LookupScope): unknown {
  const named = lookUp(textAt(reference, 'kind') ?? '').filter(
    (one) => valueAtPath(one, 'metadata', 'name') === valueAtPath(reference, 'name'),
  )
  const wanted = textAt(reference, 'namespace') ?? namespace
  return named.find((one) => (textAt(one, 'metadata', 'namespace') ?? wanted) === wanted) ?? named[0]
}

/** Returns the data of each object with the referenced name, also with the suffix that a generator adds. */
function withGeneratedNames(reference: unknown, lookUp: ObjectsOfKind): readonly unknown[] {
  const name = textAt(reference, 'name')
  return lookUp(textAt(reference, 'kind') ?? '')
    .filter((one) => [/$/, /-\w{10}$/].some((suffix) => textAt(one, 'metadata', 'name')?.replace(suffix, '') === name))
    .map((one) => [valueAtPath(one, 'data'), valueAtPath(one, 'stringData')])
}

/** Maps a path in an artifact to its path in Git, from where an ArtifactGenerator has copied it. */
function pathInGit(artifact: unknown, path: string, lookUp: ObjectsOfKind): string | undefined {
  const copies = lookUp('ArtifactGenerator')
    .flatMap((generator) => listAt(valueAtPath(generator, 'spec'), 'artifacts'))
    .filter((one) => valueAtPath(one, 'name') === artifact)
    .flatMap((one) => listAt(one, 'copy'))
  for (const copy of copies) {
    const from = /^@[^/]+\/([^*]*?)\/?\*\*$/.exec(textAt(copy, 'from') ?? '')?.[1]
    const below = posix.relative(normalize((textAt(copy, 'to') ?? '').replace(/^@artifact/, '')), path)
    if (from !== undefined && !below.startsWith('..')) return normalize(`${from}/${below}`)
  }
  return undefined
}

function kustomization({ owner, namespace, spec, lookUp, locatePushed }: TargetSource): GitOpsTarget {
  const written = normalize(textAt(spec, 'path') ?? '.')
  const { kind, name } = recordOf(valueAtPath(spec, 'sourceRef'))
  const located = kind === 'OCIRepository' || kind === 'Bucket' ? locatePushed(written) : written
  const inGit = kind === 'ExternalArtifact' ? pathInGit(name, written, lookUp) : located
  const path = inGit ?? written
  const references = listAt(valueAtPath(spec, 'postBuild'), 'substituteFrom')
  const scope = { namespace, lookUp }
  const variables = [
    ...references.map((one) => referencedData(one, scope)),
    valueAtPath(spec, 'postBuild', 'substitute'),
  ]
  const known = Object.fromEntries(variables.filter(isRecord).flatMap(Object.entries))
  // Without any variable, Flux does not substitute at all, and so applies no default either.
  const substitutesNothing = references.length + Object.keys(known).length === 0
  // SOPS leaves the keys of a Secret readable.
  const unread = references
    .filter((one) => referencedData(one, scope) === undefined)
    .map((one) => referenced(one, scope))
  const keysOf = (secret: unknown): readonly string[] =>
    ['data', 'stringData'].flatMap((key) => Object.keys(valueAtPath(secret, key) ?? {}))
  return {
    owner,
    path,
    ...(path !== written && { pathInArtifact: written }),
    overlays: overlaysOf(spec, path),
    labels: valueAtPath(spec, 'commonMetadata', 'labels'),
    hiddenVariables: substitutesNothing || unread.includes(undefined) ? 'any' : unread.flatMap(keysOf),
    ...(inGit === undefined && {
      blocker: 'its source is an ExternalArtifact, which a controller builds',
    }),
    cluster: textAt(spec, 'kubeConfig', 'secretRef', 'name') ?? '',
    namespace: textAt(spec, 'targetNamespace'),
    isFluxKustomization: true,
    prunes: valueAtPath(spec, 'prune') === true,
    variables: known,
    isRecursive: true,
  }
}

function remoteChart(spec: unknown, scope: LookupScope): RemoteChart | undefined {
  const chart = valueAtPath(spec, 'chart', 'spec')
  const source = valueAtPath(
    referenced(valueAtPath(spec, 'chartRef') ?? valueAtPath(chart, 'sourceRef'), scope),
    'spec',
  )
  const [url, name] = [textAt(source, 'url'), textAt(chart, 'chart')]
  if (name !== undefined) return { name, version: textAt(chart, 'version'), repository: url }
  const version = textAt(source, 'ref', 'semver') ?? textAt(source, 'ref', 'tag')?.replace(/@sha256:.*/, '')
  // A digest alone names no version.
  if (version === undefined && textAt(source, 'ref', 'digest') !== undefined) return undefined
  return url === undefined ? undefined : { name: posix.basename(url), version, repository: posix.dirname(url) }
}

function helmRelease({ owner, name, namespace, spec, origin, lookUp }: TargetSource): GitOpsTarget {
  const references = listAt(spec, 'valuesFrom').map((one) => ({
    title: `${valueAtPath(one, 'kind')} ${valueAtPath(one, 'name')}`,
    candidates: () => withGeneratedNames(one, lookUp),
    text: textAt(referencedData(one, { namespace, lookUp }), textAt(one, 'valuesKey') ?? 'values.yaml'),
    targetPath: textAt(one, 'targetPath'),
    isOptional: valueAtPath(one, 'optional') === true,
  }))
  const unread = references.filter(({ text, isOptional }) => text === undefined && !isOptional)
  const missing = unread.find(({ targetPath }) => targetPath === undefined)
  const chart = valueAtPath(spec, 'chart', 'spec')
  const targetNamespace = textAt(spec, 'targetNamespace')
  const isLocal = valueAtPath(chart, 'sourceRef', 'kind') === 'GitRepository'
  const valueFiles = [textAt(chart, 'valuesFile') ?? [], listAt(chart, 'valuesFiles')]
    .flat()
    .map((file) => normalize(String(file)))
  const remote = isLocal ? undefined : remoteChart(spec, { namespace, lookUp })
  return {
    owner,
    path: isLocal ? normalize(textAt(chart, 'chart') ?? '.') : undefined,
    ...(remote && { chart: { ...remote, origin } }),
    cluster: textAt(spec, 'kubeConfig', 'secretRef', 'name') ?? '',
    namespace: targetNamespace ?? namespace,
    isFluxKustomization: false,
    isRecursive: false,
    overlays: listAt(spec, 'postRenderers').flatMap((one) => overlaysOf(valueAtPath(one, 'kustomize'), '.')),
    labels: valueAtPath(spec, 'commonMetadata', 'labels'),
    assumptions: unread.map(
      ({ title, targetPath }) => `the value ${targetPath} of ${owner}, from ${title}, does not affect the network`,
    ),
    release: {
      ignoresMissingFiles: valueAtPath(chart, 'ignoreMissingValuesFiles') === true,
      replacesDefaults: valueFiles.length > 0,
      name: textAt(spec, 'releaseName') ?? (targetNamespace === undefined ? name : `${targetNamespace}-${name}`),
      valueFiles,
      values: JSON.stringify(valueAtPath(spec, 'values') ?? {}),
      baseValues: references.flatMap(({ text, targetPath }) => (targetPath === undefined ? (text ?? []) : [])),
      // An object with the placeholder in a field that Portolan evaluates is not checked, as for any variable.
      parameters: references.flatMap(({ text, targetPath, isOptional }) =>
        targetPath === undefined || (text === undefined && isOptional)
          ? []
          : { name: targetPath, value: text ?? `\${UNREAD_VALUE}`, isString: false },
      ),
    },
    ...(missing && { unreadValues: unread.flatMap(({ candidates }) => candidates()) }),
    ...(!isLocal && packagedValues(valueFiles)),
    ...(missing && { blocker: `its values come from ${missing.title}, which cannot be read from the repository` }),
  }
}

/** Returns a blocker for value files inside a remote chart. A local file with the same path must not be used. */
function packagedValues([file]: readonly string[]): Pick<GitOpsTarget, 'blocker'> {
  return file === undefined
    ? {}
    : { blocker: `its value file ${file} is inside its chart, which is not in the repository` }
}

function application({ owner, name, spec, origin }: TargetSource): readonly GitOpsTarget[] {
  const cluster = textAt(spec, 'destination', 'server') ?? textAt(spec, 'destination', 'name') ?? ''
  const automated = valueAtPath(spec, 'syncPolicy', 'automated')
  const several = listAt(spec, 'sources')
  // With `sources`, Argo CD ignores `source`.
  return (several.length > 0 ? several : [valueAtPath(spec, 'source')]).flatMap((source) => {
    const path = textAt(source, 'path')
    const chart = textAt(source, 'chart')
    if (path === undefined && chart === undefined) return []
    // Argo CD writes an OCI registry without a scheme.
    const repository = textAt(source, 'repoURL')?.replace(/^(?!\w+:\/\/)/, 'oci://')
    const helm = valueAtPath(source, 'helm')
    const values = valueAtPath(helm, 'valuesObject')
    const valueFiles = listAt(helm, 'valueFiles').map(String)
    // `$NAME/` is the root of another source, which is assumed to be this repository.
    const locate = (file: string): string =>
      normalize(/^[$/]/.test(file) ? file.replace(/^\$[^/]*/, '') : `${path}/${file}`)
    return {
      owner,
      path: path === undefined ? undefined : normalize(path),
      ...(chart !== undefined && {
        chart: { name: chart, version: textAt(source, 'targetRevision'), repository, origin },
      }),
      ...(path === undefined && packagedValues(valueFiles.filter((file) => !file.startsWith('$')))),
      cluster: ownDestinations.includes(cluster) ? '' : cluster,
      namespace: textAt(helm, 'namespace') ?? textAt(spec, 'destination', 'namespace'),
      overlays: overlaysOf(valueAtPath(source, 'kustomize'), path ?? '.'),
      files: { include: textAt(source, 'directory', 'include'), exclude: textAt(source, 'directory', 'exclude') },
      definition: source,
      application: {
        project: textAt(spec, 'project'),
        destination: valueAtPath(spec, 'destination'),
        automated,
      },
      prunes: valueAtPath(automated, 'prune') === true && valueAtPath(automated, 'enabled') !== false,
      isFluxKustomization: false,
      isRecursive: valueAtPath(source, 'directory', 'recurse') === true,
      release: {
        name: textAt(helm, 'releaseName') ?? name,
        valueFiles: valueFiles.map(locate),
        ignoresMissingFiles: valueAtPath(helm, 'ignoreMissingValueFiles') === true,
        apiVersions: listAt(helm, 'apiVersions').map(String),
        kubeVersion: textAt(helm, 'kubeVersion'),
        values: values === undefined ? (textAt(helm, 'values') ?? '') : JSON.stringify(values),
        parameters: listAt(helm, 'parameters').map((one) => ({
          name: String(valueAtPath(one, 'name')),
          value: String(valueAtPath(one, 'value') ?? ''),
          isString: valueAtPath(one, 'forceString') === true,
        })),
      },
    }
  })
}

export function normalize(path: string): string {
  return posix.join('.', path, '.').replace(/\/$/, '')
}

export function valueAtPath(value: unknown, ...keys: readonly string[]): unknown {
  return keys.reduce((parent, key) => (isRecord(parent) && Object.hasOwn(parent, key) ? parent[key] : undefined), value)
}

export function textAt(value: unknown, ...keys: readonly string[]): string | undefined {
  const text = valueAtPath(value, ...keys)
  return typeof text === 'string' && text !== '' ? text : undefined
}

export function listAt(value: unknown, key: string): readonly unknown[] {
  const list = valueAtPath(value, key)
  return Array.isArray(list) ? list : []
}
