/** Lists the answers that an earlier review of the checkout saved, asks about those that the files contradict, and says if one cannot be saved. */
import { type UseMutationResult, useMutation, useQuery } from '@tanstack/react-query'
import { Fragment, type ReactNode, useEffect } from 'react'
import { pluralize } from '#base/text'
import type { ListedAnswer } from '#query/inbox/word-saved-answers'
import { useServer } from '../api/use-server'
import { ErrorState, Loading, Notice } from '../parts/states'
import { adoptBrowserAnswers, discardAnswers, fetchSavedAnswers, resumeAnswers } from './answer-saver'
import { type BrowserSession, withAllChecked, withDecision, withResumed } from './session'
import { useSession } from './session-store'

const begun = (session: BrowserSession): BrowserSession => ({ ...session, hasBegun: true })

const countDecisions = (answers: readonly ListedAnswer[]): number => answers.flatMap((one) => one.decisions).length

const keyOf = ({ date, title, text, note }: ListedAnswer): string => JSON.stringify([date, title, text, note])

export function ResumeOffer(): ReactNode {
  const [session, store] = useSession()
  const source = useServer().data?.source ?? ''
  const queryFn = (): Promise<readonly ListedAnswer[]> =>
    adoptBrowserAnswers(source).then(() => fetchSavedAnswers(session))
  const { data: answers, error, refetch } = useQuery({ queryKey: ['saved-answers'], queryFn })
  const resume = useResume()
  const discard = useMutation({ mutationFn: discardAnswers, onSuccess: () => store.update(begun) })
  useEffect(() => {
    if (answers?.length === 0) store.update(begun)
  }, [answers, store])
  if (error) return <ErrorState error={error} retry={refetch} />
  if (!answers?.length || resume.isPending) return <Loading />
  const failure = resume.error ?? discard.error
  return (
    <div className="page">
      <section className="box padded stack" aria-label="Saved answers">
        <h2>Continue where you stopped?</h2>
        <p>An earlier review of this directory left {pluralize(countDecisions(answers), 'decision')} unwritten.</p>
        <AnswerList answers={answers} />
        <div className="row">
          <button type="button" className="button primary" onClick={() => resume.mutate()}>
            Continue
          </button>
          <button type="button" className="button" onClick={() => discard.mutate(answers)}>
            Discard them
          </button>
        </div>
        {failure && <Notice tone="bad">{failure.message}</Notice>}
      </section>
    </div>
  )
}

function AnswerList({ answers }: { readonly answers: readonly ListedAnswer[] }): ReactNode {
  return (
    <dl className="fact-list">
      {answers.map((answer) => (
        <Fragment key={keyOf(answer)}>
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

function useResume(): UseMutationResult<unknown, Error, void> {
  const [session, store] = useSession()
  return useMutation({
    mutationFn: () => resumeAnswers(session),
    onSuccess: ({ answers, unfit }) => store.update((current) => withResumed(current, answers, unfit)),
  })
}

/** Returns the request that deletes answers which were not resumed. */
function useDismiss(): UseMutationResult<void, Error, readonly ListedAnswer[]> {
  const [, store] = useSession()
  return useMutation({
    mutationFn: discardAnswers,
    onSuccess: (_, answers) => store.update((current) => withoutUnfit(current, answers)),
  })
}

function withoutUnfit(session: BrowserSession, answers: readonly ListedAnswer[]): BrowserSession {
  return { ...session, unfit: (session.unfit ?? []).filter((answer) => !answers.includes(answer)) }
}

/** Asks about one answer that the files contradict. The review shows no status until the user has chosen. */
export function ContradictionQuestion({ answer }: { readonly answer: ListedAnswer }): ReactNode {
  const [, store] = useSession()
  const dismiss = useDismiss()
  const decisions = answer.decisions.map(({ renewed }) => renewed)
  const insist = (): void =>
    store.update((current) => withAllChecked(decisions.reduce(withDecision, withoutUnfit(current, [answer]))))
  return (
    <div className="page">
      <section className="box padded stack" aria-label="Contradicted answer">
        <h2>The files contradict this answer</h2>
        <AnswerList answers={[answer]} />
        <div className="row wrap">
          <button type="button" className="button" disabled={dismiss.isPending} onClick={insist}>
            Use my answer
          </button>
          <button
            type="button"
            className="button"
            disabled={dismiss.isPending}
            onClick={() => dismiss.mutate([answer])}
          >
            Keep the files as they are
          </button>
        </div>
        {dismiss.error && <Notice tone="bad">{dismiss.error.message}</Notice>}
      </section>
    </div>
  )
}

export function SavingNotice(): ReactNode {
  const [{ saveProblem, unfit = [] }] = useSession()
  const [resume, dismiss] = [useResume(), useDismiss()]
  if (saveProblem !== undefined)
    return <Notice tone="bad">Your latest answers are only in this tab, so keep it open. {saveProblem}</Notice>
  if (unfit.length === 0) return null
  return (
    <Notice tone="info">
      {pluralize(countDecisions(unfit), 'saved decision was', 'saved decisions were')} not resumed.{' '}
      <button type="button" className="link" disabled={resume.isPending} onClick={() => resume.mutate()}>
        Try them again
      </button>
      {' or '}
      <button type="button" className="link" disabled={dismiss.isPending} onClick={() => dismiss.mutate(unfit)}>
        discard them
      </button>{' '}
      {(resume.error ?? dismiss.error)?.message}
    </Notice>
  )
}
