/** `portolan policy allow`, `policy block` and `policy compile`: change the lines of `portolan-access.txt`, and their rules. */

import type { Command } from 'commander'
import type { CommandContext } from '../command'
import { addObjectOptions, addRepositoryOptions, asText } from '../options'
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
To undo it, run policy block. Or delete the line from the access file of each
end's namespace, and run policy compile.
With status 1, the line is stored, but a policy still denies the connection.
With status 3, only the cluster's objects can show that it works.

Examples:
  portolan policy allow shop/api shop/db:5432 policies --reason orders
  portolan policy allow shop/api internet:443 policies`

const blockHelp = `
${endsHelp}

Without a port, it blocks every port. It also answers a connection that waits.
To undo it, run policy allow with the port. To drop a denial of every port,
delete its line, and run policy compile.
With status 1, the denial is stored, but the connection still works.
With status 3, only the cluster's objects can show that it fails.

Examples:
  portolan policy block shop/web shop/db policies
  portolan policy block shop/web 203.0.113.66:443 policies`

const compileHelp = `
Edit portolan-access.txt, and then run this command. It needs no flows.
  allow shop/web -> shop/api:8080 | reason="checkout"
  deny shop/web -> shop/db:5432
  workload shop/api Deployment app=api

A typed line gets its rules, and a deleted line loses them.
A connection between two namespaces has a line in the file of each.
A line that starts with wait allows its connection until its owner answers.
To answer, change that word to allow or deny. To ask again, change it back.
A new workload needs its workload line, unless DIR or --from has its manifest.
With status 1, the lines, the policies and the guarantees contradict each other,
or --check has found outdated policies. With status 3, a line is unchecked.

Examples:
  portolan policy compile policies
  portolan policy compile policies --check`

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
  addInputOptions(command).action(async (client: string, server: string, directory: string, flags: LinesFlags) => {
    const { runLines } = await import('./run-lines')
    end(await runLines(io, directory, flags, { kind, connection: [client, server] }))
  })
}

export function addPolicyCompile(policy: Command, { io, end }: CommandContext): void {
  const command = policy
    .command('compile')
    .description('Make the policies follow the lines of portolan-access.txt')
    .addHelpText('after', compileHelp)
    .argument('[DIR]', directoryHelp, '.')
    .option('--check', 'Write nothing, and exit with status 1 if the policies would change')
  addInputOptions(command).action(async (directory: string, flags: LinesFlags & { readonly check?: boolean }) => {
    const { runLines } = await import('./run-lines')
    end(await runLines(io, directory, flags, { kind: flags.check ? 'check' : 'compile' }))
  })
}

function addInputOptions(command: Command): Command {
  addRepositoryOptions(addObjectOptions(command)).addOption(outputOption())
  const from = command.options.find(({ long }) => long === '--from')
  if (from) from.description = 'Manifests or an export of the cluster, to look up workloads and ports; may repeat'
  return command
}
