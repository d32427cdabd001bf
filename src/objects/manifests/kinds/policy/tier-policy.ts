/**
 * Parses AdminNetworkPolicy and BaselineAdminNetworkPolicy (v1alpha1) and ClusterNetworkPolicy (v1alpha2), and validates
 * them against the experimental CRDs of sigs.k8s.io/network-policy-api v0.1 and v0.2.
 */

import { describeValue } from '#objects/manifests/text/raw-object'
import type { Meta } from '#objects/model/meta'
import type { NamespacedPods, PolicyTier, TierPolicy, TierPolicyKind, TierRule } from '#objects/model/tier-policy'
import { eksClusterPolicyKind, eksClusterPolicyVersion } from '#objects/model/tier-policy'
import { type Fields, hasField, itemsAt, mapAt, mapsAt, numberAt } from '../fields'
import { checkUnknownFields, checkVersion, parseUnlessRejected, reportRejection } from './policy-validation'
import { readSubject } from './tier-pods'
import { type RuleContext, readTierRule } from './tier-rule'
import { tierPolicySchemas } from './tier-schema'

const group = 'policy.networking.k8s.io'
const versions: Readonly<Record<TierPolicyKind, readonly string[]>> = {
  AdminNetworkPolicy: [`${group}/v1alpha1`],
  BaselineAdminNetworkPolicy: [`${group}/v1alpha1`],
  ClusterNetworkPolicy: [`${group}/v1alpha2`, `${group}/v1beta1`],
  [eksClusterPolicyKind]: [eksClusterPolicyVersion],
}

const specFields: Readonly<Record<TierPolicyKind, readonly string[]>> = {
  AdminNetworkPolicy: ['priority', 'subject', 'ingress', 'egress'],
  BaselineAdminNetworkPolicy: ['subject', 'ingress', 'egress'],
  ClusterNetworkPolicy: ['tier', 'priority', 'subject', 'ingress', 'egress'],
  [eksClusterPolicyKind]: ['tier', 'priority', 'subject', 'ingress', 'egress'],
}

/** Reports findings and returns undefined for a policy that the API server would reject. */
export function parseTierPolicy(root: Fields, meta: Meta, kind: TierPolicyKind): TierPolicy | undefined {
  return parseUnlessRejected(root, () => {
    checkVersion(root, versions[kind])
    checkName(root, meta, kind)
    checkUnknownFields(root, ['apiVersion', 'kind', 'metadata', 'spec', 'status'])
    const spec = mapAt(root, 'spec')
    checkUnknownFields(spec, specFields[kind])
    return {
      kind,
      meta,
      tier: parseTier(spec, kind),
      priority: kind === 'BaselineAdminNetworkPolicy' ? 0 : parsePriority(spec),
      subject: parseSubject(spec, kind),
      ingress: parseRules(spec, { kind, side: 'ingress' }),
      egress: parseRules(spec, { kind, side: 'egress' }),
    }
  })
}

function checkName(root: Fields, meta: Meta, kind: TierPolicyKind): void {
  if (kind !== 'BaselineAdminNetworkPolicy' || meta.name === 'default') return
  const problem = 'a BaselineAdminNetworkPolicy must be named "default"'
  reportRejection(mapAt(root, 'metadata'), 'name', { problem, hint: 'write name: default' })
}

function parseTier(spec: Fields, kind: TierPolicyKind): PolicyTier {
  if (kind === 'AdminNetworkPolicy') return 'admin'
  if (kind === 'BaselineAdminNetworkPolicy') return 'baseline'
  const { tier } = spec.values
  if (tier === 'Admin') return 'admin'
  if (tier !== 'Baseline') {
    const problem = hasField(spec, 'tier') ? `${describeValue(tier)} is not a valid tier` : 'it has no tier'
    reportRejection(spec, 'tier', { problem, hint: 'write Admin or Baseline' })
  }
  return 'baseline'
}

const priorities = { from: 0, to: 1000, noun: 'a priority from 0 to 1000' }

function parsePriority(spec: Fields): number {
  if (!hasField(spec, 'priority'))
    reportRejection(spec, 'priority', { problem: 'it has no priority', hint: 'write one from 0 to 1000' })
  const { priority } = spec.values
  if (typeof priority === 'number' && !(Number.isInteger(priority) && priority >= 0 && priority <= 1000)) {
    const problem = `${priority} is not a priority from 0 to 1000`
    reportRejection(spec, 'priority', { problem, hint: 'lower values take precedence' })
    return 0
  }
  return numberAt(spec, 'priority', priorities) ?? 0
}

function parseSubject(spec: Fields, kind: TierPolicyKind): NamespacedPods {
  const subject = mapAt(spec, 'subject')
  checkUnknownFields(subject, ['namespaces', 'pods'])
  const count = ['namespaces', 'pods'].filter((key) => hasField(subject, key)).length
  if (count !== 1) {
    const problem =
      count === 0 ? 'its subject is neither namespaces nor pods' : 'its subject is both namespaces and pods'
    reportRejection(spec, 'subject', { problem, hint: 'write one of them; for every pod, namespaces: {}' })
  }
  return readSubject(subject, tierPolicySchemas[kind])
}

type Side = { readonly kind: TierPolicyKind; readonly side: 'ingress' | 'egress' }

function parseRules(spec: Fields, { kind, side }: Side): readonly TierRule[] {
  const { maxRules } = tierPolicySchemas[kind]
  const count = itemsAt(spec, side).length
  if (count > maxRules) {
    const problem = `it has ${count} ${side} rules, but a ${kind} allows at most ${maxRules}`
    reportRejection(spec, side, { problem, hint: 'spread them over several policies' })
  }
  const context: RuleContext = { side, grammar: tierPolicySchemas[kind] }
  return mapsAt(spec, side).map((rule) => readTierRule(rule, context))
}
