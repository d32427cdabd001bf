/** `portolan policy reach`: lists what a client can reach, or who can reach a server, with the shortest path to each. */

import { type Command, InvalidArgumentError } from 'commander'
import type { Report } from '#diagnosis/context/report'
import type { Block } from '#policies/words/layout'
import type { CommandContext, ExitCode } from '../command'
import { type ContextFlags, readContext } from '../input/read-context'
import { type Io, terminalStyle } from '../io'
import { addObjectOptions, addRepositoryOptions } from '../options'
import { outputOption } from '../output'
import { withoutPlaceholderNotes } from '../print-findings'
import { printReport } from '../print-report'
import { addEngineOptions } from './engine-options'
import { patternHelp, reachPatternHelp } from './pattern-help'
import { tuneCompilerForInput } from './tune-v8'

type ReachFlags = ContextFlags & { readonly hops: number; readonly output: string }

const maxHops = 20

export function addPolicyReach(policy: Command, { io, end }: CommandContext): void {
  const command = policy
    .command('reach')
    .description('List what a workload can reach, or who can reach it')
    .argument('<PATTERN>', "A workload such as shop/db, or a pattern such as 'shop/web -> *'")
    .option('--hops <count>', 'Also follow paths through other workloads, up to this length', asHops, 1)
    .addHelpText('after', `${patternHelp}\n\n${reachPatternHelp}`)
  addEngineOptions(addRepositoryOptions(addObjectOptions(command)))
    .addOption(outputOption(['wide']))
    .action(async (text: string, flags: ReachFlags) => end(await runReach(io, text, flags)))
}

async function runReach(io: Io, text: string, flags: ReachFlags): Promise<ExitCode> {
  // Import lazily, because no other command needs these at its start.
  const [{ parsePattern, parsePodsEnd }, { queryReach, queryWorkloadReach }, layout, { writeTerminal }] =
    await Promise.all([
      import('#policies/patterns/parse-pattern'),
      import('#query/policy/reach'),
      import('./lay-out-reach'),
      import('#policies/words/write-terminal'),
    ])
  const subject = parsePodsEnd(text, 'the workload') ?? parsePattern(text, 'the pattern')
  tuneCompilerForInput(flags.from)
  const context = await readContext(io, flags, { command: 'policy reach' })
  const print = <Result>(
    report: Report<Result>,
    layOut: (result: Result, isWide: boolean) => readonly Block[],
  ): ExitCode =>
    printReport(io, { ...report, findings: withoutPlaceholderNotes(report.findings) }, flags.output, () =>
      writeTerminal(layOut(report.result, flags.output === 'wide'), terminalStyle(io)),
    )
  return 'client' in subject
    ? print(queryReach(context, subject, flags.hops), layout.layOutReach)
    : print(queryWorkloadReach(context, subject, flags.hops), layout.layOutWorkloadReach)
}

function asHops(text: string): number {
  const hops = /^\d{1,2}$/.test(text) ? Number(text) : 0
  if (hops < 1 || hops > maxHops) throw new InvalidArgumentError(`Expected a number from 1 to ${maxHops}.`)
  return hops
}
