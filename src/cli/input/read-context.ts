/** Turns the flags of a command into the context of a query. */

import { existsSync } from 'node:fs'
import { Failure } from '#base/failure'
import { type Context, createContext, type QueryOptions, type TextInput } from '#diagnosis/context/context'
import { policyEngines } from '#diagnosis/context/environment/policy-engines'
import type { NodeDump } from '#diagnosis/context/node-dump'
import { parseDnsCache } from '#network/cilium/policy/dns-cache'
import type { CiliumOptions } from '#network/cilium/policy/options'
import { readText } from '#sources/read-text'
import { join } from '#system/paths'
import type { Io } from '../io'
import { type ProxyOptions, proxySettingsOfFlags } from '../options'
import { ciliumAgentKinds, ciliumRoutingKinds } from './cilium-kinds'
import { type LoadedObjects, type ObjectFlags, type ObjectSelection, readObjects } from './read-inputs-objects'

export type ContextFlags = ObjectFlags &
  Partial<ProxyOptions> &
  Pick<
    QueryOptions,
    | 'namespace'
    | 'ignoreUnsupported'
    | 'slices'
    | 'datapath'
    | 'semantics'
    | 'cilium'
    | 'enforcement'
    | 'layout'
    | 'staged'
    | 'quotes'
  > & {
    readonly serviceCidr?: readonly string[]
    readonly dnsCache?: string
  }

export async function readContext(io: Io, flags: ContextFlags, wanted: ObjectSelection): Promise<Context> {
  return buildQueryContext(io, flags, { objects: await readQueryObjects(io, flags, wanted) })
}

export function readQueryObjects(io: Io, flags: ContextFlags, wanted: ObjectSelection): Promise<LoadedObjects> {
  const skipsCilium = flags.semantics !== undefined && !policyEngines[flags.semantics].usesCiliumSettings
  const unneeded = skipsCilium ? [...ciliumAgentKinds, ...ciliumRoutingKinds, 'ConfigMap/cilium-config'] : []
  const targets = [...(wanted.targets ?? []), flags.namespace && `${flags.namespace}/`]
  return readObjects(io, flags, { ...wanted, targets, without: [...(wanted.without ?? []), ...unneeded] })
}

type Loaded = {
  readonly objects?: LoadedObjects | undefined
  readonly rules?: readonly NodeDump[]
  /** Applies `ignore` in the `.portolan.yaml` of an input directory, as `check DIR` does. */
  readonly followsSettings?: true
  /** The paths in or beside which the decisions of `policy review` are read. */
  readonly decisionsIn?: readonly string[] | undefined
}

export async function buildQueryContext(
  io: Io,
  flags: ContextFlags,
  { objects, rules, followsSettings, decisionsIn }: Loaded,
): Promise<Context> {
  const suppressed = followsSettings ? await readSuppressions(flags.from ?? []) : undefined
  const decisionFiles = decisionsIn && (await (await import('#sources/read-decisions')).readDecisionFiles(decisionsIn))
  const create = (flags.from && io.memory?.createContext) ?? createContext
  return create(
    { cluster: objects?.cluster, findings: objects?.findings, rules },
    { ...(await readQueryOptions(io, flags, objects)), suppressed, decisionFiles },
  )
}

async function readSuppressions(paths: readonly string[]): Promise<readonly string[]> {
  const directories = paths.filter((path) => existsSync(join(path, '.portolan.yaml')))
  if (directories.length === 0) return []
  const { readSettings } = await import('#sources/repository/settings')
  return (await Promise.all(directories.map(readSettings))).flatMap(({ ignore }) => ignore)
}

export async function readQueryOptions(io: Io, flags: ContextFlags, objects?: LoadedObjects): Promise<QueryOptions> {
  const { ignoreUnsupported, slices, datapath, semantics, cilium, enforcement, layout } = flags
  return {
    ignoreUnsupported,
    slices,
    datapath,
    semantics,
    cilium,
    enforcement,
    layout,
    staged: flags.staged,
    quotes: flags.logs === false ? 'none' : flags.quotes,
    namespace: flags.namespace ?? objects?.namespace,
    serverVersion: objects?.serverVersion,
    serviceCidrs: flags.serviceCidr,
    kubeProxy: proxySettingsOfFlags(flags),
    dnsCache: flags.dnsCache === undefined ? undefined : await readDnsCache(io, flags.dnsCache),
  }
}

export async function readInputText(io: Io, path: string): Promise<TextInput> {
  const text = await readText(path, { stdin: io.stdin, say: (message) => io.err(`${message}\n`) })
  return { name: path === '-' ? 'standard input' : path, text }
}

async function readDnsCache(io: Io, path: string): Promise<NonNullable<CiliumOptions['dnsCache']>> {
  const { name, text } = await readInputText(io, path)
  const parsed = parseDnsCache(parseJson(text, name))
  const [problem] = parsed.problems
  if (problem !== undefined) throw new Failure('input.unreadable', `${name}: ${problem}`)
  return parsed.cache
}

function parseJson(text: string, name: string): unknown {
  try {
    return JSON.parse(text)
  } catch (error) {
    throw new Failure(
      'input.unreadable',
      `${name} is not JSON; it should be the output of cilium-dbg fqdn cache list -o json`,
      error,
    )
  }
}
