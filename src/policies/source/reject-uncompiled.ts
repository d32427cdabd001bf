/** A command that types lines and compiles them must not compile a hand edit with them. */

import { conflictsOfRules } from '#policies/check/check-rules'
import { compareSource } from '#policies/check/compare-source'
import { rejectBrokenFiles } from '#policies/check/reject-broken-files'
import type { Workspace } from '#policies/store/workspace'
import { CompileNeeded } from '#policies/write/refuse-edits'
import { convertNamespaces, olderNamespacesAmong, rejectEarlierEdits } from './convert-files'
import type { LinesSetting } from './lines-setting'

/** Returns the files in the present format. It throws unless their policies follow their lines. */
export function compiledWorkspaceOf(given: Workspace, setting: LinesSetting): Workspace {
  rejectBrokenFiles(given, [...given.keys()])
  const older = olderNamespacesAmong(given, given.keys())
  rejectEarlierEdits(given, older, setting)
  const converted = convertNamespaces(given, older, setting)
  const [conflict] = conflictsOfRules(converted, compareSource(converted, setting.today))
  if (conflict === undefined) return converted
  throw new CompileNeeded([
    `no file was changed, because the policies of ${conflict.namespace} do not follow its lines`,
  ])
}
