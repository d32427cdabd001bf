/** `portolan policy review`: takes namespaces to default deny by editing the policy files in a directory. */

import { existsSync } from 'node:fs'
import { type Command, InvalidArgumentError, Option } from 'commander'
import { badArgument } from '#base/failure'
import { shellCommand } from '#base/shell-command'
import { choicesOf, type GivenDecision } from '#query/review/given-decisions'
import { parseBrokerUrl } from '../broker/broker-address'
import { discoverBroker, printBrokerOption } from '../broker/discover-broker'
import type { CommandContext, ExitCode } from '../command'
import { addFlowSourceOptions } from '../input/flow-source'
import type { Io } from '../io'
import {
  addObjectOptions,
  addRepositoryOptions,
  anyClusterOption,
  asNamespace,
  asText,
  repeatableOption,
} from '../options'
import { outputOption } from '../output'
import { withRepair } from './conflict-repair'
import { addEngineOptions } from './engine-options'
import type { PrintSetting } from './print-review'
import { addDecisionOptions } from './review-decisions'
import { namesRecord, openRecord, openReviewInput, type ReviewFlags, readOwnerLabel } from './review-input'
import { tuneCompilerFor } from './tune-v8'

/** What a caller adds to the flags. */
type ReviewCall = Partial<Pick<PrintSetting, 'listsUsual' | 'write'>> & {
  readonly decisions?: readonly GivenDecision[]
  /** The options of the command line that change the input. */
  readonly options?: string
}

const commonTasks = `Common tasks:
  Write default deny from recorded traffic, one question at a time
    portolan policy review DIR -A --start all --broker -i
  Check a pull request
    portolan policy review DIR --base BASE_DIR
  Allow or block one connection
    portolan policy allow shop/web shop/db:5432 DIR
    portolan policy block shop/web shop/db DIR
  Write the policies after you edit portolan-access.txt
    portolan policy compile DIR
`

export function addPolicyReview(policy: Command, { io, end }: CommandContext): void {
  const command = policy
    .command('review')
    .description('Take namespaces to default deny, and keep them there')
    .addHelpText('before', commonTasks)
    .addHelpText(
      'after',
      '\nWithout --flows or --broker, it judges only what needs no traffic: exposure,\nopen rules, declared connections and guarantees. Try: portolan policy review .',
    )
    .argument('[DIR]', 'A repository, or the policies in it; may be empty or new. Default: the applied policies')
    .option('-n, --namespace <name>', 'The namespace to review', asNamespace)
    .addOption(new Option('-A, --all-namespaces', 'Review every namespace in one pass').conflicts('namespace'))
    .addOption(
      new Option('--base <dir>', 'Judge only the change from this checkout or render to DIR')
        .argParser(asText)
        .conflicts(['start', 'ask', 'owner', 'deny', 'never', 'enforce', 'remove', 'failOn']),
    )
    .addOption(
      new Option('--start <name|all>', 'With -A, add a default deny to this namespace too; may repeat')
        .argParser(repeatableOption(asText))
        .conflicts('namespace'),
    )
    .addOption(
      new Option('--like <dir>', 'Suggest the answers that you gave for the cluster in this directory')
        .argParser(asText)
        .conflicts('base'),
    )
    .addOption(
      new Option('--fail-on <what>', 'Also exit with status 1 for this; may repeat')
        .choices(failures)
        .argParser(repeatableOption(asFailure)),
    )
  const decisions = addDecisionOptions(command)
  command
    .option(
      '--owner <name>',
      "List only this team's questions and waiting connections; with -o md, a sheet to send",
      asText,
    )
    .addOption(
      new Option('-i, --interactive', 'Ask one question at a time, and write the files at the end').conflicts('base'),
    )
    .addOption(
      new Option('--web', 'Serve this review to a browser on loopback, which writes the files').conflicts([
        ...['base', 'interactive', 'output'],
        ...['ask', 'allow', 'deny', 'never', 'enforce', 'remove', 'reason'],
      ]),
    )
    .addOption(
      new Option('--direction <which>', 'Close only this direction; remembered in DIR').choices(['ingress', 'egress']),
    )
  command.addOption(anyClusterOption())
  addEngineOptions(
    addRepositoryOptions(
      addObjectOptions(addFlowSourceOptions(command, undefined, 'Ignore older connections, except those of jobs')),
    ),
  )
    .addOption(outputOption(['wide', 'markdown']))
    .action(async (directory: string | undefined, flags: ReviewFlags) => {
      // The printed commands name a broker of the cluster without a URL.
      await discoverBroker(flags.broker ?? '')
      end(await runReview(io, directory, flags, { decisions: decisions(), options: repeatOptions(command) }))
    })
}

