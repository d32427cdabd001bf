/** Computes the lines of an import, and the access file that gets each of them. */

import { groupBy } from '#base/group-by'
import { invariant } from '#base/invariant'
import { memoize } from '#base/memoize'
import type { Direction } from '#network/policy/rules/policy-rule'
import type { AccessEnd } from '#policies/access/access'
import { accessIn, directions, podsIn } from '#policies/access/access'
import { isOfPortolan, subjectOfPolicy } from '#policies/access/access-of'
import { containsEnd } from '#policies/access/beyond'
import type { PlacedAccess } from '#policies/compile/compiled-rule'
import { rulesOfPolicy } from '#policies/reconcile/own-policies'
import { knownDecisions } from '#policies/reconcile/settle-lines'
import { compiledNamespaceOf, compiledNamespacesOf, isolatedDirectionsOf } from '#policies/reconcile/target-of-files'
import type { KnownCluster } from '#policies/source/lines-setting'
import type { StoredFile } from '#policies/store/decision-store'
import { endOfLabeledPods } from '#policies/store/labeled-ends'
import type { NamespaceLine } from '#policies/store/lines/namespace-line'
import { dnsLinesOf } from '#policies/store/lines/namespace-line'
import type { PlatformLine } from '#policies/store/lines/platform-line'
import { fieldsOf } from '#policies/store/lines/row'
import { workloadsOfStore } from '#policies/store/relate-ends'
import type { Workspace } from '#policies/store/workspace'
import { accessFileOf, policiesInFiles, storeOf } from '#policies/store/workspace'
import type { ChosenPolicies } from './choose-policies'
import type { RuleComparison } from './compare-rules'
import type { WordedConnection } from './join-rows'
import { joinRows } from './join-rows'
import { nameSelectors } from './name-selectors'
import type { ImportedConnection } from './pair-halves'
import { pairHalves } from './pair-halves'
import { typeLines } from './type-lines'

export type PlannedNamespace = ChosenPolicies & { readonly platform: PlatformLine }

export type PlannedLines = {
  readonly files: readonly StoredFile[]
  /** The selectors that match no workload. */
  readonly unmatched: readonly string[]
}

export function planLines(
  workspace: Workspace,
  planned: readonly PlannedNamespace[],
  { cluster, compare }: { readonly cluster: KnownCluster; readonly compare: RuleComparison },
): PlannedLines {
  const importing = planned.filter(({ imported }) => imported.length > 0)
  const rules = importing.flatMap(({ imported }) => imported.flatMap(({ parsed }) => rulesOfPolicy(parsed)))
  const compiled = [...workspace.keys()]
    .flatMap((namespace) => policiesInFiles(workspace, namespace))
    .flatMap((policy) => (isOfPortolan(policy.meta) ? rulesOfPolicy(policy) : []))
  const beyondAdmitted = compare([...rules, ...compiled])
  const namespaces = importing.map((one) => {
    const queries = dnsRulesOf({ ...one.line, lacksDns: false }, one.platform)
    const lacksDns = one.line.egress === 'closed' && (queries.length === 0 || beyondAdmitted(queries).length > 0)
    return { ...one, line: { ...one.line, lacksDns }, implied: lacksDns ? [] : queries }
  })
  const lines = [...compiledNamespacesOf(workspace), ...namespaces].map(({ line }) => [line.name, line] as const)
  const isolated = new Map(directions.map((direction) => [direction, isolatedPodsOf(planned, direction)]))
  const connections = pairHalves(rules, {
    lines: new Map(lines),
    compiled,
    implied: namespaces.flatMap(({ implied }) => implied),
    isolated: (direction) => isolated.get(direction) ?? [],
    compare,
  })
  const { wordOf, workloads, unmatched } = nameSelectors(connections, workloadsOfStore(storeOf(workspace)), cluster)
  const groups = knownDecisions(workspace).groups.map(endOfLabeledPods)
  const worded = memoize((connection: ImportedConnection): WordedConnection => {
    const { client, server, only, lookup } = connection
    const isMember = groups.some((group) => [client, server].some((end) => containsEnd(group, end)))
    // The rules of the DNS proxy are imported as lines of their own.
    const lookups = lookup ?? (server.kind === 'name' && 'none')
    const fields = fieldsOf({ by: 'adopted', only, scope: isMember && 'member', lookups })
    return { ...connection, client: wordOf(client), server: wordOf(server), fields }
  })
  const pathOf = (namespace: string): string => fileOfNamespace(workspace, namespace).path
  const touched = new Set([...namespaces.map(({ line }) => line.name), ...connections.flatMap((one) => one.namespaces)])
  const files = [...groupBy([...touched], pathOf)].map(([path, [first]]) => {
    const own = namespaces.filter(({ line }) => pathOf(line.name) === path)
    const platform = own[0]?.platform ?? compiledNamespaceOf(workspace, first)?.target.platform
    invariant(platform !== undefined, `${first} has a line after the import`)
    return typeLines(fileOfNamespace(workspace, first), {
      platform,
      namespaces: own.map(({ line }) => line),
      rows: joinRows(connections.filter((one) => one.namespaces.some((name) => pathOf(name) === path)).map(worded)),
      workloads,
      policies: own.flatMap(({ imported }) => imported),
    })
  })
  return { files, unmatched }
}

function dnsRulesOf(line: NamespaceLine, platform: PlatformLine): readonly PlacedAccess[] {
  return dnsLinesOf(line, platform)
    .flatMap(accessIn)
    .flatMap((access) =>
      access.ports.map(
        (port): PlacedAccess => ({ ...access, ports: [port], direction: 'egress', home: { kind: 'namespace' } }),
      ),
    )
}

function isolatedPodsOf(planned: readonly PlannedNamespace[], direction: Direction): readonly AccessEnd[] {
  return planned
    .flatMap(({ staying }) => staying.flatMap(({ parsed }) => parsed ?? []))
    .filter((policy) => isolatedDirectionsOf(policy).includes(direction))
    .map((policy) => subjectOfPolicy(policy) ?? podsIn(policy.meta.namespace))
}

function fileOfNamespace(workspace: Workspace, namespace: string): StoredFile {
  const file = accessFileOf(workspace, namespace)
  invariant(file !== undefined, `the workspace has the namespace ${namespace}`)
  return file
}
