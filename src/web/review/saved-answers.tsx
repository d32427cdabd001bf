/** Lists the answers that an earlier review of the checkout saved, asks about those that the files contradict, and says if one cannot be saved. */
import { type UseMutationResult, useMutation, useQuery } from '@tanstack/react-query'
import { Fragment, type ReactNode } from 'react'
import { pluralize } from '#base/text'
import type { SessionScope } from '#query/inbox/prove-session'
import { withAllChecked, withDecision, withoutUnfit } from '#query/inbox/review-session'
import { keyOfListed, type ListedAnswer } from '#query/inbox/word-saved-answers'
import { postUntyped } from '../api/client'
import { ConfirmButton } from '../parts/confirm-button'
import { ErrorState, Loading, Notice } from '../parts/states'
import { sessionPath } from './session-client'
import { useSession } from './session-store'

const countDecisions = (answers: readonly ListedAnswer[]): number => answers.flatMap((one) => one.decisions).length

export function ResumeOffer(): ReactNode {
  const [session, store] = useSession()
  const scope = wordScope(session)
  const {
    data: answers,
    error,
    refetch,
  } = useQuery({
    queryKey: ['saved-answers', session.generation, scope],
    queryFn: () => store.sync().then(() => postUntyped<readonly ListedAnswer[]>(`${sessionPath}/list`, {})),
    gcTime: 0,
  })
  const resume = useResume()
  const discard = useMutation({
    mutationFn: (listed: readonly ListedAnswer[]) =>
      store.call('discard', { answers: listed.flatMap(({ decisions }) => decisions).map(({ saved }) => saved) }),
    // Another review can have saved more answers since they were listed.
    onSuccess: () => store.session().hasOffer && refetch(),
  })
  const dropScope = (): void => store.update((current) => ({ ...current, start: undefined, direction: undefined }))
  if (error)
    return (
      <>
        <ErrorState error={error} retry={refetch} />
        {scope !== '' && (
          <div className="row start-over">
            <button type="button" className="button" onClick={dropScope}>
              Use the scope of the command
            </button>
          </div>
        )}
      </>
    )
  if (answers === undefined || resume.isPending) return <Loading />
  const failure = resume.error ?? discard.error
  const count = pluralize(countDecisions(answers), 'decision')
  return (
    <div className="page">
      <section className="box padded stack" aria-label="Saved answers">
        <h2>Continue where you stopped?</h2>
        <p>
          An earlier review of this directory left {count} unwritten. {scope !== '' && `Its scope was ${scope}.`}
        </p>
        <AnswerList answers={answers} />
        <div className="row">
          <button type="button" className="button primary" onClick={() => resume.mutate()}>
            Continue
          </button>
          <ConfirmButton
            label="Discard them"
            question={`Discard ${count}?`}
            onConfirm={() => discard.mutate(answers)}
          />
        </div>
        {failure && <Notice tone="bad">{failure.message}</Notice>}
      </section>
    </div>
  )
}

/** Returns an empty string for the scope of the command. */
function wordScope({ start = [], direction }: SessionScope): string {
  const namespaces = start.map((name) => (name === 'all' ? 'all namespaces' : name))
  const directions = direction === undefined ? [] : [direction === 'both' ? 'both directions' : `only ${direction}`]
  return [...namespaces, ...directions].join(', ')
}

function AnswerList({ answers }: { readonly answers: readonly ListedAnswer[] }): ReactNode {
  return (
    <dl className="fact-list">
      {answers.map((answer) => (
        <Fragment key={keyOfListed(answer)}>
          <dt>{answer.date}</dt>
          <dd>
            <b>{answer.title}</b>
            <div>Your answer: {answer.text}</div>
            {answer.note !== null && <div>Not resumed: {answer.note}</div>}
          </dd>
        </Fragment>
      ))}
    </dl>
  )
}

function useResume(): UseMutationResult<void, Error, void> {
  const [, store] = useSession()
  return useMutation({ mutationFn: () => store.sync().then(() => store.call('resume')) })
}

/** Asks about one answer that the files contradict. The review shows no status until the user has chosen. */
export function ContradictionQuestion({ answer }: { readonly answer: ListedAnswer }): ReactNode {
  const [, store] = useSession()
  const decisions = answer.decisions.map(({ renewed }) => renewed)
  const isOutranked = answer.decisions.some((decision) => decision.isOutranked)
  const resume = useResume()
  const insist = (): void =>
    store.update((current) => withAllChecked(decisions.reduce(withDecision, withoutUnfit(current, [answer]))))
  return (
    <div className="page">
      <section className="box padded stack" aria-label="Contradicted answer">
        <h2>The files contradict this answer</h2>
        <AnswerList answers={[answer]} />
        {isOutranked && <p>To use your answer, delete the deny line in portolan-access.txt, and run policy compile.</p>}
        {resume.error && <Notice tone="bad">{resume.error.message}</Notice>}
        <div className="row wrap">
          {isOutranked ? (
            <button type="button" className="button" disabled={resume.isPending} onClick={() => resume.mutate()}>
              Read the files again
            </button>
          ) : (
            <button type="button" className="button" onClick={({ detail }) => detail < 2 && insist()}>
              Use my answer
            </button>
          )}
          <button
            type="button"
            className="button"
            onClick={({ detail }) => detail < 2 && store.update((current) => withoutUnfit(current, [answer]))}
          >
            Keep the files as they are
          </button>
        </div>
      </section>
    </div>
  )
}

export function SavingNotice(): ReactNode {
  const [{ saveProblem, serverProblem, hasDropped, unfit }, store] = useSession()
  const resume = useResume()
  if (serverProblem !== undefined || hasDropped)
    return (
      <Notice tone="bad">
        {hasDropped && <b>Your last answer did not reach the server, so it was taken back. </b>}
        {serverProblem === undefined ? 'Give it again.' : `${serverProblem} Your earlier answers are kept.`}
      </Notice>
    )
  if (saveProblem !== undefined)
    return <Notice tone="bad">Your latest answers are not saved, so keep the command running. {saveProblem}</Notice>
  if (unfit.length === 0) return null
  const count = countDecisions(unfit)
  return (
    <Notice tone="info">
      <div className="row wrap">
        {pluralize(count, 'saved decision was', 'saved decisions were')} not resumed.
        <button type="button" className="button" disabled={resume.isPending} onClick={() => resume.mutate()}>
          Try them again
        </button>
        <ConfirmButton
          label="Discard them"
          question={`Discard ${pluralize(count, 'decision')}?`}
          onConfirm={() => store.update((current) => withoutUnfit(current, unfit))}
        />
        {resume.error?.message}
      </div>
    </Notice>
  )
}
