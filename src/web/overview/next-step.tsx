/** The one thing to do next: a question, the files, their rollout, or the owners' answers. */
import { ArrowRight } from 'lucide-react'
import type { ReactNode } from 'react'
import { Link } from 'wouter'
import { pluralize } from '#base/text'
import type { InboxCard } from '#query/inbox/list-cards'
import { statusTones } from '../review/section-tone'
import { useSession } from '../review/session-store'
import type { Screen } from '../review/use-review'
import { newTrafficIn } from './new-traffic'

/** `open` has the questions that need an answer. `unanswered` has the optional ones too. */
type Props = { readonly screen: Screen; readonly open: readonly InboxCard[]; readonly unanswered: readonly InboxCard[] }

type Step = { readonly title: string; readonly detail: string; readonly action: string; readonly href: string }

export function NextStep(props: Props): ReactNode {
  const { screen } = props
  const [{ decisions }] = useSession()
  const { title, detail, action, href } = stepOf(props, decisions.length > 0)
  return (
    <section className="box next-step row wrap" aria-label="Next step">
      <div className="spacer" role="status">
        <span className={`badge ${statusTones[screen.status]}`}>{screen.verdict}</span>
        <h2>{title}</h2>
        <p className="muted">{detail}</p>
      </div>
      <Link className="button primary" href={href}>
        {action} <ArrowRight />
      </Link>
    </section>
  )
}

function stepOf({ screen, open, unanswered }: Props, hasDecisions: boolean): Step {
  const { status, headline, waitingCount, apply } = screen
  const [first] = open
  if (first !== undefined)
    return {
      title: `${first.heading}: ${first.title}`,
      detail:
        open.length === 1 ? 'This is the only open question.' : `This is the first of ${open.length} open questions.`,
      action: hasDecisions ? 'Continue the review' : 'Start the review',
      href: `/review?item=${first.id}`,
    }
  const [largest] = newTrafficIn(unanswered)
  if (largest !== undefined)
    return {
      title: `New traffic: ${largest.title}`,
      detail: headline,
      action: 'Allow or block it',
      href: `/review?item=${largest.id}`,
    }
  const summary = { detail: headline, action: 'Open the summary', href: '/review?item=summary' }
  if (hasDecisions) return { ...summary, title: 'Put your answers into the policy files' }
  if (status === 'not-started') return { ...summary, title: 'Choose the namespaces to close' }
  if (status !== 'ready') return { ...summary, title: 'See why the review is not ready' }
  if (apply.some(({ kind }) => kind === 'commands')) return { ...summary, title: 'Apply the policies' }
  if (waitingCount === 0) return { ...summary, title: 'Nothing needs you' }
  const title = `${pluralize(waitingCount, 'connection waits', 'connections wait')} for a team`
  return { title, detail: headline, action: 'See who must answer', href: '/waiting' }
}
