/** Opens and closes the listening socket of a server. */

import type { AddressInfo } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { Failure } from '#base/failure'
import { printEndpoint } from '#base/ip'
import { listenFailure } from '#sources/listen-failure'
import type { App } from '../app'

export type ListenAddress = { readonly address: string; readonly port: number }

/** How long running requests may take during shutdown. */
const shutdownGraceMs = 10_000

export async function openPort(app: App, { address, port }: ListenAddress): Promise<number> {
  try {
    await app.listen({ host: address, port })
  } catch (error) {
    throw listenFailure(`cannot listen on ${printEndpoint(address, port)}`, '--listen', error)
  }
  return (app.server.address() as AddressInfo).port
}

export async function closeServer(app: App): Promise<void> {
  const timeouts = new AbortController()
  const force = sleep(shutdownGraceMs, undefined, { signal: timeouts.signal, ref: false }).then(
    () => app.server.closeAllConnections(),
    () => {},
  )
  await app.close()
  timeouts.abort()
  await force
}

/** Starts on any free port if the preferred one is in use. */
export async function listenWithFallbackPort<Server>(
  port: number,
  start: (port: number) => Promise<Server>,
): Promise<Server> {
  try {
    return await start(port)
  } catch (error) {
    if (error instanceof Failure && (error.cause as NodeJS.ErrnoException | undefined)?.code === 'EADDRINUSE')
      return start(0)
    throw error
  }
}
