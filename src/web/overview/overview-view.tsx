/** The home page: the one thing to do next, how much is enforced, and what closing the cluster gains. It prints on one sheet. */
import { Printer } from 'lucide-react'
import type { ReactNode } from 'react'
import { Link } from 'wouter'
import { groupBy } from '#base/group-by'
import { joinWithLimit, pluralize } from '#base/text'
import type { InboxCard } from '#query/inbox/list-cards'
import { chosenOf, isAnswered } from '#query/inbox/review-session'
import { useServer } from '../api/use-server'
import { IconButton } from '../parts/controls'
import { BlockList } from '../review/block-list'
import { Amount, ExposureFigures } from '../review/exposure-figures'
import { GuaranteeList } from '../review/guarantee-list'
import { withUnexplainedFirst } from '../review/place-in-review'
import { PendingNotice, RefreshButton, RefusalNotices, ReviewFrame } from '../review/review-frame'
import { sectionTone } from '../review/section-tone'
import { useSession } from '../review/session-store'
import { type Screen, usePreview } from '../review/use-review'
import { NewTraffic } from './new-traffic'
import { NextStep } from './next-step'
import { StageTable } from './stage-table'

export function OverviewView(): ReactNode {
  return <ReviewFrame>{(screen, isCurrent) => <Overview screen={screen} isCurrent={isCurrent} />}</ReviewFrame>
}

function Overview({ screen, isCurrent }: { readonly screen: Screen; readonly isCurrent: boolean }): ReactNode {
  const { namespaces, exposure, hasFiles, isExposureOpen, guarantees, isolations, cards } = screen
  const [session] = useSession()
  const chosen = chosenOf(session)
  const { isSample, review } = useServer().data ?? {}
  const open = (isSample ? withUnexplainedFirst(cards) : cards).filter(
    (card) => !card.isOptional && !isAnswered(chosen, card),
  )
  const unanswered = cards.filter((card) => !isAnswered(chosen, card))
  // Before any rule is written, the files alone would promise that almost nothing can connect.
  const lacksUsual = hasFiles && isExposureOpen && cards.some(({ id }) => id === 'usual')
  const preview = usePreview(lacksUsual && isCurrent)
  const after = !hasFiles || (lacksUsual && preview.isPending) ? undefined : (lacksUsual && preview.data) || screen
  const afterLabel =
    after !== screen ? 'with the usual rules' : isExposureOpen ? 'with the rules so far' : 'with these policies'
  const enforced = namespaces.filter((namespace) => namespace.enforced.length > 0).length
  return (
    <div className="page stack overview" aria-busy={!isCurrent}>
      <NextStep screen={screen} open={open} unanswered={unanswered} />
      <NewTraffic cards={unanswered} />
      {isSample && (
        <p className="muted">
          Portolan turns the recorded traffic into policies that allow what is needed, and deny everything else. In this
          sample, an intruder has taken over one pod. Find it in the review, and shut it out.
        </p>
      )}
      <PendingNotice />
      <RefusalNotices />
      {isolations.length > 0 && (
        <section className="box padded stack tight" aria-label="Isolated workloads">
          <BlockList blocks={isolations} />
        </section>
      )}
      <div className="figures">
        <section className="box figure" aria-label="Namespaces with default deny">
          <h3>Namespaces with default deny</h3>
          <p className="row">
            <Amount count={enforced} label={`of ${pluralize(namespaces.length, 'namespace')}`} />
          </p>
          <progress aria-label="Share with default deny" value={enforced} max={Math.max(1, namespaces.length)} />
        </section>
        {!screen.lacksWorkloads && (
          <ExposureFigures
            now={exposure.applied}
            after={after?.exposure.files}
            isPending={hasFiles && after === undefined}
            afterLabel={afterLabel}
          />
        )}
      </div>
      <div className="overview-columns">
        <Topics screen={screen} open={open} />
        {guarantees.length > 0 && (
          <section className="box padded stack tight" aria-label="Guarantees">
            <h2>Guarantees</h2>
            <GuaranteeList screen={screen} />
          </section>
        )}
      </div>
      <StageTable screen={screen} open={open} after={after} afterLabel={afterLabel} />
      <footer className="row wrap">
        {review === 'broker' && (
          <Link className="link" href="/policy">
            Applied policies and trials
          </Link>
        )}
        <span className="spacer" />
        <RefreshButton readAt={screen.readAt} />
        <IconButton label="Print" icon={Printer} onClick={() => print()} />
      </footer>
    </div>
  )
}

function Topics({ screen, open }: { readonly screen: Screen; readonly open: readonly InboxCard[] }): ReactNode {
  const { cards, waiting, waitingCount } = screen
  const optional = cards.filter(({ isOptional }) => isOptional)
  const teams = waiting.map(({ owner }) => owner)
  const topics = [
    ...[...groupBy(open, ({ heading }) => heading)].map(([name, own]) => ({
      name,
      count: own.length,
      tone: sectionTone(own[0].section),
      text: own[0].title,
      href: `/review?item=${own[0].id}`,
    })),
    { name: 'Waiting', count: waitingCount, tone: 'info', text: `for ${joinWithLimit(teams, 5)}`, href: '/waiting' },
    {
      name: 'Optional',
      count: optional.length,
      tone: 'plain',
      text: 'rules that are permissive or unused, or that may break later',
      href: `/review?item=${optional[0]?.id}`,
    },
  ].filter(({ count }) => count > 0)
  if (topics.length === 0) return null
  return (
    <section className="box padded stack needs-you" aria-label="Questions">
      <h2>Questions</h2>
      <ul className="section-counts">
        {topics.map(({ name, count, tone, text, href }) => (
          <li key={name}>
            <Link className="item" href={href}>
              <span className={`badge ${tone}`}>{count}</span>
              <b>{name}</b>
              <span className="clip">{text}</span>
            </Link>
          </li>
        ))}
      </ul>
    </section>
  )
}
