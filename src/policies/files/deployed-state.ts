/** The cluster's policies after the files are deployed, and those that the files no longer have are pruned. */

import { printRef } from '#base/finding'
import { groupBy } from '#base/group-by'
import { type JsonRecord, sortedJson } from '#base/json'
import { memoize } from '#base/memoize'
import type { Cluster } from '#objects/model/cluster'
import { emptyCluster } from '#objects/model/cluster'
import { enforcedPatternOf } from '#objects/model/deny-marks'
import { type Meta, refOf } from '#objects/model/meta'
import { trialLabel } from '#policies/trial/trial-marks'
import type { Deployed } from './deployed-objects'
import { earlyJobsOf } from './deployed-objects'
import { type Fate, fateOf, isPruned, type Ownership, ownerMarkOf, type Policy } from './policy-fate'
import type { ParsedFiles } from './policy-files'
import type { DeployerState } from './rendering'

export const policyKinds = [
  'networkPolicies',
  'ciliumPolicies',
  'namePolicies',
  'tierPolicies',
  'calicoPolicies',
  'calicoObjects',
  'cidrGroups',
] as const

/** An applied policy that the files lack. Unless `isPruned`, nothing shows whether the deployment deletes it. */
export type LeftOutPolicy = {
  readonly policy: string
  readonly isPruned: boolean
  /** Set if it came from these files. */
  readonly isDropped: boolean
}

export type DeployedState = {
  readonly cluster: Cluster
  /** The cluster without the policies whose fate is unknown, with all of them, and with the repository's Namespaces. */
  readonly alternatives: readonly Cluster[]
  /** The applied policies with those of the files that are early hooks. It is undefined unless a Job can run then. */
  readonly before: Cluster | undefined
  readonly leftOut: readonly (LeftOutPolicy & { readonly namespace: string })[]
}

/** The files of several namespaces. A later one replaces the policies that an earlier one has too. */
export type ClusterFiles = {
  readonly parsed: ReadonlyMap<string, ParsedFiles>
  /** The namespaces whose files are taken to be all of their policies. */
  readonly judged: ReadonlySet<string>
  readonly deployed: Deployed | undefined
}

/** The applied policies that outlast a deployment: all with one of `fates`, and each of `policies`. */
type Survivors = {
  readonly fates: readonly Fate[]
  readonly policies?: readonly Policy[]
  /** Set if the edited policies of the other directories are deployed too. */
  readonly areNeighborsDeployed?: boolean
}

export const policiesOf = (cluster: Cluster, kind: (typeof policyKinds)[number]): ReadonlyMap<string, Policy> =>
  cluster[kind]

export const nameOfPolicy = ({ meta }: Policy): string => printRef(refOf(meta))

export const policiesByName = memoize((cluster: Cluster): ReadonlyMap<string, Policy> => {
  const all = policyKinds.flatMap((kind) => [...policiesOf(cluster, kind).values()])
  return new Map(all.map((policy) => [nameOfPolicy(policy), policy]))
})

/** Returns the cluster without the policies that have these names, as `printRef` writes them. */
export function withoutPolicies(cluster: Cluster, names: ReadonlySet<string>): Cluster {
  const remaining = policyKinds.map((kind) => [
    kind,
    new Map([...policiesOf(cluster, kind)].filter(([, policy]) => !names.has(nameOfPolicy(policy)))),
  ])
  return { ...cluster, ...Object.fromEntries(remaining) }
}

/**
 * Returns the policies that the cluster has once the files are deployed.
 * A file replaces the applied policy of the same name.
 */
