/** Shows on a terminal that a command is still computing. A computation blocks the event loop, so a thread of its own prints. */

import { Worker } from 'node:worker_threads'
import type { Io } from './io'

const quietMilliseconds = 2000
const pauseMilliseconds = 5000
const pollMilliseconds = 250

/**
 * The thread prints only while the process uses the CPU. The main thread also blocks while a pager does not read.
 * It gets a message whenever the command prints, waits or starts a step.
 */
const watcher = `
const { parentPort } = require('node:worker_threads')
const { writeSync } = require('node:fs')
let [step, busySince, next, usage] = ['working', Date.now(), Date.now() + ${quietMilliseconds}, process.cpuUsage()]
parentPort.on('message', (started) => {
  if (started === undefined) [busySince, next] = [Date.now(), Date.now() + ${quietMilliseconds}]
  else [step, next] = [started, Math.min(next, busySince + ${quietMilliseconds})]
})
setInterval(() => {
  const isComputing = process.cpuUsage(usage).user > ${pollMilliseconds * 20}
  usage = process.cpuUsage()
  if (!isComputing || Date.now() < next) return
  next = Date.now() + ${pauseMilliseconds}
  writeSync(2, step + ' (' + Math.round((Date.now() - busySince) / 1000) + ' s)\\n')
}, ${pollMilliseconds})
`

/** Returns the streams through which the command must print, so that it is silent while other output appears. */
export function reportingLongWork(io: Io): Io {
  // Progress is optional, so a thread that cannot start or print is no failure of the command.
  const worker = new Worker(watcher, { eval: true, execArgv: [] }).on('error', () => undefined)
  worker.unref()
  const postpone = (): void => worker.postMessage(undefined)
  let previous = performance.eventLoopUtilization()
  setInterval(() => {
    if (performance.eventLoopUtilization(previous).utilization < 0.5) postpone()
    previous = performance.eventLoopUtilization()
  }, pollMilliseconds).unref()
  const postponing =
    (print: Io['out']): Io['out'] =>
    (text) => {
      postpone()
      print(text)
    }
  return { ...io, out: postponing(io.out), err: postponing(io.err), onStep: (step) => worker.postMessage(step) }
}
