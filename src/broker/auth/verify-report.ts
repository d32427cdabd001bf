/** Reduces the report of an agent with a Kubernetes token to the pods that the API server has shown on its node. */

import { LRUCache } from 'lru-cache'
import { Failure } from '#base/failure'
import { isAddressInCidrs } from '#base/prefix'
import { canonicalAddresses, classifyAddress } from '#flows/address'
import { unverifiedNamespace } from '#flows/capture-gaps'
import type { Labels } from '#flows/ip-owner'
import { stableLabels } from '#flows/stable-labels'
import { explainBadName } from '#objects/manifests/kinds/names'
import type { ClusterClient } from '#sources/cluster/client'
import { type ApiObject, startInformer } from '#sources/cluster/informer'
import type { NodeReport, ReportedFlow, ReportedPod } from '#wire/agent-report'

export type ReportVerifier = {
  readonly verify: (node: string, report: NodeReport) => Promise<NodeReport>
  /**
   * Handles flows whose pod the API server has never shown, as when it was deleted while no broker ran. They move to the
   * namespace `_unverified`, where they belong to no workload.
   */
  readonly quarantine: (flows: readonly ReportedFlow[]) => ReportedFlow[]
  readonly close: () => void
}

type Owner = { readonly kind: string; readonly name: string }

type PodOrNode = ApiObject & {
  readonly metadata: { readonly labels?: Labels; readonly ownerReferences?: readonly Owner[] }
  readonly spec?: { readonly nodeName?: string; readonly hostNetwork?: boolean; readonly podCIDRs?: string[] }
  readonly status?: {
    readonly podIPs?: readonly { readonly ip: string }[]
    readonly addresses?: readonly { readonly address: string }[]
  }
}

type SeenPod = Pick<ReportedPod, 'namespace' | 'name' | 'labels' | 'addresses' | 'hostNetwork'> & {
  readonly node: string | undefined
  readonly owners: readonly Owner[]
}

export function startReportVerifier(client: ClusterClient, warn: (message: string) => void): ReportVerifier {
  /** The pods that the API server has listed, by UID. Deleted pods stay, because a report can arrive after its pod is gone. */
  const seen = new LRUCache<string, SeenPod>({ max: 200_000 })
  /** The latest UID of each `namespace/name`, for Hubble flows, which have no UID. */
  const newestUids = new LRUCache<string, string>({ max: 200_000 })

  function remember(object: ApiObject): void {
    const { metadata, spec, status } = object as PodOrNode
    const { namespace = '', name, uid, labels = {}, ownerReferences = [] } = metadata
    const ips = [...(seen.get(uid)?.addresses ?? []), ...(status?.podIPs ?? []).map(({ ip }) => ip)]
    const owners = ownerReferences.map((owner) => ({ kind: owner.kind, name: owner.name }))
    const placement = { node: spec?.nodeName, hostNetwork: spec?.hostNetwork === true }
    seen.set(uid, { namespace, name, labels, owners, ...placement, addresses: [...canonicalAddresses(ips)] })
    newestUids.set(`${namespace}/${name}`, uid)
  }
  const informer = startInformer(client, { path: '/api/v1/pods', upsert: remember, delete: remember, error: warn })

  const podOf = ({ pod }: ReportedFlow): SeenPod | undefined =>
    seen.get(pod.uid ?? newestUids.get(`${pod.namespace}/${pod.name}`) ?? '')

  /**
   * Verifies the IP of the flow's own pod. Generated policies can allow a pod by its IP, so an agent must not be able to
   * choose it.
   */
  function confirmAddress(flow: ReportedFlow): ReportedFlow | readonly [] {
    const real = podOf(flow)
    if (real === undefined || real.addresses.includes(flow.pod.address)) return flow
    if (!real.hostNetwork && Object.keys(stableLabels(real.labels)).length > 0) return flow
    const address = real.addresses.at(-1)
    return address === undefined ? [] : { ...flow, pod: { ...flow.pod, address } }
  }

  function confirm(node: string, pod: ReportedPod): ReportedPod | undefined {
    const real = seen.get(pod.uid)
    if (real?.node !== node || real.namespace !== pod.namespace || real.name !== pod.name) return undefined
    if (!canonicalAddresses(pod.addresses).every((address) => real.addresses.includes(address))) return undefined
    const { workload, ...rest } = pod
    const isOwner = workload !== undefined && real.owners.some((owner) => belongsTo(owner, workload))
    return { ...rest, labels: real.labels, hostNetwork: real.hostNetwork, ...(isOwner && { workload }) }
  }

  /** Gets a pod from the API server, because the agent's watch can be ahead of the broker's. */
  async function lookUp(node: string, pod: ReportedPod): Promise<ReportedPod | undefined> {
    if (explainBadName('Pod', pod.name) || explainBadName('Namespace', pod.namespace)) return undefined
    const found = await client.get(`/api/v1/namespaces/${pod.namespace}/pods/${pod.name}`)
    if (found !== undefined) remember(found as ApiObject)
    const confirmed = confirm(node, pod)
    if (confirmed === undefined && found === undefined && informer.hasSynced() && informer.error() !== undefined)
      throw new Failure('cluster.unreachable', `cannot verify pod ${pod.namespace}/${pod.name}: ${informer.error()}`)
    return confirmed
  }

  async function confirmNode(name: string, claimed: NonNullable<NodeReport['node']>): Promise<typeof claimed> {
    const real = (await client.get(`/api/v1/nodes/${name}`)) as PodOrNode | undefined
    const listed = canonicalAddresses((real?.status?.addresses ?? []).map(({ address }) => address))
    const podCidrs = real?.spec?.podCIDRs ?? []
    // The Node does not list its gateway and tunnel addresses, which are private or in its pod CIDRs.
    const addresses = canonicalAddresses(claimed.addresses).filter(
      (address) =>
        listed.includes(address) || classifyAddress(address) === 'private' || isAddressInCidrs(address, podCidrs),
    )
    return { ...claimed, addresses, podCidrs }
  }

  return {
    async verify(node, report) {
      const pods: ReportedPod[] = []
      for (const pod of report.pods) {
        const confirmed = confirm(node, pod) ?? (await lookUp(node, pod))
        if (confirmed !== undefined) pods.push(confirmed)
      }
      const flows = report.flows.flatMap(confirmAddress)
      return { ...report, pods, flows, ...(report.node && { node: await confirmNode(node, report.node) }) }
    },
    quarantine: (flows) =>
      flows
        .filter((flow) => podOf(flow) === undefined)
        .map(({ pod: { namespace, name, address }, ...flow }) => ({
          ...flow,
          pod: { namespace: unverifiedNamespace, name: `${namespace}.${name}`.slice(0, 253), address },
        })),
    close: informer.close,
  }
}

/** A ReplicaSet's name is its workload's name with one suffix. A Job of a CronJob or JobSet can have several. */
function belongsTo(owner: Owner, workload: Owner): boolean {
  if (owner.kind === 'Job' && ['CronJob', 'JobSet'].includes(workload.kind))
    return owner.name.startsWith(`${workload.name}-`)
  return [owner.name, owner.name.replace(/-[^-]+$/, '')].includes(workload.name)
}
