/** `portolan policy allow`, `block`, `remove` and `compile`: change the lines of `portolan-access.txt`, and their rules. */

import { type Command, Option } from 'commander'
import { badArgument } from '#base/failure'
import type { LinesAction } from '#policies/words/lay-out-lines'
import type { CommandContext } from '../command'
import {
  addObjectOptions,
  addRepositoryOptions,
  anyClusterOption,
  asNamespaceOrAll,
  asText,
  repeatableOption,
} from '../options'
import { outputOption } from '../output'
import type { LinesFlags } from './run-lines'

const directoryHelp = 'The directory of the policies, or of their cluster'

const endsHelp = `CLIENT and SERVER are one of:
  shop/web  shop/cronjob/backup   a workload
  shop/tier=cache  shop/*  '*'    the pods with a label, of a namespace, or all
  10.20.0.0/22  api.example.org   addresses, or a DNS name
  internet  nodes  api-server
The name, address or port of a Service is resolved to its pods. PORT is one of:
  443  80,443  8000-8099  53/UDP  '*'`

const allowHelp = `
${endsHelp}

It also answers a connection that waits, and lifts a denial of that connection.
To undo it, run policy remove.
With status 1, the line is stored, but a policy still denies the connection.
With status 3, only the cluster's objects can show that it works.

Examples:
  portolan policy allow shop/api shop/db:5432 policies --reason orders
  portolan policy allow shop/api internet:443 policies`

const blockHelp = `
${endsHelp}

Without a port, it blocks every port. It also answers a connection that waits.
To undo it, run policy remove.
With status 1, the denial is stored, but the connection still works.
With status 3, only the cluster's objects can show that it fails.

Examples:
  portolan policy block shop/web shop/db policies
  portolan policy block shop/web 203.0.113.66:443 policies`

const removeHelp = `
${endsHelp}

It deletes the allow, wait and deny lines of that connection at both ends, with
their rules. Without a port, it takes every port. To keep a connection from
being allowed again, run policy block instead.
It also takes the ends and the ports of an imported line, as the file has them.
With status 1, another line or a policy of your own still allows it.

--workload takes the place of CLIENT and SERVER. Run it once the pods of a
deleted or renamed workload are gone. If lines select it by labels, and its
manifest is gone, add --old-labels. The check of its pull request prints them.

Examples:
  portolan policy remove shop/api shop/db:5432 policies
  portolan policy remove --workload shop/web policies`

const compileHelp = `
Edit portolan-access.txt, and then run this command. It needs no flows.
  namespace shop
  allow shop/web -> shop/api:8080 | reason="checkout"
  deny shop/web -> shop/db:5432

A typed line gets its rules, and a deleted line loses them.
A connection between two namespaces has a line in the file of each.
A line that starts with wait allows its connection until its team answers.
To answer, change that word to allow or deny. To ask again, change it back.
A new workload needs its workload line, unless DIR or --from has its manifest.
On Calico and Cilium, --close '*' closes every namespace that is created later.
With status 1, the lines, the policies and the guarantees contradict each other,
or --check has found outdated policies. With status 3, a line is unchecked.

Examples:
  portolan policy compile policies
  portolan policy compile policies --check
  portolan policy compile policies --rename shop/web=shop/front
  portolan policy compile policies --close billing
  portolan policy compile policies --close '*' --context production`

export function addPolicyAllow(policy: Command, context: CommandContext): void {
  addConnectionCommand(
    policy
      .command('allow')
      .description('Allow one connection, and write its egress and ingress rules')
      .addHelpText('after', allowHelp),
    'allow',
    context,
  )
}

export function addPolicyBlock(policy: Command, context: CommandContext): void {
  addConnectionCommand(
    policy
      .command('block')
      .description('Block one connection, and delete its egress and ingress rules')
      .addHelpText('after', blockHelp),
    'block',
    context,
  )
}

