/** The Helm release that owns a policy. Only its values can change such a policy, and Portolan edits no values. */

import type { Meta } from '#objects/model/meta'

export type PolicyRelease = {
  readonly name: string
  readonly namespace: string
  /** Set if Portolan has rendered its chart. Otherwise only the cluster has the policy. */
  readonly isRendered: boolean
}

/**
 * Returns the release of an applied policy, by the marks that it has.
 * Argo CD only renders a chart, so its objects lack Helm's annotations, and have only the chart's labels.
 */
export function releaseOfApplied({ annotations, labels, namespace, ownerReferences }: Meta): PolicyRelease | undefined {
  if (ownerReferences.length > 0) return undefined
  const isOfChart = 'helm.sh/chart' in labels || labels['app.kubernetes.io/managed-by'] === 'Helm'
  const name =
    annotations['meta.helm.sh/release-name'] ?? (isOfChart ? labels['app.kubernetes.io/instance'] : undefined)
  if (name === undefined) return undefined
  return { name, namespace: annotations['meta.helm.sh/release-namespace'] ?? namespace, isRendered: false }
}

export function printRelease({ namespace, name }: Pick<PolicyRelease, 'namespace' | 'name'>): string {
  return namespace === '' ? name : `${namespace}/${name}`
}
