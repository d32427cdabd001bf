/** A decision as the HTTP API spells it. As on the command line, a guarantee has the verb `never`, and `deny` takes no pattern. */

import { badRequest } from '#diagnosis/context/query-error'
import { looksLikePattern } from '#policies/patterns/parse-pattern'
import { patternOfLineWord } from '#query/review/line-word'
import type { SessionDecision } from './prove-session'

export type RequestedDecision = Omit<SessionDecision, 'verb'> & { readonly verb: SessionDecision['verb'] | 'never' }

export function toRequested(decision: SessionDecision): RequestedDecision {
  return decision.verb === 'deny' && isPattern(decision.id) ? { ...decision, verb: 'never' } : decision
}

export function fromRequested({ verb, ...decision }: RequestedDecision): SessionDecision {
  const { id } = decision
  if (verb === 'deny' && isPattern(id))
    throw badRequest(
      [
        `deny takes the id of an item, and has the pattern ${id}`,
        `To block these connections, use the id line:${id}`,
        'To state a guarantee, which is tested and blocks nothing, use never.',
      ].join('\n'),
    )
  if (verb === 'never' && !isPattern(id)) throw badRequest(`never takes a pattern, and has ${id}`)
  return { ...decision, verb: verb === 'never' ? 'deny' : verb }
}

function isPattern(id: string): boolean {
  return looksLikePattern(id) && patternOfLineWord(id) === undefined
}