export function deployedState(applied: Cluster, { parsed, judged, deployed }: ClusterFiles): DeployedState {
  const views = [...parsed.values()]
  const joined = policyKinds.map((kind) => [
    kind,
    new Map(views.flatMap(({ cluster }) => [...policiesOf(cluster, kind)])),
  ])
  const files: Cluster = { ...emptyCluster, ...Object.fromEntries(joined) }
  const judgedViews = [...judged].flatMap((name) => parsed.get(name) ?? [])
  const anyView = judgedViews.find(({ rendering }) => rendering) ?? judgedViews[0]
  const isJudged = ({ namespace }: Meta): boolean => namespace === '' || judged.has(namespace)
  const kept = policyKinds.flatMap((kind) =>
    [...files[kind].keys()].flatMap((key) => applied[kind].get(key)?.meta ?? []),
  )
  const keptMarks = new Set(kept.map(ownerMarkOf))
  const hasClusterWide = kept.some(({ namespace }) => namespace === '')
  const ownershipOf = ({ namespace }: Meta): Ownership => {
    const view = judged.has(namespace) ? parsed.get(namespace) : anyView
    return { ...view?.sources, keptMarks, hasClusterWide, isRendered: view?.rendering !== undefined }
  }
  const ownerOf = (meta: Meta): DeployerState | undefined => ownershipOf(meta).owners?.get(ownerMarkOf(meta) ?? '')
  const neighbors = policyKinds.flatMap((kind) =>
    (deployed?.neighbors ?? []).flatMap((one) =>
      [...policiesOf(one, kind)].flatMap(([key, policy]) => (isJudged(policy.meta) ? [] : { kind, key, policy })),
    ),
  )
  const listed = new Set<Policy | undefined>(neighbors.map(({ kind, key }) => applied[kind].get(key)))
  const written = [
    ...policyKinds.flatMap((kind) => [...policiesOf(files, kind).values()]),
    ...neighbors.map(({ policy }) => policy),
  ].flatMap(({ meta }) => (onlyAddsAccess(meta) ? [] : meta))
  const withPolicies = new Set(written.map((one) => one.namespace))
  const isServed = (name: string): boolean => withPolicies.has(name) || Boolean(deployed?.workloadsIn(name).length)
  /**
   * Returns the fate of a policy, also outside the reviewed namespaces.
   * The other end of a need can lose its policy too. One without rules only closes, so the worst case keeps it.
   */
  const fateAnywhere = (policy: Policy, kind: (typeof policyKinds)[number]): Fate => {
    if (kind === 'calicoObjects' && policy.kind !== 'set') return 'stays'
    const { meta } = policy
    const fate = fateOf(policy, ownershipOf(meta))
    if (fate === 'stays' || isJudged(meta)) return fate
    // The name of a release is unique only in its namespace.
    if (!ownerMarkOf(meta)?.startsWith('Release') && ownerOf(meta)?.isRead) return 'probably-stays'
    return isServed(meta.namespace) && hasRules(policy) ? 'probably-stays' : 'stays'
  }
  const fates = new Map(
    policyKinds.flatMap((kind) =>
      [...policiesOf(applied, kind)].map(([key, one]) => [
        one,
        files[kind].has(key) || listed.has(one) ? 'stays' : fateAnywhere(one, kind),
      ]),
    ),
  )
  const leftOut = [...fates].flatMap(([{ meta }, fate]) =>
    fate === 'stays'
      ? []
      : {
          policy: printRef(refOf(meta)),
          isDropped: fate === 'dropped',
          isPruned: fate === 'dropped' && isPruned(meta, ownerOf(meta)?.prunes),
          namespace: meta.namespace,
        },
  )
  const edited = neighbors.filter(
    ({ kind, key, policy }) => !files[kind].has(key) && !haveSameMeaning(policy, applied[kind].get(key)),
  )
  const clusterWith = (survivors: Survivors): Cluster => {
    const survives = (policy: Policy): boolean =>
      survivors.fates.some((fate) => fate === fates.get(policy)) || survivors.policies?.includes(policy) === true
    const entries = policyKinds.map((kind) => {
      const staying = [...policiesOf(applied, kind)].filter(([, policy]) => survives(policy))
      const ofNeighbors = (survivors.areNeighborsDeployed ? edited : [])
        .filter((one) => one.kind === kind)
        .map(({ key, policy }) => [key, policy] as const)
      return [kind, new Map([...staying, ...ofNeighbors, ...policiesOf(files, kind)])] as const
    })
    return { ...applied, ...Object.fromEntries(entries) }
  }
  const found = new Set(fates.values())
  const cluster = clusterWith({ fates: ['stays', 'probably-stays'] })
  // A label that the Namespace of the repository lacks was either removed from it, or set by something else.
  const changed = [...(deployed?.namespaces ?? [])].flatMap(([name, { meta }]) => {
    const old = applied.namespaces.get(name)?.meta.labels ?? meta.labels
    return Object.keys({ ...old, ...meta.labels }).filter((key) => old[key] !== meta.labels[key])
  })
  const specs =
    changed.length === 0
      ? ''
      : sortedJson(
          policyKinds.map((kind) => [...cluster[kind].values()]),
          ['meta'],
        )
  // Any policy of another namespace can outlast the rest, and keep its pods isolated.
  const closing = [...fates].flatMap(([one, fate]) => (fate === 'probably-stays' && !isJudged(one.meta) ? one : []))
  const rivals = groupBy(closing, ({ meta }) => meta.namespace)
  const rounds = groupBy(closing, (one) => rivals.get(one.meta.namespace)?.indexOf(one))
  const alternatives = [
    ...[...rounds.values()].map((policies) => clusterWith({ fates: ['stays'], policies, areNeighborsDeployed: true })),
    ...(changed.some((key) => specs.includes(key))
      ? [{ ...cluster, namespaces: new Map([...applied.namespaces, ...(deployed?.namespaces ?? [])]) }]
      : []),
    ...(found.has('probably-stays') || edited.length > 0
      ? [clusterWith({ fates: ['stays'], areNeighborsDeployed: true })]
      : []),
    ...(found.has('may-be-pruned') ? [clusterWith({ fates: ['stays', 'probably-stays', 'may-be-pruned'] })] : []),
  ]
  const early = policyKinds.map((kind) => {
    const hooks = [...policiesOf(files, kind)].filter(([, { meta }]) => hookPhaseOf(meta.annotations) === 'before')
    return [kind, new Map([...policiesOf(applied, kind), ...hooks])] as const
  })
  const before = earlyJobsOf(deployed).length > 0 ? { ...applied, ...Object.fromEntries(early) } : undefined
  return { cluster, alternatives, before, leftOut }
}

