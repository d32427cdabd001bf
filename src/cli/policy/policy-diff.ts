/** `portolan policy diff`: lists the connections whose verdict differs between two inputs. */

import { existsSync } from 'node:fs'
import type { Command } from 'commander'
import { badArgument } from '#base/failure'
import type { Report } from '#diagnosis/context/report'
import type { MatrixChange } from '#network/policy/matrix/diff-matrices'
import { printDiffCsv, printDiffMarkdown, printDiffText } from '#network/policy/matrix/print-matrix'
import { type DiffSide, queryDiff } from '#query/policy/diff'
import { isWithin } from '#sources/repository/boundary'
import { join, relative } from '#system/paths'
import type { CommandContext, ExitCode } from '../command'
import { type ContextFlags, readContext } from '../input/read-context'
import { selectsLiveCluster } from '../input/read-inputs-objects'
import { type Io, wrapProse } from '../io'
import { addRepositoryOptions, asNamespace } from '../options'
import { outputOption, printData } from '../output'
import { printFindings, withoutPlaceholderNotes } from '../print-findings'
import { exitCodes } from '../print-report'
import { addEngineOptions } from './engine-options'

type DiffOptions = ContextFlags & {
  readonly services?: boolean
  readonly namespace?: string
  readonly ipv6?: boolean
  readonly output: 'text' | 'json' | 'yaml' | 'csv' | 'md'
}

export function addPolicyDiff(policy: Command, { io, end }: CommandContext): void {
  const command = policy
    .command('diff')
    .description('List the connections that differ between two inputs')
    .argument('<F1>', 'Objects before the change: a file, a directory, - (stdin) or cluster[:CONTEXT]')
    .argument('<F2>', 'Objects after the change')
  addEngineOptions(addRepositoryOptions(command))
    .option('--kubeconfig <file>', 'Kubeconfig file for the cluster argument')
    .option('--context <name>', 'Kubeconfig context for the cluster argument')
    .option('-n, --namespace <name>', 'Only connections from or to this namespace', asNamespace)
    .option('--services', 'Include Services as targets')
    .option('--ipv6', 'Include IPv6 ranges')
    .addOption(outputOption(['csv', 'md']))
    .action(async (before: string, after: string, options: DiffOptions) => {
      end(await runDiff(io, [before, after], options))
    })
}

async function runDiff(io: Io, [before, after]: readonly [string, string], options: DiffOptions): Promise<ExitCode> {
  if (before === '-' && after === '-') {
    throw badArgument('standard input (-) is named twice, but can be read once; name it once')
  }
  if (selectsLiveCluster(options) && ![before, after].some((one) => /^cluster(?::|$)/.test(one))) {
    throw badArgument('--kubeconfig and --context apply to a live cluster; specify cluster as F1 or F2')
  }
  const read = async (name: string, other: string): Promise<DiffSide> => ({
    name,
    context: await readContext(
      io,
      sideOf(name, { ...options, values: options.values?.map((file) => ownVersion(file, name, other)) }),
      { command: 'policy diff' },
    ),
  })
  const { result, findings, status } = queryDiff(await read(before, after), await read(after, before), options)
  printFindings(io, withoutPlaceholderNotes(findings))
  io.out(print(io, { result, status }, options.output))
  return exitCodes[status]
}

/** Returns this side's version of a file of the other side, or else the file itself. */
function ownVersion(file: string, side: string, other: string): string {
  const own = join(side, relative(other, file))
  return isWithin(other, file) && existsSync(own) ? own : file
}

/**
 * Returns the input flags for one side of the diff.
 * `cluster` selects the live cluster. Write `./cluster` for a file of that name.
 */
function sideOf(path: string, { kubeconfig, context, namespace: _filter, ...options }: DiffOptions): ContextFlags {
  const [, own] = /^cluster(?::(.+))?$/.exec(path) ?? []
  if (path !== 'cluster' && own === undefined) return { ...options, from: [path] }
  const chosen = own ?? context
  return {
    ...options,
    ...{ charts: undefined, download: undefined, values: undefined },
    ...(kubeconfig !== undefined && { kubeconfig }),
    ...(chosen !== undefined && { context: chosen }),
  }
}

function print(
  io: Io,
  { result: changes, status }: Pick<Report<readonly MatrixChange[]>, 'result' | 'status'>,
  output: DiffOptions['output'],
): string {
  switch (output) {
    case 'text':
      if (changes.length > 0) return wrapProse(io, printDiffText(changes))
      return status === 'ok' ? 'no connection differs\n' : 'it is unknown whether a connection differs\n'
    case 'json':
    case 'yaml':
      return printData(changes, output)
    case 'csv':
      return printDiffCsv(changes)
    case 'md':
      return printDiffMarkdown(changes)
    default:
      return output satisfies never
  }
}
