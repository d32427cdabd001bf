/** What capture lost and what is wrong with it now, for the log, the metrics and `portolan status`. */
import type { Logger } from 'pino'
import { escapeControlCharacters } from '#base/text'

/** docs/operate.md describes each reason. */
export const lossReasons = [
  'map_full',
  'ring_full',
  'table_full',
  'conntrack_failed',
  'unknown_direction',
  'unknown_pod',
  'denials_dropped',
  'spool_full',
  'spool_corrupt',
  'rejected',
  'unverified_pod',
  'hubble_lost',
  'hubble_gap',
  'hubble_unreadable',
] as const
export type LossReason = (typeof lossReasons)[number]

type Component = 'source' | 'attach' | 'conntrack' | 'message' | 'uncaptured' | 'spool' | 'broker' | 'api' | 'node'

export type CaptureHealth = {
  readonly lost: Record<LossReason, number>
  /** Sets or clears a component's problem. Only changes are logged. */
  readonly setProblem: (component: Component, message: string | undefined) => void
  readonly problemOf: (component: Component) => string | undefined
  readonly problems: () => string[]
  readonly log: Pick<Logger, 'info' | 'warn'>
}

export function createCaptureHealth(log: CaptureHealth['log']): CaptureHealth {
  const problems = new Map<Component, string>()
  return {
    log,
    lost: Object.fromEntries(lossReasons.map((reason) => [reason, 0])) as Record<LossReason, number>,
    setProblem(component, message) {
      if (problems.get(component) === message) return
      if (message === undefined) {
        problems.delete(component)
        log.info({ component }, 'flow capture recovered')
      } else {
        problems.set(component, message)
        log.warn({ component }, message)
      }
    },
    problemOf: (component) => problems.get(component),
    problems: () => [...problems.values()].map((message) => escapeControlCharacters(message).slice(0, 1000)),
  }
}
