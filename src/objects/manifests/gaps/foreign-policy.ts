/** Policies of other projects. Portolan does not evaluate them, but reads which traffic they can affect. */

import { printRef } from '#base/finding'
import { isRecord, recordOf } from '#base/json'
import type { Gap, PolicyScope } from '#objects/model/gap'
import { namePolicyKinds } from '#objects/model/policy-kinds'
import type { LabelSelector } from '#objects/model/selector'
import type { RawObject, RawRecord } from '../text/raw-object'

type ForeignKind = {
  readonly project: string
  readonly kind: string
  readonly groups: readonly [string, ...string[]]
  readonly isNamespaced: boolean
  readonly scope: (spec: RawRecord, namespace: string | undefined) => PolicyScope | undefined
}

const antrea = { project: 'Antrea', groups: ['crd.antrea.io'], scope: antreaScope } as const
const eks = { project: 'EKS', groups: ['networking.k8s.aws'] } as const
const istio = { project: 'Istio', groups: ['security.istio.io'], isNamespaced: true } as const

export const unsupportedPolicyKinds: readonly ForeignKind[] = [
  { ...antrea, kind: 'NetworkPolicy', isNamespaced: true },
  { ...antrea, kind: 'ClusterNetworkPolicy', isNamespaced: false },
  // Only one version of these is evaluated.
  { ...eks, kind: 'ClusterNetworkPolicy', isNamespaced: false, scope: eksClusterScope },
  ...namePolicyKinds.map(
    ({ platform, kind, group, form }): ForeignKind => ({
      project: platform,
      kind,
      groups: [group],
      isNamespaced: true,
      scope: (spec) => ({ ...selectedPods(spec), ...(form === 'matches' && { directions: ['egress'] }) }),
    }),
  ),
  {
    ...istio,
    kind: 'AuthorizationPolicy',
    scope: (spec, namespace) => (spec.action === 'AUDIT' ? undefined : istioScope(spec, namespace)),
  },
  {
    ...istio,
    kind: 'PeerAuthentication',
    scope: (spec, namespace) => (requiresMtls(spec) ? istioScope(spec, namespace) : undefined),
  },
]

export function findUnsupportedPolicyKind(kind: string, apiVersion: string): ForeignKind | undefined {
  return unsupportedPolicyKinds.find((one) => one.kind === kind && one.groups.includes(apiVersion.split('/')[0] ?? ''))
}

/** Returns the coverage gap for a policy kind that Portolan does not evaluate, or undefined if the object cannot affect traffic. */
export function unsupportedPolicyGap({ kind, apiVersion, value, origin }: RawObject): Gap | undefined {
  const metadata = recordOf(value.metadata)
  const foreign = findUnsupportedPolicyKind(kind, apiVersion) ?? otherPolicyKind(kind, apiVersion, metadata)
  if (foreign === undefined) return undefined
  const name = typeof metadata.name === 'string' ? metadata.name : '(unnamed)'
  const namespace = typeof metadata.namespace === 'string' && metadata.namespace !== '' ? metadata.namespace : 'default'
  const ref = { kind, ...(foreign.isNamespaced && metadata.name !== undefined && { namespace }), name }
  const isWellFormed =
    isRecord(value.spec ?? {}) &&
    Object.keys(value).every((key) => ['apiVersion', 'kind', 'metadata', 'spec', 'status'].includes(key))
  const policy = isWellFormed ? foreign.scope(recordOf(value.spec), ref.namespace) : {}
  if (policy === undefined) return undefined
  return {
    reason: 'unsupported',
    ...ref,
    kind: `${kind}.${apiVersion.split('/')[0]}`,
    policy,
    origin,
    message: `${foreign.project} ${printRef(ref)} is not evaluated`,
    hint: unsupportedPolicyKinds.includes(foreign)
      ? `check the policy with ${foreign.project}'s own tools`
      : 'correct its apiVersion, or check it with the tools of its project',
  }
}

/**
 * Whether objects of a kind can filter pod traffic, judged by its name. Staged and generated policies are not enforced, Multus
 * policies cover only secondary interfaces, and Antrea's control plane API repeats other policies.
 */
