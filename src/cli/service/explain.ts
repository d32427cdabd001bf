/** `portolan explain`: follows a connection through its stages, and reports the one that fails. */

import { type Command, Option } from 'commander'
import type { Family } from '#base/ip'
import { escapeControlCharacters } from '#base/text'
import { parseSourceAndTarget } from '#cli/connection-arguments'
import type { Context, TextInput } from '#diagnosis/context/context'
import { badRequest } from '#diagnosis/context/query-error'
import type { QuestionRequest } from '#diagnosis/dependencies/parse-destination'
import type { Question } from '#diagnosis/verdict/question'
import type { Cluster } from '#objects/model/cluster'
import type { QuestionEvidence } from '#query/dependency/answer-question'
import { explainRequest, withoutLayers } from '#query/dependency/explain'
import { symptomsOfTarget } from '#query/dependency/questions'
import { addLogs } from '#sources/add-logs'
import { investigate } from '#sources/investigate'
import type { CommandContext, ExitCode } from '../command'
import { putCommonFirst } from '../command-help'
import { asDomain } from '../dns/pod-dns'
import { addProbeOptions, type LogFlags, noLogsOption, type ProbeFlags } from '../input/evidence-options'
import { filesByNode } from '../input/files-by-node'
import { buildQueryContext, type ContextFlags, readInputText, readQueryObjects } from '../input/read-context'
import { readNodeDumps } from '../input/read-inputs'
import { findCluster } from '../input/read-inputs-objects'
import { addNodeState, addNodeStateOptions, type NodeFlags } from '../input/read-nodes'
import { readSymptoms } from '../input/read-symptoms'
import { type Io, sayTo, terminalStyle } from '../io'
import {
  addObjectOptions,
  addProxyOptions,
  addRepositoryOptions,
  asText,
  type ProxyOptions,
  repeatableOption,
} from '../options'
import { outputOption } from '../output'
import { addEngineOptions } from '../policy/engine-options'
import { tuneCompilerForInput } from '../policy/tune-v8'
import { printReport } from '../print-report'
import { printExplanation } from './print-explanation'

type ExplainOptions = ContextFlags &
  NodeFlags &
  LogFlags &
  ProbeFlags &
  ProxyOptions & {
    readonly slices?: 'computed' | 'input'
    readonly ruleset?: readonly string[]
    readonly conntrack?: string
    readonly clusterDomain?: string
    readonly namespace?: string
    readonly allNamespaces?: boolean
    readonly method?: string
    readonly header?: readonly string[]
    readonly output: 'text' | 'wide' | 'json' | 'yaml'
  }

export function addExplain(program: Command, { io, end }: CommandContext): void {
  const command = program
    .command('explain')
    .description('Explain an error line, or why a connection to a Service or a URL fails')
    .usage('[options] [SOURCE] TARGET')
    .argument('[SOURCE]', 'The client: a workload, a pod, an IP address or internet (default: every known client)')
    .argument(
      '[TARGET]',
      'A quoted error line; - for a log on standard input; a URL; or a Service, workload, pod, IP address or DNS name, with an optional :PORT',
    )
  addProxyOptions(
    addEngineOptions(
      addNodeStateOptions(addProbeOptions(addRepositoryOptions(addObjectOptions(command))).addOption(noLogsOption())),
    ),
  )
    .addOption(
      new Option('--slices <which>', 'EndpointSlices to use (default: the Service’s real ones, else computed)').choices(
        ['computed', 'input'],
      ),
    )
    .addOption(
      new Option(
        '-r, --ruleset <[node=]file>',
        'A node’s iptables-save, nft list ruleset or ipset save output; NODE defaults to the file name; may repeat',
      ).argParser(repeatableOption(asText)),
    )
    .option('--conntrack <[node=]file>', 'Output of conntrack -L')
    .option(
      '--cluster-domain <domain>',
      'Cluster DNS domain (default: from the Corefile, else cluster.local)',
      asDomain,
    )
    .option('-n, --namespace <name>', 'Namespace of a bare NAME (default: the context’s namespace)')
    .option('-A, --all-namespaces', 'Read all of a large cluster, and let --probe use pods of any namespace')
    .option(
      '--method <method>',
      'HTTP method of the request to a URL; --probe sends a write at most once (default: GET)',
    )
    .addOption(
      new Option('--header <header>', 'Header of the request to a URL, as NAME: VALUE; may repeat').argParser(
        repeatableOption(asText),
      ),
    )
    .addOption(outputOption(['wide']))
    .action(async (first: string | undefined, second: string | undefined, options: ExplainOptions) => {
      const { source, to } = parseSourceAndTarget([first, second], {})
      if (to === undefined) throw badRequest('TARGET is required: portolan explain [SOURCE] TARGET')
      const family = command.getOptionValueSource('family') === 'default' ? undefined : options.family
      tuneCompilerForInput(options.from)
      end(await runExplain(io, { source, to, method: options.method, headers: options.header }, { ...options, family }))
    })
  describeNode(command)
  putCommonFirst(command)
}

