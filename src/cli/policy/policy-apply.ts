/** `portolan policy apply`: the options of the command that makes the cluster's policies equal to those of a directory. */

import { type Command, Option } from 'commander'
import { maxTrialDays } from '#policies/trial/trial-marks'
import type { CommandContext } from '../command'
import {
  addObjectOptions,
  addRepositoryOptions,
  anyClusterOption,
  asNamespace,
  asNamespaceOrAll,
  asPeriodMs,
  repeatableOption,
} from '../options'
import { outputOption } from '../output'
import type { ApplyCommandFlags } from './apply-flags'
import { asTrialMs } from './policy-trial'

/** Three times the longest delay of kube-router 2.10 in the lab, which docs/performance.md has. */
const defaultWait = '5s'

export function addPolicyApply(policy: Command, { io, end }: CommandContext): void {
  const command = policy
    .command('apply')
    .description("Make the cluster's policies equal to those of a directory")
    .argument('[DIR]', 'The directory of the policies, or of their cluster', '.')
    .option('-n, --namespace <name>', 'Apply only this namespace; may repeat', repeatableOption(asNamespace))
    .addOption(
      new Option('--deny-policies', 'Apply only the deny policies of the guarantees').conflicts([
        'namespace',
        'trial',
        'endTrial',
      ]),
    )
    .option('--yes', 'Apply without asking')
    .option('--dry-run', 'Print the plan, and exit with 1 if the cluster differs')
    .addOption(
      new Option('--trial <period>', `Keep today's access until --end-trial, for at most ${maxTrialDays}d`)
        .argParser(asTrialMs)
        .conflicts(['endTrial', 'bridge']),
    )
    .option('--end-trial', "End this directory's trial, and enforce its policies")
    .option(
      '--open <namespace>',
      'Permit the removal of its default deny; may repeat',
      repeatableOption(asNamespaceOrAll),
    )
    .option('--adopt', 'Become the owner of the policies in the way, and replace or delete them')
    .option('--older', 'Apply a commit that precedes the one that the cluster has')
    .option('--no-bridge', 'Write the files at once, although calls can fail or pass meanwhile')
    .addOption(
      new Option('--wait <period>', 'The time that the network plugin gets to enforce each step')
        .argParser((text) => (/^0s?$/.test(text) ? 0 : asPeriodMs(text)))
        .default(asPeriodMs(defaultWait), defaultWait),
    )
  addRepositoryOptions(addObjectOptions(command))
    .addOption(anyClusterOption())
    .addOption(outputOption(['wide']))
    .action(async (directory: string, flags: ApplyCommandFlags) =>
      // Import lazily, because the help does not need it.
      end(await (await import('./run-apply')).runApply(io, directory, flags)),
    )
  const from = command.options.find(({ long }) => long === '--from')
  if (from) from.description = 'An export of the cluster, which --dry-run reads and which is never applied; may repeat'
}
