/** Keeps one stream of Hubble open: reconnects with backoff, and asks for the nodes' status to notice a stream that hangs. */
import { setTimeout as sleep } from 'node:timers/promises'
import { errorMessageOf } from '#base/failure'
import type { Instant } from '#flows/instant'
import {
  connectObserver,
  type FlowRequest,
  type HubbleNodeStatus,
  type HubbleServer,
  type ObserverClient,
} from '#sources/hubble/observer-client'

export type StreamHandler = {
  readonly now: () => Instant
  readonly request: () => FlowRequest
  /** Throwing in this or the next ends the connection, with the error as the reason. */
  readonly message: (bytes: Buffer) => void
  readonly status: (nodes: readonly HubbleNodeStatus[], requestedAt: Instant) => void
  readonly ended: (reason: string) => void
}

export type FollowOptions = { readonly server: HubbleServer; readonly statusIntervalMs?: number | undefined }

const minBackoffMs = 250
/** Hubble's buffer holds about ten seconds of a busy node. */
const maxBackoffMs = 5000

/** Resolves when the signal is aborted. */
export async function followHubble(options: FollowOptions, handler: StreamHandler, signal: AbortSignal): Promise<void> {
  let backoffMs = minBackoffMs
  while (!signal.aborted) {
    const startedAt = performance.now()
    const reason = await readOnce(options, handler, signal).catch(errorMessageOf)
    if (signal.aborted) return
    handler.ended(reason)
    if (performance.now() - startedAt > maxBackoffMs) backoffMs = minBackoffMs
    await sleep(backoffMs * (0.5 + Math.random() / 2), undefined, { signal }).catch(() => undefined)
    backoffMs = Math.min(2 * backoffMs, maxBackoffMs)
  }
}

/** Resolves to the reason why the connection ended. */
async function readOnce(
  { server, statusIntervalMs = 5000 }: FollowOptions,
  handler: StreamHandler,
  stopping: AbortSignal,
): Promise<string> {
  const client = await connectObserver(server)
  const ending = new AbortController()
  const { signal } = ending
  const end = (reason: unknown): void => ending.abort(errorMessageOf(reason))
  const ended = new Promise((resolve) => signal.addEventListener('abort', resolve))
  let messageCount = 0

  function take(bytes: Buffer): void {
    if (signal.aborted) return
    messageCount += 1
    try {
      handler.message(bytes)
    } catch (error) {
      end(error)
    }
  }

  async function poll({ readNodes }: ObserverClient): Promise<void> {
    while (!signal.aborted) {
      const countBefore = messageCount
      const requestedAt = handler.now()
      const nodes = await readNodes().catch((error) => {
        // One node that hangs delays Relay's answer, while the others still deliver.
        if (messageCount === countBefore) throw error
      })
      if (nodes !== undefined && !signal.aborted) handler.status(nodes, requestedAt)
      await sleep(statusIntervalMs, undefined, { signal })
    }
  }

  stopping.addEventListener('abort', end, { signal })
  if (stopping.aborted) end('stopped')
  client.follow(handler.request(), take).then(end, end)
  poll(client).catch(end)
  await ended
  client.close()
  return signal.reason
}
