/** `portolan dns`: resolves a name as a pod would and shows each query, or serves the cluster zone to real clients. */

import { type Command, InvalidArgumentError, Option } from 'commander'
import { badArgument } from '#base/failure'
import { hostOfTarget, withSlashes } from '#diagnosis/context/targets/target-syntax'
import { printResolution } from '#network/dns/print-resolution'
import type { Libc } from '#network/dns/resolver/resolver-settings'
import { type DnsReport, prepareDns, queryDns } from '#query/service/dns'
import type { CommandContext, ExitCode } from '../command'
import { readContext } from '../input/read-context'
import { dnsPolicyKinds } from '../input/read-inputs-kinds'
import { type Io, terminalStyle, wrapProse } from '../io'
import {
  addCoverageOption,
  addObjectOptions,
  addRepositoryOptions,
  addSlicesOption,
  type FromOptions,
} from '../options'
import { outputOption } from '../output'
import { printFindings } from '../print-findings'
import { insertCoverageNote, printCoverage, printReport } from '../print-report'
import { addPodDnsOptions, type PodDnsOptions, readResolverRequest } from './pod-dns'
import { parseDnsListenAddress, serveClusterDns } from './serve-cluster-dns'

type DnsOptions = FromOptions &
  PodDnsOptions & {
    readonly type?: string
    readonly libc: Libc
    readonly serve?: string
    readonly output: 'text' | 'wide' | 'json' | 'yaml'
  }

export function addDns(program: Command, { io, end }: CommandContext): void {
  const command = program
    .command('dns')
    .description('Resolve a name as a pod would, query by query')
    .argument('[NAME]', 'Name to resolve, or an IP address with --type PTR')
  addPodDnsOptions(addSlicesOption(addCoverageOption(addRepositoryOptions(addObjectOptions(command)))))
    .option('--type <type>', 'Record type, such as A, SRV or PTR (default: A and AAAA)', asType)
    .addOption(new Option('--libc <libc>', 'The client’s C library').choices(['glibc', 'musl']).default('glibc'))
    .option('--serve <ip[:port]>', 'Serve the cluster zone over UDP and TCP until interrupted')
    .addOption(outputOption(['wide']))
    .action(async (name: string | undefined, options: DnsOptions) => {
      end(await runDns(io, name && hostNameOf(name), options))
    })
}

/** Takes the host of a URL or of `HOST:PORT`, and writes a Service's `NS/NAME` as its DNS name. */
function hostNameOf(target: string): string {
  const [, namespace, name] =
    /^([a-z\d-]+)\/(?:(?:svc|Service)\/)?([a-z\d-]+)(?::\w+)?$/.exec(withSlashes(target)) ?? []
  return name === undefined ? (hostOfTarget(target)?.host ?? target) : `${name}.${namespace}.svc`
}

const types = ['A', 'AAAA', 'CNAME', 'MX', 'NS', 'PTR', 'SOA', 'SRV', 'TXT', 'HTTPS', 'SVCB']

function asType(text: string): string {
  const type = text.toUpperCase()
  if (types.includes(type)) return type
  throw new InvalidArgumentError(`"${text}" is not one of ${types.join(', ')}.`)
}

async function runDns(io: Io, name: string | undefined, options: DnsOptions): Promise<ExitCode> {
  if (name === undefined && options.serve === undefined) {
    throw badArgument('specify a name to resolve, or serve the zone with --serve 127.0.0.1:5353')
  }
  const listen = options.serve === undefined ? undefined : parseDnsListenAddress(options.serve)
  // The second label of a Service name is its namespace.
  const context = await readContext(io, options, {
    command: 'dns',
    without: options.pod === undefined ? dnsPolicyKinds : [],
    targets: [options.pod, `${name?.split('.')[1] ?? ''}/`],
  })
  const request = await readResolverRequest(io, options)
  const code =
    name === undefined
      ? 0
      : print(io, queryDns(context, { ...request, name, type: options.type, libc: options.libc }), options.output)
  if (listen === undefined) return code
  const prepared = prepareDns(context, request)
  if (name === undefined) printFindings(io, prepared.findings)
  return serveClusterDns(io, listen, { ...prepared, cluster: context.cluster, isPodGiven: options.pod !== undefined })
}

function print(io: Io, report: DnsReport, output: DnsOptions['output']): ExitCode {
  const {
    resolution,
    client: { who, policy },
    hints,
    result,
  } = report
  return printReport(io, report, output, () =>
    insertCoverageNote(
      wrapProse(io, printResolution(resolution, { who, policy, hints }, terminalStyle(io))),
      printCoverage(terminalStyle(io), result.coverage),
      1,
    ),
  )
}
