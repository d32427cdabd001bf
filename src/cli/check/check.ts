/** `portolan check`: finds every network problem in a cluster, or those that a change would introduce. */

import { existsSync } from 'node:fs'
import { type Command, Option } from 'commander'
import { badArgument, Failure } from '#base/failure'
import { runWithProgress } from '#base/progress-generator'
import type { CheckRequest, CheckResult } from '#diagnosis/checks/check-cluster'
import { type FlowReplayResult, type ProposedChange, prepareChange } from '#diagnosis/verdict/change/check-change'
import type { Decisions } from '#policies/store/decisions'
import { type CheckInput, queryCheck } from '#query/check'
import { replayFlows, withDecisions } from '#query/policy/replay-change'
import { addLogs } from '#sources/add-logs'
import { sourceFindings } from '#sources/findings'
import { readDecisions } from '#sources/read-decisions'
import { readSources, sourceWithoutTemplates } from '#sources/read-from'
import { progressFromOptions } from '#sources/read-text'
import { isRepository } from '#sources/repository/detect-repository'
import { readTrees } from '#sources/repository/read-tree'
import type { CommandContext, ExitCode } from '../command'
import { type LogFlags, noLogsOption } from '../input/evidence-options'
import { addFlowSourceOptions, type FlowSourceFlags, openFlowSource } from '../input/flow-source'
import { buildQueryContext, type ContextFlags, readQueryObjects, readQueryOptions } from '../input/read-context'
import { readNodeDumps } from '../input/read-inputs'
import { rejectFilesWithClusterFlags } from '../input/read-inputs-objects'
import { type Io, sayTo, terminalStyle } from '../io'
import { addObjectOptions, addRepositoryOptions, asCidrs, asNamespace, asText, repeatableOption } from '../options'
import { outputOption } from '../output'
import { addEngineOptions } from '../policy/engine-options'
import { printReport } from '../print-report'
import { addEvidence } from './check-evidence'
import { printCheck, printCheckMarkdown } from './print-check'
import { printSarif } from './print-sarif'

type CheckFlags = ContextFlags &
  FlowSourceFlags &
  LogFlags &
  CheckRequest & {
    readonly apply?: readonly string[]
    readonly base?: string
    readonly complete?: boolean
    readonly partial?: boolean
    readonly namesBroker?: boolean
    readonly readsNodes?: boolean
    readonly ruleset?: readonly string[]
    readonly output: 'text' | 'wide' | 'json' | 'yaml' | 'sarif' | 'md'
  }

export function addCheck(program: Command, { io, end }: CommandContext): void {
  const command = program.command('check').description('Find network problems in a cluster or in a change')
  addObjectOptions(command)
    .argument('[path...]', 'A repository, a directory or files; the same as --from')
    .option(
      '-n, --namespace <name>',
      'Check one namespace; with --apply, the default namespace of the manifests',
      asNamespace,
    )
    .addOption(new Option('-A, --all-namespaces', 'Check all namespaces (the default)').conflicts('namespace'))
    .option(
      '-r, --ruleset <[node=]file>',
      'Compare a node’s iptables-save or nft list ruleset output; may repeat',
      repeatableOption(asText),
    )
    .addOption(new Option('--complete', 'Treat an object that is not in the input as absent').conflicts('partial'))
    .option('--partial', 'Allow for objects that are not in the input')
    .option('--cluster-cidr <cidr[,cidr]>', 'Pod CIDR (default: from the kube-proxy configuration)', asCidrs)
    .option(
      '--apply <path>',
      'Report what these manifests would change, without applying them; may repeat',
      repeatableOption(asText),
    )
    .addOption(
      new Option('--base <path>', 'Report what changed since this older tree, including deletions')
        .argParser(asText)
        .conflicts(['apply', 'ruleset']),
    )
  addRepositoryOptions(command, ['apply', 'ruleset'])
  addEngineOptions(
    addFlowSourceOptions(command, 'Also check node state and recorded failures; with --apply, replay recorded flows'),
  )
    .option(
      '--ignore <code[=ns/name]>',
      'Suppress a finding; either part can end in *; may repeat',
      repeatableOption(asText),
    )
    .addOption(
      new Option('--fail-on <severity>', 'Lowest severity that exits with status 1')
        .choices(['error', 'warning'])
        .default('error'),
    )
    .addOption(noLogsOption())
    .addOption(outputOption(['wide', 'sarif', 'md']))
    .action(async (paths: readonly string[], given: CheckFlags) => {
      const flags = paths.length === 0 ? given : { ...given, from: [...(given.from ?? []), ...paths] }
      if (flags.apply === undefined && flags.flows !== undefined)
        throw badArgument('--flows requires --apply; use portolan policy audit for the current policies')
      // PORTOLAN_BROKER alone must not compare a set of files with a running cluster.
      const namesBroker = command.getOptionValueSource('broker') === 'cli'
      end(await runCheck(io, { ...flags, namesBroker }))
    })
}

