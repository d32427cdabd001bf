/** Names the changed policies that the review of a change has left out, so that it never passes over one in silence. */

import { relative } from 'node:path'
import type { Finding } from '#base/finding'
import { sortedJson } from '#base/json'
import { joinWithLimit } from '#base/text'
import type { RawObject } from '#objects/manifests/text/raw-object'
import { parseInput } from '#policies/assessment/workspace'
import { type Difference, onlyIn } from '#policies/change/compare-sides'
import type { Side } from '#policies/change/side'
import { contentOf, namespaceOf } from '#policies/files/policy-manifest'
import { reviewFinding } from '#policies/findings/review-findings'
import { isUnplaced, type Repository } from '#sources/policies/group-pieces'
import { isTemplate } from '#sources/repository/apply-gitops'

type Written = { readonly entry: string; readonly file: string; readonly object: RawObject }

/** `differences` has one element for each deployment that was judged. */
export function unjudgedChanges(
  base: Repository,
  head: Repository,
  differences: readonly Difference[],
  namespace: string | undefined,
): readonly Finding[] {
  const before = writtenIn(base, namespace)
  const after = writtenIn(head, namespace)
  const keyOf = ({ entry, object }: Written): string => `${entry} ${contentOf(object)}`
  const changed = [...onlyIn(after, before, keyOf), ...onlyIn(before, after, keyOf)]
  if (changed.length === 0) return []
  const judged = differences.flatMap((one) => [one.base, one.head]).flatMap(manifestsIn)
  const judgedRules = new Set(judged.map(rulesOf))
  const judgedFiles = new Set(judged.map(({ origin }) => origin.file))
  // The rules of a chart can name its namespace, which is filled in only when it is judged.
  const isJudged = ({ object }: Written): boolean =>
    judgedRules.has(rulesOf(object)) || (isUnplaced(object) && judgedFiles.has(object.origin.file))
  const files = new Set(changed.filter((one) => !isJudged(one)).map(({ file }) => file))
  if (files.size === 0) return []
  const message = `changed but not judged, because nothing shows that this cluster gets that version: ${joinWithLimit([...files], 5)}. If it does, review the directory that deploys it`
  return [reviewFinding('review.not-read', { message })]
}

/** A policy with a variable has an item of its own. */
function writtenIn({ entryPoints, root }: Repository, namespace: string | undefined): readonly Written[] {
  const isInScope = (object: RawObject): boolean =>
    namespace === undefined || isUnplaced(object) || (namespaceOf(object) ?? namespace) === namespace
  return entryPoints
    .filter(({ isRelated }) => isRelated)
    .flatMap(({ name, pieces }) =>
      pieces
        .flatMap(({ policies }) => policies)
        .filter(({ object }) => isInScope(object) && !isTemplate(object))
        .map(({ object }) => ({ entry: name, file: relative(root, object.origin.file), object })),
    )
}

function manifestsIn({ workspace }: Side): readonly RawObject[] {
  return [...workspace].flatMap(([namespace, input]) => [...parseInput(namespace, input).manifests.values()])
}

const rulesOf = ({ value }: RawObject): string => sortedJson([value.spec, value.specs])
