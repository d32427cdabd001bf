/** The fields of a `namespace` line that change no rule. */

import { parseAccessOf } from './decision-store'
import { rowsOf } from './decisions-text'
import { splitVerb } from './line-fields'
import { type NamespaceLine, parseNamespaceLine, printNamespaceLine } from './lines/namespace-line'
import type { Workspace } from './workspace'
import { accessFileOf, withStoredFiles } from './workspace'

/** Returns those with `review=unfinished`: their default deny would still cut connections that nobody has decided. */
export function unfinishedNamespacesOf(workspace: Workspace): readonly string[] {
  return [...workspace.keys()].filter((namespace) => {
    const file = accessFileOf(workspace, namespace)
    return file !== undefined && parseAccessOf(file).context.namespaces.get(namespace)?.isUnfinished === true
  })
}

/** Sets fields of a `namespace` line, and changes no other line. */
export function withNamespaceFields(
  workspace: Workspace,
  namespace: string,
  fields: Partial<NamespaceLine>,
): Workspace {
  const file = accessFileOf(workspace, namespace)
  if (file === undefined) return workspace
  const rows = rowsOf(file.access ?? '').map((row) => {
    const { verb, rest } = splitVerb(row)
    if (verb !== 'namespace' || rest.split(/[\s|]/, 1)[0] !== namespace || /^\S+\s+format\s/.test(rest)) return row
    const { line, remark } = parseNamespaceLine(rest, file.path)
    return row.replace(row.trim(), () => `${printNamespaceLine({ ...line, ...fields })} ${remark}`.trim())
  })
  return withStoredFiles(workspace, [{ ...file, access: rows.join('') }])
}
