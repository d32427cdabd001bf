/** `portolan path`: follows one packet through the cluster, node by node, and its reply back. */

import { type Command, InvalidArgumentError, Option } from 'commander'
import { badArgument } from '#base/failure'
import { parseEndpoint, printEndpoint, printIp } from '#base/ip'
import { printLabeledField } from '#base/terminal'
import { printAnswer } from '#cli/print-answer'
import { datapaths } from '#diagnosis/context/environment/detect-environment'
import { unusedOptions } from '#diagnosis/context/environment/engine-settings'
import { requireNode } from '#diagnosis/context/targets/require-node'
import {
  evidenceOfPath,
  type ObservedPath,
  withFailingReply,
  withRecordedFailures,
} from '#diagnosis/node/path-failures'
import { pathWithNodes } from '#diagnosis/node/path-with-nodes'
import type { StateDumpFile } from '#diagnosis/path/kube-proxy-state'
import { defaultSourcePort } from '#diagnosis/path/path'
import type { PathFinderRequest } from '#diagnosis/path/path-finder'
import type { FindingWithRelated } from '#diagnosis/service/group-by-cause'
import type { Answer } from '#diagnosis/verdict/answer'
import { hubbleRows, printHubbleRows } from '#flows/print-hubble'
import { printPath } from '#network/netfilter/trace/print/print-path'
import { printPathDiagram } from '#network/netfilter/trace/print/print-path-diagram'
import type { Cluster } from '#objects/model/cluster'
import type { IcmpInnerPacket, PathProtocol } from '#objects/model/path'
import { statusOfAnswer } from '#query/dependency/explain'
import {
  failsBeforePacket,
  hasOnlyAssumedNodes,
  missingAddressOf,
  verdictOfPath,
  withVerdict,
} from '#query/path/path-verdict'
import { readText } from '#sources/read-text'
import { type ProblemStyle, problemLines } from '../check/print-problem'
import type { CommandContext, ExitCode } from '../command'
import { parseSourceAndTarget, requireSourceAndTarget } from '../connection-arguments'
import { addProbeOptions, type ProbeFlags } from '../input/evidence-options'
import { buildQueryContext, type ContextFlags, readInputText, readQueryObjects } from '../input/read-context'
import { readNodeDumps } from '../input/read-inputs'
import { addNodeState, addNodeStateOptions, type NodeFlags } from '../input/read-nodes'
import { type Io, terminalStyle } from '../io'
import { asDevices } from '../maps/maps-options'
import {
  addObjectOptions,
  addRepositoryOptions,
  addSlicesOption,
  asNamespace,
  asNumber,
  asProtocol,
  asText,
  repeatableOption,
} from '../options'
import { outputOption } from '../output'
import { addEngineOptions } from '../policy/engine-options'
import { printFindings } from '../print-findings'
import { insertCoverageNote, printCoverage, printReport } from '../print-report'
import { addKubeProxyPathOptions } from './path-kube-proxy'

type PathOptions = ContextFlags &
  NodeFlags &
  ProbeFlags & {
    readonly ruleset?: readonly string[]
    readonly source?: string
    readonly to?: string
    readonly port?: string
    readonly proto: PathProtocol
    readonly sport: number
    readonly node?: string
    readonly backend?: string

    readonly device?: PathFinderRequest['devices']
    readonly reply?: boolean
    readonly about?: IcmpInnerPacket
    readonly state?: readonly string[]
    readonly flow?: string
    readonly namespace?: string
    readonly time?: string
    readonly output: 'text' | 'wide' | 'json' | 'yaml' | 'mermaid' | 'hubble'
  }