export async function runReview(
  io: Io,
  given: string | undefined,
  flags: ReviewFlags,
  call: ReviewCall = {},
): Promise<ExitCode> {
  const { decisions = [], options = '' } = call
  const { openReviewed } = await import('./reviewed-cluster')
  const reviewed = await openReviewed(given, flags)
  rejectMisuse(io, given, reviewed.flags, decisions)
  const [directory, second] = reviewed.directories
  if (given === undefined || second === undefined) return reviewCluster(io, directory, reviewed.flags, call)
  const { reviewSeveralClusters } = await import('./review-several-clusters')
  const scope = flags.namespace === undefined ? '-A' : `-n ${flags.namespace}`
  return reviewSeveralClusters(io, {
    given,
    directories: reviewed.directories,
    flags,
    hasDecisions: decisions.length > 0,
    commandOf: (path, hasInput) =>
      `${shellCommand`portolan policy review ${path}`} ${scope}${hasInput ? options : chartOptions(flags)}`,
    lineOptions: chartOptions(flags),
  })
}

async function reviewCluster(
  io: Io,
  directory: string | undefined,
  flags: ReviewFlags,
  { decisions = [], options = '', listsUsual = false, write }: ReviewCall,
): Promise<ExitCode> {
  const { namespace, output, base } = flags
  const commandFor = (scope: string): string =>
    `${shellCommand`portolan policy review ${directory ?? 'DIR'}`} ${scope}${options}`
  const ownScope = namespace === undefined ? '-A' : `-n ${namespace}`
  const command = commandFor(ownScope)
  const withLabel = { ...flags, ownerLabel: await readOwnerLabel(directory) }
  if (flags.web && directory !== undefined) {
    const { reviewInBrowser } = await import('./review-in-browser')
    return reviewInBrowser(io, directory, withLabel, command)
  }
  // Import lazily, because no other command needs the YAML editor.
  const [{ openPolicies }, { context, reading, origin }] = await Promise.all([
    import('#sources/policies/open-policies'),
    openReviewInput(io, directory, flags),
  ])
  if (base !== undefined && directory !== undefined) {
    const [{ judgeChange, openChange }, { printChange }] = await Promise.all([
      import('./judge-change'),
      import('./print-change'),
    ])
    tuneCompilerFor(context.cluster)
    const change = {
      base,
      directory,
      namespace,
      command,
      lineOptions: chartOptions(flags),
      context,
      reading,
      isUnrecorded: !namesRecord(flags),
      choices: choicesOf(decisions),
      openRecord: () => openRecord(io, withLabel),
    }
    return printChange(io, [await judgeChange(change, await openChange(change))], [], output)
  }
  const { reviewDirectory } = await import('./review-directory')
  tuneCompilerFor(context.cluster)
  const files =
    directory === undefined
      ? undefined
      : {
          directory,
          store: await openPolicies(directory, reading, namespace).catch((error) =>
            Promise.reject(withRepair(error, directory)),
          ),
        }
  const printing = {
    origin,
    files,
    flags: withLabel,
    output,
    command,
    clusterCommand: commandFor('-A'),
    listsUsual,
    write,
  }
  return reviewDirectory(io, context, decisions, printing).catch((error) =>
    Promise.reject(withRepair(error, directory ?? '.')),
  )
}

