/** `portolan explain`: one Service layer by layer, and the sentence that says what is wrong. */

import { type Command, Option } from 'commander'
import { queryExplain } from '#query/service/explain'
import { qualify } from '#query/targets/service-name'
import type { CommandContext, ExitCode } from '../command'
import { asDomain } from '../dns/pod-dns'
import type { ContextFlags } from '../input/read-context'
import { contextOf, readInputText, readQueryObjects } from '../input/read-context'
import { readNodeDumps } from '../input/read-inputs'
import type { Io } from '../io'
import { addObjectOptions, addProxyOptions, asText, collect, type ProxyOptions } from '../options'
import { addPolicyWorldOptions } from '../policy/policy-world'
import { printCoverage, printReport } from '../print-report'
import { printExplanation } from './print-explanation'

type ExplainOptions = ContextFlags &
  ProxyOptions & {
    readonly slices?: 'computed' | 'input'
    readonly ruleset?: readonly string[]
    readonly conntrack?: string
    readonly clusterDomain?: string
    readonly namespace?: string
    readonly output: 'text' | 'wide' | 'json' | 'yaml'
  }

export function addExplain(program: Command, { io, end }: CommandContext): void {
  const command = program
    .command('explain')
    .description(
      'say what is wrong with a Service: name, slices, pods, node rules, connection tracking, traffic policy',
    )
    .argument('<NS/NAME>', 'the Service: NS/NAME, NS/svc/NAME or one of its addresses')
  addProxyOptions(addPolicyWorldOptions(addObjectOptions(command)))
    .addOption(
      new Option(
        '--slices <which>',
        'slices that kube-proxy is taken to read: by default those of the input where it has any of the Service, else computed',
      ).choices(['computed', 'input']),
    )
    .addOption(
      new Option(
        '-r, --ruleset <[node=]file>',
        'iptables-save or nft list ruleset of a node (and its ipset save); may repeat. A file named after a node is that node’s',
      ).argParser(collect(asText)),
    )
    .option('--conntrack <file>', 'the output of conntrack -L')
    .option(
      '--cluster-domain <domain>',
      'the zone of cluster DNS (default: that of the Corefile, else cluster.local)',
      asDomain,
    )
    .option('-n, --namespace <name>', 'where a bare NAME is (default: the namespace of the context, else default)')
    .addOption(new Option('-o, --output <format>', 'output').choices(['text', 'wide', 'json', 'yaml']).default('text'))
    .action(async (name: string, options: ExplainOptions) => {
      const isFamilyGiven = command.getOptionValueSource('family') !== 'default'
      end(await runExplain(io, { name, options, isFamilyGiven }))
    })
  describeNode(command)
}

/** Here a node is a choice among those that are looked at. */
function describeNode(command: Command): void {
  const node = command.options.find((option) => option.long === '--node')
  if (node !== undefined) node.description = 'look at this node alone; left out, at every node'
  const family = command.options.find((option) => option.long === '--family')
  if (family !== undefined) family.description = 'look at this address family alone; left out, at those of the Service'
}

type Asked = { readonly name: string; readonly options: ExplainOptions; readonly isFamilyGiven: boolean }

async function runExplain(io: Io, { name, options, isFamilyGiven }: Asked): Promise<ExitCode> {
  qualify(name)
  const objects = await readQueryObjects(io, options, { command: 'explain', targets: [name] })
  const context = await contextOf(io, options, { objects, rules: await readNodeDumps(io, objects.cluster, options) })
  const { node, clusterDomain, conntrack, output } = options
  const report = queryExplain(context, {
    service: name,
    node,
    clusterDomain,
    family: isFamilyGiven ? options.family : undefined,
    conntrack: conntrack === undefined ? undefined : await readInputText(io, conntrack),
  })
  const style = { isWide: output === 'wide', hasColour: io.isTerminal }
  return printReport(
    io,
    report,
    output,
    () => printExplanation(report.result, style) + printCoverage(report.result.coverage),
  )
}
