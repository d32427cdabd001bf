/** `portolan policy print`: prints the policies of a directory for `kubectl apply -f -`. */

import { type Command, Option } from 'commander'
import { badArgument } from '#base/failure'
import { groupBy } from '#base/group-by'
import { recordOf } from '#base/json'
import { escapeControlCharacters, joinWithLimit } from '#base/text'
import type { Context } from '#diagnosis/context/context'
import { buildCluster } from '#objects/manifests/build-cluster'
import type { RawObject } from '#objects/manifests/text/raw-object'
import { namespaceOf } from '#policies/files/policy-manifest'
import { labelsAnnotation } from '#policies/reconcile/own-policies'
import { maxTrialDays } from '#policies/trial/trial-marks'
import type { CommandContext, ExitCode } from '../command'
import type { ContextFlags } from '../input/read-context'
import type { Io } from '../io'
import { addObjectOptions, addRepositoryOptions, asNamespace, repeatableOption } from '../options'
import { printData } from '../output'
import { asTrialMs, printTrials } from './policy-trial'

type PrintFlags = Omit<ContextFlags, 'namespace'> & {
  readonly namespace?: readonly string[]
  readonly first?: boolean
  /** In milliseconds. */
  readonly trial?: number
}

const steps = `
kubectl continues after a rejected object, so apply the policies in three steps.

Examples:
  portolan policy print DIR | kubectl apply --dry-run=server -f - &&
  portolan policy print DIR --first | kubectl apply -f - &&
  portolan policy print DIR | kubectl apply -f -
Some policies need a trial instead. policy review prints the steps for yours.`

export function addPolicyPrint(policy: Command, { io, end }: CommandContext): void {
  const command = policy
    .command('print')
    .description("Print a directory's policies for kubectl apply -f -")
    .addHelpText('after', steps)
    .argument('[DIR]', 'The directory of the policies, or of their cluster', '.')
    .option('-n, --namespace <name>', 'Print only this namespace; may repeat', repeatableOption(asNamespace))
    .option('--first', 'Leave out the default denies')
    .addOption(
      new Option(
        '--trial <period>',
        `Print only a trial, of at most ${maxTrialDays}d, for each namespace that the cluster has not closed yet`,
      )
        .argParser(asTrialMs)
        .conflicts('first'),
    )
  addRepositoryOptions(addObjectOptions(command)).action(async (directory: string, flags: PrintFlags) =>
    end(await runPrint(io, directory, flags)),
  )
  const from = command.options.find(({ long }) => long === '--from')
  if (from) from.description = 'An export of the cluster, which --trial reads and which is never printed; may repeat'
}

async function runPrint(io: Io, directory: string, flags: PrintFlags): Promise<ExitCode> {
  // Import lazily, because the help needs none of them.
  const [{ openEntryDirectory }, { printedPoliciesOf }, { defaultDeniesAmong }] = await Promise.all([
    import('#sources/policies/open-entry-directory'),
    import('#sources/apply/printed-policies'),
    import('#sources/apply/default-denies'),
  ])
  const { namespace = [], first, trial, charts, download, values, ...clusterFlags } = flags
  const wanted = [...new Set(namespace)]
  const reading = { charts, download, values, snapshots: flags.from }
  const entry = await openEntryDirectory(directory, reading, wanted.length === 1 ? wanted[0] : undefined)
  const { policies, leftOut } = printedPoliciesOf(entry, wanted)
  if (leftOut.length > 0)
    io.err(`note: the policies of ${escapeControlCharacters(joinWithLimit(leftOut, 5))} are not printed\n`)
  rejectEmpty(directory, policies, wanted)

  const { passesCheck } = await import('./check-directory')
  const checked = { entry, directory, namespaces: wanted, refusal: 'nothing was printed' }
  if (!(await passesCheck(io, checked, { charts, download, values, ...clusterFlags }))) return 1

  const denies = defaultDeniesAmong(policies)
  if (trial !== undefined)
    return printTrials(io, [], { ...clusterFlags, for: trial, output: 'text' }, (context) =>
      findTrialNamespaces(context, policies, directory),
    )
  const others = policies.filter((policy) => !denies.includes(policy)).sort((a, b) => rankOf(a) - rankOf(b))
  // kubectl fails on an empty stream, which would stop the next step.
  if (first && others.length === 0) io.err('note: there are only default denies, so --first prints them\n')
  io.out((first && others.length > 0 ? others : [...others, ...denies]).map(printPolicy).join(''))
  return 0
}

/**
 * A rule moves from a workload's policy to that of its new group, and back if the group is removed and its policy emptied.
 * In this order, kubectl adds the rule at its new place before it takes it from the old one.
 */
function rankOf({ value }: RawObject): number {
  const { ingress, egress } = recordOf(value.spec)
  if ([ingress ?? [], egress ?? []].flat().length === 0) return 2
  return labelsAnnotation in recordOf(recordOf(value.metadata).annotations) ? 0 : 1
}

/** A cluster-wide policy alone does not show that the name of a namespace is right. */
function rejectEmpty(directory: string, policies: readonly RawObject[], wanted: readonly string[]): void {
  const present = new Set(policies.map(namespaceOf))
  const missing = wanted.filter((namespace) => !present.has(namespace))
  if (policies.length === 0 && wanted.length === 0)
    throw badArgument(`${directory} has no network policy; portolan policy review writes them`)
  if (missing.length > 0 && !present.has(undefined))
    throw badArgument(`${directory} has no network policy for the namespace ${joinWithLimit(missing, 5)}`)
}

/** If every open namespace is on trial already, their trials are printed again, so that a failed apply can be repeated. */
async function findTrialNamespaces(
  context: Context,
  policies: readonly RawObject[],
  directory: string,
): Promise<readonly string[]> {
  const { compareDefaultDenies } = await import('./closing-namespaces')
  const byNamespace = groupBy(policies, namespaceOf)
  const { closing, onTrial } = compareDefaultDenies(
    context,
    [...byNamespace.keys()].filter((namespace) => namespace !== undefined),
    (namespace) => buildCluster([...(byNamespace.get(namespace) ?? []), ...(byNamespace.get(undefined) ?? [])]).value,
  )
  if (closing.length + onTrial.length === 0)
    throw badArgument(`no trial is needed, because ${directory} closes no namespace that the cluster leaves open`)
  return closing.length > 0 ? closing : onTrial
}

/** An item of a List can lack its kind. */
function printPolicy({ apiVersion, kind, value, origin }: RawObject): string {
  return `---\n# Source: ${escapeControlCharacters(origin.file)}\n${printData({ apiVersion, kind, ...value }, 'yaml')}`
}
