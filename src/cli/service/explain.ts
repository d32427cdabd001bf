/** `portolan explain`: checks one Service layer by layer and reports what is wrong. */

import { type Command, Option } from 'commander'
import { parseIp } from '#base/ip'
import type { Context } from '#context/context'
import { badRequest } from '#context/query-error'
import { asServiceName, serviceOfHost } from '#context/targets/other-names'
import { hostOfTarget, splitPort } from '#context/targets/target-syntax'
import { destinationsOfService, readyAddresses } from '#diagnosis/node/failure-service'
import type { Cluster } from '#model/cluster'
import { serviceAddresses } from '#model/service'
import { entryUrlOf } from '#query/dependency/explain-dependency'
import { explainWithNodes, requestedService } from '#query/node/explain-with-nodes'
import { withPodCauses } from '#query/service/explain-causes'
import { isUrl } from '#routes/http-request'
import type { CommandContext, ExitCode } from '../command'
import { asDomain } from '../dns/pod-dns'
import { filesByNode } from '../input/files-by-node'
import type { ContextFlags } from '../input/read-context'
import { buildQueryContext, readInputText, readQueryObjects } from '../input/read-context'
import { readNodeDumps } from '../input/read-inputs'
import { addNodeState, addNodeStateOptions, type NodeFlags } from '../input/read-nodes'
import { type Io, terminalStyle } from '../io'
import { addObjectOptions, addProxyOptions, asText, type ProxyOptions, repeatableOption } from '../options'
import { outputOption } from '../output'
import { addEngineOptions } from '../policy/engine-options'
import { printReport } from '../print-report'
import { runExplainUrl } from './explain-url'
import { printExplanation } from './print-explanation'

type ExplainOptions = ContextFlags &
  NodeFlags &
  ProxyOptions & {
    readonly slices?: 'computed' | 'input'
    readonly ruleset?: readonly string[]
    readonly conntrack?: string
    readonly clusterDomain?: string
    readonly namespace?: string
    readonly method?: string
    readonly header?: readonly string[]
    readonly output: 'text' | 'wide' | 'json' | 'yaml'
  }

export function addExplain(program: Command, { io, end }: CommandContext): void {
  const command = program
    .command('explain')
    .description('Diagnose one Service or URL, from its name to its pods')
    .argument('<NS/NAME|URL>', 'URL; or a Service by its name, DNS name, IP address, workload or pod')
  addProxyOptions(addEngineOptions(addNodeStateOptions(addObjectOptions(command))))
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
    .option('--method <method>', 'HTTP method of the request to a URL (default: GET)')
    .addOption(
      new Option('--header <header>', 'Header of the request to a URL, as NAME: VALUE; may repeat').argParser(
        repeatableOption(asText),
      ),
    )
    .addOption(outputOption(['wide']))
    .action(async (name: string, options: ExplainOptions) => {
      const { method, header: headers } = options
      const host = hostOfTarget(name)
      const objects = await readQueryObjects(io, options, {
        ...(host === undefined ? { command: 'explain', targets: [name] } : { command: 'check' }),
        broker: options,
      })
      const rules = await readNodeDumps(io, objects.cluster, options)
      const given = await buildQueryContext(io, options, { objects, rules })
      const url = isUrl(name) && host === undefined ? name : host && entryUrlOf(given, name)
      if (url !== undefined) return end(await runExplainUrl(io, given, { url, method, headers }, options))
      if (method !== undefined || headers !== undefined)
        throw badRequest('--method and --header need a URL that a route handles')
      if (
        host !== undefined &&
        serviceOfHost(given, host.host) === undefined &&
        !given.cluster.pods.has(`${given.namespace}/${name}`)
      )
        throw badRequest(
          `no Service or route has the name ${host.host}; for a call from a pod to it, run portolan path SOURCE ${name}`,
        )
      const port = host ? host.port : splitPort(name).port
      const service = parseIp(splitPort(name).text)
        ? name
        : asServiceName(given, host ? name : splitPort(name).text) + (port ? `:${port}` : '')
      const isFamilyGiven = command.getOptionValueSource('family') !== 'default'
      end(await runExplain(io, given, { name: service, options, isFamilyGiven }))
    })
  describeNode(command)
}

/** Rewords the help of `--node`, which in this command selects the nodes to check. */
function describeNode(command: Command): void {
  const node = command.options.find((option) => option.long === '--node')
  if (node !== undefined) node.description = 'Check only this node'
  const family = command.options.find((option) => option.long === '--family')
  if (family !== undefined) family.description = 'Check only this IP family'
}

/** Accepts NODE=FILE, as --ruleset does. The checks of conntrack entries do not depend on the node. */
function conntrackFile(cluster: Cluster, text: string): string {
  const [files] = filesByNode(cluster, [text], { flag: '--conntrack' }).values()
  return files?.[0] ?? text
}

type QueryInput = { readonly name: string; readonly options: ExplainOptions; readonly isFamilyGiven: boolean }

async function runExplain(io: Io, given: Context, { name, options, isFamilyGiven }: QueryInput): Promise<ExitCode> {
  const { node, clusterDomain, conntrack, output } = options
  const context = await addNodeState(io, options, given, () => {
    const service = requestedService(given, name)
    return {
      // The agents also read the listeners of the pods among these addresses.
      addresses: [...serviceAddresses(service), ...readyAddresses(given, service).slice(0, 3)],
      // Clients can call addresses that the Service no longer has, and the calls of its own pods can fail.
      failures: { to: destinationsOfService(given, service), includesOthers: true },
      ...(node !== undefined && { nodes: [node] }),
    }
  })
  const explained = explainWithNodes(context, {
    service: name,
    node,
    clusterDomain,
    family: isFamilyGiven ? options.family : undefined,
    conntrack: conntrack === undefined ? undefined : await readInputText(io, conntrackFile(given.cluster, conntrack)),
  })
  const report = withPodCauses(context, explained)
  const style = { isWide: output === 'wide', ...terminalStyle(io) }
  const unchecked = [
    ...(context.rules.length === 0 ? ['node rules (--ruleset)'] : []),
    ...(conntrack === undefined ? ['conntrack (--conntrack)'] : []),
  ]
  return printReport(io, report, output, () => printExplanation(report, style, context.nodes ? [] : unchecked))
}
