/** Text for traffic figures, shared by the command line and the web UI. */
import type { FailureCause } from './network-map'

export { printBytes } from '#base/text'

export function printRate(perHour: number | null): string {
  if (perHour === null) return '-'
  return perHour >= 600 ? `${Math.round(perHour / 60)}/min` : `${Number(perHour.toPrecision(2))}/h`
}

export const printMapNode = ({
  namespace,
  name,
}: {
  readonly namespace: string | null
  readonly name: string
}): string => (namespace === null ? name : `${namespace}/${name}`)

const causeTexts = {
  denied: 'Denied by policy',
  refused: 'Refused',
  unanswered: 'No reply',
  dropped: 'Dropped',
  closed: 'Closed without a response',
  timeout: 'No response',
  reset: 'Reset after a pause',
  stalled: 'Stalled',
  unresolved: 'Name does not resolve',
  slow: 'Slow backend',
  lossy: 'Packet loss',
}

export const printCause = (cause: FailureCause, policies: readonly string[] = []): string =>
  policies.length > 0 ? `Denied by ${policies.join(', ')}` : causeTexts[cause]

/** Returns the state of failed traffic as one word. The review calls traffic that a policy has denied blocked. */
export const wordOfFailure = (cause: string): string => (cause === 'denied' ? 'blocked' : cause)

/** Such connections work, so none of them counts as failed. */
export const isDegradation = (cause: string | undefined): boolean => cause === 'slow' || cause === 'lossy'

/** Slowness and loss are measured over the last seconds, so their first record is not their start. */
export const hasKnownStart = ({ failure }: { readonly failure?: string }): boolean => !isDegradation(failure)
