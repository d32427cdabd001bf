/**
 * Leads the default URL to the broker of the kubeconfig's cluster. Any user of the machine can listen on the default port,
 * so that listener is used only if there is no cluster or the cluster has no broker, and it never gets a token.
 */

import { connect } from 'node:net'
import { Failure } from '#base/failure'
import { shellCommand } from '#base/shell-command'
import { localBroker } from '#cli/bare-broker'
import type { ChosenCluster, ClusterOptions } from '#sources/cluster/kubeconfig'
import type { ForwardedBroker } from '#sources/pods/forward-broker'
import { type Io, sayTo } from '../io'

type Discovery = { readonly find: () => Promise<ForwardedBroker | undefined>; found?: FoundBroker | undefined }

type FoundBroker = ForwardedBroker & { readonly context: string }

/** A process runs one command line, and the commands that it runs for an assistant use the same broker. */
let current: Discovery | undefined

/**
 * Call this only if the user has named no URL. The search starts with the first request to a broker.
 * Returns a function that closes the forwarded port.
 */
export function allowDiscovery(io: Io, flags: ClusterOptions): () => void {
  const cleanups: (() => void)[] = []
  let search: Promise<FoundBroker | undefined> | undefined
  const discovery: Discovery = {
    async find() {
      search ??= searchCluster(io, flags, cleanups)
      const found = await search.catch((error: unknown) => {
        // A server for an assistant runs for hours, and the next request can succeed.
        search = undefined
        throw error
      })
      discovery.found = found
      return found
    },
  }
  current = discovery
  return () => {
    if (current === discovery) current = undefined
    for (const cleanup of cleanups) cleanup()
  }
}

/** Returns the cluster's broker if it stands in for this URL. */
export async function discoverBroker(url: string): Promise<ForwardedBroker | undefined> {
  return url === localBroker ? current?.find() : undefined
}

/** Whether this URL is only the default, and the user has named no broker. */
export function isUnnamed(url: string): boolean {
  return url === localBroker && current !== undefined
}

/** Names the broker that answers for this URL, once a request has been sent to it. */
export function nameOfBroker(url: string): string {
  const found = url === localBroker ? current?.found : undefined
  return found === undefined ? url : `${found.service} of context ${found.context}`
}

/** The option that gives a later command the same broker. */
export function printBrokerOption(url: string): string {
  return isUnnamed(url) ? '--broker' : shellCommand`--broker ${url}`
}

async function searchCluster(
  io: Io,
  flags: ClusterOptions,
  cleanups: (() => void)[],
): Promise<FoundBroker | undefined> {
  const { chooseCluster } = await import('#sources/cluster/kubeconfig')
  const hasListener = async (): Promise<boolean> => !(await isRefused(new URL(localBroker)))
  let search: { readonly context: string; readonly found: ForwardedBroker | undefined }
  try {
    const chosen = await chooseCluster(flags, process.env)
    if (chosen === undefined) return undefined
    search = { context: chosen.context, found: await forwardBrokerOf(io, chosen, cleanups) }
  } catch (error) {
    if (!(error instanceof Failure)) throw error
    const other = (await hasListener())
      ? `\nTo use the broker on this machine instead, add --broker ${localBroker}`
      : ''
    throw new Failure('broker.unreachable', `cannot find the broker of your cluster: ${error.message}${other}`, error)
  }
  const { context, found } = search
  if (found !== undefined) {
    io.err(`note: using the broker ${found.service} of context ${context}\n`)
    return { ...found, context }
  }
  if (!(await hasListener()))
    throw new Failure(
      'broker.unreachable',
      `no broker answers at ${localBroker}, and context ${context} has none installed; record with portolan record, install the Helm chart, or pass a URL to --broker`,
    )
  io.err(`note: using the broker at ${localBroker}, because context ${context} has none installed\n`)
  return undefined
}

async function forwardBrokerOf(
  io: Io,
  chosen: ChosenCluster,
  cleanups: (() => void)[],
): Promise<ForwardedBroker | undefined> {
  const [{ openClusterSession }, { clientOfSession }, { forwardBroker }] = await Promise.all([
    import('#sources/cluster/login'),
    import('#sources/cluster/client'),
    import('#sources/pods/forward-broker'),
  ])
  const session = openClusterSession(chosen, { environment: process.env, say: sayTo(io), now: Date.now })
  cleanups.push(session.close)
  const found = await forwardBroker(session, clientOfSession(session, chosen.namespace))
  if (found !== undefined) cleanups.unshift(found.close)
  return found
}

function isRefused({ hostname, port }: URL): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect(Number(port), hostname)
    socket.on('error', (error: NodeJS.ErrnoException) => resolve(error.code === 'ECONNREFUSED'))
    socket.on('connect', () => {
      socket.destroy()
      resolve(false)
    })
  })
}