export function addPath(program: Command, { io, end }: CommandContext): void {
  const command = program
    .command('path')
    .description('Trace a packet across the cluster, node by node')
    .argument('[SOURCE]', 'NS/POD, NS/KIND/NAME, node/NAME, an address, or internet')
    .argument('[TARGET[:PORT]]', 'Like SOURCE, a Service as NS/svc/NAME, a DNS name or a URL')
  addKubeProxyPathOptions(
    addSlicesOption(addEngineOptions(addNodeStateOptions(addRepositoryOptions(addObjectOptions(command))))),
  )
    .addOption(
      new Option('--datapath <which>', 'The nodes’ datapath (default: detected, else cilium)').choices([...datapaths]),
    )
    .option('--source <target>', 'SOURCE, as an option')
    .option('--to <target>', 'TARGET, as an option')
    .option('--port <port>', 'Port number or name, or ICMP TYPE[/CODE]')
    .addOption(
      new Option('--proto <protocol>', 'tcp, udp, sctp, icmp or icmpv6').argParser(asProtocol).default('TCP', 'tcp'),
    )
    .option('--sport <port>', 'Source port, or ICMP identifier', asNumber(0, 65535), defaultSourcePort)
    .option('--node <name>', 'Node where an external packet enters')
    .option('--backend <ip:port>', 'Backend to follow when the datapath chooses at random', asBackend)

    .option(
      '--device <node:name=ip[,ip]>',
      'Device addresses that the Node object does not list; may repeat',
      asNodeDevice,
    )
  addProbeOptions(command, ['flow'])
    .option('--reply', 'Also trace the reply packet')
    .option('--about <packet>', 'Packet quoted by an ICMP error, such as tcp,192.168.1.10:34567,8.8.8.8:443', asInner)
    .addOption(
      new Option(
        '--state <[node=]file>',
        'Conntrack and NAT entries, from cilium-dbg bpf ct|nat list, conntrack -L; may repeat',
      ).argParser(repeatableOption(asText)),
    )
    .option('--flow <file>', 'Explain the flows in this output of hubble observe -o json')
    .option('--time <time>', 'Timestamp for -o hubble (default: now)', asTime)
    .option('-n, --namespace <name>', 'Namespace of a bare NAME (default: the context’s namespace)', asNamespace)
    .addOption(
      outputOption(['wide', 'mermaid', 'hubble'], 'Output format; hubble prints the events that Hubble would record'),
    )
    .action(async (source: string | undefined, target: string | undefined, options: PathOptions) => {
      const ends = parseSourceAndTarget([source, target], options)
      end(await runPath(io, [ends.source, ends.to], options))
    })
}

function asNodeDevice(text: string, earlier: PathFinderRequest['devices'] | undefined): PathFinderRequest['devices'] {
  const [, node, rest] = /^([a-z0-9.-]+):(.+)$/.exec(text) ?? []
  if (node === undefined || rest === undefined) {
    throw new InvalidArgumentError('expected NODE:NAME=ADDRESS[,ADDRESS], as in node-gw:eth1=192.0.2.5.')
  }
  return new Map([...(earlier ?? []), [node, asDevices(rest, earlier?.get(node))]])
}

function asBackend(text: string): string {
  const { ip, port } = parseEndpoint(text) ?? {}
  if (ip === undefined || port === undefined || port === 0)
    throw new InvalidArgumentError(`"${text}" is not a backend; expected ADDRESS:PORT, as in 10.244.1.20:8080.`)
  return printEndpoint(printIp(ip), port)
}

/** Accepts a comma-separated tuple or the format of a conntrack entry. For ICMP, the identifier takes the place of either port. */
function asInner(text: string): IcmpInnerPacket {
  const shape = /^(\w+)(?:[ ,]+(?:IN|OUT))?[ ,]+([^\s,]+?) *(?:->|→|,) *(\S+)$/i
  const [, word = '', from = '', to = ''] = shape.exec(text.trim()) ?? []
  const [source, destination] = [parseEndpoint(from), parseEndpoint(to)]
  const isEcho = /^icmp/i.test(word)
  const isWhole = isEcho || (source?.port !== undefined && destination?.port !== undefined)
  if (source === undefined || destination === undefined || !isWhole) {
    throw new InvalidArgumentError(
      'expected PROTOCOL,ADDRESS:PORT,ADDRESS:PORT, as in tcp,192.168.1.10:34567,8.8.8.8:443, or icmp,ADDRESS:IDENTIFIER,ADDRESS.',
    )
  }
  const protocol = asProtocol(word)
  const [sourcePort = 0, port = 0] = [source.port, destination.port]
  const ends = { protocol, source: source.ip, destination: destination.ip }
  return isEcho
    ? { ...ends, sourcePort: sourcePort || port || defaultSourcePort, port: 0 }
    : { ...ends, sourcePort, port }
}

