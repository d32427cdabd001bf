/** Turns the signals that end a process into two stages, so that a command can first finish its work and always clean up. */

export type Interrupts = {
  /** Aborted by any such signal. */
  readonly first: AbortSignal
  /** Aborted by a second Ctrl-C, and at once by SIGTERM or SIGHUP. Any further signal but SIGHUP ends the process. */
  readonly second: AbortSignal
  readonly close: () => void
}

/** `npx` and `npm run` pass on a Ctrl-C that the terminal has sent to this process too. */
const echoMs = 300
const signals = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const

export function watchInterrupts(): Interrupts {
  const [first, second] = [new AbortController(), new AbortController()]
  let lastAt = Number.NEGATIVE_INFINITY
  const close = (): void => {
    for (const signal of signals) process.off(signal, receive)
  }
  function receive(signal: NodeJS.Signals): void {
    // A closed terminal sends one SIGHUP through the shell, and another through the kernel.
    if (performance.now() - lastAt < echoMs || (signal === 'SIGHUP' && second.signal.aborted)) return
    lastAt = performance.now()
    if (second.signal.aborted) {
      close()
      process.kill(process.pid, 'SIGINT')
    }
    if (first.signal.aborted || signal !== 'SIGINT') second.abort()
    first.abort()
  }
  for (const signal of signals) process.on(signal, receive)
  return { first: first.signal, second: second.signal, close }
}
