/** Writes, rewrites and deletes the files of the deny policies that enforce a guarantee. */

import { printRef } from '#base/finding'
import { dumpForKubectl } from '#base/kubectl-yaml'
import { badRequest } from '#diagnosis/context/query-error'
import { denyPoliciesOf, guaranteeMark } from '#objects/model/deny-marks'
import { refOf } from '#objects/model/meta'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import { denyPoliciesInFiles, draftOfGuarantee } from '#policies/assessment/enforced-guarantees'
import { namespacesOfPattern } from '#policies/assessment/judge-guarantees'
import { type Assessed, viewOf } from '#policies/assessment/namespace-view'
import { exceptionsTo, patternsWith } from '#policies/decisions/stated-patterns'
import { chooseDenyKind, type DenyKind, denyKinds } from '#policies/deny/deny-kinds'
import { type DenyRule, guaranteePriority } from '#policies/deny/deny-rule'
import { renderDenySpecs } from '#policies/deny/render-deny-policies'
import { findPlatformRisk } from '#policies/deny/spare-platform'
import { isPods, printEnd } from '#policies/patterns/pattern'
import {
  clusterWideDirectoryOf,
  deleteListedFile,
  ownFileOf,
  pathOfPolicy,
  rankAsHomeOf,
} from '#policies/reconcile/cluster-wide-files'
import { editPolicies } from '#policies/reconcile/edit-workspace'
import type { StatedPattern } from '#policies/store/pattern-decisions'
import type { Workspace } from '#policies/store/workspace'

export function cannotEnforce(pattern: string, reason: string): Error {
  return badRequest(`no file was changed, because the guarantee '${pattern}' cannot be enforced: ${reason}`)
}

/**
 * Returns the enforced guarantees whose exceptions differ from those in `given`.
 * It throws for one that only the cluster enforces, because its applied policies would not follow.
 */
export function withChangedExceptions(given: ClusterAssessment, now: ClusterAssessment): readonly StatedPattern[] {
  const idsIn = (assessment: ClusterAssessment, guarantee: StatedPattern): string =>
    exceptionsTo(assessment, guarantee)
      .map(({ id }) => id)
      .join()
  const inFiles = denyPoliciesInFiles(now.workspace)
  const applied = denyPoliciesOf(now.today.policyIndex.cluster)
  const changed = patternsWith(now, 'deny').filter(
    (one) => (inFiles.has(one.text) || applied.has(one.text)) && idsIn(given, one) !== idsIn(now, one),
  )
  const elsewhere = changed.find(({ text }) => !inFiles.has(text) && !denyPoliciesInFiles(given.workspace).has(text))
  if (elsewhere !== undefined)
    throw badRequest(
      `no file was changed, because the cluster enforces the guarantee '${elsewhere.text}' with deny policies that these files lack; review the directory that has them, or delete them from the cluster`,
    )
  return changed.filter(({ text }) => inFiles.has(text))
}

export function writeDenyPolicies(assessment: ClusterAssessment, guarantee: StatedPattern): Workspace {
  const { text, pattern } = guarantee
  if (assessment.workspace.size === 0)
    throw cannotEnforce(
      text,
      "the input shows no namespace of the cluster; add the cluster's objects with --context or --from",
    )
  const draft = draftOfGuarantee(assessment, guarantee)
  if (draft.kind === 'unenforceable') throw cannotEnforce(text, draft.reason)
  const kind = kindFor(assessment, text)
  const seesClusterIps = assessment.policyIndex.semantics.view?.seesClusterIps === true
  const { cluster } = assessment.context
  const risk = findPlatformRisk({ cluster, kind, pattern, rules: draft.rules, seesClusterIps })
  if (risk !== undefined) throw cannotEnforce(text, risk)

  return editPolicies(assessment.workspace, [chooseHome(assessment, guarantee)], (folder, edits) => {
    const view = viewOf(assessment, folder.namespace)
    const old = filesOfGuarantee(view, text)
    const directory = clusterWideDirectoryOf(view, old[0])
    const printed = printDenyFiles(guarantee, kind, draft.rules).map(([name, own]) => [directory + name, own] as const)
    for (const [path, own] of printed) {
      if (view.files.has(path) && !old.includes(path))
        throw cannotEnforce(text, `${view.root}${path} has something else; delete or rename that file`)
      if (view.files.get(path) !== own) edits.set(path, [own])
    }
    for (const path of old) if (!printed.some(([kept]) => kept === path)) deleteListedFile(view, path, edits)
  })
}

