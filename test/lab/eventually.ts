/** Polls an asynchronous check. */
import { setTimeout as sleep } from 'node:timers/promises'

/** Retries while `check` throws or returns false, and returns its result. */
export async function eventually<T>(what: string, check: () => T | Promise<T>, timeoutMs = 60_000): Promise<T> {
  const deadline = performance.now() + timeoutMs
  for (;;) {
    let cause: unknown
    try {
      const result = await check()
      if (result !== false) return result
    } catch (error) {
      cause = error
    }
    if (performance.now() > deadline) throw new Error(`timed out after ${timeoutMs} ms waiting for ${what}`, { cause })
    await sleep(100)
  }
}
