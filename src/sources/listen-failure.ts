/** Explains why a server cannot open its port. */
import { errorCodeOf, errorMessageOf, Failure } from '#base/failure'

/** `flag` is the option that chooses the address. */
export function listenFailure(problem: string, flag: string, error: unknown): Failure {
  const advice: Readonly<Record<string, string>> = {
    EADDRINUSE: `the port is in use; stop the other process, or choose another port with ${flag}`,
    EACCES: `ports below 1024 need privileges; choose another with ${flag}`,
    EADDRNOTAVAIL: `this machine does not have the address; choose another with ${flag}`,
  }
  return new Failure('usage.bad-argument', `${problem}: ${advice[errorCodeOf(error)] ?? errorMessageOf(error)}`, error)
}
