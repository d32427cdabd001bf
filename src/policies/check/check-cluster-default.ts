/** Compares the line `namespace *` with its policy, and its exemptions with the namespaces of the cluster. */

import { recordOf } from '#base/json'
import { memoize } from '#base/memoize'
import type { RawObject } from '#objects/manifests/text/raw-object'
import { clusterDefaultLabel } from '#objects/model/cluster-default'
import { directions } from '#policies/access/access'
import { isClusterWide, keyOfObject } from '#policies/files/policy-manifest'
import { isPrintedAs, type PrintedDefault, printClusterDefault } from '#policies/print/print-cluster-default'
import { clusterDefaultOf } from '#policies/store/cluster-default'
import { ownFilesOf, parseAccessOf } from '#policies/store/decision-store'
import { accessPathOf } from '#policies/store/decisions'
import { everyNamespace } from '#policies/store/lines/cluster-default-lines'
import { deniesByDefault, type NamespaceLine } from '#policies/store/lines/namespace-line'
import { listInput, storeOf, type Workspace } from '#policies/store/workspace'
import type { CheckedFiles } from './known-ends'
import type { DefaultDiffers, ExemptionLacks } from './verdict'

export function conflictsOfClusterDefault(files: CheckedFiles): readonly (DefaultDiffers | ExemptionLacks)[] {
  const cause = compareClusterDefault(files.workspace)
  return [
    ...(cause === undefined ? [] : [{ kind: 'default-differs', namespace: everyNamespace, cause } as const]),
    ...findLackedExemptions(files),
  ]
}

/** Returns undefined if the policy follows the lines. */
export function compareClusterDefault(workspace: Workspace): DefaultDiffers['cause'] | undefined {
  const [policy, further] = clusterDefaultsInFiles(workspace)
  if (clusterDefaultOf(workspace) === undefined) return policy && 'left'
  const wanted = wantedClusterDefault(workspace)
  if (policy === undefined) return 'missing'
  return wanted !== undefined && isPrintedAs(policy, wanted) && further === undefined ? undefined : 'outdated'
}

/** It is undefined too while the lines lack the API or the place of cluster DNS. */
export function wantedClusterDefault(workspace: Workspace): PrintedDefault | undefined {
  const { api, exempt = [], dns } = clusterDefaultOf(workspace) ?? {}
  return api && dns && printClusterDefault(api, exempt, dns)
}

export const clusterDefaultsInFiles = memoize((workspace: Workspace): readonly RawObject[] => {
  const policies = [...workspace]
    .flatMap(([namespace, input]) => (input.isApplied ? [] : listInput(namespace, input).policies))
    .flatMap(({ object }) => (isClusterWide(object) && hasLabel(object) ? object : []))
  return [...new Map(policies.map((policy) => [keyOfObject(policy), policy])).values()]
})

function hasLabel({ value }: RawObject): boolean {
  return clusterDefaultLabel in recordOf(recordOf(value.metadata).labels)
}

/** Returns the namespaces whose connections the policy would change, although no line says so. */
function findLackedExemptions({ workspace, objects }: CheckedFiles): readonly ExemptionLacks[] {
  const { file, exempt = [] } = clusterDefaultOf(workspace) ?? {}
  if (file === undefined || objects === undefined) return []
  // An apply leaves out the rules of an unfinished namespace.
  const closed = namespaceLinesOf(workspace).filter(
    (line) => !line.isUnfinished && directions.every((one) => deniesByDefault(line, one)),
  )
  const decided = new Set([...exempt, ...closed.map(({ name }) => name)])
  const lacked = (objects.findUnclosedNamespaces() ?? []).flatMap(({ namespace }) =>
    decided.has(namespace) ? [] : namespace,
  )
  return lacked.length === 0
    ? []
    : [{ kind: 'exemption-lacks', namespace: everyNamespace, path: accessPathOf(file.path), lacked }]
}

export function namespaceLinesOf(workspace: Workspace): readonly NamespaceLine[] {
  return ownFilesOf(storeOf(workspace)).flatMap((file) => [...parseAccessOf(file).context.namespaces.values()])
}

/** Returns the field of a line that the policy would override. */
export function overriddenFieldOf(line: NamespaceLine): string | undefined {
  const open = directions.find((direction) => line[direction] === 'open')
  return open === undefined ? (line.lacksDns ? 'dns=none' : undefined) : `${open}=open`
}
