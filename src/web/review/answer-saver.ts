/** Sends each change of the decisions to `policy review --web`, which saves them for the directory. */
import { errorMessageOf, undefinedOnError } from '#base/failure'
import { withoutEqual } from '#base/without-equal'
import type { SessionScope } from '#query/inbox/prove-session'
import type { ListedAnswer } from '#query/inbox/word-saved-answers'
import { ApiError, postUntyped } from '../api/client'
import type { MadeDecision } from './session'

const path = '/api/v1/cluster-review/answers'

type MadeDecisions = readonly MadeDecision[]

export function fetchSavedAnswers({ start, direction }: SessionScope): Promise<readonly ListedAnswer[]> {
  return postUntyped(`${path}/list`, { start, direction, rounds: [] })
}

/** Moves the answers that release 0.9.0 kept in this browser to the server. That release had a key for each directory and command. */
export async function adoptBrowserAnswers(directory: string): Promise<void> {
  const prefix = `portolan-cluster-review:${directory} portolan policy review `
  const keys = undefinedOnError(() => Object.keys(localStorage)) ?? []
  for (const key of keys.filter((one) => one.startsWith(prefix))) {
    const added: unknown = undefinedOnError(() => JSON.parse(localStorage.getItem(key) ?? '').decisions)
    if (!Array.isArray(added)) continue
    await changeStore('adopt', { added, removed: [] })
    localStorage.removeItem(key)
  }
}

export function resumeAnswers({
  start,
  direction,
}: SessionScope): Promise<{ answers: MadeDecisions; unfit: readonly ListedAnswer[] }> {
  return postUntyped(`${path}/resume`, { start, direction, rounds: [] })
}

export function discardAnswers(answers: readonly ListedAnswer[]): Promise<void> {
  const removed = answers.flatMap(({ decisions }) => decisions).map(({ saved }) => saved)
  return changeStore('change', { added: [], removed })
}

async function changeStore(route: string, body: object): Promise<void> {
  const { problem } = await postUntyped<{ problem?: string }>(`${path}/${route}`, body)
  if (problem !== undefined) throw new ApiError(500, problem)
}

/**
 * Returns a function that saves the decisions, one request after the other. `report` gets the decisions that the server then
 * has, and the reason of a failure. The next request repeats a change that failed.
 */
export function createAnswerSaver(
  known: MadeDecisions,
  report: (saved: MadeDecisions, problem: string | undefined) => void,
): (decisions: MadeDecisions) => void {
  let saved = known
  let queue = Promise.resolve()
  const send = async (decisions: MadeDecisions): Promise<void> => {
    const [added, removed] = [withoutEqual(decisions, saved), withoutEqual(saved, decisions)]
    try {
      if (added.length + removed.length > 0) await changeStore('change', { added, removed })
      saved = decisions
      report(saved, undefined)
    } catch (error) {
      report(saved, errorMessageOf(error))
    }
  }
  return (decisions) => {
    queue = queue.then(() => send(decisions))
  }
}