/** Validates an RFC 3339 time, the format that Hubble uses. */
function asTime(text: string): string {
  const isTime = /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d{1,9})?(Z|[+-]\d\d:\d\d)$/.test(text)
  if (isTime && !Number.isNaN(Date.parse(text))) return text
  throw new InvalidArgumentError(`"${text}" is not a timestamp; expected a value like 2026-03-02T09:14:05Z.`)
}

type Words = readonly [string | undefined, string | undefined]

async function runPath(io: Io, words: Words, options: PathOptions): Promise<ExitCode> {
  const { flow } = options
  const [source, target] = words
  if (flow === undefined) requireSourceAndTarget('path', { source, to: target })
  if (flow !== undefined && (source ?? target) !== undefined) {
    throw badArgument('--flow cannot be combined with SOURCE and TARGET')
  }
  if (options.probe && options.proto !== 'TCP') throw badArgument('--probe opens a TCP connection; remove --proto')
  const objects = await readQueryObjects(io, options, {
    command: 'path',
    targets: words,
    isTried: options.probe,
    broker: options.probe ? undefined : options,
  })
  const rules = await readNodeDumps(io, objects.cluster, { ...options, node: undefined })
  // --cilium alone selects the Cilium datapath.
  const datapath = options.datapath ?? (options.cilium === undefined ? undefined : 'cilium')
  const context = await buildQueryContext(io, { ...options, datapath }, { objects, rules, followsSettings: true })
  const nodes = { state: await readStates(io, objects.cluster, options.state ?? []), devices: options.device }
  const { output, port, node, backend, reply, about, time = new Date().toISOString() } = options
  if (output !== 'hubble') printFindings(io, unusedOptions({ '--time': options.time }, 'without -o hubble'))
  if (flow !== undefined) {
    printFindings(
      io,
      unusedOptions(
        { '--port': port, '--node': node, '--backend': backend, '--reply': reply, '--about': about },
        'with --flow',
      ),
    )
    const { runPathFlows } = await import('./path-flow')
    return runPathFlows(io, context, { ...nodes, flows: await readInputText(io, flow), time }, output)
  }
  const request = {
    ...nodes,
    source: source ?? '',
    to: target ?? '',
    protocol: options.proto,
    sourcePort: options.sport,
    port,
    node,
    backend,
    reply: reply ?? options.probe,
    about,
  }
  const predictedVerdict = verdictOfPath(context, request)
  const style = { isWide: output === 'wide', ...terminalStyle(io) }
  const printVerdict = (answer: Answer, footer = ''): ExitCode =>
    printReport(
      io,
      { result: { verdict: answer }, status: statusOfAnswer(answer), findings: [] },
      output,
      () => printAnswer(answer, style) + footer,
    )
  const needsTrace = output !== 'text' && output !== 'wide'
  if (predictedVerdict !== undefined && failsBeforePacket(context, request, predictedVerdict, needsTrace)) {
    if (output !== 'hubble' && output !== 'mermaid')
      return printVerdict(
        predictedVerdict,
        options.probe ? '\nNot tried: the target has no address and port to connect to.\n' : '',
      )
    io.err(printAnswer(predictedVerdict, style))
    return 1
  }
  const missing = predictedVerdict && output !== 'hubble' && output !== 'mermaid' && missingAddressOf(context, request)
  if (missing) {
    const label = options.probe ? 'Not tried: ' : 'Not traced: '
    return printVerdict(predictedVerdict, `\n${printLabeledField(style, label, [`${missing}.`]).join('\n')}\n`)
  }
  const withState = await addNodeState(io, options, context, () => evidenceOfPath(context, request))
  const predicted = pathWithNodes(withState, withFailingReply(withState, request))
  const probed = options.probe
    ? await (await import('./path-probe')).probePath(io, { ...options, live: objects.live }, context, {
        report: predicted,
        request,
      })
    : undefined
  const verdict = probed ? verdictOfPath(probed.context, request) : predictedVerdict
  const hasJustConnected = probed?.report.result.probe.outcome === 'connected'
  const recorded = withRecordedFailures(withState, probed?.report ?? predicted, {
    source: request.source,
    backend,
    hasJustConnected,
  })
  const report = withVerdict(recorded, verdict, probed && predicted.status !== 'failed')
  const { walk, notes, result } = report
  const isPlain =
    output === 'text' && [node, backend, reply, about, options.state, options.probe].every((one) => one === undefined)
  if (
    isPlain &&
    hasOnlyAssumedNodes(context) &&
    verdict !== undefined &&
    statusOfAnswer(verdict) === report.status &&
    report.status !== 'unknown'
  )
    return printVerdict(verdict, '\nThe input has no nodes. Use -o wide to trace the packet through assumed ones.\n')
  if (output === 'hubble' || output === 'mermaid')
    io.err(
      (result.verdict ? printAnswer(result.verdict, style) : '') + printCoverage(terminalStyle(io), result.coverage),
    )
  return printReport(io, report, output, () => {
    if (output === 'hubble') return printHubbleRows(hubbleRows(walk, { describe: report.names(), time }))
    if (output === 'mermaid') return printPathDiagram(walk)
    if (output === 'text' && recorded.isDenialAnEffect && probed === undefined)
      return `${printRecordedFailures(result.recordedFailures, style)}Use -o wide to trace the packet.\n`
    const title = `${source} → ${target}${result.verdict ? ' (the packet only; see the cause above)' : scopeOfVerdict(report)}`
    return (
      (probed?.text ?? '') +
      (result.verdict ? `${printAnswer({ ...result.verdict, stages: [], dependencies: [] }, style)}\n` : '') +
      printRecordedFailures(result.recordedFailures, style) +
      insertCoverageNote(printPath(walk, { ...style, title, notes }), printCoverage(terminalStyle(io), result.coverage))
    )
  })
}

