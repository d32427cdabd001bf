/** The fourth invariant: following the suggested choices ends in READY, and every other status has a way forward. */
import { decisionsOf, makeDecisions } from './check-choices'
import { checkClaims } from './check-claims'
import { isBlocking, proposalOf } from './review-output'
import { type Session, Violation } from './session'

const maxRounds = 8

export async function finishReview(session: Session, by: 'questions' | 'items'): Promise<void> {
  for (let round = 0; session.review.status !== 'ready'; round++) {
    const blocking = session.review.items.filter(isBlocking)
    const left = blocking.map(({ code, title }) => `${code} ${title}`).join('\n')
    if (round === maxRounds) throw new Violation('suggestions-never-end', left)
    const questions = session.review.questions.filter(({ items }) => blocking.some(({ id }) => items.includes(id)))
    const args = (by === 'questions' && questions.length > 0 ? questions : blocking).flatMap(
      (one) => proposalOf(one)?.args ?? [],
    )
    // After a repair, this item tells the user to review again.
    const asksForReview = args.length === 0 && blocking.some(({ code }) => code === 'default-deny-missing')
    if (liftGuarantees(session) || asksForReview) await session.refresh()
    else if (args.length > 0) {
      const refusal = await makeDecisions(session, decisionsOf(session.review, args), { args })
      // A handwritten rule that admits a denied connection stays while others need it. The way forward is then an edit by hand.
      if (
        args.includes('--remove') &&
        /would also deny .*\s+To keep that connection, narrow .*\/old-/.test(refusal ?? '')
      )
        return
      if (refusal !== undefined) throw new Violation('suggestions-refused', refusal)
    } else if (followSinceHint(session) || (await allowAtBothEnds(session))) await session.refresh()
    else throw new Violation('no-way-forward', `${session.review.status}\n${left}`)
    checkClaims(session)
  }
}

/** Takes the earliest `--since` that the review suggests for a silent namespace. Returns whether that is a new value. */
function followSinceHint(session: Session): boolean {
  const [since] = session.review.namespaces
    .flatMap(({ findings }) => findings)
    .flatMap(({ hint = '' }) => /--since (\d\S+Z)/.exec(hint)?.[1] ?? [])
    .sort()
  if (since === undefined || since === session.since) return false
  session.since = since
  return true
}

/** Runs the commands that the review prints for a line which a namespace that was closed later lacks. Returns whether there were any. */
async function allowAtBothEnds(session: Session): Promise<boolean> {
  const printed = session.review.items
    .flatMap(({ evidence }) => evidence)
    .map((line) => /^Fix: allow it at both ends with portolan policy allow (\S+) (\S+)$/.exec(line.replaceAll("'", '')))
    .filter((match) => match !== null)
  for (const [, client, server] of printed) {
    const { code, err } = await session.run('policy', 'allow', client, server, './policies')
    if (code === 2) throw new Violation('suggestions-refused', err)
  }
  return printed.length > 0
}

/** Deletes the lines of the guarantees that do not hold, or that stand in the way of an item. Returns whether there were any. */
function liftGuarantees(session: Session): boolean {
  const named = session.review.items
    .filter(isBlocking)
    .flatMap(({ facts, choices }) =>
      choices.length === 0
        ? facts
        : choices.flatMap(({ risks }) => risks.filter(({ kind }) => kind === 'overlaps-guarantee')),
    )
    .flatMap(Object.values)
  const broken = session.review.summary.patterns.guarantees.filter(
    ({ status, pattern }) => status !== 'holds' || named.includes(pattern),
  )
  const normalize = (text: string): string =>
    text
      .replace(/\s*(?:→|->)\s*/, ' -> ')
      .replace(/\s*[|#].*/, '')
      .replace(/[\d,]+(?=\s*$)/, (ports) => ports.split(',').sort().join())
      .trim()
      .replace(/:\*$/, '')
  for (const { pattern } of broken) {
    session.log.push(`# The user deletes the guarantee ${pattern}`)
    session.editDecisions((text) =>
      text
        .split('\n')
        .filter((line) => normalize(line.replace(/^never /, 'deny ')) !== normalize(`deny ${pattern}`))
        .join('\n')
        // A file without any line counts as lost.
        .replace(/^\s*$/, 'format 3\n'),
    )
  }
  return broken.length > 0
}
