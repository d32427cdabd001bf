/** `portolan mcp`: serves read-only tools to an AI assistant on standard input and output. */

import type { Command } from 'commander'
import { badArgument } from '#base/failure'
import { parseBrokerUrl } from '../broker/broker-address'
import type { CommandContext } from '../command'
import { noLogsOption } from '../input/evidence-options'
import { rejectFilesWithClusterFlags } from '../input/read-inputs-objects'
import { addObjectOptions, addRepositoryOptions } from '../options'
import type { ServerFlags } from './tools'

export function addMcp(program: Command, { io, end }: CommandContext): void {
  const command = program.command('mcp').description('Serve read-only tools to an AI assistant over MCP')
  addRepositoryOptions(addObjectOptions(command))
    .option('--broker <url>', 'Read recorded traffic from this broker; without a URL, PORTOLAN_BROKER')
    .option('--token-file <file>', 'File with the token for the broker (or PORTOLAN_TOKEN)')
    .option(
      '--policies <dir>',
      'The policy files to review: DIR/NAMESPACE if it exists, else DIR (default: the applied policies)',
    )
    .addOption(noLogsOption())
    .action(async (flags: ServerFlags) => {
      rejectFilesWithClusterFlags(flags)
      if (flags.from?.includes('-'))
        throw badArgument('standard input carries the protocol; pass the objects as a file')
      // Results name the broker, and the parsed URL has no password.
      const inputs = flags.broker === undefined ? flags : { ...flags, broker: parseBrokerUrl(flags.broker) }
      // Import lazily, because help and completion load this file too.
      await (await import('./serve-tools')).serveTools(io, inputs)
      end(0)
    })
}
