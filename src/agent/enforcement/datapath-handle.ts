/** Holds the agent's datapath, and retries opening it with backoff. */
import { Failure, undefinedOnFailure } from '#base/failure'
import type { NodeMode } from '#enforce/plans/node-view'
import type { AgentDatapath } from './agent-datapath'
import type { AgentOptions } from './agent-options'
import { describeSystemError } from './system-error'

export type DatapathHandle = {
  readonly datapath: () => AgentDatapath | undefined
  /** Why the datapath is not open. */
  readonly why: () => string
  readonly mode: () => NodeMode
  readonly retry: (now: number) => void
  /** The time of the next attempt. Undefined while the datapath is open. */
  readonly nextTry: () => number | undefined
  readonly close: () => void
}

const firstPauseMs = 5000
const longestPauseMs = 5 * 60_000

type Options = Pick<AgentOptions, 'open' | 'mode' | 'pathMark' | 'modeWithout' | 'clock' | 'log'>

/** Throws if another agent holds the datapath. After any other failure, the rest of the agent keeps running. */
export function openDatapathHandle({ open, mode, pathMark, modeWithout, clock, log }: Options): DatapathHandle {
  let datapath: AgentDatapath | undefined
  let why = ''
  let pause = firstPauseMs
  let nextAt = 0
  let without: NodeMode = 'unknown'

  function attempt(now: number): void {
    try {
      const opened = open()
      try {
        if (pathMark !== undefined) opened.setPathMark(pathMark)
        if (mode !== undefined) opened.setMode(mode)
      } catch (error) {
        opened.close()
        throw error
      }
      datapath = opened
      log.info({ mode: opened.mode(), interfaces: opened.interfaces().length }, 'the datapath is open')
    } catch (error) {
      const known = describeSystemError(error)
      if (known === undefined || (error instanceof Failure && error.code === 'kernel.in-use')) throw error
      const message = `the datapath cannot be opened: ${known}`
      if (message !== why) log.error(message)
      why = message
      without = mode === 'audit' || mode === 'enforce' ? 'unsupported' : (mode ?? modeWithout())
      nextAt = now + pause
      pause = Math.min(2 * pause, longestPauseMs)
    }
  }

  attempt(clock.now())
  return {
    datapath: () => datapath,
    why: () => why,
    mode: () => (datapath === undefined ? without : (readMode(datapath) ?? 'unknown')),
    retry(now) {
      if (datapath === undefined && now >= nextAt) attempt(now)
    },
    nextTry: () => (datapath === undefined ? nextAt : undefined),
    close: () => datapath?.close(),
  }
}

function readMode(datapath: AgentDatapath): NodeMode | undefined {
  return undefinedOnFailure(() => datapath.mode())
}
