/** `portolan policy print`: prints the policies of a directory as one YAML stream. */

import type { Command } from 'commander'
import { escapeControlCharacters } from '#base/text'
import type { RawObject } from '#objects/manifests/text/raw-object'
import { keyOfObject } from '#policies/files/policy-manifest'
import type { CommandContext, ExitCode } from '../command'
import type { Io } from '../io'
import { addObjectOptions, addRepositoryOptions, anyClusterOption, asNamespace, repeatableOption } from '../options'
import { printData } from '../output'
import type { DirectoryFlags } from './open-printed-directory'

export function addPolicyPrint(policy: Command, { io, end }: CommandContext): void {
  const command = policy
    .command('print')
    .description("Print a directory's policies as one YAML stream")
    .addHelpText('after', '\nTo deploy them, use policy apply, which also deletes policies.')
    .argument('[DIR]', 'The directory of the policies, or of their cluster', '.')
    .option('-n, --namespace <name>', 'Print only this namespace; may repeat', repeatableOption(asNamespace))
  addRepositoryOptions(addObjectOptions(command))
    .addOption(anyClusterOption())
    .action(async (directory: string, flags: DirectoryFlags) => end(await runPrint(io, directory, flags)))
  const from = command.options.find(({ long }) => long === '--from')
  if (from) from.description = 'An export of the cluster, to validate the files; never printed; may repeat'
}

async function runPrint(io: Io, directory: string, flags: DirectoryFlags): Promise<ExitCode> {
  // Import lazily, because the help needs none of them.
  const [{ openPrintedDirectory, checkOpened, rejectEmpty, withoutUnfinished }, { orderForApply }, kubectl] =
    await Promise.all([
      import('./open-printed-directory'),
      import('#policies/apply/policy-order'),
      import('#policies/apply/kubectl-form'),
    ])
  const opened = await openPrintedDirectory(io, directory, flags)
  rejectEmpty(opened)
  const remarks = await checkOpened(io, opened, flags, 'nothing was printed')
  if (remarks === undefined) return 1
  const { conflicts, doubts } = remarks
  for (const remark of [...conflicts, ...doubts]) io.err(`warning: ${escapeControlCharacters(remark)}\n`)

  const finished = await withoutUnfinished(io, opened, flags)
  if (finished === undefined) return 1
  const { others, denies } = orderForApply(finished.policies)
  const printed = [...others, ...denies].flatMap((policy) => {
    const parts = kubectl.splitForKubectl(policy)
    const name = escapeControlCharacters(keyOfObject(policy))
    if (parts.length > 1)
      io.err(
        `note: ${name} is too large for kubectl, so it is printed in ${parts.length} parts; policy apply keeps it whole\n`,
      )
    return parts.map(kubectl.withEmptiedDirections)
  })
  io.out(printed.map(printPolicy).join(''))
  return conflicts.length > 0 ? 1 : doubts.length > 0 ? 3 : 0
}

/** An item of a List can lack its kind. */
function printPolicy({ apiVersion, kind, value, origin }: RawObject): string {
  return `---\n# Source: ${escapeControlCharacters(origin.file)}\n${printData({ apiVersion, kind, ...value }, 'yaml')}`
}