function addConnectionCommand(command: Command, kind: 'allow' | 'block', { io, end }: CommandContext): void {
  command
    .argument('<CLIENT>', 'Such as shop/web')
    .argument(kind === 'allow' ? '<SERVER:PORT>' : '<SERVER[:PORT]>', 'Such as shop/api:8080')
    .argument('[DIR]', directoryHelp, '.')
    .option('--reason <text>', 'Store this reason in the line', asText)
  if (kind === 'allow')
    command.option(
      '--for <name>',
      'Declare that SERVER has the addresses of this DNS name; may repeat',
      repeatableOption(asText),
    )
  addInputOptions(command).action(async (client: string, server: string, directory: string, flags: LinesFlags) => {
    const { runLines } = await import('./run-lines')
    end(await runLines(io, directory, flags, { kind, connection: [client, server] }))
  })
}

type RemoveFlags = LinesFlags & { readonly workload?: string; readonly oldLabels?: string }

export function addPolicyRemove(policy: Command, { io, end }: CommandContext): void {
  const command = policy
    .command('remove')
    .description('Delete the lines and the rules of a connection or a workload')
    .addHelpText('after', removeHelp)
    .argument('[CLIENT]', 'Such as shop/web')
    .argument('[SERVER[:PORT]]', 'Such as shop/api:8080')
    .argument('[DIR]', `${directoryHelp} (default: ".")`)
    .option('--workload <name>', 'Delete every line, rule and policy of this workload, such as shop/web', asText)
    .option('--old-labels <labels>', 'With --workload: the labels of its pods, such as app=web,tier=front', asText)
  addInputOptions(command).action(async () => {
    const { workload, oldLabels, ...flags } = command.opts<RemoveFlags>()
    if (oldLabels !== undefined && workload === undefined) throw badArgument('--old-labels needs --workload')
    const [first, second, third] = command.args
    const { runLines } = await import('./run-lines')
    if (workload !== undefined && second === undefined)
      end(await runLines(io, first ?? '.', flags, { kind: 'remove-workload', workload, oldLabels }))
    else if (workload === undefined && first !== undefined && second !== undefined)
      end(await runLines(io, third ?? '.', flags, { kind: 'remove', connection: [first, second] }))
    else throw badArgument('name either CLIENT and SERVER, or one workload with --workload; DIR comes last')
  })
}

type CompileFlags = LinesFlags & {
  readonly check?: boolean
  readonly rename?: readonly string[]
  readonly oldLabels?: string
  readonly close?: readonly string[]
}

export function addPolicyCompile(policy: Command, { io, end }: CommandContext): void {
  const command = policy
    .command('compile')
    .description('Make the policies follow the lines of portolan-access.txt')
    .addHelpText('after', compileHelp)
    .argument('[DIR]', directoryHelp, '.')
    .option('--check', 'Write nothing, and exit with status 1 if the policies would change')
    .addOption(
      new Option('--rename <old=new>', 'Give a renamed or moved workload the lines of its old name; may repeat')
        .argParser(repeatableOption(asText))
        .conflicts(['check', 'close']),
    )
    .option(
      '--old-labels <labels>',
      'With one --rename: the labels of the old pods, such as app=web,tier=front',
      asText,
    )
    .addOption(
      new Option('--close <namespace>', 'Give a new namespace a default deny, and allow its declared calls; may repeat')
        .argParser(repeatableOption(asNamespaceOrAll))
        .conflicts('check'),
    )
  addInputOptions(command).action(async (directory: string, flags: CompileFlags) => {
    const { runLines } = await import('./run-lines')
    end(await runLines(io, directory, flags, actionOfCompile(flags)))
  })
}

function actionOfCompile({ check, rename, oldLabels, close }: CompileFlags): LinesAction {
  if (oldLabels !== undefined && rename?.length !== 1) throw badArgument('--old-labels needs exactly one --rename')
  if (rename !== undefined) return { kind: 'rename', renamings: rename, oldLabels }
  if (close?.includes('*')) {
    if (new Set(close).size > 1) throw badArgument("--close '*' takes no other namespace; close those first")
    return { kind: 'close-cluster' }
  }
  if (close !== undefined) return { kind: 'close', namespaces: [...new Set(close)] }
  return { kind: check ? 'check' : 'compile' }
}

function addInputOptions(command: Command): Command {
  addRepositoryOptions(addObjectOptions(command)).addOption(anyClusterOption()).addOption(outputOption())
  const from = command.options.find(({ long }) => long === '--from')
  if (from) from.description = 'Manifests or an export of the cluster, to look up workloads and ports; may repeat'
  return command
}
