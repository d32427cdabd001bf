/** Finds and merges kubeconfig files as kubectl does, and selects the context. */

import { existsSync, readFileSync } from 'node:fs'
import { CORE_SCHEMA, loadAll, mergeTag } from 'js-yaml'
import { didYouMean } from '#base/closest-name'
import { badArgument, errorCodeOf, Failure } from '#base/failure'
import { isRecord } from '#base/json'
import { escapeControlCharacters, joinWithLimit } from '#base/text'
import type { RawRecord } from '#objects/manifests/text/raw-object'
import { delimiter, dirname, join } from '#system/paths'
import { readText } from '../read-text'

export type ClusterOptions = {
  readonly kubeconfig?: string
  readonly context?: string
  readonly as?: string
  readonly asGroup?: readonly string[]
}

export type EnvironmentVariables = Readonly<Record<string, string | undefined>>

/** A kubeconfig entry, with the directory that its relative paths are resolved against. */
export type ConfigEntry = { readonly name: string; readonly fields: RawRecord; readonly directory: string }

export type ChosenCluster = {
  /** The context's name in findings and messages. */
  readonly context: string
  /** The context's namespace, or `default`. */
  readonly namespace: string
  readonly cluster: ConfigEntry
  readonly user: ConfigEntry
  /** The kubeconfig files, formatted for messages. */
  readonly place: string
}

type Merged = {
  readonly place: string
  readonly currentContext: string
  readonly sections: Readonly<Record<Section, ReadonlyMap<string, ConfigEntry>>>
}

type Section = 'clusters' | 'users' | 'contexts'
const sections = { clusters: 'cluster', users: 'user', contexts: 'context' } as const

const serviceAccount = '/var/run/secrets/kubernetes.io/serviceaccount'

/**
 * Follows client-go's tools/clientcmd/loader.go: `--kubeconfig`, then the existing files in KUBECONFIG (the first to set a
 * value wins), then ~/.kube/config, then the pod's service account. Returns undefined if none exists.
 */
export async function chooseCluster(
  options: ClusterOptions,
  environment: EnvironmentVariables,
  accountDirectory = serviceAccount,
): Promise<ChosenCluster | undefined> {
  refuseEmpty(options)
  const files = filesOf(options, environment)
  const merged = mergeFiles(await Promise.all(files.map(readConfig)), joinWithLimit(files))
  const isEmpty = Object.values(merged.sections).every((entries) => entries.size === 0)
  if (!isEmpty) return impersonating(chooseContext(merged, options.context), options)
  if (options.kubeconfig !== undefined) {
    throw new Failure(
      'cluster.bad-config',
      `${merged.place} has no clusters or contexts; create a kubeconfig with kubectl config view --raw`,
    )
  }
  if (options.context !== undefined) {
    throw new Failure(
      'usage.not-found',
      `no context is named "${options.context}": there is no kubeconfig in KUBECONFIG or ~/.kube/config; specify one with --kubeconfig`,
    )
  }
  const own = ownCluster(environment, accountDirectory)
  return own && impersonating(own, options)
}

/** The flags override the same settings of the kubeconfig's user, as in kubectl. */
function impersonating(chosen: ChosenCluster, { as, asGroup }: ClusterOptions): ChosenCluster {
  const fields: RawRecord = { ...chosen.user.fields, ...(as && { as }), ...(asGroup && { 'as-groups': asGroup }) }
  if (asGroup !== undefined && !fields.as) throw badArgument('--as-group needs a user; add --as')
  return { ...chosen, user: { ...chosen.user, fields } }
}

export async function listContexts(
  kubeconfig: string | undefined,
  environment: EnvironmentVariables,
): Promise<readonly string[]> {
  const files = filesOf(kubeconfig === undefined ? {} : { kubeconfig }, environment)
  return [...mergeFiles(await Promise.all(files.map(readConfig)), joinWithLimit(files)).sections.contexts.keys()]
}

/** Rejects an empty flag. It usually comes from an unset shell variable, and falling back would read the wrong cluster. */
function refuseEmpty({ kubeconfig, context }: ClusterOptions): void {
  if (kubeconfig !== '' && context !== '') return
  const flag = kubeconfig === '' ? '--kubeconfig' : '--context'
  throw badArgument(`${flag} is empty; specify a value, or omit ${flag}`)
}

