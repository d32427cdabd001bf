/** Why a declared connection does not work, with the fix that `check` prints. */
import type { ReactNode } from 'react'
import type { EdgeProblem } from '#query/map/network-map'
import { Badge } from '../parts/verdict'

const tones = { error: 'bad', warning: 'bad', info: 'plain' } as const
const capitalized = (text: string): string => text.charAt(0).toUpperCase() + text.slice(1)

export function ProblemBadge({ problem }: { readonly problem: EdgeProblem }): ReactNode {
  return <Badge tone={tones[problem.severity]}>{capitalized(problem.label)}</Badge>
}

/** With `hasRule`, the rule that allows the connection follows and replaces the fix. */
export function ProblemSection({
  problem,
  hasRule,
}: {
  readonly problem: EdgeProblem
  readonly hasRule: boolean
}): ReactNode {
  const { severity, object, message, hint } = problem
  return (
    <section className="stack tight" aria-label="Problem">
      <span>
        <ProblemBadge problem={problem} />
      </span>
      <p className="wraps">
        {object === undefined ? capitalized(message) : `${object}: ${message}`}.
        {severity === 'info' && ' The input does not prove that this is a fault.'}
      </p>
      {hint && !hasRule && (
        <p className="fix wraps">
          <b>Fix:</b> {hint}
        </p>
      )}
    </section>
  )
}