export function deleteDenyPolicies(assessment: ClusterAssessment, pattern: string): Workspace {
  return editPolicies(assessment.workspace, namespacesWithFiles(assessment, pattern).slice(0, 1), (folder, edits) => {
    const view = viewOf(assessment, folder.namespace)
    for (const path of filesOfGuarantee(view, pattern)) deleteListedFile(view, path, edits)
  })
}

/** The kind of the present policies serves if the input does not show the plugin, as in a pull request. */
function kindFor({ today, workspace }: ClusterAssessment, pattern: string): DenyKind {
  const choice = chooseDenyKind(today.policyIndex.cluster, 'guarantee')
  if (choice.answer === 'yes') return choice.kind
  const present = denyPoliciesInFiles(workspace).get(pattern)?.[0]?.meta.kind
  const kind = choice.answer === 'unknown' ? denyKinds.find(({ name }) => name === present) : undefined
  if (kind === undefined) throw cannotEnforce(pattern, choice.reason)
  return kind
}

/** The namespaces whose files have the policies of a guarantee. One that gets its new files beside them comes first. */
function namespacesWithFiles(assessment: ClusterAssessment, pattern: string): readonly string[] {
  const views = [...assessment.workspace.keys()]
    .map((namespace) => viewOf(assessment, namespace))
    .filter(({ parsed }) => denyPoliciesOf(parsed.cluster).has(pattern))
  const rankOf = (view: Assessed): number => {
    const paths = namesOfPolicies(view, pattern).map((name) => pathOfPolicy(view, name))
    return rankAsHomeOf(view, paths)
  }
  return views.sort((a, b) => rankOf(a) - rankOf(b)).map(({ namespace }) => namespace)
}

/** A cluster-wide policy has no namespace, so it is deployed with the policies of one that it selects. */
function chooseHome(assessment: ClusterAssessment, { text, pattern }: StatedPattern): string {
  const subject = isPods(pattern.server) ? pattern.server : pattern.client
  const selected = namespacesOfPattern(assessment, { ...pattern, client: subject, server: subject })
  const candidates = [...selected, ...assessment.workspace.keys()]
  const home =
    namespacesWithFiles(assessment, text)[0] ?? candidates.find((name) => assessment.judged.has(name)) ?? candidates[0]
  if (home === undefined) throw cannotEnforce(text, 'the directory deploys no namespace that could take its policies')
  return home
}

function namesOfPolicies({ parsed }: Assessed, pattern: string): readonly string[] {
  return (denyPoliciesOf(parsed.cluster).get(pattern) ?? []).map(({ meta }) => printRef(refOf(meta)))
}

/** Throws unless each policy has a file of its own that may be edited. */
function filesOfGuarantee(view: Assessed, pattern: string): readonly string[] {
  return namesOfPolicies(view, pattern).map((name) => ownFileOf(view, name))
}

/** Returns the name and the text of each file. */
export function printDenyFiles(
  guarantee: StatedPattern,
  denyKind: DenyKind,
  rules: readonly DenyRule[],
): readonly (readonly [string, string])[] {
  const { id, text } = guarantee
  const { apiVersion, kind } = denyKind
  const header = [
    `# Enforces the guarantee: never ${text}\n`,
    '# portolan policy review rewrites this file when the exceptions change, so do not edit it.\n',
  ].join('')
  return renderDenySpecs(denyKind, rules, guaranteePriority).map((spec, at) => {
    const name = `${nameOf(guarantee)}-${at + 1}`
    const labels = { 'app.kubernetes.io/managed-by': 'portolan', [guaranteeMark]: id }
    const metadata = { name, labels, annotations: { [guaranteeMark]: text } }
    const yaml = dumpForKubectl({ apiVersion, kind, metadata, spec }, { lineWidth: -1, noRefs: true })
    return [`${name}.${kind.toLowerCase()}.yaml`, header + yaml]
  })
}

/** The name stays within 63 characters, because some plugins put it into a label. */
function nameOf({ id, pattern: { client, server } }: StatedPattern): string {
  const wordOf = (end: string): string =>
    end
      .toLowerCase()
      .replaceAll(/[^a-z\d]+/g, '-')
      .slice(0, 18)
      .replaceAll(/^-|-$/g, '') || 'any'
  return `never-${wordOf(printEnd(client))}-to-${wordOf(printEnd(server))}-${id}`
}
