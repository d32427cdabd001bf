/** `workload-limited`: a change limits a workload's egress for the first time, or takes the internet from it. Settings declare few of those calls. */

import { printRef } from '#base/finding'
import { groupBy } from '#base/group-by'
import { joinWithLimit } from '#base/text'
import { type PodSet, podOfSet, podSetsByNamespace, podSetsOf } from '#diagnosis/dependencies/pod-sets'
import type { PolicyIndex } from '#network/policy/evaluate/policy-index'
import { keyOf } from '#objects/model/meta'
import { viewOf } from '#policies/assessment/namespace-view'
import type { Item } from '#policies/items/item'
import type { Change } from '../assess-change'
import { rolledOut } from '../changed-access'
import { isolatingPolicies, portsOfOutside } from '../isolation'
import { riskItem } from '../risk-item'

/** With `hasInternet`, some ports of every public server are left. */
export type WorkloadLimited = {
  readonly kind: 'workload-limited'
  readonly hasInternet: boolean
  readonly workloads: readonly string[]
  readonly policies: readonly string[]
}

export function limitedWorkloadItems(change: Change, namespace: string): readonly Item<WorkloadLimited>[] {
  const [before, after] = [rolledOut(change.before.lasting), rolledOut(change.after.lasting)]
  const limited = (podSetsByNamespace(after.cluster).get(namespace) ?? []).flatMap((workload) => {
    const former = podSetsOf(before.cluster).get(printRef(workload.meta))
    if (former === undefined || change.states.retired.has(printRef(workload.meta))) return []
    const [old, next] = [egressOf(before, former), egressOf(after, workload)]
    const isLimited = old.ports !== next.ports && (old.policies.length === 0 || !next.hasInternet)
    return isLimited && next.policies.length > 0 ? { ...next, name: keyOf(workload.meta) } : []
  })
  return [...groupBy(limited, ({ hasInternet }) => hasInternet)].flatMap(([hasInternet, same]) => {
    const workloads = same.map(({ name }) => name).sort()
    const policies = [...new Set(same.flatMap((one) => one.policies))]
    const loss = hasInternet ? 'can call only what its new rules list' : 'no longer has unrestricted egress'
    return riskItem<WorkloadLimited>(viewOf(change.after.lasting, namespace), {
      kind: 'unseen',
      meaning: hasInternet ? 'limited egress' : 'lost internet',
      extent: workloads,
      title: `${joinWithLimit(workloads, 6)} ${loss}`,
      situation: { kind: 'workload-limited', hasInternet, workloads, policies },
    })
  })
}

/** `ports` is a key for the ports on which the workload can call any public address. */
type Egress = Pick<WorkloadLimited, 'hasInternet' | 'policies'> & { readonly ports: string }

function egressOf(index: PolicyIndex, workload: PodSet): Egress {
  const endpoint = { kind: 'pod', pod: podOfSet(workload) } as const
  const ports = [...portsOfOutside(index, endpoint, 'egress')].filter(([, ranges]) => ranges.length > 0)
  return {
    ports: JSON.stringify(ports),
    hasInternet: ports.length > 0,
    policies: isolatingPolicies(index, endpoint, 'egress').map(({ source }) => printRef(source.object)),
  }
}
