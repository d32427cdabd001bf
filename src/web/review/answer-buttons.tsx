/** The buttons that answer a whole question, and those that answer one row. */
import { Check, TriangleAlert } from 'lucide-react'
import type { ReactNode } from 'react'
import { groupBy } from '#base/group-by'
import type { InboxAnswer, InboxRow } from '#query/inbox/describe-row'
import type { InboxCard } from '#query/inbox/list-cards'
import { isChosen, type UncheckedDecisions } from '#query/inbox/review-session'
import { ownRisksOf } from './row-risks'

/** Without `choose`, the buttons are disabled. */
type Choosing = { readonly chosen: UncheckedDecisions; readonly choose: ((answer: InboxAnswer) => void) | undefined }

const keyOf = ({ letter, decisions }: InboxAnswer): string => letter ?? `${decisions[0]?.verb} ${decisions[0]?.id}`

/** Sorts the answers, so that the verbs have the same order on every card. The internet is the last way to allow. */
function inFixedOrder(answers: readonly InboxAnswer[]): readonly InboxAnswer[] {
  const order = ['a', null, 'internet', 'b', 'o', 't']
  const rankOf = ({ letter, opensInternet }: InboxAnswer): number =>
    order.indexOf(opensInternet && (letter === 'a' || letter === null) ? 'internet' : letter)
  return answers.toSorted((a, b) => rankOf(a) - rankOf(b))
}

export function CardAnswers({ answers, chosen, choose }: Choosing & Pick<InboxRow, 'answers'>): ReactNode {
  return (
    <div className="choices">
      {inFixedOrder(answers).map((answer) => (
        <button
          key={keyOf(answer)}
          type="button"
          className={`choice ${answer.isProposed ? 'suggested' : ''}`}
          data-verb={answer.letsCallsFail ? 'fail' : answer.letter}
          aria-pressed={isChosen(chosen, answer)}
          disabled={choose === undefined}
          // The second click of a double click would answer the next question unread.
          onClick={({ detail }) => detail < 2 && choose?.(answer)}
        >
          <span className="row wrap">
            <b>{answer.label}</b> <kbd>{answer.letter ?? answers.indexOf(answer) + 1}</kbd>
            {answer.isProposed && <span className="muted">proposed</span>}
            {isChosen(chosen, answer) && <Check />}
          </span>
          <span>{answer.text}</span>
          {/* The answers of a table stand below its rows, and the button of each row has its own lines. */}
          {answer.decisions.length === 1 && <ChangedLines lines={answer.lines} />}
          <Risks risks={answer.risks} />
        </button>
      ))}
    </div>
  )
}

/** With `card`, a button is marked if it has a risk that most rows of that card lack. */
type RowButtonsProps = Choosing & Pick<InboxRow, 'answers'> & { readonly card?: InboxCard }

export function RowButtons({ card, answers, chosen, choose }: RowButtonsProps): ReactNode {
  return (
    <div className="row-answers">
      {inFixedOrder(answers).map((answer) => (
        <button
          key={keyOf(answer)}
          type="button"
          className={answer.isProposed ? 'suggested' : undefined}
          data-verb={answer.letsCallsFail ? 'fail' : answer.letter}
          title={[[answer.text, ...answer.risks].join(' '), ...answer.lines].join('\n')}
          aria-pressed={isChosen(chosen, answer)}
          disabled={choose === undefined}
          // The second click of a double click would take the answer back.
          onClick={({ detail }) => detail < 2 && choose?.(answer)}
        >
          {answer.label}
          {card && ownRisksOf(card, answer).length > 0 && <TriangleAlert className="row-warning" aria-hidden />}
        </button>
      ))}
    </div>
  )
}

type RowEffectProps = Pick<Choosing, 'chosen'> & { readonly row: InboxRow; readonly isBrief: boolean }

/** Shows the effect of a row's chosen answer, or else that of its proposal. */
export function RowEffect({ row, chosen, isBrief }: RowEffectProps): ReactNode {
  const taken = row.answers.find((answer) => isChosen(chosen, answer))
  const proposal = isBrief || row.proposal === null ? undefined : `Proposed: ${row.proposal}`
  return (
    <small>
      {taken?.text ?? proposal}
      <Risks risks={(taken ?? row).risks} />
    </small>
  )
}

/** Shows the risks that most other rows lack, each after the labels of the answers that have it. */
export function RowRisks({ card, row }: { readonly card: InboxCard; readonly row: InboxRow }): ReactNode {
  const pairs = inFixedOrder(row.answers).flatMap((answer) =>
    ownRisksOf(card, answer).map((risk) => ({ label: answer.label, risk })),
  )
  const lines = [...groupBy(pairs, ({ risk }) => risk)]
    .filter(([risk]) => !row.risks.includes(risk))
    .map(([risk, own]) => `${own.map(({ label }) => label).join(', ')}: ${risk}`)
  return <Risks risks={lines} />
}

function ChangedLines({ lines }: Pick<InboxAnswer, 'lines'>): ReactNode {
  return lines.map((line) => (
    <code key={line} className="changed-line">
      {line}
    </code>
  ))
}

function Risks({ risks }: Pick<InboxAnswer, 'risks'>): ReactNode {
  return risks.map((risk) => (
    <span key={risk} className="risk">
      <TriangleAlert aria-label="Risk" role="img" /> {risk}
    </span>
  ))
}