/** Qualifies an ALLOWED that follows a recorded failure. */
function scopeOfVerdict({ walk, result }: ObservedPath): string {
  const isFailing = result.recordedFailures?.some(({ severity }) => severity !== 'info')
  if (!isFailing || walk.request.verdict.kind !== 'allowed') return ''
  return walk.reply === undefined || walk.reply.verdict.kind === 'allowed'
    ? ' (by the rules only; see the failure above)'
    : ' (the request only; see the reply below)'
}

function printRecordedFailures(problems: readonly FindingWithRelated[] | undefined, style: ProblemStyle): string {
  if (problems === undefined) return ''
  const blocks =
    problems.length === 0
      ? [printLabeledField(style, 'Seen     ', ['the agents recorded no failure of this connection'])]
      : problems.map((problem) => problemLines(problem, style))
  return blocks.map((lines) => `${lines.join('\n')}\n\n`).join('')
}

async function readStates(io: Io, cluster: Cluster, paths: readonly string[]): Promise<readonly StateDumpFile[]> {
  const states: StateDumpFile[] = []
  for (const path of paths) {
    const [, node, own] = /^([a-z0-9.-]+)=(.+)$/i.exec(path) ?? []
    requireNode(cluster, node, '--state')
    const file = own ?? path
    const text = await readText(file, { stdin: io.stdin, say: (sentence) => io.err(`${sentence}\n`) })
    states.push({ file, text, ...(node !== undefined && { node }) })
  }
  return states
}