function filesOf(
  { kubeconfig }: ClusterOptions,
  { KUBECONFIG = '', HOME, HOMEDRIVE, HOMEPATH, USERPROFILE }: EnvironmentVariables,
): readonly string[] {
  if (kubeconfig !== undefined) return [kubeconfig]
  const listed = KUBECONFIG.split(delimiter).filter((path) => path !== '')
  if (listed.length > 0) return listed.filter((path) => existsSync(path))
  // On Windows, client-go takes the first of these directories that has the file.
  const homes = [HOME, HOMEDRIVE && HOMEPATH && `${HOMEDRIVE}${HOMEPATH}`, USERPROFILE]
  return homes
    .flatMap((home) => (home ? join(home, '.kube', 'config') : []))
    .filter((path) => existsSync(path))
    .slice(0, 1)
}

type ConfigFile = { readonly path: string; readonly fields: RawRecord }

async function readConfig(path: string): Promise<ConfigFile> {
  const text = await readText(path)
  const fields = parseConfig(text, path)
  if (fields === undefined || fields === null) return { path, fields: {} }
  if (!isRecord(fields)) {
    throw badConfig(path, `it contains ${describeKind(fields)} instead of a map`)
  }
  // Oracle Kubernetes Engine writes an empty kind, which kubectl reads too.
  if (fields.kind && fields.kind !== 'Config') {
    throw badConfig(path, `it is a ${escapeControlCharacters(String(fields.kind))}, not a kubeconfig (kind: Config)`)
  }
  return { path, fields }
}

const kubectlSchema = CORE_SCHEMA.withTags(mergeTag)

/** Parses like kubectl (sigs.k8s.io/yaml): only the first document is used, and the last duplicate key wins. */
export function parseAsKubectl(text: string): unknown {
  return loadAll(text, null, { json: true, schema: kubectlSchema })[0]
}

/** Replaces the parser's error, which quotes lines that may contain a token. */
function parseConfig(text: string, path: string): unknown {
  try {
    return parseAsKubectl(text)
  } catch (error) {
    const line = lineOf(error)
    throw badConfig(path, `it is not valid YAML${line === undefined ? '' : `: line ${line} cannot be read`}`)
  }
}

function lineOf(error: unknown): number | undefined {
  const mark = isRecord(error) ? error.mark : undefined
  return isRecord(mark) && typeof mark.line === 'number' ? mark.line + 1 : undefined
}

function describeKind(value: unknown): string {
  if (isRecord(value)) return 'a map'
  return Array.isArray(value) ? 'a list' : `a ${typeof value}`
}

function badConfig(path: string, fact: string): Failure {
  return new Failure('cluster.bad-config', `${path} is not a kubeconfig: ${fact}; compare kubectl config view --raw`)
}

function mergeFiles(files: readonly ConfigFile[], place: string): Merged {
  const draft = { clusters: new Map(), users: new Map(), contexts: new Map() } as Record<
    Section,
    Map<string, ConfigEntry>
  >
  for (const file of files) {
    for (const section of Object.keys(sections) as Section[]) {
      for (const entry of entriesOf(file, section)) {
        if (!draft[section].has(entry.name)) draft[section].set(entry.name, entry)
      }
    }
  }
  const current = files
    .map(({ fields }) => fields['current-context'])
    .find((one) => typeof one === 'string' && one !== '')
  return { place, currentContext: String(current ?? ''), sections: draft }
}

function entriesOf({ path, fields }: ConfigFile, section: Section): readonly ConfigEntry[] {
  const list = fields[section]
  if (list === undefined || list === null) return []
  if (!Array.isArray(list)) throw badConfig(path, `${section} is ${describeKind(list)} instead of a list`)
  const names = new Set<string>()
  return list.map((entry: unknown, index): ConfigEntry => {
    const place = `${section}[${index}]`
    const fields = isRecord(entry) ? entry : {}
    const name = fields.name ?? ''
    if (name === '') throw badConfig(path, `${place} has no name`)
    if (typeof name !== 'string') throw badConfig(path, `the name of ${place} is ${describeKind(name)} without quotes`)
    // client-go also rejects duplicate names (tools/clientcmd/api/v1/conversion.go).
    if (names.has(name)) throw badConfig(path, `${section} has two entries named "${escapeControlCharacters(name)}"`)
    names.add(name)
    const own = fields[sections[section]] ?? {}
    if (!isRecord(own)) throw badConfig(path, `${place}.${sections[section]} is not a map`)
    return { name, fields: own, directory: dirname(path) }
  })
}

