/** `portolan policy audit`: reports which recorded flows the current or proposed policies would deny. */

import { type Command, Option } from 'commander'
import { badArgument, Failure } from '#base/failure'
import { printRef } from '#base/finding'
import type { Context } from '#diagnosis/context/context'
import { gapMayHidePolicy } from '#diagnosis/context/coverage/policy-gaps'
import { preparedPoliciesOf } from '#diagnosis/context/policies'
import { queryAudit } from '#query/policy/audit'
import { readDecisions } from '#sources/read-decisions'
import { relative } from '#system/paths'
import type { CommandContext, ExitCode } from '../command'
import { addFlowSourceOptions, type FlowSourceFlags, openFlowSource } from '../input/flow-source'
import { type ContextFlags, readContext } from '../input/read-context'
import { findCluster, rejectFilesWithClusterFlags, selectsLiveCluster } from '../input/read-inputs-objects'
import { type Io, terminalStyle, wrapProse } from '../io'
import { addObjectOptions, addRepositoryOptions, asNamespace, asText, repeatableOption } from '../options'
import { outputOption } from '../output'
import { insertCoverageNote, printCoverage, printReport } from '../print-report'
import { addEngineOptions } from './engine-options'
import { printAudit } from './print-audit'

type AuditFlags = FlowSourceFlags &
  ContextFlags & {
    readonly policies?: readonly string[]
    readonly namespace?: string
    readonly output: 'text' | 'json' | 'yaml'
  }

export function addPolicyAudit(policy: Command, { io, end }: CommandContext): void {
  const command = policy.command('audit').description('Find the recorded flows that policies would deny')
  addRepositoryOptions(addObjectOptions(addFlowSourceOptions(command)))
    .addOption(
      new Option('--policies <path>', 'Policies to audit, in addition to those in --from; may repeat').argParser(
        repeatableOption(asText),
      ),
    )
    .option('-n, --namespace <name>', 'With --broker: only flows from or to this namespace', asNamespace)
  addEngineOptions(command)
    .addOption(outputOption())
    .action(async (flags: AuditFlags) => {
      end(await runAudit(io, flags))
    })
}

/** Reads a live cluster only when a flag selects one or no files are given. */
async function readAuditContext(io: Io, flags: AuditFlags): Promise<Context> {
  rejectFilesWithClusterFlags(flags)
  const { from = [], policies = [] } = flags
  const paths = [...from, ...policies]
  const isFiles = paths.length > 0 && !selectsLiveCluster(flags)
  if (!isFiles && (await findCluster(flags)) === undefined) {
    throw badArgument('no policies to audit; add --policies FILE, --from FILE or --kubeconfig')
  }
  const input =
    isFiles && from.length === 0
      ? await readContext(io, { ...flags, from: policies }, { command: 'policy audit' })
      : await readContext(io, flags, { command: 'policy audit', beside: policies })
  if (
    preparedPoliciesOf(input).base.policies.length > 0 ||
    [...input.cluster.gaps.values()].some((gap) => gapMayHidePolicy(input, gap))
  )
    return input
  const place = isFiles ? paths.join(', ') : ['the cluster', ...policies].join(', ')
  throw new Failure('usage.not-found', `there is no policy in ${place}; name a file that has one with --policies`)
}

async function runAudit(io: Io, flags: AuditFlags): Promise<ExitCode> {
  if (flags.namespace !== undefined && flags.flows !== undefined) {
    throw badArgument('--namespace requires --broker; omit it with --flows')
  }
  const context = await readAuditContext(io, flags)
  const { namespace, from = [], policies = [] } = flags
  const source = await openFlowSource(io, flags, {
    objects: [...from, ...policies],
    remembers: true,
    ...(namespace !== undefined && { namespace }),
  })
  const proposed = preparedPoliciesOf(context).base.policies.flatMap(({ source: { object, origin } }) =>
    policies.some((path) => isWithin(origin.file, path)) ? printRef(object) : [],
  )
  const query = queryAudit(
    context,
    source.directory,
    (policy) => proposed.includes(printRef(policy)),
    await readDecisions(policies),
  )
  const report = query.finish(await source.read(query.add))
  return printReport(io, report, flags.output, () =>
    insertCoverageNote(
      wrapProse(
        io,
        printAudit(report.audit, report.result, terminalStyle(io)) + (report.result.isSettled ? settledNote : ''),
      ),
      printCoverage(terminalStyle(io), report.result.coverage),
    ),
  )
}

const settledNote = '\nThe audit passes, because each of these connections is denied, or nothing needs it any more.\n'

function isWithin(file: string, path: string): boolean {
  return !relative(path, file).startsWith('..')
}