export async function runCheck(io: Io, flags: CheckFlags): Promise<ExitCode> {
  const readsNodes = flags.apply === undefined && flags.namesBroker === true
  if (readsNodes && flags.base !== undefined) throw badArgument('--broker cannot be combined with --base')
  // Piped output often ends up in the log of a CI job.
  const quotes = io.isTerminal || flags.output === 'wide' ? undefined : 'brief'
  const input = await readCheckInput(io, { ...flags, quotes, readsNodes })
  const progress = progressFromOptions({ say: (message) => io.err(`${message}\n`) })
  const steps = queryCheck(input, {
    ...flags,
    completeness: flags.complete ? 'complete' : flags.partial ? 'partial' : undefined,
    inputCodes: Object.keys(sourceFindings),
  })
  const result = runWithProgress(steps, (message) => progress.report(() => message))
  return printReport(io, { result, status: result.status, findings: [] }, flags.output, () => print(io, result, flags))
}

async function readCheckInput(io: Io, flags: CheckFlags): Promise<CheckInput> {
  if (manifestPaths(flags).filter((path) => path === '-').length > 1) {
    throw badArgument('standard input (-) can be read only once; use a file for --from or --apply')
  }
  const reading = {
    stdin: io.stdin,
    say: (message: string): void => io.err(`${message}\n`),
    namespace: flags.namespace,
  }
  const progress = progressFromOptions(reading)
  const treesAt = async (path: string): Promise<CheckInput> =>
    readTrees(path, { ...flags, reading, query: await readQueryOptions(io, flags) })
  const [root, ...others] = flags.from ?? []
  if (flags.base !== undefined && (root === undefined || others.length > 0))
    throw badArgument('--base requires exactly one --from, which names the new tree')
  if (flags.base !== undefined && flags.base !== '-' && !existsSync(flags.base))
    throw new Failure(
      'input.unreadable',
      `there is no file or directory ${flags.base}; --base takes a directory, so check out a branch with: git worktree add ../base BRANCH`,
    )
  const isTree =
    !flags.readsNodes &&
    root !== undefined &&
    others.length === 0 &&
    flags.apply === undefined &&
    flags.ruleset === undefined
  const treeFlag = (['charts', 'download', 'values'] as const).find((name) => flags[name] !== undefined)
  if (treeFlag !== undefined && !isTree)
    throw badArgument(`--${treeFlag} requires exactly one --from, which names a repository, and no --broker`)
  if (isTree && ((flags.base ?? treeFlag) !== undefined || (await isRepository(root)))) {
    rejectFilesWithClusterFlags(flags)
    return treesAt(root)
  }
  const manifests =
    flags.apply &&
    (await readSources(
      flags.apply.map((path) => sourceWithoutTemplates(path, reading)),
      progress,
    ))
  const objects = await readQueryObjects(io, flags, { command: 'check', broker: flags.namesBroker ? flags : undefined })
  if (isTree && objects.findings.some(({ code }) => code === 'source.units-combined')) return treesAt(root)
  const context = await buildQueryContext(io, flags, {
    objects,
    rules: await readNodeDumps(io, objects.cluster, flags),
  })
  if (manifests === undefined) {
    const broker = flags.readsNodes ? flags.broker : undefined
    const namespaces = flags.namespace === undefined ? undefined : [flags.namespace]
    const withLogs = await addLogs(sayTo(io), { ...flags, live: objects.live, savedLogs: objects.savedLogs }, context, {
      namespaces,
    })
    return { context: await addEvidence(io, { ...flags, broker }, withLogs) }
  }
  const decisions = await readDecisions(flags.apply ?? [])
  const change = withDecisions(prepareChange(context, manifests), decisions)
  return { change, replay: await replay(io, change, flags, decisions) }
}

function manifestPaths({ from = [], apply = [] }: CheckFlags): readonly string[] {
  return [...from, ...apply]
}

async function replay(
  io: Io,
  change: ProposedChange,
  flags: CheckFlags,
  decisions: Decisions,
): Promise<FlowReplayResult | undefined> {
  if ([flags.flows, flags.broker, flags.since, flags.until].every((flag) => flag === undefined)) return undefined
  const source = await openFlowSource(io, flags, { objects: manifestPaths(flags), remembers: true })
  const query = replayFlows(change, source.directory, decisions)
  return query.finish(await source.read(query.add))
}

function print(io: Io, result: CheckResult, flags: CheckFlags): string {
  if (flags.output === 'sarif') return printSarif(result, manifestPaths(flags).at(-1))
  if (flags.output === 'md') return printCheckMarkdown(result)
  return printCheck(result, { ...terminalStyle(io), isWide: flags.output === 'wide' })
}
