/** `policy compile --close '*'`: writes `namespace *`, and exempts each namespace whose connections that would change. */

import { invariant } from '#base/invariant'
import { badRequest } from '#diagnosis/context/query-error'
import { namespaceLinesOf, overriddenFieldOf } from '#policies/check/check-cluster-default'
import type { UnclosedNamespace } from '#policies/check/known-ends'
import { accessFormat } from '#policies/store/access-file'
import { withPlatformLine } from '#policies/store/change-rows'
import { clusterFileOf } from '#policies/store/cluster-default'
import { parseAccessOf, withAddedLines } from '#policies/store/decision-store'
import { sortAccessFile } from '#policies/store/lay-out-access-file'
import { type Exemption, printClusterDefaultLines } from '#policies/store/lines/cluster-default-lines'
import { type Workspace, withStoredFiles } from '#policies/store/workspace'
import { knownClusterOf, type LinesSetting } from './lines-setting'

/** `addedLines` are the new lines of the cluster's access file. A second run adds only the namespaces that are new and open. */
export function withClusterDefault(
  workspace: Workspace,
  setting: LinesSetting,
): { readonly workspace: Workspace; readonly addedLines: readonly string[] } {
  const [file, [namespace]] = [clusterFileOf(workspace), workspace.keys()]
  invariant(file !== undefined && namespace !== undefined, 'the workspace has a namespace')
  const cluster = knownClusterOf(setting, workspace, true)
  const unclosed = cluster.findUnclosedNamespaces()
  if (unclosed === undefined)
    throw badRequest(
      'no file was changed, because "namespace *" needs all namespaces of the running cluster, to leave out those that are open; add --context, or an export with --from',
    )
  const api = cluster.chooseDefaultApi()
  const { clusterDefault, context } = parseAccessOf(file)
  const stored = new Set(clusterDefault.exemptions.map((one) => one.namespace))
  const ofLines = namespaceLinesOf(workspace).flatMap((line) => {
    const field = overriddenFieldOf(line)
    return field === undefined ? [] : { namespace: line.name, reason: `its line has ${field}` }
  })
  const reasons = new Map([...unclosed.map(exemptionOf), ...ofLines].map((one) => [one.namespace, one]))
  const exemptions = [...reasons.values()]
    .filter((one) => !stored.has(one.namespace))
    .map((one) => ({ ...one, date: setting.today }))
  const line = clusterDefault.line?.api === api ? undefined : { api }
  const addedLines = printClusterDefaultLines({ line, exemptions })
  const typed = withAddedLines(file, [`format ${accessFormat}`, ...addedLines])
  const placed = context.platform.dns === undefined ? withPlatformLine(typed, cluster.platformOf(namespace)) : typed
  return { workspace: withStoredFiles(workspace, [sortAccessFile(placed, file)]), addedLines }
}

function exemptionOf({ namespace, open }: UnclosedNamespace): Exemption {
  if (open.length === 0) return { namespace, reason: 'its policies deny DNS' }
  return { namespace, reason: open.length === 1 ? `its ${open.join()} was open` : 'it was open' }
}
