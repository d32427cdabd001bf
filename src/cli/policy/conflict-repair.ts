/** Says how to go on after a merge conflict in a policy, or after a hand edit. */

import { Failure } from '#base/failure'
import { shellCommand } from '#base/shell-command'
import { CompileNeeded } from '#policies/reconcile/refuse-edits'
import { PolicyConflict } from '#sources/policies/find-conflicts'

/** Adds the command that repairs Portolan's policies in this directory. */
export function withRepair(error: unknown, directory: string): unknown {
  if (error instanceof CompileNeeded) return new Failure(error.code, error.message + shellCommand` ${directory}`)
  if (!(error instanceof PolicyConflict)) return error
  return new Failure(
    error.code,
    [
      error.message,
      'While Git lists a policy as unmerged, this command writes it again:',
      shellCommand`  portolan policy compile ${directory}`,
      'After git add, first restore the conflict with git checkout --merge. Resolve a conflict in your own labels or annotations by hand.',
    ].join('\n'),
  )
}
