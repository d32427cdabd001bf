/** A verdict as an icon and a word, so that it never depends on color alone. */
import { Check, CircleHelp, TriangleAlert, X } from 'lucide-react'
import type { ReactNode } from 'react'

export type Tone = 'good' | 'bad' | 'warn' | 'plain'

const icons = { good: Check, bad: X, warn: TriangleAlert, plain: CircleHelp }
const tones = new Map<string, Tone>([
  ['allowed', 'good'],
  ['dropped', 'bad'],
  ['denied', 'bad'],
  ['rejected', 'bad'],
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
