/** The workloads of a cluster as a trial sees them: their pods, a lasting selector and their declared ports. */

import { groupBy } from '#base/group-by'
import { memoize } from '#base/memoize'
import { compareText } from '#base/text'
import { type PodSet, podOfSet, podSetsOf } from '#diagnosis/dependencies/pod-sets'
import { workloadOfPod } from '#flows/pod-workload'
import { stableLabels } from '#flows/stable-labels'
import { membershipOf, tunnelPorts } from '#network/istio/membership'
import { isEmptySelector } from '#network/policy/selector-text'
import type { Cluster } from '#objects/model/cluster'
import { servicesByNamespace } from '#objects/model/cluster-index'
import { declaredPorts, type Pod } from '#objects/model/pod'
import { type LabelSelector, matchesSelector } from '#objects/model/selector'
import type { Protocol, Service } from '#objects/model/service'
import { commonLabels } from '#policies/record/compare-labels'
import { selectorOfLabels } from '#policies/record/required-labels'
import { printSubject, type TrialSubject } from './trial-marks'

export type TrialWorkload = Required<TrialSubject> & {
  /** The running pods and the next one, without those on the host network. */
  readonly pods: readonly Pod[]
  /** Undefined if the pods have no lasting label. */
  readonly selector: LabelSelector | undefined
}

export type TrialPort = { readonly protocol: Protocol; readonly port: number }

/** An upgrade during the trial changes these. */
const versionLabels = ['app.kubernetes.io/version', 'helm.sh/chart', 'chart']

export const workloadsByNamespace = memoize((cluster: Cluster): ReadonlyMap<string, readonly TrialWorkload[]> => {
  const groups = groupBy(podSetsOf(cluster).values(), (set) => printSubject(subjectOf(set)))
  const workloads = [...groups.values()].map((sets): TrialWorkload => {
    const pods = sets.flatMap(currentAndNextPods).filter(({ hostNetwork }) => !hostNetwork)
    return { ...subjectOf(sets[0]), pods, selector: lastingSelector(sets[0], pods) }
  })
  return groupBy(workloads, ({ namespace }) => namespace)
})

export function workloadsIn(cluster: Cluster, namespace: string): readonly TrialWorkload[] {
  return workloadsByNamespace(cluster).get(namespace) ?? []
}

export function selectsAny(selector: LabelSelector, pods: readonly Pod[]): boolean {
  return pods.some(({ meta }) => matchesSelector(selector, meta.labels))
}

export function workloadsMatching(
  cluster: Cluster,
  namespace: string,
  selector: LabelSelector,
): readonly TrialWorkload[] {
  return workloadsIn(cluster, namespace).filter(({ pods }) => selectsAny(selector, pods))
}

export function servicesOf(cluster: Cluster, { namespace, pods }: TrialWorkload): readonly Service[] {
  return (servicesByNamespace(cluster).get(namespace) ?? []).filter(
    ({ selector = {} }) => Object.keys(selector).length > 0 && selectsAny(selectorOfLabels(selector), pods),
  )
}

/** The ports of the workload's containers and Services, and the one for Prometheus. Empty if it declares none. */
export function portsOf(cluster: Cluster, workload: TrialWorkload): readonly TrialPort[] {
  const { pods } = workload
  const services = servicesOf(cluster, workload)
  const ports: TrialPort[] = pods
    .flatMap(declaredPorts)
    .map(({ protocol, containerPort }) => ({ protocol, port: containerPort }))
  for (const { protocol, targetPort } of services.flatMap((service) => service.ports))
    if (typeof targetPort === 'number') ports.push({ protocol, port: targetPort })
  for (const { meta } of [...pods, ...services]) {
    const port = Number(meta.annotations['prometheus.io/port'])
    if (Number.isInteger(port) && port > 0 && port <= 65_535) ports.push({ protocol: 'TCP', port })
  }
  if (ports.length > 0 && pods.some((pod) => isAmbient(cluster, pod)))
    ports.push({ protocol: 'TCP', port: tunnelPorts.Istio })
  if (ports.length > 0 && pods.some((pod) => membershipOf(cluster, pod) === 'Linkerd'))
    ports.push({ protocol: 'TCP', port: tunnelPorts.Linkerd })
  const distinct = new Map(ports.map((port) => [printPort(port), port]))
  return [...distinct.values()].sort((a, b) => a.port - b.port || compareText(a.protocol, b.protocol))
}

export function printPort({ protocol, port }: TrialPort): string {
  return `${port}/${protocol}`
}

function isAmbient({ namespaces }: Cluster, { meta }: Pod): boolean {
  const label = 'istio.io/dataplane-mode'
  return (meta.labels[label] ?? namespaces.get(meta.namespace)?.meta.labels[label]) === 'ambient'
}

function subjectOf({ meta }: PodSet): Required<TrialSubject> {
  const { kind, name } = meta.kind === 'Pod' ? workloadOfPod(meta) : meta
  // An Argo Rollout, for example, replaces its ReplicaSet with each release.
  const [owner] = meta.kind === 'ReplicaSet' ? meta.ownerReferences : []
  return { namespace: meta.namespace, workload: { kind: owner?.kind ?? kind, name: owner?.name ?? name } }
}

function currentAndNextPods(set: PodSet): readonly Pod[] {
  if (set.meta.kind === 'Pod') return set.pods
  const labels = { ...set.template.labels, ...(set.meta.kind === 'Job' && { 'job-name': set.meta.name }) }
  return [...set.pods, podOfSet({ ...set, template: { ...set.template, labels }, pods: [] })]
}

function lastingSelector({ meta, selector }: PodSet, pods: readonly Pod[]): LabelSelector | undefined {
  const hasFixedSelector = ['Deployment', 'StatefulSet', 'DaemonSet'].includes(meta.kind)
  if (hasFixedSelector && selector !== undefined && !isEmptySelector(selector)) return selector
  if (meta.kind === 'Job' && meta.generateName === undefined) return selectorOfLabels({ 'job-name': meta.name })
  const shared = stableLabels(commonLabels(pods.map((pod) => pod.meta.labels)))
  const lasting = Object.entries(shared).filter(
    ([key]) => !versionLabels.includes(key) && !key.endsWith('template-hash'),
  )
  return lasting.length === 0 ? undefined : selectorOfLabels(Object.fromEntries(lasting))
}
