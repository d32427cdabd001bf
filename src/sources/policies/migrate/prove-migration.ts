/** Renders a copy of the repository with the edits of a migration. Each deployer and each cluster must keep its policies. */

import { Failure } from '#base/failure'
import type { PolicyFiles } from '#policies/files/parse-policies'
import { contentOf, keyOfObject } from '#policies/files/policy-manifest'
import { pathPrefixOf } from '#system/paths'
import type { GroupedRepository } from '../group-pieces'
import { findChangedDeployers } from '../move/compare-deployers'
import { cannotMove } from '../move/draft'
import { type InCopy, withEditedCopy } from '../with-edited-copy'

type OpenCluster = (directory: string, inCopy: InCopy) => Promise<GroupedRepository>

export function proveMigration(
  clusters: readonly GroupedRepository[],
  edits: PolicyFiles,
  open: OpenCluster,
): Promise<void> {
  const root = clusters[0]?.root ?? '.'
  return withEditedCopy(root, edits, async (inCopy) => {
    const spelled = (text: string): string => text.replaceAll(`${inCopy(root)}/`, pathPrefixOf(root))
    for (const before of clusters) {
      const after = await open(inCopy(before.directory), inCopy).catch((error: unknown) => {
        throw error instanceof Failure ? cannotMove(...spelled(error.message).split('\n')) : error
      })
      const problem = findDifference(before, after)
      if (problem !== undefined) throw cannotMove(...spelled(problem).split('\n'))
    }
  })
}

function findDifference(before: GroupedRepository, after: GroupedRepository): string | undefined {
  const [changed] = findChangedDeployers(before, after, {
    policiesOf: ({ policies }) => policies.map(({ object }) => object),
    textOf: (policy) => `${keyOfObject(policy)} ${contentOf(policy)}`,
  })
  if (changed === undefined || changed.policies.length === 0) return changed?.problem
  return `${changed.problem}.\nIf it is for a cluster that has no marker, declare that one too with portolan policy init.`
}
