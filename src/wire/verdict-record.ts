/** An audit verdict in the format of the kguardian-compatible route. */
import Type, { type Static } from 'typebox'
import { type Instant, printWithoutZone } from '#flows/instant'
import { enumSchema, nullableText } from './schema-parts'

export const verdictNames = ['Allow', 'WouldDeny'] as const
export const policyDirections = ['Ingress', 'Egress'] as const

export const VerdictRecord = Type.Object(
  {
    id: Type.Integer(),
    policy_uid: Type.String(),
    policy_namespace: Type.String({ description: 'empty: the policy is cluster-scoped' }),
    policy_name: Type.String(),
    direction: enumSchema(policyDirections, 'Direction of the policy rules'),
    src_namespace: nullableText('Source pod namespace'),
    src_pod: nullableText('Source pod name'),
    dst_namespace: nullableText('Destination pod namespace'),
    dst_pod: nullableText('Destination pod name'),
    dst_port: Type.Integer(),
    protocol: Type.String(),
    reason: nullableText('Why the flow would be denied'),
    observed_at: Type.String({ description: 'UTC' }),
    verdict: enumSchema(verdictNames, 'The verdict if the policy were enforced'),
  },
  { description: 'The verdict of an audit policy for one flow.' },
)

export type VerdictRecord = Static<typeof VerdictRecord>

export function printVerdict(verdict: StoredVerdict): VerdictRecord {
  return {
    id: verdict.id,
    policy_uid: verdict.policyUid,
    policy_namespace: verdict.policyNamespace,
    policy_name: verdict.policyName,
    direction: verdict.direction,
    src_namespace: verdict.source.namespace,
    src_pod: verdict.source.pod,
    dst_namespace: verdict.destination.namespace,
    dst_pod: verdict.destination.pod,
    dst_port: verdict.destination.port,
    protocol: verdict.protocol,
    reason: verdict.reason,
    observed_at: printWithoutZone(verdict.observedAt),
    verdict: verdict.verdict,
  }
}

/** The verdict that an audited policy would have given a flow. */
export type StoredVerdict = {
  readonly id: number
  readonly policyUid: string
  readonly policyNamespace: string
  readonly policyName: string
  readonly direction: 'Ingress' | 'Egress'
  readonly source: { readonly namespace: string | null; readonly pod: string | null }
  readonly destination: { readonly namespace: string | null; readonly pod: string | null; readonly port: number }
  readonly protocol: string
  readonly reason: string | null
  readonly observedAt: Instant
  readonly verdict: 'Allow' | 'WouldDeny'
}
