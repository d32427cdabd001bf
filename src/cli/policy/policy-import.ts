/** `portolan policy import`: the options of the command that turns handwritten policies into lines. */

import type { Command } from 'commander'
import type { CommandContext } from '../command'
import { addObjectOptions, addRepositoryOptions, anyClusterOption, asNamespace, repeatableOption } from '../options'
import { outputOption } from '../output'
import type { ImportFlags } from './run-import'

const help = `
DIR names the manifests of a cluster: a Flux or Argo CD directory, an overlay,
a base, a plain directory or the repository. The command replaces their
policies with lines of portolan-access.txt, and with the policies that those
compile to. It creates the cluster's directory if there is none. No pod,
present or future, gains or loses access, and no cluster is changed.

A policy stays as it is, with the reason, if its namespace has no default deny,
if no line can express it, or if another program writes it. The status is 1 if
nothing was imported. If DIR has no policy, the command imports those of the
cluster or of --from.

Examples:
  portolan policy import --dry-run
  portolan policy import clusters/prod -n shop
  portolan policy import overlays/prod overlays/staging
  portolan policy import policies --context production`

export function addPolicyImport(policy: Command, { io, end }: CommandContext): void {
  const command = policy
    .command('import')
    .description('Turn handwritten policies into lines with the same access')
    .addHelpText('after', help)
    .argument(
      '[DIR...]',
      'The manifests or the directory of a cluster; name each one that shares a base (default: ".")',
    )
    .option(
      '-n, --namespace <name>',
      'Import only this namespace, which also gets the policies that name none; may repeat',
      repeatableOption(asNamespace),
    )
    .option('--dry-run', 'Print the lines and the changed files, and write nothing')
  addRepositoryOptions(addObjectOptions(command))
    .addOption(anyClusterOption())
    .addOption(outputOption())
    .action(async (given: readonly string[], flags: ImportFlags) =>
      end(await (await import('./run-import')).runImport(io, given.length === 0 ? ['.'] : given, flags)),
    )
  const from = command.options.find(({ long }) => long === '--from')
  if (from) from.description = 'Manifests or an export of the cluster, to name the workloads; may repeat'
}
