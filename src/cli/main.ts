/** The executable's entry point. */

import { handleOutputErrors, processIo } from './io'
import { reportingLongWork } from './report-long-work'
import { runPortolan } from './run-portolan'

handleOutputErrors()
// A command that stops without a result must not exit with status 0.
process.once('beforeExit', () => {
  process.exitCode ??= 4
})

const showsProgress = process.stderr.isTTY && process.env.PORTOLAN_PROGRESS !== '0'
const io = showsProgress ? reportingLongWork(processIo()) : processIo()

/** The build awaits this before it saves the compiled code. */
export const finished: Promise<void> = runPortolan(process.argv.slice(2), io).then((code) => {
  process.exitCode = code
})
