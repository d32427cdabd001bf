/** `portolan policy eval`: evaluates one connection's egress and ingress policies and shows the relevant rules. */

import { type Command, InvalidArgumentError, Option } from 'commander'
import type { ProtocolName } from '#diagnosis/context/targets/target-syntax'
import { queryEvaluate } from '#query/policy/evaluate'
import type { CommandContext, ExitCode } from '../command'
import { parseSourceAndTarget, requireSourceAndTarget } from '../connection-arguments'
import { buildQueryContext, type ContextFlags, readQueryObjects } from '../input/read-context'
import { addNodeState } from '../input/read-nodes'
import { type Io, terminalStyle } from '../io'
import { addObjectOptions, addRepositoryOptions, asNamespace, asProtocol } from '../options'
import { outputOption } from '../output'
import { withoutPlaceholderNotes } from '../print-findings'
import { insertCoverageNote, printCoverage, printReport } from '../print-report'
import { addEngineOptions } from './engine-options'
import { printResults } from './print-policy-result'
import { tuneCompilerForInput } from './tune-v8'

type EvalOptions = ContextFlags & {
  readonly source?: string
  readonly to?: string
  readonly port?: string
  readonly proto: ProtocolName
  readonly namespace?: string
  readonly output: 'text' | 'wide' | 'json' | 'yaml'
}

export function addPolicyEval(policy: Command, { io, end }: CommandContext): void {
  const command = policy
    .command('eval')
    .description('Check whether network policies allow a connection')
    .argument('[SOURCE]', 'NS/POD, NS/KIND/NAME, node/NAME, an address, internet, or a Cilium entity')
    .argument('[TARGET[:PORT]]', 'Like SOURCE, or a Service as NS/svc/NAME')
  addEngineOptions(addRepositoryOptions(addObjectOptions(command)))
    .option('--source <target>', 'SOURCE, as an option')
    .option('--to <target>', 'TARGET, as an option')
    .option('--port <port>', 'Port number or name, or ICMP type', asPort)
    .addOption(
      new Option('--proto <protocol>', 'tcp, udp, sctp, icmp or icmpv6').argParser(asProtocol).default('TCP', 'tcp'),
    )
    .option('-n, --namespace <name>', 'Namespace of a bare NAME (default: the context’s namespace)', asNamespace)
    .addOption(outputOption(['wide']))
    .action(async (source: string | undefined, target: string | undefined, options: EvalOptions) => {
      end(
        await runEval(io, {
          ...options,
          ...requireSourceAndTarget('policy eval', parseSourceAndTarget([source, target], options)),
        }),
      )
    })
}

function asPort(text: string): string {
  const isNumber = /^\d+$/.test(text)
  if (isNumber && Number(text) <= 65535) return text
  if (!isNumber && /^[a-z0-9](?:[-a-z0-9]{0,61}[a-z0-9])?$/.test(text)) return text
  throw new InvalidArgumentError(`"${text}" is neither a port from 0 to 65535 nor the name of one.`)
}

async function runEval(io: Io, options: EvalOptions & ReturnType<typeof requireSourceAndTarget>): Promise<ExitCode> {
  const { source, to, port, proto: protocol } = options
  tuneCompilerForInput(options.from)
  const objects = await readQueryObjects(io, options, { command: 'policy eval', targets: [source, to] })
  const read = await buildQueryContext(io, options, { objects, decisionsIn: options.from })
  // An archive has the routes that decide the source address of a node.
  const context = await addNodeState(io, { from: options.from }, read)
  const report = queryEvaluate(context, { source, to, port, protocol })
  const style = { notes: report.notes, isWide: options.output === 'wide', ...terminalStyle(io) }
  return printReport(io, { ...report, findings: withoutPlaceholderNotes(report.findings) }, options.output, () =>
    insertCoverageNote(printResults(report.answers, style), printCoverage(terminalStyle(io), report.result.coverage)),
  )
}