/** Rewords the help of `--node`, which in this command selects the nodes to check. */
function describeNode(command: Command): void {
  const node = command.options.find((option) => option.long === '--node')
  if (node !== undefined) node.description = 'Check only this node'
  const family = command.options.find((option) => option.long === '--family')
  if (family === undefined) return
  family.description = 'Check only this IP family'
  family.defaultValueDescription = 'both'
}

/** Accepts NODE=FILE, as --ruleset does. The checks of conntrack entries do not depend on the node. */
async function readConntrack(io: Io, cluster: Cluster, text: string): Promise<TextInput> {
  const [files] = filesByNode(cluster, [text], { flag: '--conntrack' }).values()
  const table = await readInputText(io, files?.[0] ?? text)
  // A conntrack -L that fails leaves an empty file.
  if (table.text.trim() === '')
    io.err(`warning: ${escapeControlCharacters(table.name)} has no entries, so connection tracking is not checked\n`)
  return table
}

type Flags = Omit<ExplainOptions, 'family'> & { readonly family: Family | undefined }

export async function runExplain(io: Io, typed: QuestionRequest, { family, ...options }: Flags): Promise<ExitCode> {
  const { node, clusterDomain, conntrack, output, broker } = options
  if (typed.to === '-' && options.from?.includes('-'))
    throw badRequest('standard input cannot have both the log and the objects; pass the objects as a file')
  const symptoms = typed.to === '-' ? await readSymptoms(io) : symptomsOfTarget(typed.to)
  const chosen = needsEverything(options) ? undefined : await findCluster(options)
  if (chosen) io.onContext?.(chosen.context)
  const say = sayTo(io)
  const questions: Question[] = []
  const report = await investigate(
    {
      say,
      divisible: chosen && { chosen, namespace: options.namespace },
      async readObjects(selection) {
        const objects = await readQueryObjects(io, options, {
          command: 'explain',
          targets: [typed.source, symptoms ? undefined : typed.to],
          broker: options.probe ? undefined : options,
          settingsOf: 'all',
          ...selection,
        })
        const rules = await readNodeDumps(io, objects.cluster, options)
        return {
          ...objects,
          context: await buildQueryContext(io, options, {
            objects,
            rules,
            followsSettings: true,
            decisionsIn: options.from,
          }),
        }
      },
      addLogs: (read, scope) => addLogs(say, { ...read, logs: options.logs }, read.context, scope),
      record:
        broker === undefined
          ? undefined
          : (await import('../input/broker-record')).openRecordReader({ ...options, broker }),
      addRecord(context, wanted, question) {
        questions.push(question)
        return addRecord(io, options, context, wanted, question)
      },
      probe: options.probe ? { ...options, usesAllNamespaces: options.allNamespaces } : undefined,
      async answer(context, gathered) {
        const table = conntrack === undefined ? undefined : await readConntrack(io, context.cluster, conntrack)
        const settings = { node, clusterDomain, family, conntrack: table, isBrief: output === 'text' }
        return explainRequest(context, typed, { ...settings, ...gathered })
      },
    },
    typed,
    symptoms,
  )
  const style = { isWide: output === 'wide', ...terminalStyle(io) }
  const printText = (): string => printExplanation(report.result, style)
  const answer = withoutLayers(report.result)
  if (broker === undefined) return printReport(io, { ...report, result: answer }, output, printText)
  const { readBlockedConnections, printBlockedConnections } = await import('../broker/blocked-connections')
  const blocked = await readBlockedConnections({ ...options, broker }, questions)
  const result = { ...answer, ...(blocked.length > 0 && { blocked }) }
  return printReport(io, { ...report, result }, output, () => printText() + printBlockedConnections(blocked, style))
}

/** A node's rules and flows are compared with every Service. `--ignore-unsupported` would take unread objects for absent ones. */
function needsEverything({
  from,
  allNamespaces,
  ignoreUnsupported,
  broker,
  ruleset,
  conntrack,
}: Omit<Flags, 'family'>): boolean {
  return [from, allNamespaces, ignoreUnsupported, broker, ruleset, conntrack].some(Boolean)
}

/** Reads the nodes of both ends and the recorded failures. Any node can have a client of a Service. */
async function addRecord(
  io: Io,
  flags: NodeFlags & { readonly node?: string | undefined },
  context: Context,
  wanted: QuestionEvidence,
  question: Question,
): Promise<Context> {
  const isOfEveryClient = question.asked.some(
    ({ dependency, service }) => dependency.client.kind === 'any' && service !== undefined,
  )
  if (!isOfEveryClient && context.cluster.nodes.size === 0) return context
  const nodes = flags.node === undefined ? (isOfEveryClient ? undefined : wanted.nodes) : [flags.node]
  return addNodeState(io, flags, context, () => ({
    ...(nodes && { nodes }),
    addresses: wanted.addresses,
    // Clients can call addresses that the Service no longer has, and the calls of its own pods can fail.
    failures: { to: wanted.destinations, includesOthers: true },
    nodesOfFailures: (failures) =>
      flags.node === undefined
        ? failures.filter(wanted.concerns).flatMap(({ pod = '' }) => context.cluster.pods.get(pod)?.nodeName ?? [])
        : [],
  }))
}
