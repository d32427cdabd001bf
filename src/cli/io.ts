/** The streams and capabilities available to a command. */

import { fitToTerminal, type TerminalStyle } from '#base/terminal'
import type { InputMemory } from '#sources/input-memory'

export type Io = {
  readonly out: (text: string) => void
  readonly err: (text: string) => void
  readonly stdin: AsyncIterable<Uint8Array>
  readonly isTerminal: boolean
  /** Whether a person can type into `stdin`. */
  readonly hasKeyboard?: () => boolean
  readonly isMonochrome?: boolean
  readonly columns?: number | undefined
  /** Whether a command may use this machine's kernel without an explicit flag. */
  readonly mayUseKernel?: boolean
  /** Receives the name of the kubeconfig context before its cluster is read. */
  readonly onContext?: (name: string) => void
  /** Receives the name of each step that can take long, such as `writing the files`. */
  readonly onStep?: (step: string) => void
  /** Set by a server that runs many commands on the same files. */
  readonly memory?: InputMemory
}

export function processIo(): Io {
  return {
    out: (text) => {
      process.stdout.write(text)
    },
    err: (text) => {
      process.stderr.write(text)
    },
    stdin: process.stdin,
    isTerminal: process.stdout.isTTY === true,
    hasKeyboard: () => process.stdin.isTTY === true,
    isMonochrome: Boolean(process.env.NO_COLOR) || process.env.TERM === 'dumb',
    columns: Number(process.env.COLUMNS) || process.stdout.columns || undefined,
    mayUseKernel: true,
  }
}

export function terminalStyle({ isTerminal, isMonochrome, columns }: Io): TerminalStyle {
  return { hasColor: isTerminal && isMonochrome !== true, width: columns, isTerminal }
}

/** Wraps prose to the terminal's width. Piped output is not changed. */
export function wrapProse(io: Io, text: string): string {
  return fitToTerminal(terminalStyle(io), text)
}

/** Exits when an output stream fails, and reports the failure on the other stream if possible. */
export function handleOutputErrors(): void {
  process.stdout.on('error', (error: NodeJS.ErrnoException) => {
    // A reader such as `head` closed the pipe, which is not an error.
    if (error.code === 'EPIPE') process.exit(0)
    process.stderr.write(`portolan: standard output cannot be written: ${reasonOf(error)}\n`, () => process.exit(2))
  })
  process.stderr.on('error', (error: NodeJS.ErrnoException) => {
    // Continue if only standard error was closed, because the result is still wanted. After a hangup, a terminal gives EIO.
    if (error.code !== 'EPIPE' && error.code !== 'EIO') process.exit(2)
  })
}

function reasonOf({ code, message }: NodeJS.ErrnoException): string {
  if (code === 'ENOSPC') return 'the device is full (ENOSPC); free some space, or write elsewhere'
  if (code === 'EIO') return 'the device reports an error (EIO); write elsewhere'
  return message
}

/** Prints the progress and the warnings of a reader on standard error. */
export function sayTo(io: Io): (text: string) => void {
  return (text) => io.err(`${text}\n`)
}
