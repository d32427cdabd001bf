/** `portolan ui`: serves the web UI on loopback for files or a cluster, with no database. */

import { type Command, Option } from 'commander'
import { badArgument } from '#base/failure'
import { isLoopbackAddress } from '#broker/auth/access'
import { listenWithFallbackPort } from '#broker/http/open-port'
import { openLog } from '#broker/log'
import { startUi } from '#broker/ui/start-ui'
import { addLogs } from '#sources/add-logs'
import { parseListenAddress, waitForInterrupt } from '../broker/serving'
import type { CommandContext } from '../command'
import { noLogsOption } from '../input/evidence-options'
import { sayTo } from '../io'
import { addObjectOptions, addRepositoryOptions } from '../options'
import { version } from '../version'
import { type FeedFlags, openFeed } from './open-feed'

type UiFlags = FeedFlags & { readonly listen?: string; readonly broker?: string }

const defaultListen = '127.0.0.1:8091'

export function addUi(program: Command, { io, end }: CommandContext): void {
  addRepositoryOptions(
    addObjectOptions(program.command('ui').description('Serve the web UI for manifests or a cluster')),
  )
    .argument('[path...]', 'A repository, a directory or files; the same as --from')
    .option('--listen <ip:port>', `Loopback address to listen on (default: ${defaultListen}, or a free port)`)
    .addOption(
      new Option('--broker <url>', "Open this broker's pages instead; without a URL, those of the cluster's").conflicts(
        [...['from', 'listen', 'charts', 'download', 'values']],
      ),
    )
    .addOption(noLogsOption())
    .action(async (paths: readonly string[], given: UiFlags) => {
      if (given.broker !== undefined) {
        if (paths.length > 0) throw badArgument('--broker cannot be combined with a path; remove one of them')
        await (await import('./open-broker-pages')).openBrokerPages(io, given.broker)
        return end(0)
      }
      const flags = paths.length === 0 ? given : { ...given, from: [...(given.from ?? []), ...paths] }
      const { address, port } = parseListenAddress(flags.listen ?? defaultListen)
      if (!isLoopbackAddress(address)) {
        throw badArgument(
          `--listen ${flags.listen}: portolan ui has no TLS, so it listens only on loopback; use 127.0.0.1:${port}, or run portolan broker with tokens`,
        )
      }
      const objects = await openFeed(io, flags)
      try {
        const start = (chosen: number): ReturnType<typeof startUi> =>
          startUi({
            listen: { address, port: chosen },
            objects,
            version,
            log: openLog(io.err, 'error'),
            addLogs: flags.logs
              ? (context, scope) =>
                  addLogs(sayTo(io), { live: objects.live, savedLogs: objects.read().savedLogs }, context, scope)
              : undefined,
          })
        const server = await (flags.listen === undefined ? listenWithFallbackPort(port, start) : start(port))
        const interrupted = waitForInterrupt()
        io.out(`Portolan UI for ${objects.name}: ${server.url}\nPress Ctrl-C to stop.\n`)
        await interrupted
        await server.stop()
      } finally {
        objects.close()
      }
      end(0)
    })
}
