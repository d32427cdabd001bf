/** The input of the check: the files, and the questions that only the cluster's objects can answer. */

import { undefinedOnError } from '#base/failure'
import type { Prefix } from '#base/prefix'
import type { KnownPod } from '#flows/directory'
import type { Direction } from '#network/policy/rules/policy-rule'
import type { SelectedPods } from '#policies/access/access'
import { parsePattern } from '#policies/patterns/parse-pattern'
import type { Pattern, PodsEnd } from '#policies/patterns/pattern'
import type { PlatformLine } from '#policies/store/lines/platform-line'
import type { ServedPort } from '#policies/store/lines/served-ports'
import type { WorkloadFinder, WorkloadLine } from '#policies/store/lines/workload-line'
import type { Workspace } from '#policies/store/workspace'
import type { EndDenies, StillWorks, TypedConnection, UnreadObject, WayFails } from './verdict'

export type CheckedFiles = { readonly workspace: Workspace; readonly objects: ObjectFacts | undefined }

/** What the cluster's objects show about the checked files. */
/** The policy of `namespace *` would close its `open` directions. If it has none, that policy would allow its DNS queries. */
export type UnclosedNamespace = { readonly namespace: string; readonly open: readonly Direction[] }

export type ObjectFacts = {
  /** Returns undefined unless the objects are those of a whole running cluster. */
  readonly findUnclosedNamespaces: () => readonly UnclosedNamespace[] | undefined
  /** True if the objects have each workload that a pattern names, so that they can decide it. */
  readonly knowsEnds: (pattern: Pattern) => boolean
  /** Returns the ends at which the policies may deny a connection of a pattern. With `present`, no future pod counts. */
  readonly cutsOf: (pattern: Pattern, pods?: 'present') => readonly (CutEnd & { readonly isCertain: boolean })[]
  /** True if the policies of one end only add access, so that none can outrank a rule. */
  readonly isAdditive: (namespace: string, direction: Direction) => boolean
  /** Whether the policies allow any of these connections, by any way. */
  readonly reach: (connections: ExceptedPattern) => Reached
  /** Returns one of these connections that works only by a load balancer, a node port or a host port. */
  readonly findForwardedCall: (connections: ExceptedPattern) => ExampleCall | undefined
  /** Tries each of those ways to the server of a pattern. */
  readonly tryWays: (pattern: Pattern) => readonly TriedWay[]
  /** Returns undefined unless the server of the pattern is the name or an address of a Service. */
  readonly resolveService: (pattern: Pattern) => ResolvedPattern | undefined
  /** Returns undefined unless `NAMESPACE/NAME` is a Service of type ExternalName. */
  readonly externalNameOf: (service: string) => string | undefined
  /** Returns undefined if the objects have no pod of the end. */
  readonly servedPortsOf: (end: PodsEnd) => readonly ServedPort[] | undefined
  /** Returns the present selector of a workload, if no selector of its line selects one of its pods. */
  readonly missedSelectorOf: (line: WorkloadLine) => SelectedPods | undefined
  /** Returns the other workloads that no selector tells from a workload, as `NAMESPACE/NAME`. */
  readonly lookalikesOf: (end: PodsEnd) => readonly string[]
  /** Returns the resolvers that the pods query, and that the rule of a `platform` line would not reach. */
  readonly findLackedResolvers: (platform: PlatformLine) => readonly string[]
  /** True if the policies deny the DNS queries of the pods of an end. With `hasRule`, their egress has a rule for those. */
  readonly deniesLookups: (end: PodsEnd, hasRule: boolean) => boolean
  readonly addresses: () => Pick<PlatformLine, 'nodes' | 'apiServers'>
  readonly findWorkloads: WorkloadFinder
  readonly namespaces: () => readonly string[]
  /** As `NAMESPACE/NAME`. */
  readonly services: () => readonly string[]
  readonly hasWorkloads: (namespace?: string) => boolean
  /** Returns the pods and the pod templates that an end selects, or may select by labels of a namespace that the input lacks. */
  readonly findPods: (end: SelectedPods) => readonly KnownPod[]
  /** False for manifests, which can lack what the cluster has. */
  readonly isRunning: () => boolean
  /** True if the objects have the addresses of the pods or of the Services. */
  readonly showsAddresses: () => boolean
  /** True if the objects have a policy of the namespace, or are those of a cluster that runs its pods. */
  readonly showsPoliciesOf: (namespace: string) => boolean
  readonly hasMesh: () => boolean
  /** True if policies can see another address or port than a line has: that of a tunnel, a ClusterIP, or an agent of the API server. */
  readonly translatesCalls: () => boolean
  /** False for manifests, which do not show the network plugin. */
  readonly showsPlatform: () => boolean
  /** Returns the facts for the case that no deployment deletes the applied policies which nobody owns. It is undefined if there are none. */
  readonly withUnownedPolicies: () => ObjectFacts | undefined
  /** Returns the documents of the input that are not valid YAML, or not valid objects, and the templates that hide policies. */
  readonly brokenObjects: () => readonly BrokenObject[]
}

export type CutEnd = Pick<EndDenies, 'namespace' | 'direction' | 'deniedBy' | 'tier'>

/** What the text of a broken document still shows. Without a `namespace` or a `name`, it can have any. */
export type BrokenObject = Pick<UnreadObject, 'message' | 'hint'> & {
  readonly file: string | undefined
  /** A document without a kind can be each of these. */
  readonly roles: readonly ('policy' | 'pods' | 'service' | 'namespace' | 'node')[]
  readonly namespace: string | undefined
  readonly name: string | undefined
  /** True if it is certain to be a NetworkPolicy of Kubernetes, whose rules only allow. */
  readonly isNetworkPolicy: boolean
  /** True for a kind that a workload can create. */
  readonly isOwned: boolean
  readonly mayHaveAddressIn: (prefix: Prefix) => boolean
}

export type Reached =
  | { readonly kind: 'none' }
  | { readonly kind: 'allowed'; readonly example: ExampleCall }
  | { readonly kind: 'unknown'; readonly example?: ExampleCall | undefined }

export type ExampleCall = Pick<StillWorks, 'example' | 'way' | 'policies'> & {
  readonly namespaces: readonly string[]
  /** False if one end is a pod that no workload has yet. */
  readonly isPresent: boolean
}

export type TriedWay = Pick<WayFails, 'way' | 'keepsSource'> & {
  readonly address: string
  readonly isBalanced: boolean
  /** The direction whose policies deny the call. */
  readonly deniedAt: Direction | undefined
}

/** `pattern` is what policies see of the typed one. A `problem` says why no pattern has that. */
export type ResolvedPattern = { readonly pattern: Pattern } | { readonly problem: string }

export type ExceptedPattern = { readonly pattern: Pattern; readonly exceptions: readonly Pattern[] }

/** Returns undefined if an end has a form that no pattern has. */
export function patternOfConnection(connection: TypedConnection): Pattern | undefined {
  return undefinedOnError(() => parsePattern(connection.join(' -> '), ''))
}
