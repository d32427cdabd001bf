/** Says which units the review of a change has rendered, and why. */

import { joinWithLimit } from '#base/text'
import type { RenderScope, WholeRenderCause } from '#policies/change/render-scope'
import { counted, printCount } from './phrases'

const causes: Readonly<Record<WholeRenderCause, string>> = {
  'no-policies': "the cluster's objects list no policy",
  'deployers-unread':
    "the objects of Flux or Argo CD could not be listed (see rbac/portolan-reader.yaml, or upgrade the broker's role)",
  'no-revisions': "the cluster's objects do not show which commits Flux or Argo CD has deployed",
  'commits-absent':
    'the checkout lacks the commits that the cluster has deployed (in GitHub Actions, set fetch-depth: 0)',
}

export function wordRenderScope(scope: RenderScope | undefined): readonly string[] {
  if (scope === undefined) return []
  if (scope.kind === 'whole') return [`every unit, because ${causes[scope.cause]}`]
  const { rendered, fromCluster, behind, notInCluster } = scope
  const listed = (names: readonly string[], reason: string): readonly string[] =>
    names.length === 0 ? [] : [`${joinWithLimit(names, 3)}, ${reason}`]
  return [
    `${printCount(rendered)} of ${counted(rendered + fromCluster, 'unit')}${fromCluster === 0 ? '' : ', and the cluster supplied the rest'}`,
    ...listed(behind, 'where the cluster may differ from the base'),
    ...listed(notInCluster, 'which the cluster lacks'),
  ]
}
