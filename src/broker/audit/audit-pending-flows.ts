/** Evaluates pending flows against every audited policy set and updates each policy's counters. */

import { printRef } from '#base/finding'
import { getOrAdd } from '#base/get-or-add'
import type {
  AuditedFlows,
  AuditKey,
  AuditObjects,
  DeniedPeer,
  NewVerdict,
  PendingFlow,
  PolicySetCounts,
  StoredAuditObject,
} from '#broker/store/audit/audit-store'
import { type Directory, indexDirectory } from '#flows/directory'
import type { StoredFlow } from '#flows/flow'
import { connectedPort } from '#flows/intern-endpoints'
import type { PolicyEffect } from '#network/policy/audit/policy-effects'
import { referenceKind } from '#objects/model/calico'
import { queryPolicyEffects } from '#query/policy/stored-audit'
import { isAuditPolicy } from './audit-manifests'

type AuditSet = {
  readonly semantics: string
  readonly effectsOf: ReturnType<typeof queryPolicyEffects>
  /** Keyed by `kind namespace/name`. */
  readonly policies: ReadonlyMap<string, StoredAuditObject>
}

export function auditPendingFlows(
  { objects }: AuditObjects,
  directory: Directory,
): (flows: readonly PendingFlow[]) => AuditedFlows {
  const index = indexDirectory(directory)
  const policies = objects.filter(isAuditPolicy)
  const sets = [...new Set(policies.map(({ semantics }) => semantics))].map((semantics): AuditSet => {
    const own = policies.filter((policy) => policy.semantics === semantics)
    return {
      semantics,
      effectsOf: queryPolicyEffects(objects, semantics, index),
      policies: new Map(
        own.map((policy) => [
          refText({ ...policy, kind: referenceKind(policy.kind, String(policy.manifest.apiVersion)) }),
          policy,
        ]),
      ),
    }
  })
  return (flows) => {
    const draft = newDraft()
    for (const { flow, scope } of flows) {
      if (flow !== undefined) for (const set of sets) evaluateIn(draft, set, { flow, scope })
    }
    return finish(draft)
  }
}

function refText({ kind, namespace, name }: AuditKey): string {
  return printRef({ kind, ...(namespace !== '' && { namespace }), name })
}

type Open<Counts> = { -readonly [Name in keyof Counts]: Counts[Name] }

type Draft = {
  readonly verdicts: NewVerdict[]
  readonly sets: Map<string, Open<PolicySetCounts>>
  readonly policies: Map<string, { readonly key: AuditKey; evaluated: number; allowed: number; wouldDeny: number }>
  readonly offenders: Map<string, Open<AuditKey & DeniedPeer>>
}

function newDraft(): Draft {
  return { verdicts: [], sets: new Map(), policies: new Map(), offenders: new Map() }
}

type Scoped = { readonly flow: StoredFlow; readonly scope: number }

function evaluateIn(draft: Draft, set: AuditSet, { flow, scope }: Scoped): void {
  const all = [...set.policies.values()]
  const isNew = ({ generation }: StoredAuditObject): boolean => generation >= scope
  if (!all.some(isNew)) return
  // Do not add the flow to the totals again if older policies of this set have already audited it.
  const counts = all.every(isNew) ? countsOf(draft, set.semantics) : zero()
  if (flow.decision.toUpperCase() === 'DROP') {
    counts.dropped++
    return
  }
  const { verdict, effects } = set.effectsOf(flow)
  counts.evaluated++
  if (verdict.kind === 'allowed') counts.allowed++
  else if (verdict.kind === 'denied') counts.wouldDeny++
  else counts.unknown++
  const own = effects.flatMap((effect) => {
    const policy = set.policies.get(printRef(effect.policy))
    return policy === undefined || !isNew(policy) ? [] : [{ policy, effect }]
  })
  for (const { policy, effect } of own) draft.verdicts.push(verdictOf(flow, policy, effect))
  for (const policy of new Set(own.map((one) => one.policy))) {
    const denied = own.find((one) => one.policy === policy && one.effect.reason !== null)
    countPolicy(draft, policy, denied !== undefined)
    if (denied !== undefined) countOffender(draft, policy, { peer: denied.effect.other, flow })
  }
}

function zero(): Open<PolicySetCounts> {
  return { evaluated: 0, allowed: 0, wouldDeny: 0, unknown: 0, dropped: 0 }
}

function countsOf({ sets }: Draft, semantics: string): Open<PolicySetCounts> {
  return getOrAdd(sets, semantics, zero)
}

function countPolicy({ policies }: Draft, { kind, namespace, name }: AuditKey, isDenied: boolean): void {
  const key = { kind, namespace, name }
  const text = refText(key)
  const counts = getOrAdd(policies, text, () => ({ key, evaluated: 0, allowed: 0, wouldDeny: 0 }))
  counts.evaluated++
  if (isDenied) counts.wouldDeny++
  else counts.allowed++
}

function countOffender(
  { offenders }: Draft,
  { kind, namespace, name }: AuditKey,
  { peer, flow }: { readonly peer: string; readonly flow: StoredFlow },
): void {
  const key = `${kind} ${namespace}/${name} ${peer}`
  const known = getOrAdd(offenders, key, () => ({ kind, namespace, name, peer, flows: 0, lastSeen: flow.lastSeen }))
  known.flows++
  known.lastSeen = Math.max(known.lastSeen, flow.lastSeen)
}

function verdictOf(flow: StoredFlow, policy: StoredAuditObject, effect: PolicyEffect): NewVerdict {
  const own = { namespace: flow.pod.namespace, pod: flow.pod.name }
  const peer = flow.peer ?? flow.inferredPeer ?? null
  // A Service peer has no pod name.
  const other = { namespace: peer?.namespace ?? null, pod: peer === null || peer.kind === 'service' ? null : peer.name }
  const [source, target] = flow.direction === 'EGRESS' ? [own, other] : [other, own]
  return {
    policyUid: policy.uid,
    policyNamespace: policy.namespace,
    policyName: policy.name,
    direction: effect.direction === 'egress' ? 'Egress' : 'Ingress',
    source,
    destination: { ...target, port: connectedPort(flow) ?? 0 },
    protocol: flow.protocol,
    reason: effect.reason,
    observedAt: flow.lastSeen,
    verdict: effect.reason === null ? 'Allow' : 'WouldDeny',
  }
}

function finish({ verdicts, sets, policies, offenders }: Draft): AuditedFlows {
  return {
    verdicts,
    sets: [...sets].map(([semantics, counts]) => ({ semantics, ...counts })),
    policies: [...policies.values()].map(({ key, ...counts }) => ({ ...key, ...counts })),
    offenders: [...offenders.values()],
  }
}