function chooseContext(merged: Merged, request: string | undefined): ChosenCluster {
  const { clusters, users, contexts } = merged.sections
  const name = request ?? merged.currentContext
  const known =
    contexts.size === 0
      ? 'it has none'
      : `there are ${joinWithLimit([...contexts.keys()].map(escapeControlCharacters).sort())}`
  if (name === '') {
    throw badArgument(`${merged.place} has no current context: ${known}; select one with --context`)
  }
  const context = contexts.get(name)
  if (context === undefined) {
    const wanted = request === undefined ? `the current context of ${merged.place} is` : 'no context is named'
    const rest =
      request === undefined
        ? `"${escapeControlCharacters(name)}", which it does not have`
        : `"${name}" in ${merged.place}`
    throw new Failure(
      'usage.not-found',
      `${wanted} ${rest}${didYouMean(name, [...contexts.keys()].map(escapeControlCharacters)) ?? `: ${known}; select one with --context`}`,
    )
  }
  const cluster = part(merged, context, { key: 'cluster', among: clusters })
  // A context without a user connects anonymously, as in kubectl.
  const user = textAt(context.fields, 'user') === '' ? undefined : part(merged, context, { key: 'user', among: users })
  return {
    context: escapeControlCharacters(name),
    namespace: textAt(context.fields, 'namespace') || 'default',
    cluster,
    user: user ?? { name: '', fields: {}, directory: '.' },
    place: merged.place,
  }
}

type Part = { readonly key: 'cluster' | 'user'; readonly among: ReadonlyMap<string, ConfigEntry> }

function part({ place }: Merged, context: ConfigEntry, { key, among }: Part): ConfigEntry {
  const name = textAt(context.fields, key)
  const found = among.get(name)
  if (found !== undefined) return found
  const fact =
    name === '' ? `names no ${key}` : `names ${key} "${escapeControlCharacters(name)}", which ${place} does not have`
  throw new Failure(
    'cluster.bad-config',
    `context "${escapeControlCharacters(context.name)}" ${fact}; fix it with kubectl config set-context, or choose another with --context`,
  )
}

/** Reads a string field, or an empty string if it is absent. */
export function textAt(fields: RawRecord, key: string): string {
  const value = fields[key]
  if (value === undefined || value === null) return ''
  if (typeof value === 'string') return value
  // Do not print the value, which may be a secret.
  const fact = `${key} of the kubeconfig is ${describeKind(value)}, but must be a string`
  throw new Failure('cluster.bad-config', `${fact}; put it in quotes`)
}

/** Reads a boolean field, which defaults to false. */
export function flagAt(fields: RawRecord, key: string): boolean {
  const value = fields[key] ?? false
  if (typeof value === 'boolean') return value
  const fact = `${key} of the kubeconfig is ${describeKind(value)}, but must be true or false`
  throw new Failure('cluster.bad-config', `${fact}; write it without quotes`)
}

/** The context name of a process that uses its pod's service account. */
export const ownContext = 'in-cluster'

/** Mirrors client-go's InClusterConfig (rest/config.go), with the namespace rules of tools/clientcmd/client_config.go. */
function ownCluster(environment: EnvironmentVariables, directory: string): ChosenCluster | undefined {
  const { KUBERNETES_SERVICE_HOST: host = '', KUBERNETES_SERVICE_PORT: port = '' } = environment
  const tokenFile = join(directory, 'token')
  if (host === '' || port === '' || !existsSync(tokenFile)) return undefined
  const address = host.includes(':') ? `[${host}]` : host
  const authority = join(directory, 'ca.crt')
  return {
    context: ownContext,
    namespace: environment.POD_NAMESPACE || readNamespace(join(directory, 'namespace')),
    cluster: {
      name: 'in-cluster',
      directory,
      fields: {
        server: `https://${address}:${port}`,
        ...(existsSync(authority) && { 'certificate-authority': authority }),
      },
    },
    user: { name: 'service account', directory, fields: { tokenFile } },
    place: directory,
  }
}

function readNamespace(path: string): string {
  try {
    return readFileSync(path, 'utf8').trim() || 'default'
  } catch (error) {
    if (errorCodeOf(error) === 'ENOENT') return 'default'
    throw new Failure(
      'input.unreadable',
      `${path} cannot be read (${errorCodeOf(error)}); check its permissions`,
      error,
    )
  }
}
