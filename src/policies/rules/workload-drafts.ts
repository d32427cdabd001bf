/** A workload as the subject of a policy, and the rules that are drafted for it. */

import type { Instant } from '#flows/instant'
import type { LabelSelector } from '#objects/model/selector'
import type { PodSelection } from '#policies/record/select-pods'
import { hasSidecar } from './mesh-rules'
import type { PolicyPort, RuleDrafts } from './rule-draft'

export type TargetWorkload = {
  readonly namespace: string
  /** `Pod` for a pod without a controller. */
  readonly kind: string
  readonly name: string
  readonly selector: LabelSelector
  readonly isHostNetwork: boolean
  readonly hasSidecar: boolean
  /** True when flows were recorded at the workload's own pods. */
  readonly isRecorded: boolean
  /** Other workloads that the selector also matches, sorted, such as `Deployment canary`. */
  readonly alsoSelects: readonly string[]
}

export function targetOf({ owner, selector, others }: PodSelection): TargetWorkload {
  const { namespace, kind, name, isHostNetwork, isRecorded, labelSets } = owner
  const alsoSelects = others.map((one) => `${one.kind} ${one.name}`)
  const isInMesh = [...labelSets.values()].some(hasSidecar)
  return { namespace, kind, name, selector, isHostNetwork, hasSidecar: isInMesh, isRecorded, alsoSelects }
}

/** A denied connection, which produces no rule. */
export type DeniedConnection = {
  readonly text: string
  hits: number
  lastSeen: Instant
}

/** A pod whose connection a policy may have denied. `namespace` is absent if only the pod's IP is known. */
export type DeniedPod = { readonly isEgress: boolean; readonly namespace?: string; readonly port: PolicyPort }

export type WorkloadRuleDrafts = {
  readonly target: TargetWorkload
  readonly ingress: RuleDrafts
  readonly egress: RuleDrafts
  readonly refused: Map<string, DeniedConnection>
  /** Services whose backends are unknown. */
  readonly unknownBackends: Set<string>
  /** Services of which only the recorded backends are known. */
  readonly partlyKnown: Set<string>
  /** The IPs that rules allow in place of a pod or Service, with notes about their owners. */
  readonly unattributed: Map<string, Set<string>>
  /** The addresses that were denied on each ingress port, by `port/protocol`. */
  readonly deniedClients: Map<string, Set<string>>
  readonly deniedPods: DeniedPod[]
  /** The egress ports that carry DNS queries, as `port/protocol`. */
  readonly dnsPorts: Set<string>
  /** The names that the DNS rule passes. By default, all. */
  lookups?: readonly string[]
  /** The recorded peers that no selector can match. */
  readonly unselectable: Set<string>
  /** The DNS names that rules allow by address. */
  readonly pinnedNames: { readonly host: string; readonly address: string }[]
  /** The time range of the flows that became rules. */
  firstSeen?: Instant
  lastSeen?: Instant
  /** Set if the rules include the declared dependencies. */
  isDeclared?: boolean
}

export function emptyRuleDrafts(target: TargetWorkload): WorkloadRuleDrafts {
  return {
    target,
    ingress: new Map(),
    egress: new Map(),
    refused: new Map(),
    unknownBackends: new Set(),
    partlyKnown: new Set(),
    unattributed: new Map(),
    deniedClients: new Map(),
    deniedPods: [],
    dnsPorts: new Set(),
    pinnedNames: [],
    unselectable: new Set(),
  }
}
