/** The answers that the files of another cluster store, and the names that this cluster's workloads have there. */

import { recordOf, recordsIn } from '#base/json'
import { memoize } from '#base/memoize'
import type { RawObject } from '#objects/manifests/text/raw-object'
import { matchesSelector } from '#objects/model/selector'
import { type AccessEnd, namespaceNameLabel } from '#policies/access/access'
import type { AccessLine } from '#policies/access/access-line'
import type { Evidence } from '#policies/assessment/collect-evidence'
import { endOfOwner } from '#policies/decisions/pattern-of-need'
import { exceptionsTo } from '#policies/decisions/stated-patterns'
import type { Deployed } from '#policies/files/deployed-objects'
import { joinDeployed } from '#policies/files/deployed-objects'
import { isGone } from '#policies/needs/lifetime'
import { isPods, type Pattern, type PatternEnd, type PodsEnd } from '#policies/patterns/pattern'
import { labelSetsOf } from '#policies/patterns/pattern-scope'
import type { LabeledPods } from '#policies/record/pod-groups'
import type { PodOwner } from '#policies/record/pod-owners'
import type { Decisions } from '#policies/store/decisions'
import { decisionsOfWorkspace } from '#policies/store/join-decisions'
import type { StatedPattern } from '#policies/store/pattern-decisions'
import { statePattern } from '#policies/store/pattern-decisions'
import type { Workspace } from '#policies/store/workspace'
import { parseInput } from '#policies/store/workspace'
import { type ClusterMatch, matchClusters, type SourcedWorkload } from './match-clusters'

/** `directory` is its entry directory, as the user named it. */
export type OtherFiles = { readonly directory: string; readonly workspace: Workspace }

export type OtherCluster = Pick<ClusterMatch, 'namespaceOf' | 'withoutClusterWords'> & {
  readonly directory: string
  readonly decisions: Decisions
  /** What it has allowed for good, without its accepted risks and the exceptions to its guarantees. */
  readonly allowed: readonly AccessLine[]
  /** Its allowed patterns in the names of this cluster, without exceptions and addresses. */
  readonly patterns: readonly Pattern[]
  /** Taking that offer stores no decision, so its policies show it. */
  readonly usesDnsProxy: boolean
  /** Its groups, in the namespaces of this cluster. */
  readonly groups: readonly LabeledPods[]
  /** Returns the `NAMESPACE/KIND/NAME` that a workload of this cluster has there. */
  readonly keyOf: (owner: PodOwner) => string
  /** True if an end of its access has the pods that a workload of this cluster has there. */
  readonly selects: (end: AccessEnd, owner: PodOwner) => boolean
  /** The present workloads of this cluster, by their namespace there. */
  readonly ownersIn: (namespace: string) => readonly PodOwner[]
}

/** `deployed` is what the repository deploys to this cluster. */
export function readOtherCluster(evidence: Evidence, deployed: Deployed | undefined, files: OtherFiles): OtherCluster {
  const { directory, workspace } = files
  const decisions = decisionsOfWorkspace(workspace)
  const ofOther = joinDeployed(new Map([...workspace].map(([name, input]) => [name, input.rendering?.deployed])))
  const present = [...evidence.inventory.byKey.values()].filter((owner) => !isGone(evidence, owner))
  const ownNamespaces = [...new Set(present.map(({ namespace }) => namespace))]
  const { workloads, namespaceOf, withoutClusterWords } = matchClusters(
    { namespaces: ownNamespaces, workloads: sourcedWorkloadsOf(deployed) },
    { namespaces: [...workspace.keys()], workloads: sourcedWorkloadsOf(ofOther) },
  )
  const counterpartOf = memoize((owner: PodOwner): Counterpart => {
    const matched = workloads.get(owner.key)
    return matched === undefined
      ? { namespace: namespaceOf(owner.namespace), name: owner.name, labelSets: labelSetsOf(owner) }
      : { namespace: matched.namespace, name: matched.name, labelSets: [matched.labels] }
  })
  const ownersIn = (namespace: string): readonly PodOwner[] =>
    present.filter((owner) => counterpartOf(owner).namespace === namespace)
  const ownNamespaceOf = (namespace: string): string | undefined => {
    if (namespace.includes('*')) return namespace
    const [only, second] = ownNamespaces.filter((name) => namespaceOf(name) === namespace)
    return second === undefined ? only : undefined
  }
  const ownPodsOf = (end: PodsEnd): PatternEnd | undefined => {
    if (end.kind === 'labels') {
      const namespace = ownNamespaceOf(end.namespace)
      return namespace === undefined ? undefined : { ...end, namespace }
    }
    const [only, second] = ownersIn(end.namespace).filter(
      (owner) =>
        counterpartOf(owner).name === end.name && [undefined, owner.kind.toLowerCase()].includes(end.workloadKind),
    )
    return only === undefined || second !== undefined ? undefined : endOfOwner(evidence.inventory, only)
  }
  const carried = carriedPatterns(evidence, decisions, (end) => (isPods(end) ? ownPodsOf(end) : end))
  return {
    directory,
    decisions,
    namespaceOf,
    withoutClusterWords,
    ownersIn,
    allowed: allowedLinesOf(decisions),
    patterns: carried,
    usesDnsProxy: [...workspace].some(([name, input]) =>
      [...parseInput(name, input).manifests.values()].some(proxiesEveryLookup),
    ),
    groups: decisions.groups.flatMap(({ namespace, labels }) => {
      const own = ownNamespaceOf(namespace)
      return own === undefined ? [] : { namespace: own, labels }
    }),
    keyOf: (owner) => `${counterpartOf(owner).namespace}/${owner.kind}/${counterpartOf(owner).name}`,
    selects: (end, owner) => hasPods(end, counterpartOf(owner)),
  }
}

