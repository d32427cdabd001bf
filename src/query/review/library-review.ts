/** `review` of the library: policy files as texts in, the JSON of `policy review` and the changed files out. */

import type { Context, TextInput } from '#diagnosis/context/context'
import { badRequest } from '#diagnosis/context/query-error'
import type { Directory } from '#flows/directory'
import type { Direction } from '#network/policy/rules/policy-rule'
import type { TeamOptions } from '#policies/assessment/collect-evidence'
import { answerVerbs } from '#policies/items/choices'
import { looksLikePattern, parsePattern } from '#policies/patterns/parse-pattern'
import type { FlowQuery } from '#policies/record/flow-query'
import { wordOfGroup } from '#policies/review/decide/choose-groups'
import type { Choices } from '#policies/review/decide/choose-items'
import { queryFilesReview } from './review-files'
import { type ClusterResult, type ReviewResult, resultOfReview } from './review-result'

export type ReviewInputs = Omit<Choices, 'reasons' | 'answers'> &
  TeamOptions & {
    /** The files of one plain directory, with `portolan-decisions.txt` among them. Without any, the directory is new. */
    readonly files?: readonly TextInput[] | undefined
    /** Without it, the review is of every namespace. */
    readonly namespace?: string | undefined
    /** The pods of each group to state, as `--group` takes them. */
    readonly group?: readonly string[] | undefined
    /** The patterns of the guarantees to state, as `--never` takes them. */
    readonly never?: readonly string[] | undefined
    readonly start?: readonly string[] | undefined
    readonly direction?: Direction | undefined
  }

/** `changed` has the new text of each file that the decisions change or create. That of a deleted file is empty. */
export type ReviewOutput = (ReviewResult | ClusterResult) & { readonly changed: readonly TextInput[] }

export function queryLibraryReview(
  context: Context,
  inputs: ReviewInputs,
  directory: Directory | undefined,
): FlowQuery<ReviewOutput> {
  rejectBadInputs(inputs)
  const { files = [], namespace, start, direction, group = [], remove, ask, except, reason, owner, ownerLabel } = inputs
  const allow = [...(inputs.allow ?? []), ...group.map(wordOfGroup)]
  const deny = (inputs.deny ?? inputs.never) && [...(inputs.deny ?? []), ...(inputs.never ?? [])]
  const texts = new Map(files.map(({ name, text }) => [name, text]))
  const query = queryFilesReview(
    context,
    { files: texts, namespace, start, direction, allow, deny, remove, ask, except, reason, owner, ownerLabel },
    directory,
  )
  return {
    add: query.add,
    finish(findings) {
      const { review, changed } = query.finish(findings)
      return { ...resultOfReview(review), changed: [...changed].map(([name, text]) => ({ name, text })) }
    },
  }
}

/** Throws for an input of the wrong type, because JavaScript callers have no type checker. */
function rejectBadInputs(inputs: ReviewInputs): void {
  const { files = [], direction } = inputs
  if (!Array.isArray(files) || files.some((file) => typeof file?.name !== 'string' || typeof file.text !== 'string'))
    throw badRequest('files must be an array of { name, text }')
  for (const field of [...answerVerbs, 'never', 'group', 'start'] as const) {
    const words = inputs[field] ?? []
    if (!Array.isArray(words) || words.some((word) => typeof word !== 'string'))
      throw badRequest(`${field} must be an array of strings`)
  }
  const pattern = inputs.deny?.find(looksLikePattern)
  if (pattern !== undefined)
    throw badRequest(
      `deny takes the id of an item, and has the pattern ${pattern}\nTo state a guarantee, which is tested and blocks nothing, use never.`,
    )
  // Any other word would be taken for the id of an item to block.
  for (const text of inputs.never ?? []) parsePattern(text, 'never')
  if (
    Object.values(inputs.except ?? {}).some(
      (some) => !Array.isArray(some) || some.some((one) => typeof one !== 'string'),
    )
  )
    throw badRequest('except must have an array of strings for each pattern of never')
  if (direction !== undefined && direction !== 'ingress' && direction !== 'egress')
    throw badRequest(`direction must be one of ingress, egress, not "${direction}"`)
}
