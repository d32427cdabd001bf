/** `policy import`: replaces handwritten policies with lines and compiled policies, and changes no access. */

import { groupBy } from '#base/group-by'
import { invariant } from '#base/invariant'
import { badRequest } from '#diagnosis/context/query-error'
import type { EditablePolicy } from '#policies/access/access-of'
import { isOfPortolan } from '#policies/access/access-of'
import { findRejection } from '#policies/check/reject-ineffective'
import { isGenerated, keyOfObject, namespaceOf } from '#policies/files/policy-manifest'
import type { Edited } from '#policies/reconcile/edit-workspace'
import { editedSince } from '#policies/reconcile/edited-since'
import { compiledNamespaceOf, compiledNamespacesOf } from '#policies/reconcile/target-of-files'
import { compileSource } from '#policies/source/compile-source'
import type { LinesReport } from '#policies/source/lines-report'
import { emptyReport, reportOf, warningsOfWrite } from '#policies/source/lines-report'
import type { KnownCluster, LinesSetting } from '#policies/source/lines-setting'
import { knownClusterOf, verdictOf } from '#policies/source/lines-setting'
import { compiledWorkspaceOf } from '#policies/source/reject-uncompiled'
import type { PlatformLine } from '#policies/store/lines/platform-line'
import { unknownPlatform } from '#policies/store/lines/platform-line'
import type { Workspace } from '#policies/store/workspace'
import { policiesInFiles, withStoredFiles } from '#policies/store/workspace'
import { choosePolicies } from './choose-policies'
import { comparisonFor } from './compare-rules'
import type { FoundPolicy } from './found-policy'
import type { ImportReport } from './import-report'
import { describeImport } from './import-report'
import type { PlannedNamespace } from './plan-lines'
import { planLines } from './plan-lines'
import type { AccessDifference } from './prove-equal'
import { proveEqual } from './prove-equal'

export type ImportOutcome = { readonly report: ImportReport; readonly edited: Edited }

/**
 * `all` are the policies of the files, or of a cluster. `given` has only Portolan's, each namespace with its rendering.
 * It throws a `QueryError` if the access would change.
 */
export function importPolicies(given: Workspace, all: readonly FoundPolicy[], setting: LinesSetting): ImportOutcome {
  const found = all.map(withRejection)
  const converted = compiledWorkspaceOf(withHandwritten(given, found), setting)
  const cluster = knownClusterOf(setting, converted)
  const planned = planNamespaces(converted, found, cluster)
  const [first] = planned.filter(({ imported }) => imported.length > 0)
  const unchanged = (report: LinesReport): ImportOutcome => ({
    report: describeImport(report, planned, { before: given, after: given, unmatched: [] }),
    edited: editedSince(given, given),
  })
  if (first === undefined) return unchanged(emptyReport)

  const compare = comparisonFor(first.platform)
  const { files, unmatched } = planLines(converted, planned, { cluster, compare })
  const compiled = compileSource(
    withStoredFiles(
      withHandwritten(
        converted,
        planned.flatMap((one) => one.staying),
      ),
      files,
    ),
    setting,
  )
  // The compiler writes no rule that violates a guarantee.
  const isRefused = compiled.report.conflicts.some((one) => one.kind === 'guarantee' && one.policy === undefined)
  if (isRefused) return unchanged(compiled.report)
  const { workspace } = compiled.edited
  const policiesOf = (own: readonly FoundPolicy[]): readonly EditablePolicy[] =>
    own.flatMap(({ parsed }) => parsed ?? [])
  const staying = policiesOf(planned.flatMap((one) => one.staying))
  const imported = policiesOf(planned.flatMap((one) => one.imported))
  const before = [...allPoliciesOf(converted).filter(({ meta }) => isOfPortolan(meta)), ...imported]
  const after = allPoliciesOf(workspace).filter(({ meta }) => isOfPortolan(meta))
  const differences = proveEqual({ before, after, staying }, compare)
  if (differences.length > 0) return importPolicies(given, withoutDenied(converted, found, differences), setting)
  const report = reportOf(verdictOf(setting, workspace, { kind: 'directory' }), warningsOfWrite(given, workspace))
  return {
    report: describeImport(report, planned, { before: converted, after: workspace, unmatched }),
    edited: editedSince(given, workspace),
  }
}

