/**
 * `portolan generate`: generates least-privilege policies from recorded flows or declared dependencies, and verifies them
 * before printing.
 */

import { existsSync } from 'node:fs'
import { type Command, Option } from 'commander'
import { load } from 'js-yaml'
import { badArgument } from '#base/failure'
import { pluralize } from '#base/text'
import { printPeriod } from '#flows/recorded-period'
import type { GenerationResult } from '#policies/generate/generate-policies'
import type { PolicyKind } from '#policies/record/policy-name'
import { type MergeMode, mergeModes } from '#policies/rules/merge-rules'
import { type GenerateResult, queryGenerate, rejectEmptySelection, targetChoiceOf } from '#query/policy/generate'
import type { CommandContext, ExitCode } from '../command'
import { addFlowSourceOptions, type FlowSourceFlags, openFlowSource } from '../input/flow-source'
import { buildQueryContext } from '../input/read-context'
import { type ObjectFlags, readObjects, selectsLiveCluster } from '../input/read-inputs-objects'
import type { Io } from '../io'
import { addCoverageOption, addObjectOptions, addRepositoryOptions, asNamespace } from '../options'
import { type DataFormat, printData } from '../output'
import { printFindings } from '../print-findings'
import { exitCodes } from '../print-report'
import { writePolicies } from './write-policies'

type GenerateFlags = FlowSourceFlags &
  ObjectFlags & {
    readonly namespace?: string
    readonly allNamespaces?: true
    readonly outputDir?: string
    readonly output: DataFormat
    readonly force?: true
    readonly declared?: true
    readonly allowDns?: true
    readonly fqdn?: boolean
    readonly merge?: MergeMode
    readonly recycledIps?: boolean
  }

const kinds: Readonly<Record<PolicyKind, string>> = {
  networkpolicy: 'NetworkPolicies',
  ciliumnetworkpolicy: 'CiliumNetworkPolicies',
}

/** The short and plural names that kubectl accepts. */
const aliases: Readonly<Record<PolicyKind, readonly string[]>> = {
  networkpolicy: ['netpol', 'networkpolicies'],
  ciliumnetworkpolicy: ['cnp', 'ciliumnetworkpolicies'],
}

export function addGenerate(program: Command, context: CommandContext): void {
  const generate = program.command('generate').description('Generate least-privilege policies from flows or manifests')
  for (const [kind, what] of Object.entries(kinds) as [PolicyKind, string][]) addKind(generate, context, { kind, what })
}

function addKind(
  generate: Command,
  { io, end }: CommandContext,
  { kind, what }: { readonly kind: PolicyKind; readonly what: string },
): void {
  const command = generate
    .command(kind)
    .aliases([...aliases[kind]])
    .description(`Generate ${what} from recorded flows or declared dependencies`)
    .argument('[NS/WORKLOAD]', 'One workload: NS/NAME, NS/KIND/NAME, or NAME with --namespace')
    .option('-n, --namespace <name>', 'Every workload in this namespace', asNamespace)
    .option('-A, --all-namespaces', 'Every workload')
    .option('--declared', 'Allow the addresses in settings, routes and load balancers; needs no flows')
  addRepositoryOptions(addObjectOptions(addCoverageOption(addFlowSourceOptions(command))))
    .addOption(new Option('--output-dir <dir>', 'Write one file per policy to this directory'))
    .addOption(
      new Option('-o, --output <format>', 'Output format; json prints a List')
        .choices(['yaml', 'json'])
        .default('yaml'),
    )
    .option('--force', 'Overwrite existing files')
    .option('--allow-dns', 'Allow cluster DNS even if no query was recorded')
    .addOption(new Option('--merge <by>', 'Merge the rules for pods on one port into a wider rule').choices(mergeModes))
    .option('--recycled-ips', 'Keep the rule for an unknown peer even if a denied pod has its IP now')
    .option('--no-recycled-ips', 'Omit the rule for an unknown peer whose IP a later pod has')
    .action(async (workload: string | undefined, flags: GenerateFlags) => {
      end(await runGenerate(io, kind, { workload, flags }))
    })
  if (kind === 'ciliumnetworkpolicy')
    command
      .option('--fqdn', 'Allow external peers by the DNS names that pods resolved (default)')
      .option('--no-fqdn', 'Allow external peers by their recorded addresses')
}

type QueryInput = { readonly workload: string | undefined; readonly flags: GenerateFlags }

