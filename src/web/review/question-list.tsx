/** The open questions by topic or by owner, and the answers so far, each with its undo. */
import { Check, SkipForward, Undo2 } from 'lucide-react'
import type { ReactNode } from 'react'
import { groupBy } from '#base/group-by'
import type { InboxCard } from '#query/inbox/list-cards'
import { type ReviewSession, stepsOf, type UndoStep } from '#query/inbox/review-session'
import { Checkbox, IconButton } from '../parts/controls'
import { type CardListOptions, teamOf } from './place-in-review'

type QuestionListProps = {
  /** Those without an answer. */
  readonly cards: readonly InboxCard[]
  readonly current: InboxCard | undefined
  readonly session: ReviewSession
  readonly listing: CardListOptions
  readonly onListing: (listing: CardListOptions) => void
  readonly show: (id: string) => void
  readonly undo: (step: UndoStep) => void
}

function follow(element: HTMLElement | null): void {
  element?.scrollIntoView({ block: 'nearest' })
}

export function QuestionList({
  cards,
  current,
  session,
  listing,
  onListing,
  show,
  undo,
}: QuestionListProps): ReactNode {
  const steps = stepsOf(session)
  const headingOf = (card: InboxCard): string =>
    (listing.isByOwner ? teamOf(card) : card.heading) + (card.isOptional ? ' (optional)' : '')
  return (
    <nav className="inbox-list" aria-label="Questions">
      <div className="stack tight">
        <input
          type="search"
          aria-label="Search the questions"
          placeholder="Search the questions"
          value={listing.search}
          onChange={(event) => onListing({ ...listing, search: event.target.value })}
        />
        <Checkbox
          label="Group by team"
          isOn={listing.isByOwner}
          onChange={(isByOwner) => onListing({ ...listing, isByOwner })}
        />
      </div>
      {[...groupBy(cards, headingOf)].map(([heading, own]) => (
        <Group key={heading} heading={heading}>
          {own.map(({ id, title }) => (
            <li key={id} ref={id === current?.id ? follow : undefined}>
              <button
                type="button"
                className="item"
                aria-current={id === current?.id}
                title={title}
                onClick={() => show(id)}
              >
                <span className="two-lines spacer">{title}</span>
                {session.skipped.includes(id) && <SkipForward aria-label="Skipped" role="img" />}
              </button>
            </li>
          ))}
        </Group>
      ))}
      {steps.length > 0 && (
        <Group heading="Answered">
          {steps.toReversed().map((step) => {
            const [{ round, id, title, text }] = step
            return (
              <li key={`${round} ${id}`} className="item decided">
                <Check />
                <span className="spacer">
                  <span className="clip" title={title}>
                    {title}
                  </span>
                  <small className="clip">{text}</small>
                </span>
                <IconButton label={`Undo ${title}`} icon={Undo2} onClick={() => undo(step)} />
              </li>
            )
          })}
        </Group>
      )}
    </nav>
  )
}

function Group({
  heading,
  children,
}: {
  readonly heading: string
  readonly children: readonly ReactNode[]
}): ReactNode {
  return (
    <section aria-label={heading}>
      <h2 className="row">
        <span className="spacer">{heading}</span> {children.length}
      </h2>
      <ul>{children}</ul>
    </section>
  )
}
