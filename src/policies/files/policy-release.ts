/** The Helm release that owns a policy. Only its values can change such a policy, and Portolan edits no values. */

import { stringify } from 'yaml'
import { isRecord } from '#base/json'
import type { Meta } from '#objects/model/meta'

export type PolicyRelease = {
  readonly name: string
  readonly namespace: string
  /** Set if Portolan has rendered its chart. Otherwise only the cluster has the policy. */
  readonly isRendered: boolean
  /** For a rendered chart, the values that turn off the policies in question. */
  readonly remedies?: readonly ChartRemedy[]
  /** The policies for which the search found no such value, each as `KIND NAME`. */
  readonly withoutRemedy?: readonly string[]
  /** The object of the repository that deploys a chart which was not rendered. `problem` is null if only the chart is missing. */
  readonly deployer?: { readonly name: string; readonly problem: string | null }
}

export type ChartValue = { readonly path: readonly string[]; readonly value: boolean }

/** What a second render shows of a value. It is a remedy only if `alsoChanges` is empty. Each object is `KIND NAME`. */
export type ChartSwitch = ChartValue & { readonly removes: readonly string[]; readonly alsoChanges: readonly string[] }

/** `field` is null for a file of values. `sharedBy` names the deployments that read the file, if there are several. */
export type ValuesPlace = {
  readonly file: string | null
  readonly field: string | null
  readonly sharedBy: string | null
}

export type ChartRemedy = ChartSwitch & {
  readonly place: ValuesPlace
  /** Set if the policy opts out of pruning, so that it stays in the cluster after the chart has dropped it. */
  readonly kept?: { readonly kind: string; readonly namespace: string; readonly name: string }
}

/** Returns these values as one YAML document. */
export function printValues(values: readonly ChartValue[]): string {
  return stringify(values.reduce<unknown>(withValue, {}))
}

function withValue(values: unknown, { path: [key, ...rest], value }: ChartValue): unknown {
  if (key === undefined) return value
  const others = isRecord(values) ? values : {}
  return { ...others, [key]: withValue(Object.hasOwn(others, key) ? others[key] : undefined, { path: rest, value }) }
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
