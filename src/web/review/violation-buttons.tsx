/** The ways out of a violated guarantee: remove the access, make an exception, or close the open namespace. */
import { type ReactNode, useState } from 'react'
import { joinWithLimit } from '#base/text'
import { decisionsOfChange, titleOfConnection } from '#query/inbox/access/access-change'
import type { Violation } from '#query/inbox/access/describe-violation'
import { type WordedDecision, withOwnRound } from '#query/inbox/review-session'
import { ChangeDialog } from '../access/change-dialog'
import { GuaranteeDialog } from './guarantee-dialog'
import { useSession } from './session-store'
import { type Screen, useChangePreview } from './use-review'

type ViolationButtonsProps = { readonly screen: Screen; readonly violation: Violation }

export function ViolationButtons({ screen, violation }: ViolationButtonsProps): ReactNode {
  const { guarantee, connection, ids, canExcept, hasRules, openNamespaces, places } = violation
  const [, store] = useSession()
  const [dialog, setDialog] = useState<'remove' | 'except'>()
  const title = titleOfConnection(connection)
  // A connection that is only removed would return as a question, which the guarantee has already answered.
  const block = { ...connection, action: 'block' } as const
  const asked = screen.assumesDefaultDeny ? ids : undefined
  const decisions = decisionsOfChange(block, asked).map((decision) => ({ ...decision, title, text: '' }))
  const preview = useChangePreview(hasRules ? block : undefined, decisions)
  const obstacle = preview.data?.stillWorks
    ? `A block would not end ${title}, because a rule admits it together with other connections. Narrow or delete that rule by hand.`
    : preview.data?.refusal
  const form = {
    workloads: screen.workloadChoices,
    decide: (decisions: readonly WordedDecision[]) => store.update((one) => withOwnRound(one, decisions)),
    onClose: () => setDialog(undefined),
  }
  const close = (): void => store.update((one) => ({ ...one, start: [...screen.start, ...openNamespaces] }))
  return (
    <div className="choices">
      {obstacle && <p className="refusal-message">{obstacle}</p>}
      {hasRules && !obstacle && (
        <button
          type="button"
          className="choice"
          data-verb="b"
          disabled={preview.isPending}
          onClick={() => setDialog('remove')}
        >
          <b>Remove this access</b>
          <span>{title} will fail.</span>
        </button>
      )}
      {openNamespaces.length > 0 && screen.isCluster && (
        <button type="button" className="choice" data-verb="b" onClick={close}>
          <b>Close {joinWithLimit(openNamespaces)}</b>
          <span>The review adds a default deny, and asks about the connections there.</span>
        </button>
      )}
      <button type="button" className="choice" data-verb="a" disabled={!canExcept} onClick={() => setDialog('except')}>
        <b>Make an exception</b>
        <span>
          {canExcept
            ? `${title} keeps working.`
            : `The guarantee has only this connection. To lift it, delete ${joinWithLimit(places, 2)}, or undo it.`}
        </span>
      </button>
      {dialog === 'remove' && <ChangeDialog draft={{ ...block, asked, row: { canBlock: false } }} {...form} />}
      {dialog === 'except' && <GuaranteeDialog start={connection} guarantee={guarantee} {...form} />}
    </div>
  )
}
