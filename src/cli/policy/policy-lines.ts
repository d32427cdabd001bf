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
PORT is that of the pods, not of their Service: 443, 80,443, 8000-8099, 53/UDP or '*'.`

const allowHelp = `
${endsHelp}

Example:
  portolan policy allow shop/api shop/db:5432 policies --reason orders

It also answers a connection that waits, and lifts a denial of the same connection.
To undo it, run policy block, or delete the line and run policy compile.
Exit status: 0 allowed, 1 stored but still denied, 2 nothing was written.`

const blockHelp = `
${endsHelp}

Example:
  portolan policy block shop/web shop/db policies

Without a port, it blocks every port. It also answers a connection that waits.
To undo it, run policy allow.
Exit status: 0 blocked, 1 stored but still open, 2 nothing was written.`

const compileHelp = `
Edit portolan-access.txt, and then run this command. It needs no flows and no cluster.
  allow shop/web -> shop/api:8080 | reason="checkout"
  deny shop/web -> shop/db:5432
  workload shop/api Deployment app=api

A typed line gets its rules, and a deleted line loses them.
To answer a line that starts with wait, change that word to allow or deny.
A new workload needs its workload line, unless DIR or --from has its manifest.
Exit status: 0 lines and policies agree, 1 they disagree, 2 a line has a mistake.`

export function addPolicyAllow(policy: Command, context: CommandContext): void {
  addConnectionCommand(
    policy
      .command('allow')
      .description('Allow one connection, and write its rules at both ends')
      .addHelpText('after', allowHelp),
    'allow',
    context,
  )
}

export function addPolicyBlock(policy: Command, context: CommandContext): void {
  addConnectionCommand(
    policy
      .command('block')
      .description('Block one connection, and delete its rules at both ends')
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
  if (from) from.description = 'Manifests or an export of the cluster, for what no line knows; may repeat'
  return command
}
