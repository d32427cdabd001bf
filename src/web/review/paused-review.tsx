/** Stands in for the review while its server cannot give one. It keeps every answer. */
import { CirclePause } from 'lucide-react'
import type { ReactNode } from 'react'
import { shellCommand } from '#base/shell-command'
import { pluralize } from '#base/text'
import { checkedOf, stepsOf, withoutDecisions, withRefusal } from '#query/inbox/review-session'
import { useServer } from '../api/use-server'
import { CommandLine } from '../parts/command-line'
import { ConfirmButton } from '../parts/confirm-button'
import { useSession } from './session-store'
import { UncompiledFiles } from './use-review'

export function PausedReview({ error, retry }: { readonly error: Error; readonly retry: () => unknown }): ReactNode {
  const [session, store] = useSession()
  const directory = useServer().data?.writesTo
  const refusal = error instanceof UncompiledFiles ? error.refusal : undefined
  const waiting = refusal && checkedOf(session)[refusal.round]?.[refusal.index]
  const { length } = stepsOf(session)
  const hasState = length > 0 || session.start !== undefined || session.direction !== undefined
  const startOver = (): void =>
    store.update((current) => ({
      ...withoutDecisions(current, session.decisions),
      start: undefined,
      direction: undefined,
    }))
  return (
    <div className="page">
      <section className="box padded stack" role="alert">
        <h2 className="row">
          <CirclePause /> The review is paused
        </h2>
        <p className="fix">{error.message}</p>
        {refusal && (
          <div>
            Once the lines are right, compile them:
            <CommandLine command={shellCommand`portolan policy compile ${directory ?? 'DIR'}`} />
          </div>
        )}
        <p>
          {length > 0 && <b>Your {pluralize(length, 'answer is', 'answers are')} kept. </b>}
          {directory !== undefined && 'This page follows the files, and continues once they are repaired.'}
        </p>
        <div className="row wrap">
          <button type="button" className="button primary" onClick={() => store.sync().then(retry)}>
            Try again
          </button>
          {refusal && waiting && (
            <ConfirmButton
              label={`Take back the answer about ${waiting.title}`}
              question="Continue without it?"
              onConfirm={() => store.update((current) => withRefusal(current, refusal))}
            />
          )}
          {hasState && (
            <ConfirmButton
              label="Discard the scope and all decisions"
              question={`Discard the scope and ${pluralize(session.decisions.length, 'decision')}?`}
              onConfirm={startOver}
            />
          )}
        </div>
      </section>
    </div>
  )
}
