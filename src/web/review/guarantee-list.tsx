/** The guarantees, with the words of the terminal for their states. */
import type { ReactNode } from 'react'
import type { Screen } from './use-review'
import { ViolationButtons } from './violation-buttons'

const states = {
  written: { word: 'Written', tone: 'info' },
  applied: { word: 'Applied', tone: 'warn' },
  enforced: { word: 'Enforced', tone: 'good' },
  refuted: { word: 'Refuted', tone: 'bad' },
  violated: { word: 'Violated', tone: 'bad' },
  unknown: { word: 'Unknown', tone: 'warn' },
} as const

export function GuaranteeList({ screen }: { readonly screen: Screen }): ReactNode {
  const violations = screen.hasFiles ? screen.cards.flatMap(({ violation }) => violation ?? []) : []
  return (
    <ul className="stack tight">
      {screen.guarantees.map(({ pattern, status, state, text, reason }) => {
        const violation = violations.find(({ guarantee }) => guarantee === pattern)
        return (
          <li key={pattern} className="stack tight">
            <div className="row guarantee">
              <span className="spacer">
                <b>Never {pattern}</b>
                <small>
                  {text} {reason !== null && `Reason: ${reason}`}
                </small>
              </span>
              <Badge state={state !== 'refuted' && (status === 'violated' || status === 'unknown') ? status : state} />
            </div>
            {violation && <ViolationButtons screen={screen} violation={violation} />}
          </li>
        )
      })}
    </ul>
  )
}

function Badge({ state }: { readonly state: keyof typeof states }): ReactNode {
  return <span className={`badge ${states[state].tone}`}>{states[state].word}</span>
}
