/** The state that all queries share: objects, node rules, the detected environment and the coverage gaps. */

import type { Finding } from '#base/finding'
import { memoize } from '#base/memoize'
import { promoteStagedPolicies } from '#network/calico/staged'
import type { DnsCache } from '#network/cilium/policy/dns-cache'
import type { EnforcementMode } from '#network/cilium/policy/options'
import type { SliceMode } from '#network/services/endpointslices/select-slices'
import { type Cluster, emptyCluster } from '#objects/model/cluster'
import type { Gap } from '#objects/model/gap'
import type { Logs } from '#objects/reports/container-log'
import type { Observation } from '#objects/reports/observation'
import { detectEnvironment, type Environment, type EnvironmentOverrides } from './environment/detect-environment'
import { policyEngines } from './environment/policy-engines'
import type { NodeDump } from './node-dump'
import type { NodeEvidence } from './node-evidence'

/** The content of a file. `name` appears in messages. */
export type TextInput = { readonly name: string; readonly text: string }

export type QueryOptions = EnvironmentOverrides & {
  /** The default namespace for targets that do not specify one. */
  readonly namespace?: string | undefined
  /** Ignores unreadable and unsupported input instead of making the affected verdicts unknown. */
  readonly ignoreUnsupported?: boolean | undefined
  /** The findings that the `.portolan.yaml` of the input suppresses, in the form of `--ignore`. */
  readonly suppressed?: readonly string[] | undefined
  /** The two text files of each directory in the input. No query offers a rule for a connection that they forbid. */
  readonly decisionFiles?:
    | readonly { readonly path: string; readonly text: string | undefined; readonly access?: string | undefined }[]
    | undefined
  /** By default, a Service exported from a cluster uses its real slices and any other uses computed ones. */
  readonly slices?: SliceMode | undefined
  /** Evaluate Calico's staged policies as if they were enforced. */
  readonly staged?: boolean | undefined
  /** Limits quotes of logs and termination messages. With either value, a recognized error is reduced to its phrase and address. */
  readonly quotes?: 'brief' | 'none' | undefined
  readonly enforcement?: EnforcementMode | undefined
  readonly dnsCache?: DnsCache | undefined
}

export type ContextInputs = {
  readonly cluster?: Cluster | undefined
  readonly findings?: readonly Finding[] | undefined
  readonly rules?: readonly NodeDump[] | undefined
  readonly nodes?: NodeEvidence | undefined
}

export type Context = {
  readonly cluster: Cluster
  /** False if the input consists of node rules only. */
  readonly hasObjects: boolean
  readonly findings: readonly Finding[]
  readonly rules: readonly NodeDump[]
  /** The state of the nodes, from their agents or from an archive. */
  readonly nodes?: NodeEvidence | undefined
  /** What the caller saw or tried itself. */
  readonly observations?: readonly Observation[] | undefined
  /** Recent logs of some pods, from a live cluster or a dump. */
  readonly logs?: Logs | undefined
  /** When the input was read, in milliseconds since the epoch. See `timeOfInput`. */
  readonly now?: number | undefined
  readonly options: QueryOptions
  readonly namespace: string
  readonly environment: Environment
  /** The input that could not be read or is not modeled. Empty if `ignoreUnsupported` is set. */
  readonly gaps: readonly Gap[]
  /** Set by `contextWithMesh`. */
  readonly evaluatesMesh?: true
  /** Set by `withEnforcementAssumed`. */
  readonly assumesEnforcement?: true
  /** Dumps that count only for their routes, in a context that leaves their rules out. */
  readonly routeDumps?: readonly NodeDump[]
}

export function createContext(inputs: ContextInputs, options: QueryOptions = {}): Context {
  const { cluster: given = emptyCluster, findings = [], rules = [] } = inputs
  const environment = detectEnvironment(given, rules, options)
  const cluster = withEngineGaps(options.staged === true ? promoteStagedPolicies(given) : given, environment)
  return {
    cluster,
    hasObjects: inputs.cluster !== undefined,
    findings,
    rules,
    nodes: inputs.nodes,
    options,
    namespace: options.namespace ?? 'default',
    environment,
    gaps: options.ignoreUnsupported === true ? [] : [...cluster.gaps.values()].filter(({ isOptional }) => !isOptional),
  }
}

function withEngineGaps(cluster: Cluster, { policyEngine }: Environment): Cluster {
  const gaps = policyEngines[policyEngine.value].gaps(cluster).map((gap) => [gap.message, gap] as const)
  return gaps.length === 0 ? cluster : { ...cluster, gaps: new Map([...cluster.gaps, ...gaps]) }
}

/**
 * Evaluates the old input with the new input's policy engine, because adding the first policy of Cilium or Calico only
 * reveals the cluster's engine.
 */
export function withPolicyEngineOf(
  context: Context,
  { environment: { policyEngine, ciliumVersion } }: Context,
): Context {
  const own = context.environment.policyEngine
  // Calico's agent alone gives the Kubernetes engine, which would leave Calico's first policy out.
  const isOpen =
    own.source === 'default' || (own.source !== 'option' && own.value === 'k8s' && policyEngine.value !== 'k8s')
  if (!isOpen || policyEngine.source === 'default') return context
  return { ...context, environment: { ...context.environment, policyEngine, ciliumVersion } }
}

/** Computes a value on first use and keeps it as long as the context lives. */
export function memoizePerContext<T extends object>(compute: (context: Context) => T): (context: Context) => T {
  return memoize(compute)
}

const withoutLogs = new WeakMap<Context, Context>()

/** Adds logs and the present time, and keeps what `memoizePerObjects` has computed. */
export function withLogs(context: Context, read: Pick<Context, 'logs' | 'now'>): Context {
  const joined = { ...context, ...read }
  withoutLogs.set(joined, withoutLogs.get(context) ?? context)
  return joined
}

/** Like `memoizePerContext`, for a value that depends on neither the logs nor the present time. */
export function memoizePerObjects<T extends object>(compute: (context: Context) => T): (context: Context) => T {
  const memoized = memoizePerContext(compute)
  return (context) => memoized(withoutLogs.get(context) ?? context)
}

/** Derives a context from the objects once, whatever logs it has. */
export function memoizeDerivedContext(derive: (context: Context) => Context): (context: Context) => Context {
  const derivedOf = memoizePerObjects(derive)
  return memoizePerContext((context) => {
    const [objects, derived] = [withoutLogs.get(context), derivedOf(context)]
    if (objects === undefined) return derived
    return derived === objects ? context : withLogs(derived, { logs: context.logs, now: context.now })
  })
}
