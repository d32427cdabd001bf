/** The next step after `policy allow`, `policy block` or `policy compile`: how the edited namespaces are deployed. */

import { emptyCluster } from '#objects/model/cluster'
import type { Edited } from '#policies/reconcile/edit-workspace'
import type { ApplyPlan } from '#policies/review/apply-plan'
import { isReviewFile } from '#policies/store/decisions'
import type { PolicyStore } from '../policies/open-policies'
import type { ApplyFlags } from './apply-command'
import { withExports } from './apply-directories'
import { describeDeployment } from './describe-deployment'
import { nextCommands } from './next-commands'

/** Each command names its namespaces, so that another team's fault cannot stop a repair. With `isWhole`, none does. */
export function planEdits(
  edited: Edited,
  { repository, filesOf }: PolicyStore,
  given: ApplyFlags,
  isWhole = false,
): Pick<ApplyPlan, 'due' | 'enforce' | 'bridge'> {
  const flags = withExports(given, repository)
  const described = [...edited.paths]
    .filter(([, paths]) => ![...paths].every(isReviewFile))
    .map(([namespace]) => {
      const view = filesOf(namespace)
      const files = edited.workspace.get(namespace)?.files ?? view.files
      const report = { namespace, unapplied: null, leftOut: [] }
      return describeDeployment({ cluster: emptyCluster, repository, filesOf, flags }, report, { ...view, files })
    })
  const { enforce, bridge } = nextCommands(
    described.map(({ route }) => route),
    { flags, isWhole: () => isWhole },
  )
  return { due: described.map(({ deployment }) => deployment), enforce, bridge }
}
