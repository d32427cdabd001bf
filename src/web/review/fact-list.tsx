/** The facts of an item or of an edge, as the server has worded them. */
import { Fragment, type ReactNode } from 'react'
import type { FactLine } from '#policies/words/layout'
import { CommandLine } from '../parts/command-line'

type FactListProps = {
  readonly facts: readonly FactLine[]
  /** Shown with the fact that has the days of traffic. */
  readonly strip?: ReactNode
  readonly editPattern?: ((pattern: string) => void) | undefined
}

export function FactList({ facts, strip, editPattern }: FactListProps): ReactNode {
  const lines = facts.map((fact, position) => ({ ...fact, position }))
  return (
    <dl className="fact-list">
      {lines.map(({ label, text, days, command, code, pattern, position }) => {
        const previous = facts[position - 1]
        return (
          <Fragment key={position}>
            {previous?.label !== label && <dt>{label}</dt>}
            <dd>
              {days !== undefined && strip}
              {/* Several patterns can share one sentence. */}
              {(pattern === undefined || previous?.text !== text) && <div>{text}</div>}
              {pattern !== undefined && editPattern !== undefined ? (
                <button type="button" className="link wraps mono" onClick={() => editPattern(pattern)}>
                  {pattern}
                </button>
              ) : (
                command !== undefined && <CommandLine command={command} />
              )}
              {code !== undefined && <pre className="mono">{code.join('\n')}</pre>}
            </dd>
          </Fragment>
        )
      })}
    </dl>
  )
}