type Counterpart = Pick<SourcedWorkload, 'namespace' | 'name'> & {
  readonly labelSets: readonly SourcedWorkload['labels'][]
}

function hasPods(end: AccessEnd, { namespace, labelSets }: Counterpart): boolean {
  return (
    end.kind === 'pods' &&
    matchesSelector(end.namespaces, { [namespaceNameLabel]: namespace }) &&
    labelSets.some((labels) => matchesSelector(end.pods, labels))
  )
}

/** True for a policy of Cilium that sends the DNS queries of all its namespace's pods through the proxy. */
function proxiesEveryLookup({ value }: RawObject): boolean {
  const { endpointSelector, egress } = recordOf(value.spec)
  const ports = recordsIn(egress).flatMap(({ toPorts }) => recordsIn(toPorts))
  return Object.keys(recordOf(endpointSelector)).length === 0 && ports.some(({ rules }) => 'dns' in recordOf(rules))
}

function sourcedWorkloadsOf(deployed: Deployed | undefined): readonly SourcedWorkload[] {
  const sources = new Map(
    (deployed?.objects ?? []).map(({ kind, value, origin }) => {
      const { namespace, name } = recordOf(value.metadata)
      return [`${namespace}/${kind}/${name}`, origin.file]
    }),
  )
  return (deployed?.workloads ?? []).map(({ namespace, kind, name, labels }) => {
    const key = `${namespace}/${kind}/${name}`
    return { namespace, kind, name, labels, source: sources.get(key) ?? key }
  })
}

/** A pattern is not among the lines, because only its own line says whether it is an exception. */
const waysOfAnswers: ReadonlySet<AccessLine['by']> = new Set(['id', 'bulk', 'answer', 'adopted'])

function allowedLinesOf({ access, waits }: Decisions): readonly AccessLine[] {
  const waiting = new Set(waits.map(({ id }) => id))
  return access.lines.filter(
    ({ verb, by, id, waitId = id }) => verb !== 'deny' && waysOfAnswers.has(by) && !waiting.has(waitId),
  )
}

function carriedPatterns(
  { inventory }: Evidence,
  decisions: Decisions,
  ownEndOf: (end: PatternEnd) => PatternEnd | undefined,
): readonly Pattern[] {
  const ownPatternOf = (pattern: Pattern): Pattern | undefined => {
    const [client, server] = [ownEndOf(pattern.client), ownEndOf(pattern.server)]
    return client && server && { ...pattern, client, server }
  }
  const patterns = decisions.patterns.flatMap(({ verb, isException, ...stated }): readonly StatedPattern[] => {
    const [pattern, guarantee] = [ownPatternOf(stated.pattern), stated.guarantee && ownPatternOf(stated.guarantee)]
    return pattern === undefined ? [] : [statePattern({ verb, pattern, isException, ...(guarantee && { guarantee }) })]
  })
  const exceptions = new Set(
    patterns
      .filter(({ verb }) => verb === 'deny')
      .flatMap((guarantee) => exceptionsTo({ inventory, decisions: { patterns } }, guarantee)),
  )
  return patterns
    .filter((stated) => stated.verb === 'allow' && !exceptions.has(stated))
    .map(({ pattern }) => pattern)
    .filter(({ client, server }) => client.kind !== 'range' && server.kind !== 'range')
}
