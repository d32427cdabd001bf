/** A verdict as an icon and a word, so that it never depends on color alone. */
import { Check, CircleHelp, TriangleAlert, X } from 'lucide-react'
import type { ReactNode } from 'react'
import { isHandshakeFailure } from '#flows/assess-health'
import type { MapEdge } from '#query/map/network-map'
import { isDegradation, printCause } from '#query/map/traffic-text'

export type Tone = 'good' | 'bad' | 'warn' | 'plain'

const icons = { good: Check, bad: X, warn: TriangleAlert, plain: CircleHelp }
const tones = new Map<string, Tone>([
  ['allowed', 'good'],
  ['dropped', 'bad'],
  ['denied', 'bad'],
  ['blocked', 'bad'],
  ['rejected', 'bad'],
  ['refused', 'bad'],
  ['unanswered', 'bad'],
  ['mixed', 'warn'],
  ['unused', 'warn'],
])

export const toneOf = (verdict: string): Tone => tones.get(verdict) ?? 'plain'

export function Badge({ tone, children }: { readonly tone: Tone; readonly children: ReactNode }): ReactNode {
  const Icon = icons[tone]
  return (
    <span className={`badge ${tone}`}>
      <Icon />
      {children}
    </span>
  )
}

export function Verdict({ value }: { readonly value: string }): ReactNode {
  return (
    <Badge tone={toneOf(value)}>
      {value === 'mixed' ? 'Partly dropped' : value.charAt(0).toUpperCase() + value.slice(1)}
    </Badge>
  )
}

type EdgeProps = { readonly edge: Pick<MapEdge, 'verdict' | 'cause' | 'isFailing'>; readonly isIntermittent?: boolean }

/** A failure shows its cause, and is gray if it has ended. */
export function EdgeVerdict({ edge, isIntermittent }: EdgeProps): ReactNode {
  const { verdict, cause, isFailing } = edge
  if (cause === undefined) return <Verdict value={verdict} />
  if (isDegradation(cause))
    return isFailing ? (
      <Badge tone="warn">{printCause(cause)}</Badge>
    ) : (
      <span className="badge plain">Slow earlier</span>
    )
  if (isIntermittent && cause !== 'denied')
    return (
      <>
        <Badge tone="bad">Intermittent</Badge>
        <small>{isHandshakeFailure(cause) ? `Partly ${cause}` : printCause(cause)}</small>
      </>
    )
  if (!isHandshakeFailure(cause))
    return isFailing ? (
      <Badge tone="bad">{printCause(cause)}</Badge>
    ) : (
      <span className="badge plain">Failed earlier</span>
    )
  if (cause === 'denied' && !isFailing) return <span className="badge plain">Blocked earlier</span>
  if (cause === 'denied') return <Badge tone="bad">{verdict === 'mixed' ? 'Partly blocked' : 'Blocked now'}</Badge>
  if (!isFailing)
    return <span className="badge plain">{`${cause.charAt(0).toUpperCase()}${cause.slice(1)} earlier`}</span>
  return verdict === 'mixed' ? <Badge tone="bad">Partly {cause}</Badge> : <Verdict value={cause} />
}
