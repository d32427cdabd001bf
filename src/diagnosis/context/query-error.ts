/** The error that a query throws when it cannot answer the request. */
import { errorMessageOf, Failure, type FailureCode } from '#base/failure'

/** The CLI maps `code` to an exit status. A verdict, including unknown, is returned and never thrown. */
export class QueryError extends Failure {
  override readonly name = 'QueryError'
}

export function badRequest(message: string): QueryError {
  return new QueryError('usage.bad-argument', message)
}

/** An error whose message names flags. `withoutFlags` states the same for a reader in the browser, who has buttons. */
export class FlagError extends QueryError {
  readonly withoutFlags: string

  constructor(message: string, withoutFlags: string, code: FailureCode = 'usage.bad-argument') {
    super(code, message)
    this.withoutFlags = withoutFlags
  }
}

/** `flag` includes its value. The browser omits it, because the page names the refused decision itself. */
export function refuseFlag(flag: string, problem: string, advice?: Advice): FlagError {
  if (advice === undefined) return new FlagError(`${flag}: ${problem}`, problem)
  return new FlagError(`${flag}: ${problem}; ${advice.withFlags}`, `${problem}; ${advice.withoutFlags}`)
}

export function refuseWithAdvice(problem: string, { withFlags, withoutFlags }: Advice): FlagError {
  return new FlagError(`${problem}; ${withFlags}`, `${problem}; ${withoutFlags}`)
}

/** The argument that has one end of a connection. The browser has the fields Source and Target in its place. */
export type EndArgument = { readonly flag: string; readonly isTarget: boolean }

/** `rest` follows the name of the argument or the field, so it starts with a space or a colon. */
export function refuseEnd({ flag, isTarget }: EndArgument, rest: string, code?: FailureCode): FlagError {
  return new FlagError(`${flag}${rest}`, `${isTarget ? 'Target' : 'Source'}${rest}`, code)
}

export function messageWithoutFlags(error: unknown): string {
  return error instanceof FlagError ? error.withoutFlags : errorMessageOf(error)
}

/** The next step, for the command line and for the browser. */
type Advice = { readonly withFlags: string; readonly withoutFlags: string }
