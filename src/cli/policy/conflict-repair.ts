/** Says how to go on after a merge conflict in a policy. */

import { readFileSync } from 'node:fs'
import { Failure } from '#base/failure'
import { shellCommand } from '#base/shell-command'
import { accessFile } from '#policies/access/access-line'
import { accessFormat } from '#policies/store/access-file'
import { decisionsFile } from '#policies/store/decisions'
import { isFile } from '#sources/optional-files'
import { PolicyConflict } from '#sources/policies/find-conflicts'
import { dirname, join } from '#system/paths'

/** Adds the command that repairs a merge conflict in Portolan's policies. `command` is that of a review. */
export function withRepair(error: unknown, directory: string, command?: string): unknown {
  if (!(error instanceof PolicyConflict)) return error
  const each = (print: (path: string) => string): string => error.paths.map(print).join('')
  const printAnew =
    command === undefined || error.paths.every(hasPresentLines)
      ? shellCommand`portolan policy compile ${directory}`
      : command + each((path) => shellCommand` --reprint ${path}`)
  return new Failure(
    error.code,
    [
      error.message,
      `Keep the lines of both sides in ${decisionsFile} and ${accessFile}, except those that a side has deleted. This command then writes the policies again, unless a person has edited them:`,
      `  git checkout --ours --${each((path) => shellCommand` ${path}`)} && ${printAnew}`,
    ].join('\n'),
  )
}

/** True if the access file beside a policy has the format from which `policy compile` prints it. */
function hasPresentLines(policy: string): boolean {
  const path = join(dirname(policy), accessFile)
  return isFile(path) && new RegExp(`^format ${accessFormat}\\b`, 'm').test(readFileSync(path, 'utf8'))
}
