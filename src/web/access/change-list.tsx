/** The user's changes and answers that are not in the files yet, each with its undo, and the way to the files. */
import { LoaderCircle, Undo2 } from 'lucide-react'
import { type ReactNode, useEffect, useRef } from 'react'
import { Link } from 'wouter'
import { pluralize } from '#base/text'
import type { UndoStep } from '#query/inbox/review-session'
import { useServer } from '../api/use-server'
import { IconButton } from '../parts/controls'
import { Folded } from '../parts/folded'
import { statusTones } from '../review/section-tone'
import type { Screen } from '../review/use-review'

type ChangeListProps = {
  readonly screen: Screen
  /** Unset while the server checks the latest change. */
  readonly isCurrent: boolean
  readonly steps: readonly UndoStep[]
  readonly undo: (step: UndoStep) => void
}

const maxSteps = 10

export function ChangeList({ screen, isCurrent, steps, undo }: ChangeListProps): ReactNode {
  const canWrite = useServer().data?.writesTo !== undefined
  const heading = useRef<HTMLHeadingElement>(null)
  const count = useRef(steps.length)
  useEffect(() => {
    // A change removes the button that has made it, and the keyboard needs a place to go on from.
    if (count.current !== steps.length && document.activeElement === document.body) heading.current?.focus()
    count.current = steps.length
  }, [steps.length])
  const questions = screen.cards.filter(({ isOptional }) => !isOptional).length
  return (
    <aside className="panel stack change-list" aria-label="Changes">
      <h2 ref={heading} tabIndex={-1}>
        Changes
      </h2>
      {steps.length === 0 ? (
        <p className="muted">Your changes collect here. No file changes until you have read their summary.</p>
      ) : (
        <>
          <Link className="button primary" href="/review?item=summary">
            {canWrite ? 'Review and write files' : 'Review the changes'}
          </Link>
          <p className="row wrap muted" role="status">
            {isCurrent ? (
              <>
                <span className={`badge ${statusTones[screen.status]}`}>{screen.verdict}</span>
                {questions > 0 ? (
                  <Link className="link" href="/review">
                    {pluralize(questions, 'open question')}
                  </Link>
                ) : (
                  `${pluralize(screen.changedFiles, 'file changes', 'files change')}`
                )}
              </>
            ) : (
              <>
                <LoaderCircle className="spin" /> Checking all changes…
              </>
            )}
          </p>
          <Folded items={steps.toReversed()} limit={maxSteps}>
            {(shown, more) => (
              <ul>
                {shown.map((step) => {
                  const [{ round, id, title, text, reason }] = step
                  return (
                    <li key={`${round} ${id}`} className="item">
                      <span className="spacer">
                        <span className="two-lines" title={title}>
                          {title}
                        </span>
                        <small>{reason === undefined ? text : `${text}: ${reason}`}</small>
                      </span>
                      <IconButton label={`Undo ${title}`} icon={Undo2} onClick={() => undo(step)} />
                    </li>
                  )
                })}
                {more && <li>{more}</li>}
              </ul>
            )}
          </Folded>
        </>
      )}
    </aside>
  )
}