/**
 * The policies of the namespace, and the cluster-wide ones, that are not applied as the files have them.
 * Those of a guarantee are applied by themselves, so only the empty namespace has them.
 */
export function unappliedPolicies(
  applied: Cluster,
  { cluster: files }: Pick<ParsedFiles, 'cluster'>,
  namespace: string,
): readonly string[] {
  return policyKinds.flatMap((kind) =>
    [...policiesOf(files, kind)]
      .filter(([, { meta }]) => meta.namespace === namespace || (meta.namespace === '' && !enforcedPatternOf(meta)))
      .filter(([key, policy]) => !haveSameMeaning(policy, applied[kind].get(key)))
      .map(([, { meta }]) => printRef(refOf(meta))),
  )
}

/** Marks a policy that Portolan wrote in a namespace which it has not closed. */
export const additionAnnotation = 'portolan.dev/adds-access'

/**
 * True for a policy that is marked as an addition or a trial.
 * Such a policy shows nothing about who manages the namespace's other policies, or whether it is being closed.
 */
export function onlyAddsAccess({ annotations, labels }: Meta): boolean {
  return additionAnnotation in annotations || trialLabel in labels
}

/** When a hook of Helm or Argo CD is created, relative to the other objects. Argo CD ignores Helm's annotation if it has its own. */
export function hookPhaseOf(annotations: Readonly<Record<string, unknown>>): 'before' | 'after' | 'test' | undefined {
  const events = String(annotations['argocd.argoproj.io/hook'] ?? annotations['helm.sh/hook'] ?? '')
  if (/pre-(?:install|upgrade)|PreSync/.test(events)) return 'before'
  return /test/.test(events) ? 'test' : /post-|pre-|Post|PreDelete|SyncFail/.test(events) ? 'after' : undefined
}

export function haveSameMeaning(first: Policy | undefined, second: Policy | undefined): boolean {
  if (first === undefined || second === undefined) return first === second
  // Two versions of a policy are mostly equal to the letter, which is much faster to find out.
  const textOf = (policy: Policy): string => JSON.stringify({ ...policy, meta: undefined })
  return shareFields(first, second) || textOf(first) === textOf(second) || meaningOf(first) === meaningOf(second)
}

/** True if all fields but the metadata are the same objects, as they are for two readings of one manifest. */
function shareFields(first: JsonRecord, second: JsonRecord): boolean {
  return [...Object.keys(first), ...Object.keys(second)].every((key) => key === 'meta' || first[key] === second[key])
}

/** Returns a text that is equal for a policy and its applied copy, which has defaults and sorted labels. */
export function meaningOf(policy: Policy | undefined): string {
  return sortedJson({ ...policy, meta: undefined }, ['assumesProtocol', 'hasPolicyTypes'])
}

function hasRules(policy: Policy): boolean {
  const { ingress = [], egress = [] } = policy
  return !('podSelector' in policy) || ingress.length + egress.length > 0
}