async function runGenerate(io: Io, kind: PolicyKind, { workload, flags }: QueryInput): Promise<ExitCode> {
  if (flags.output === 'json' && flags.outputDir !== undefined)
    throw badArgument('--output-dir writes YAML files; remove it or -o json')
  const request = { ...flags, kind, workload }
  const choice = targetChoiceOf(request)
  const hasFlows = flags.flows !== undefined || flags.broker !== undefined
  if (!hasFlows && flags.declared === undefined)
    throw badArgument('--flows FILE or --broker URL is required; without flows, use --declared')
  if (!hasFlows && (flags.since ?? flags.until) !== undefined) throw badArgument('--since and --until require --broker')
  // Flows already identify their peers, so Kubernetes objects are read only if a flag asks for them.
  const hasObjects = flags.from !== undefined || flags.declared === true || selectsLiveCluster(flags)
  const scope = {
    objects: flags.from ?? [],
    isAddedUp: true,
    remembers: true,
    // The DNS rule depends on the cluster's DNS pods, which may not appear in any flow.
    needsOnlyRelatedPods: !hasObjects && !flags.allowDns,
    ...(choice.namespace !== undefined && { namespace: choice.namespace }),
  }
  const source = hasFlows ? await openFlowSource(io, flags, scope) : undefined
  const { since, until, ...unlimited } = flags
  // The source of the range has printed the warnings.
  const whole =
    (since ?? until) === undefined ? undefined : await openFlowSource({ ...io, err: () => undefined }, unlimited, scope)
  // Dependencies are declared in the kinds that `check` reads.
  const wanted = flags.declared ? ({ command: 'check', broker: flags } as const) : ({ command: 'generate' } as const)
  const objects = hasObjects ? await readObjects(io, flags, wanted) : undefined
  const decisionsIn = [...(flags.from ?? []), ...[flags.outputDir ?? []].flat().filter((path) => existsSync(path))]
  const query = queryGenerate(
    await buildQueryContext(io, flags, { objects, decisionsIn }),
    request,
    (whole ?? source)?.directory,
  )
  await whole?.read(query.addRecord)
  const { result, generated, findings, status } = query.finish((await source?.read(query.add)) ?? [])
  printFindings(io, [...findings, ...result.findings])
  if (generated.proof.faults.length > 0) return reportFaults(io, generated)
  rejectEmptySelection(choice, generated, flags.declared)
  if (flags.outputDir === undefined) io.out(printPolicies(generated, flags.output))
  else {
    writePolicies(flags.outputDir, generated.policies, flags.force === true)
    for (const { fileName } of generated.policies) io.out(`${flags.outputDir}/${fileName}\n`)
  }
  io.err(`${summaryOf(result, hasFlows)}\n`)
  return exitCodes[status]
}

function printPolicies({ policies }: GenerationResult, format: DataFormat): string {
  const texts = policies.map(({ text }) => text)
  return format === 'yaml'
    ? texts.join('---\n')
    : printData({ apiVersion: 'v1', kind: 'List', items: texts.map((text) => load(text)) }, format)
}

/** Reports a failed verification and writes nothing, because a policy that denies recorded traffic would cause an outage. */
function reportFaults(io: Io, { proof }: GenerationResult): ExitCode {
  io.err(
    'portolan: internal error: the generated policies failed verification against their flows, so nothing was written\n',
  )
  for (const fault of proof.faults) io.err(`  ${fault}\n`)
  io.err('Please report it with these lines, and the flows that they mention.\n')
  return 4
}

function summaryOf({ policies, proof, declared, findings, period }: GenerateResult, hasFlows: boolean): string {
  const { connections, allowed, denied, unknown } = proof
  const open = unknown === 0 ? '' : `, ${unknown} unknown (missing labels, ports or endpoints)`
  const checks = [
    ...(declared
      ? [
          `${pluralize(declared.connections, 'declared dependency', 'declared dependencies')}: ${declared.denied.length || 'none'} denied`,
        ]
      : []),
    ...(hasFlows
      ? [`${pluralize(connections, 'recorded connection')}: ${allowed} allowed, ${denied || 'none'} denied${open}`]
      : []),
  ]
  const omitted = findings.some(({ code }) => code === 'generate.recycled-ip')
    ? '; the connections of the recycled IPs above are not counted, and are denied'
    : ''
  const unexplained = findings.filter(({ code }) => code === 'generate.unexplained').length
  const leftOut = unexplained === 0 ? '' : `; ${pluralize(unexplained, 'unexplained connection')} left out`
  const recorded = period === undefined ? '' : `Recorded ${printPeriod(period)}\n`
  return `${recorded}${pluralize(policies.length, 'policy', 'policies')}, checked against ${checks.join('; and ')}${omitted}${leftOut}`
}
