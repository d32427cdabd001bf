/** The executable's entry point. */
import { handleOutputErrors, processIo } from './io'
import { runPortolan } from './run-portolan'

handleOutputErrors()
// A command that stops without a result must not exit with status 0.
process.once('beforeExit', () => {
  process.exitCode ??= 4
})

/** The build awaits this before it saves the compiled code. */
export const finished: Promise<void> = runPortolan(process.argv.slice(2), processIo()).then((code) => {
  process.exitCode = code
})
