/** Gives namespaces the present format before a command that needs it. That changes no rule. */

import { badRequest } from '#diagnosis/context/query-error'
import { refOf } from '#objects/model/meta'
import type { EditablePolicy } from '#policies/access/access-of'
import { isOfPortolan } from '#policies/access/access-of'
import { namespacesOfRow, rejectBrokenFiles } from '#policies/check/reject-broken-files'
import { sourceComment } from '#policies/print/rule-comments'
import { documentOf, generatedPoliciesOf } from '#policies/reconcile/generated-policies'
import { isUnlocked } from '#policies/reconcile/own-policies'
import type { PolicyFolder } from '#policies/reconcile/target'
import { folderOf, policiesOfFolder } from '#policies/reconcile/target'
import type { StoredRow } from '#policies/store/access-file'
import { accessFormat } from '#policies/store/access-file'
import type { StoredFile } from '#policies/store/decision-store'
import { parseAccessOf } from '#policies/store/decision-store'
import { accessPathOf } from '#policies/store/decisions'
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
    if (parseAccessOf(file).namespaces.includes(namespace)) return true
    const folder = folderOf(workspace, namespace)
    // An overlay can deploy the policies of a base, which has their lines.
    const own = policiesOfFolder(folder).filter(({ meta }) => isOfPortolan(meta) && isUnlocked(folder, refOf(meta)))
    if (own.length > 0 && (file.access === undefined || hadLines(folder, file))) rejectLostFile(file, namespace)
    return own.length > 0
  })
}

/** False for a namespace of 0.10.0 or earlier that shares its directory with one which has been converted. */
function hadLines(folder: PolicyFolder, file: StoredFile): boolean {
  const isOwnRow = (stored: StoredRow): boolean => namespacesOfRow(stored).every((name) => name === folder.namespace)
  const isCompiled = (policy: EditablePolicy): boolean => documentOf(folder, policy).includes(sourceComment)
  return parseAccessOf(file).rows.some(isOwnRow) || generatedPoliciesOf(folder).some(isCompiled)
}

/** Without its lines, every rule would look like one that a person has added. */
function rejectLostFile(file: StoredFile, namespace: string): void {
  const isConvertedFile = parseAccessOf(file).format === accessFormat || /^format 3\b/m.test(file.text ?? '')
  if (!isConvertedFile) return
  const path = accessPathOf(file.path)
  throw badRequest(
    `${file.access === undefined ? `${path} is missing` : `${path} lacks the line "namespace ${namespace}"`}, although Portolan's policies for ${namespace} exist; restore it from version control, or delete those policies`,
  )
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
