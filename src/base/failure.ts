/** An I/O or usage error with a code. Only I/O modules throw it, and `cli/main.ts` catches it. */

/** The exit status for each failure code. */
export const failureCodes = {
  'usage.bad-argument': 2,
  'usage.not-found': 2,
  'input.unreadable': 2,
  'input.not-objects': 2,
  'input.not-a-ruleset': 2,
  'input.too-large': 2,
  'system.command-failed': 2,
  'kernel.unsupported': 2,
  'kernel.not-permitted': 2,
  'kernel.refused': 2,
  'kernel.exhausted': 2,
  'kernel.in-use': 2,
  'database-unavailable': 2,
  'database-refused': 2,
  'data-directory-locked': 2,
  'analysis-stopped': 2,
  'broker.unreachable': 2,
  'broker.refused': 2,
  'cluster.bad-config': 2,
  'cluster.unreachable': 2,
  'cluster.refused': 2,
  'cluster.unread': 3,
} as const

export type FailureCode = keyof typeof failureCodes

export class Failure extends Error {
  readonly code: FailureCode

  /** `message` names the input, the problem and the next step. */
  constructor(code: FailureCode, message: string, cause?: unknown) {
    super(message, cause === undefined ? undefined : { cause })
    this.name = 'Failure'
    this.code = code
  }
}

export function badArgument(message: string): Failure {
  return new Failure('usage.bad-argument', message)
}

/** Works without `instanceof Error`, which fails across JavaScript realms. */
export function errorMessageOf(error: unknown): string {
  return typeof error === 'object' && error !== null && 'message' in error ? String(error.message) : String(error)
}

/** Returns the code of a system or database error, such as `ENOENT`, or an empty string. */
export function errorCodeOf(error: unknown): string {
  return typeof error === 'object' && error !== null && 'code' in error ? String(error.code ?? '') : ''
}

/** Returns undefined if `run` throws a `Failure`, or the given subclass. Other errors propagate. */
export function undefinedOnFailure<T>(run: () => T, expected: typeof Failure = Failure): T | undefined {
  try {
    return run()
  } catch (error) {
    if (error instanceof expected) return undefined
    throw error
  }
}

/** For a call into the system or a parser, when the cause of its error makes no difference. */
export function undefinedOnError<T>(run: () => T): T | undefined {
  try {
    return run()
  } catch {
    return undefined
  }
}

/** Returns the message of a Failure. Other errors are bugs and are rethrown. */
export function failureMessageOf(work: () => unknown): string | undefined {
  try {
    work()
    return undefined
  } catch (error) {
    if (error instanceof Failure) return error.message
    throw error
  }
}