export function isNetworkPolicyKind(kind: string, apiVersion: string): boolean {
  return /^(?!Staged|Generated|Multi)\w*NetworkPolicy$/.test(kind) && !apiVersion.startsWith('controlplane.antrea.io/')
}

/** Recognizes a network policy of an unknown API group, which can also be a typo. */
function otherPolicyKind(kind: string, apiVersion: string, { namespace }: RawRecord): ForeignKind | undefined {
  if (!isNetworkPolicyKind(kind, apiVersion)) return undefined
  return { project: apiVersion, kind, groups: [apiVersion], isNamespaced: namespace !== undefined, scope: () => ({}) }
}

function recordsOf(value: unknown): readonly RawRecord[] {
  return Array.isArray(value) ? value.map(recordOf) : []
}

const directions = ['ingress', 'egress'] as const

function directionsWithRules(spec: RawRecord): NonNullable<PolicyScope['directions']> {
  return directions.filter((one) => (Array.isArray(spec[one]) ? spec[one].length > 0 : (spec[one] ?? null) !== null))
}

function rulesOf(spec: RawRecord): readonly RawRecord[] {
  return directions.flatMap((direction) => recordsOf(spec[direction]))
}

function hasOnlyActions(spec: RawRecord, actions: readonly unknown[]): boolean {
  return (
    directions.every((one) => Array.isArray(spec[one] ?? [])) &&
    rulesOf(spec).every(({ action }) => actions.includes(action))
  )
}

function antreaScope(spec: RawRecord): PolicyScope {
  const subjects = [spec, ...rulesOf(spec)]
    .flatMap(({ appliedTo }) => recordsOf(appliedTo))
    .map((one) => ({
      pods: parseSelectorLeniently(one.podSelector),
      namespaces: parseSelectorLeniently(one.namespaceSelector),
    }))
  return {
    directions: directionsWithRules(spec),
    ...(subjects.length > 0 && { subjects }),
    isDenyOnly: hasOnlyActions(spec, ['Drop', 'Reject']),
  }
}

function selectedPods({ podSelector }: RawRecord): PolicyScope {
  return { subjects: [{ pods: parseSelectorLeniently(podSelector) }] }
}

function eksClusterScope(spec: RawRecord): PolicyScope {
  const { namespaces, pods } = recordOf(spec.subject)
  const subject = {
    pods: parseSelectorLeniently(recordOf(pods).podSelector),
    namespaces: parseSelectorLeniently(namespaces ?? recordOf(pods).namespaceSelector),
  }
  return { directions: directionsWithRules(spec), subjects: [subject] }
}

/** A policy in Istio's default root namespace applies to the whole mesh. */
export function istioScope(spec: RawRecord, namespace: string | undefined): PolicyScope {
  return {
    directions: ['ingress'],
    subjects: [{ pods: parseSelectorLeniently(spec.selector) }],
    isClusterWide: namespace === 'istio-system',
    isDenyOnly: true,
    isTcpOnly: true,
  }
}

function requiresMtls({ mtls, portLevelMtls }: RawRecord): boolean {
  return [mtls, ...Object.values(recordOf(portLevelMtls))].some((one) => recordOf(one).mode === 'STRICT')
}

/** Keeps the well-formed requirements of a label selector, so the result selects at least the intended objects. */
export function parseSelectorLeniently(value: unknown): LabelSelector {
  const { matchLabels, matchExpressions } = recordOf(value)
  const labels = Object.entries(recordOf(matchLabels)).filter(
    (entry): entry is [string, string] => typeof entry[1] === 'string',
  )
  return {
    matchLabels: Object.fromEntries(labels),
    matchExpressions: recordsOf(matchExpressions).flatMap(({ key, operator: word, values = [] }) => {
      const operator = (['In', 'NotIn', 'Exists', 'DoesNotExist'] as const).find((one) => one === word)
      const isList = Array.isArray(values) && values.every((one) => typeof one === 'string')
      if (typeof key !== 'string' || operator === undefined || !isList) return []
      return operator === 'In' && values.length === 0 ? [] : [{ key, operator, values }]
    }),
  }
}
