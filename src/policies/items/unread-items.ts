/** What the review says about the sources that it has not read. */

import { type Finding, printRef } from '#base/finding'
import { joinWithLimit } from '#base/text'
import { type Assessed, ownDirections } from '#policies/assessment/namespace-view'
import { itemId } from '#policies/decisions/ids'
import { reviewFinding } from '#policies/findings/review-findings'
import { needTitle } from '#policies/needs/need'
import type { Item } from './item'
import { allowingRules } from './rule-parts'

/** A release of a remote chart that the cluster lacks will start in a closed namespace. */
export function newReleaseItems({ input, namespace }: Assessed): readonly Item[] {
  const names = new Set(input.rendering?.unread?.flatMap(({ name, isNew }) => (isNew ? name : [])))
  return [...names].map((name) => newReleaseItem(namespace, name))
}

export function newReleaseItem(namespace: string, name: string): Item {
  const id = itemId('unseen', namespace, name)
  return {
    id,
    kind: 'unseen',
    title: name,
    evidence: [
      'the cluster has no workload of it, and its chart was not read, so its pods can be cut off',
      'add --download or --charts, or accept that',
    ],
    connections: [],
    parts: [],
    verbs: ['allow'],
    accepts: [{ namespace, id, subject: name }],
  }
}

export function unreadNotes(assessed: Assessed): readonly Finding[] {
  const { unread = [], outvoted = [] } = assessed.input.rendering ?? {}
  const messages = [
    unread.length > 0 &&
      `not read, so a change there is not checked: ${[...new Set(unread.map(({ name }) => name))].join(', ')}`,
    outvoted.length > 0 &&
      `not judged, because another version matches the cluster: ${outvoted.join(', ')}. A change can have broken the deployed version, so in CI use --base, or name the deployed one under paths in .portolan.yaml`,
    describeBorrowed(assessed),
  ]
  return messages.flatMap((message) => (message ? reviewFinding('review.not-read', { message }) : []))
}

/** The applied policies that the files lack, and the needs that only they allow. */
function describeBorrowed(assessed: Assessed): string | undefined {
  const { input, parsed, policies, needs, verdictOf } = assessed
  const isInFiles = (name: string): boolean => parsed.manifests.has(name)
  if (input.isApplied || policies.every(({ source }) => isInFiles(printRef(source.object)))) return undefined
  const borrowed = new Set<string>()
  const dependents = new Set<string>()
  for (const need of needs.filter((one) => verdictOf(one).kind === 'allowed'))
    for (const { matched } of allowingRules(assessed, need, ownDirections(assessed, need))) {
      const names = matched.map(({ policy }) => printRef(policy.source.object))
      if (names.length === 0 || names.some(isInFiles)) continue
      dependents.add(needTitle(need))
      for (const name of names) borrowed.add(name)
    }
  if (borrowed.size === 0) return undefined
  return `taken from the cluster, so a change to their source is not checked: ${[...borrowed].join(', ')}. Only they allow ${joinWithLimit([...dependents], 3)}`
}
