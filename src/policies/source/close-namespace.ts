/** `policy compile --close`: gives a new namespace its default deny without flows, and allows the calls that its settings declare. */

import { didYouMean } from '#base/closest-name'
import { badRequest, QueryError } from '#diagnosis/context/query-error'
import { podsIn } from '#policies/access/access'
import { printPattern } from '#policies/patterns/pattern'
import { editedSince } from '#policies/reconcile/edited-since'
import { accessFormat } from '#policies/store/access-file'
import type { StoredFile } from '#policies/store/decision-store'
import { parseAccessOf, rootFileOf, withAddedLines } from '#policies/store/decision-store'
import type { Workspace } from '#policies/store/workspace'
import { accessFileOf, hasStoredLines, withStoredFiles } from '#policies/store/workspace'
import { compileSource } from './compile-source'
import type { LinesOutcome, LineWarning } from './lines-report'
import { reportOf } from './lines-report'
import type { LinesSetting } from './lines-setting'
import { knownClusterOf, verdictOf } from './lines-setting'
import { compiledWorkspaceOf } from './reject-uncompiled'
import { changedLinesOf, setLines } from './set-lines'

/** The workspace must have these namespaces. */
export function closeNamespaces(given: Workspace, namespaces: readonly string[], setting: LinesSetting): LinesOutcome {
  const compiled = compiledWorkspaceOf(given, setting)
  const cluster = knownClusterOf(setting, compiled, true)
  for (const name of namespaces) {
    if (hasStoredLines(compiled, name))
      throw badRequest(`${name} has its namespace line already; close a further direction with portolan policy review`)
    if (cluster.findSelected(podsIn(name)).length === 0)
      throw badRequest(
        `the input has no workload in ${name}${didYouMean(name, cluster.namespaces()) ?? '; name its manifests with --from, or its cluster with --context'}`,
      )
  }
  const closed = compileSource(namespaces.reduce(withNamespaceLine, compiled), setting)
  const calls = new Map(
    namespaces.flatMap((name) => cluster.declaredCallsOf(name)).map((one) => [printPattern(one), one]),
  )
  const refused: LineWarning[] = []
  let { workspace } = closed.edited
  for (const [call, pattern] of calls)
    try {
      workspace = setLines(workspace, { verb: 'allow', pattern }, setting).edited.workspace
    } catch (error) {
      if (!(error instanceof QueryError)) throw error
      refused.push({ kind: 'call-refused', call, problem: error.message })
    }
  const ofCompiler = closed.report.warnings.filter(({ kind }) => kind === 'dns-assumed')
  const report = reportOf(verdictOf(setting, workspace, { kind: 'directory' }), [...ofCompiler, ...refused])
  return {
    report: { ...report, ...changedLinesOf(compiled, workspace), defaultDenies: closed.report.defaultDenies },
    edited: editedSince(given, workspace),
  }
}

function withNamespaceLine(workspace: Workspace, namespace: string): Workspace {
  const file = fileOfNewNamespace(workspace, namespace)
  if (file === undefined) return workspace
  const access = file.access ?? `format ${accessFormat}`
  return withStoredFiles(workspace, [withAddedLines({ ...file, access }, [`namespace ${namespace}`])])
}

/** If one file in the directory has the other namespaces, it gets this one too. */
function fileOfNewNamespace(workspace: Workspace, namespace: string): StoredFile | undefined {
  const input = workspace.get(namespace)
  const root = input && rootFileOf(input)
  return root !== undefined && parseAccessOf(root).namespaces.length > 0 ? root : accessFileOf(workspace, namespace)
}