function chartOptions({ charts, download, values = [] }: ReviewFlags): string {
  return [
    charts === undefined ? '' : shellCommand` --charts ${charts}`,
    download ? ' --download' : '',
    ...values.map((file) => shellCommand` --values ${file}`),
  ].join('')
}

const failures = ['unused', 'unapplied']

function asFailure(text: string): string {
  if (!failures.includes(text)) throw new InvalidArgumentError(`Allowed choices are ${failures.join(', ')}.`)
  return text
}

function rejectMisuse(
  io: Io,
  directory: string | undefined,
  flags: ReviewFlags,
  decisions: readonly GivenDecision[],
): void {
  const { namespace, allNamespaces, start, direction, failOn, base, like, interactive, output, web } = flags
  const { allow, deny, enforce, remove, ask } = choicesOf(decisions)
  const hasScope = (namespace ?? allNamespaces ?? base ?? web ?? flags.owner) !== undefined
  if (!hasScope && namesRecord(flags)) throw badArgument('-n NAMESPACE or -A is required')
  if (flags.owner !== undefined && allow?.some((id) => id === 'usual' || id === 'all'))
    throw badArgument('--allow usual and --allow all decide for every team, so they cannot be combined with --owner')
  if (flags.owner !== undefined && allow?.includes('tested'))
    throw badArgument('--allow tested decides for every team, so it cannot be combined with --owner')
  if (
    namespace === undefined &&
    !web &&
    directory !== undefined &&
    directory !== '-' &&
    (start ?? base) === undefined &&
    !existsSync(directory)
  )
    throw badArgument(
      `${directory} does not exist; correct the path, or create the directory (--start NAMESPACE creates it, and closes that namespace)`,
    )
  if (interactive && output !== 'text' && output !== 'wide')
    throw badArgument(`-i cannot be combined with -o ${output}`)
  if (interactive && !(io.isTerminal && io.hasKeyboard?.()))
    throw badArgument('-i needs a terminal; in a script or a pipe, pass the ids to --allow and --deny')
  const [flag] =
    Object.entries({
      ask,
      allow,
      enforce,
      deny,
      remove,
      start,
      direction,
      base,
      like,
      interactive,
      web,
      'fail-on': failOn,
    }).find(([, value]) => value !== undefined) ?? []
  if (directory === undefined && flag !== undefined)
    throw badArgument(`--${flag} needs DIR, the directory of the policy files; it may be new`)
  if (directory === undefined && flags.owner !== undefined)
    throw badArgument('--owner needs DIR, the directory of the policy files, which has the waiting connections')
  if (!namesRecord(flags)) rejectFlagsForRecord(flags, ask)
}

function rejectFlagsForRecord(
  { start, direction, like, interactive, web, owner, failOn }: ReviewFlags,
  ask: readonly string[] | undefined,
): void {
  const given = {
    start,
    direction,
    like,
    interactive,
    web,
    owner,
    ask,
    'fail-on unused': failOn?.includes('unused'),
  }
  const [flag] = Object.entries(given).find(([, value]) => value) ?? []
  if (flag !== undefined)
    throw badArgument(
      `--${flag} needs recorded traffic; add --flows FILE or --broker URL (portolan record makes a record)`,
    )
}

/** The options of the command line that change the input, without a password. */
function repeatOptions(command: Command): string {
  const words = command.options.flatMap((option) => {
    const name = option.attributeName()
    if (
      command.getOptionValueSource(name) !== 'cli' ||
      /^(?:base|ask|allow|deny|never|enforce|except|remove|reason|interactive|web|output|namespace|allNamespaces)$/.test(
        name,
      ) ||
      // The browser can change these, and adds them itself.
      (command.getOptionValue('web') === true && /^(?:start|direction)$/.test(name))
    )
      return []
    if (!option.required) return ` ${option.long}`
    if (name === 'broker') return ` ${printBrokerOption(parseBrokerUrl(command.getOptionValue(name)))}`
    return [command.getOptionValue(name)].flat().map((one) => ` ${option.long} ${shellCommand`${String(one)}`}`)
  })
  return words.join('')
}
