/** The way to allow a connection that a guarantee forbids: it becomes an exception, and the review then offers its rule. */
import { type ReactNode, useState } from 'react'
import { titleOfConnection } from '#query/inbox/access/access-change'
import type { OfferedException } from '#query/inbox/access/describe-violation'
import { withOwnRound } from '#query/inbox/review-session'
import { Folded } from '../parts/folded'
import { GuaranteeDialog } from './guarantee-dialog'
import { useSession } from './session-store'
import type { Screen } from './use-review'

type ExceptionButtonsProps = { readonly screen: Screen; readonly exceptions: readonly OfferedException[] }

const maxExceptions = 2

export function ExceptionButtons({ screen, exceptions }: ExceptionButtonsProps): ReactNode {
  const [, store] = useSession()
  const [chosen, choose] = useState<OfferedException>()
  return (
    <div className="choices">
      <Folded items={exceptions} limit={maxExceptions}>
        {(shown, more) => (
          <>
            {shown.map((offer) => (
              <button
                key={JSON.stringify(offer)}
                type="button"
                className="choice"
                data-verb="a"
                onClick={() => choose(offer)}
              >
                <b>Make an exception</b>
                <span>The guarantee leaves out {titleOfConnection(offer.connection)}, and you can then allow it.</span>
              </button>
            ))}
            {more}
          </>
        )}
      </Folded>
      {chosen && (
        <GuaranteeDialog
          start={chosen.connection}
          guarantee={chosen.guarantee}
          workloads={screen.workloadChoices}
          decide={(decisions) => store.update((one) => withOwnRound(one, decisions))}
          onClose={() => choose(undefined)}
        />
      )}
    </div>
  )
}
