/** The nameservers that a pod's spec adds to cluster DNS, or puts in its place. */
import { memoize } from '#base/memoize'
import { workloadIdOfPod } from '#flows/pod-workload'
import type { Cluster } from '#objects/model/cluster'
import type { Pod } from '#objects/model/pod'

type DnsSpec = Pick<Pod, 'dnsPolicy' | 'dnsConfig'>

/** Stands for the servers in the node's resolv.conf, which no object shows. */
export const nodeNameserver = ''

/** The server that a pod asks first. Undefined if that is cluster DNS. */
export function firstNameserverOf({ dnsPolicy, dnsConfig }: DnsSpec = { dnsPolicy: '' }): string | undefined {
  if (dnsPolicy === 'Default') return nodeNameserver
  return dnsPolicy === 'None' ? dnsConfig?.nameservers[0] : undefined
}

/** By `NAMESPACE/KIND/NAME`. A template has precedence, because it describes the next pod. */
export const dnsSpecsOf = memoize(
  ({ pods, workloads }: Cluster): ReadonlyMap<string, DnsSpec> =>
    new Map(
      [
        ...[...pods.values()].map((spec) => ({ id: workloadIdOfPod(spec.meta), spec })),
        ...[...workloads.values()].map(({ meta, template: { spec } }) => ({
          id: `${meta.namespace}/${meta.kind}/${meta.name}`,
          spec,
        })),
      ].map(({ id, spec: { dnsPolicy, dnsConfig } }) => [id, { dnsPolicy, ...(dnsConfig && { dnsConfig }) }]),
    ),
)
