/** How much can connect now, and with the policy files. */
import { ArrowRight, LoaderCircle } from 'lucide-react'
import type { ReactNode } from 'react'
import type { Exposure } from '#policies/review/exposure'

type ExposureFiguresProps = {
  readonly now: Exposure
  /** Undefined while it is computed, or without files. */
  readonly after: Exposure | undefined
  /** Completes "now, and …". */
  readonly afterLabel: string
  readonly isPending?: boolean
}

const figures = [
  ['pairs', 'Workload pairs that can connect'],
  ['internetClients', 'Workloads with unrestricted egress'],
] as const

export function ExposureFigures({ now, after, afterLabel, isPending }: ExposureFiguresProps): ReactNode {
  return figures.map(([name, title]) => (
    <section key={name} className="box figure" aria-label={title}>
      <h3>{title}</h3>
      <p className="row">
        <Amount count={now[name]} label="now" />
        {isPending && <LoaderCircle className="spin" role="img" aria-label="Computing the gain" />}
        {after !== undefined && (
          <>
            <ArrowRight />
            <Amount count={after[name]} label={afterLabel} tone={after[name] < now[name] ? 'good-text' : ''} />
          </>
        )}
      </p>
      {after !== undefined && (
        <progress
          className="remaining"
          aria-label={`Share that remains ${afterLabel}`}
          value={after[name]}
          max={Math.max(1, now[name])}
        />
      )}
    </section>
  ))
}

type AmountProps = { readonly count: number; readonly label: string; readonly tone?: string }

export function Amount({ count, label, tone = '' }: AmountProps): ReactNode {
  return (
    <span className="amount">
      <b className={tone}>{count.toLocaleString('en-US')}</b> <small>{label}</small>
    </span>
  )
}
