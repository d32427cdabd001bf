/** `portolan policy trial`: prints the policies that open a workload or a namespace for a limited time. */

import { type Command, InvalidArgumentError, Option } from 'commander'
import { badArgument } from '#base/failure'
import { gapMayHidePolicy } from '#diagnosis/context/coverage/policy-gaps'
import { policyFindings } from '#diagnosis/context/policies'
import { addUndeployed } from '#policies/trial/add-undeployed'
import { closedNamespaces, planTrials } from '#policies/trial/plan-trials'
import { maxTrialDays, maxTrialMs, printUntil } from '#policies/trial/trial-marks'
import type { CommandContext, ExitCode } from '../command'
import { buildQueryContext, type ContextFlags, readQueryObjects } from '../input/read-context'
import type { LoadedObjects } from '../input/read-inputs-objects'
import { type Io, terminalStyle } from '../io'
import { addObjectOptions, addRepositoryOptions, asNamespace, asPeriodMs, asText, repeatableOption } from '../options'
import { outputOption } from '../output'
import { printFindings } from '../print-findings'
import { addEngineOptions } from './engine-options'
import { printClusterNotes, printTrialInput, printTrialNotes } from './print-trial'
import { printManifests, readsCluster, type TrialOutput } from './trial-io'

type TrialFlags = Omit<ContextFlags, 'namespace'> & {
  readonly namespace?: readonly string[]
  readonly allNamespaces?: true
  readonly namespacesOf?: string
  readonly except?: readonly string[]
  /** In milliseconds. */
  readonly for: number
  readonly output: TrialOutput
}

export function addPolicyTrial(policy: Command, { io, end }: CommandContext): void {
  const command = policy
    .command('trial')
    .description('Print policies that open a workload or namespace for a time')
    .argument('[WORKLOAD...]', 'NAMESPACE/NAME or NAMESPACE/KIND/NAME, to open as a client and as a server')
    .option(
      '-n, --namespace <name>',
      'Without WORKLOAD, allow all ingress and egress of this namespace; may repeat',
      repeatableOption(asNamespace),
    )
    .addOption(
      new Option('-A, --all-namespaces', 'Open every namespace that a policy closes').conflicts([
        'namespace',
        'except',
        'namespacesOf',
      ]),
    )
    .addOption(
      new Option('--namespaces-of <dir>', "Keep today's access wherever this directory takes some away")
        .argParser(asText)
        .conflicts(['namespace', 'except']),
    )
    .addOption(
      new Option(
        '--for <period>',
        `A review fails after this time, at most ${maxTrialDays}d. The trial stays until you delete it`,
      )
        .argParser(asTrialMs)
        .default(asTrialMs('7d'), '7d'),
    )
    .option(
      '--except <namespace>',
      'Keep this namespace closed to the workload; may repeat',
      repeatableOption(asNamespace),
    )
  addEngineOptions(addRepositoryOptions(addObjectOptions(command)))
    .addOption(outputOption(['wide']))
    .action(async (workloads: readonly string[], flags: TrialFlags) => end(await runTrial(io, workloads, flags)))
  const from = command.options.find(({ long }) => long === '--from')
  if (from)
    from.description = 'Add manifests that are not deployed yet, or read an export instead of the cluster; may repeat'
}

async function runTrial(io: Io, workloads: readonly string[], given: TrialFlags): Promise<ExitCode> {
  const { namespace: named = [], allNamespaces, namespacesOf: directory, except = [] } = given
  if (directory === undefined && !allNamespaces) checkSubjects(workloads, named, except)
  else if (workloads.length > 0)
    throw badArgument(`${allNamespaces ? '-A' : '--namespaces-of'} opens whole namespaces, so it takes no WORKLOAD`)
  if (directory === undefined) return printTrials(io, workloads, given)
  const [{ openPrintedDirectory }, { printFirstTrial }] = await Promise.all([
    import('./open-printed-directory'),
    import('./print-first-trial'),
  ])
  const opened = await openPrintedDirectory(io, directory, given)
  return printFirstTrial(io, opened, given, { periodMs: given.for, output: given.output })
}

async function printTrials(io: Io, workloads: readonly string[], given: TrialFlags): Promise<ExitCode> {
  const { namespace: named = [], allNamespaces, except = [], output } = given
  const flags = { ...given, namespace: named[0] }
  const objects = await readTrialObjects(io, flags, [...workloads, ...named.map((name) => `${name}/`)])
  const context = await buildQueryContext(io, flags, { objects })
  printFindings(
    io,
    policyFindings(context).filter(({ severity }) => severity !== 'info'),
  )

  const namespaces = allNamespaces ? closedNamespaces(context) : named
  if (allNamespaces && namespaces.length === 0)
    throw badArgument('no trial is needed, because no policy closes a namespace')
  const until = printUntil(Date.now() + given.for)
  const plans = planTrials(context, workloads.length > 0 ? { workloads, except, until } : { namespaces, until })
  if (flags.namespace !== undefined && !plans.some(({ subject }) => subject.namespace === flags.namespace))
    throw badArgument(
      `no WORKLOAD is in namespace ${flags.namespace}; to put that namespace on trial, run a second command`,
    )
  printManifests(
    io,
    plans.flatMap(({ manifests }) => manifests),
    output,
  )

  const style = terminalStyle(io)
  const gaps = context.gaps.filter((gap) => gapMayHidePolicy(context, gap))
  const options = {
    style,
    until,
    except,
    isWide: output === 'wide',
    context: flags.context,
    kubeconfig: flags.kubeconfig,
  }
  io.err(printTrialInput(style, { cluster: objects.live?.context, hasFiles: flags.from !== undefined, gaps }))
  io.err(
    allNamespaces ? printClusterNotes(plans, options) : plans.map((plan) => printTrialNotes(plan, options)).join('\n'),
  )
  return gaps.length > 0 ? 3 : 0
}

function checkSubjects(workloads: readonly string[], namespaces: readonly string[], except: readonly string[]): void {
  if (workloads.length === 0 && namespaces.length === 0)
    throw badArgument('NAMESPACE/WORKLOAD, -n NAMESPACE or -A is required')
  if (workloads.length > 0 && namespaces.length > 1)
    throw badArgument('with a WORKLOAD, -n is its namespace and cannot repeat; write NAMESPACE/WORKLOAD')
  if (workloads.length === 0 && except.length > 0)
    throw badArgument('--except requires a WORKLOAD, because a namespace’s trial opens no other namespace')
}

/**
 * Reads the objects for a trial.
 * Manifests are added to the kubeconfig's cluster. An export replaces it, unless a flag selects a cluster.
 */
async function readTrialObjects(io: Io, flags: ContextFlags, targets: readonly string[]): Promise<LoadedObjects> {
  const wanted = { command: 'policy trial', targets } as const
  const { from, charts, download, values, ...clusterFlags } = flags
  if (from === undefined) return readQueryObjects(io, flags, wanted)
  const files = await readQueryObjects(io, { from, charts, download, values }, wanted)
  if (!(await readsCluster(flags, files.cluster))) return files
  const live = await readQueryObjects(io, clusterFlags, wanted)
  const errors = files.findings.filter(({ severity }) => severity === 'error')
  return { ...live, cluster: addUndeployed(live.cluster, files.cluster), findings: [...live.findings, ...errors] }
}

export function asTrialMs(text: string): number {
  const periodMs = asPeriodMs(text)
  if (periodMs > maxTrialMs) throw new InvalidArgumentError(`A trial lasts at most ${maxTrialDays} days.`)
  return periodMs
}
