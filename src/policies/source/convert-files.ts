/** Gives namespaces the present format before a command that needs it. That changes no rule. */

import { badRequest } from '#diagnosis/context/query-error'
import { hasPoliciesOfPortolan, rejectBrokenFiles } from '#policies/check/reject-broken-files'
import { folderOf } from '#policies/reconcile/target'
import { parseAccessOf } from '#policies/store/decision-store'
import type { Permit } from '#policies/store/permits'
import { wordsOfAccess, workloadsOfStore } from '#policies/store/relate-ends'
import type { Workspace } from '#policies/store/workspace'
import { accessFileOf, hasStoredLines, storeOf } from '#policies/store/workspace'
import type { LinesSetting } from './lines-setting'
import { knownClusterOf } from './lines-setting'

/** Returns those of the namespaces that have lines or policies of Portolan's in an earlier format. */
export function olderNamespacesAmong(workspace: Workspace, namespaces: Iterable<string>): readonly string[] {
  return [...namespaces].filter((namespace) => {
    const file = accessFileOf(workspace, namespace)
    if (file === undefined || hasStoredLines(workspace, namespace)) return false
    return parseAccessOf(file).namespaces.includes(namespace) || hasPoliciesOfPortolan(folderOf(workspace, namespace))
  })
}

/** A difference between the lines and the rules is kept as a hand edit. */
export function convertNamespaces(
  workspace: Workspace,
  namespaces: readonly string[],
  setting: LinesSetting,
): Workspace {
  return namespaces.length === 0 ? workspace : knownClusterOf(setting, workspace).convert(namespaces)
}

/** Throws for a broken file. It also throws if lines and rules disagree, because no earlier format says which of them a person has edited. */
export function convertAllNamespaces(workspace: Workspace, setting: LinesSetting): Workspace {
  rejectBrokenFiles(workspace, [...workspace.keys()])
  const namespaces = olderNamespacesAmong(workspace, workspace.keys())
  if (namespaces.length === 0) return workspace
  const cluster = knownClusterOf(setting, workspace)
  const converted = cluster.convert(namespaces)
  const table = workloadsOfStore(storeOf(converted))
  const differences = namespaces.flatMap((namespace) => {
    const { permits, disabled = [] } = cluster.adoptedLinesOf(namespace)
    const describe =
      (problem: string) =>
      (permit: Permit): string => {
        const connection = wordsOfAccess(table, permit)
        const commands = (['allow', 'block'] as const).map((verb) => `\n    ${setting.commandOf(verb, connection)}`)
        return `  ${connection.join(' -> ')} ${problem}. To keep it or to end it, run one of:${commands.join('')}`
      }
    const isCall = ({ facts }: Permit): boolean => facts.lookups === undefined
    return [
      ...disabled.filter(isCall).map(describe('has a line, and lacks a rule')),
      ...permits
        .filter((permit) => permit.facts.isUnaccepted && isCall(permit))
        .map(describe('has a rule, and no line')),
    ]
  })
  if (differences.length === 0) return converted
  const problem = 'no file was changed, because these files have an earlier format, and their lines and rules disagree:'
  throw badRequest([problem, ...new Set(differences)].join('\n'))
}