/** A policy that Cilium rejects admits nothing and isolates nothing, and its lines would do both. */
function withRejection(policy: FoundPolicy): FoundPolicy {
  const problem = policy.parsed && findRejection(policy.parsed)
  if (problem === undefined) return policy
  return { ...policy, parsed: undefined, isValid: false, obstacle: policy.obstacle ?? { kind: 'rejected', problem } }
}

function allPoliciesOf(workspace: Workspace): readonly EditablePolicy[] {
  return [...workspace.keys()].flatMap((namespace) => policiesInFiles(workspace, namespace))
}

function planNamespaces(
  workspace: Workspace,
  found: readonly FoundPolicy[],
  cluster: KnownCluster,
): readonly PlannedNamespace[] {
  const [known] = compiledNamespacesOf(workspace).map(({ target }) => target.platform)
  const [usual] = workspace.keys()
  const hasCilium = found.some(({ parsed }) => parsed !== undefined && 'specs' in parsed)
  const shared = known ?? (usual === undefined ? undefined : withCilium(cluster.platformOf(usual), hasCilium))
  return [...groupBy(found, ({ manifest }) => namespaceOf(manifest) ?? '')].map(([name, own]) => {
    const compiled = compiledNamespaceOf(workspace, name)
    const platform = compiled?.target.platform ?? shared ?? unknownPlatform
    const stored = compiled && { ...compiled.line, kind: compiled.target.kind }
    return { ...choosePolicies({ name, found: own, stored, platform }), platform }
  })
}

/** Manifests do not show the network plugin, but a policy of Cilium does. */
function withCilium(platform: PlatformLine, hasCilium: boolean): PlatformLine {
  return hasCilium && !platform.hasCiliumPolicies
    ? { ...platform, hasCiliumPolicies: true, allowsNames: true }
    : platform
}

/** Returns the workspace in which each namespace has these policies beside Portolan's. No command may edit them. */
function withHandwritten(workspace: Workspace, found: readonly FoundPolicy[]): Workspace {
  const valid = new Map(found.flatMap(({ manifest, isValid }) => (isValid ? [[keyOfObject(manifest), manifest]] : [])))
  return new Map(
    [...workspace].map(([namespace, input]) => {
      const { rendering, files } = input
      invariant(rendering !== undefined && 'policies' in rendering, `${namespace} has a rendering`)
      const generated = rendering.policies.filter(({ object }) => isGenerated(object))
      const others = [...valid.values()]
        .filter((object) => (namespaceOf(object) ?? namespace) === namespace)
        .map((object) => ({ object, lock: 'the import leaves it as it is' }))
      // The parsed policies are remembered by the map of their files.
      return [
        namespace,
        { ...input, files: new Map(files), rendering: { ...rendering, policies: [...generated, ...others] } },
      ]
    }),
  )
}

/** The compiler takes a denied connection out of a line, so that policy stays. It throws for any other difference. */
function withoutDenied(
  workspace: Workspace,
  found: readonly FoundPolicy[],
  differences: readonly AccessDifference[],
): readonly FoundPolicy[] {
  const hasDenials = ({ manifest }: FoundPolicy): boolean =>
    compiledNamespaceOf(workspace, namespaceOf(manifest) ?? '')?.lines.notes.some(({ verb }) => verb === 'deny') ===
    true
  const cut = new Set(differences.flatMap(({ effect, policy }) => (effect === 'close' ? policy : [])))
  const denied = found.filter(
    (one) => one.obstacle === undefined && cut.has(keyOfObject(one.manifest)) && hasDenials(one),
  )
  if (denied.length > 0)
    return found.map((one) => (denied.includes(one) ? { ...one, obstacle: { kind: 'denied' } } : one))
  throw badRequest(
    [
      'no file was changed, because the import would change access:',
      ...differences.slice(0, 5).map(({ effect, access, policy }) => `  It would ${effect} ${access}, in ${policy}.`),
      'If a stored line has that connection, limit it to its present end with only=ingress or only=egress.',
    ].join('\n'),
  )
}
