import { expect, test } from 'vitest'
import {
  checkedOf,
  emptySession,
  pendingOf,
  type ReviewSession,
  type WordedDecision,
  withAllChecked,
  withDecision,
  withoutDecision,
  withRefusal,
} from './review-session'

const about = (id: string, verb: WordedDecision['verb'] = 'allow'): WordedDecision => ({
  verb,
  id,
  saw: { id, digest: 'x' },
  title: id,
  text: verb,
})
const decide = (session: ReviewSession, ...ids: string[]) =>
  ids.reduce((all, id) => withDecision(all, about(id)), session)
const roundsOf = (session: ReviewSession) => checkedOf(session).map((round) => round.map(({ id }) => id))
const twoRounds = withAllChecked(decide(withAllChecked(decide(emptySession, 'a', 'b')), 'c'))

test('a decision waits for the check, and each check is one round', () => {
  expect(roundsOf(decide(emptySession, 'a', 'b'))).toEqual([])
  expect(roundsOf(twoRounds)).toEqual([['a', 'b'], ['c']])
})

test('a second answer to a question replaces the first', () => {
  const session = withDecision(decide(emptySession, 'a'), about('a', 'deny'))
  expect(session.decisions.map(({ verb }) => verb)).toEqual(['deny'])
})

test('a question keeps each of its patterns', () => {
  const patterns = ['a/b -> c/d:1', 'a/e -> c/d:1'].map((id) => ({ ...about('a'), id }))
  expect(patterns.reduce(withDecision, emptySession).decisions).toHaveLength(2)
})

test('undoing a checked decision keeps the later ones in their rounds', () => {
  const undone = withoutDecision(twoRounds, twoRounds.decisions[0])
  expect([roundsOf(undone), pendingOf(undone).map(({ id }) => id)]).toEqual([[], ['b', 'c']])
  expect(roundsOf(withAllChecked(decide(undone, 'd')))).toEqual([['b', 'd'], ['c']])
})

test('a refused decision is taken back with its cause, until its question is answered again', () => {
  const refused = withRefusal(twoRounds, { round: 0, index: 1, message: 'it opens more' })
  expect(refused.decisions.map(({ id }) => id)).toEqual(['a', 'c'])
  expect(refused.refused).toMatchObject([{ decision: { id: 'b' }, message: 'it opens more' }])
  expect(decide(refused, 'b').refused).toEqual([])
})
