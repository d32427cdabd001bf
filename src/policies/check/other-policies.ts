/** Reads what the policies with an order, a denial or no namespace can do to a connection. Where selectors cannot tell, a policy can. */

import { getOrAdd } from '#base/get-or-add'
import { isGlob, matchesGlob } from '#base/glob'
import { recordOf } from '#base/json'
import { memoize, once } from '#base/memoize'
import { privateRanges } from '#base/special-ranges'
import type { Direction } from '#network/policy/rules/policy-rule'
import type { RawObject } from '#objects/manifests/text/raw-object'
import type { CalicoPolicy, CalicoRule } from '#objects/model/calico'
import type { CiliumPolicy } from '#objects/model/cilium-policy'
import type { Cluster } from '#objects/model/cluster'
import type { TierPolicy } from '#objects/model/tier-policy'
import type { Access, AccessEnd, AccessPort } from '#policies/access/access'
import { accessPort, allPorts, directions, everyone, peerSideOf, podsIn, subjectSideOf } from '#policies/access/access'
import { accessOf, admittedAccessOf, deniedAccessOf, subjectOfPolicy } from '#policies/access/access-of'
import { podsOfCalicoSelectors } from '#policies/access/calico-pods'
import { sharesAddresses } from '#policies/access/overlap'
import { nameOfPolicy } from '#policies/files/deployed-state'
import { enforcesGuarantee, isClusterWide, keyOfObject, namespaceOf } from '#policies/files/policy-manifest'
import { portProtocols } from '#policies/patterns/port-sets'
import { folderOf } from '#policies/reconcile/target'
import { isolatedDirectionsOf } from '#policies/reconcile/target-of-files'
import type { Workspace } from '#policies/store/workspace'
import { listInput } from '#policies/store/workspace'

export type OtherPolicy = { readonly key: string; readonly effects: () => PolicyEffects }

export type DirectedAccess = Access & { readonly direction: Direction }

/** `denies` outranks the rules of a line. `closes` holds only for an end without a rule, as a cluster-wide default deny does. */
type PolicyEffects = Readonly<Record<'denies' | 'closes' | 'admits', readonly DirectedAccess[]>>

/** Returns those that can apply to the namespaces of these globs. */
export function otherPoliciesIn(workspace: Workspace, globs: readonly string[]): readonly OtherPolicy[] {
  const namespaces = globs.some(isGlob)
    ? [...workspace.keys()].filter((name) => globs.some((glob) => matchesGlob(glob, name)))
    : globs
  return [...new Map(namespaces.flatMap(policiesIn(workspace)).map((policy) => [policy.key, policy])).values()]
}

const policiesIn = memoize((workspace: Workspace) => {
  const known = new Map<string, readonly OtherPolicy[]>()
  return (namespace: string): readonly OtherPolicy[] =>
    getOrAdd(known, namespace, () => {
      const input = workspace.get(namespace)
      return (input === undefined ? [] : listInput(namespace, input).policies)
        .map(({ object }) => object)
        .filter((object) => (isClusterWide(object) || namespaceOf(object) === namespace) && needsEngine(object))
        .map(keyOfObject)
        .map((key) => ({ key, effects: once(() => effectsOf(folderOf(workspace, namespace).parsed.cluster, key)) }))
    })
})

/** The policy of a guarantee denies only that guarantee, which the check tests by itself. */
function needsEngine(object: RawObject): boolean {
  const { kind, apiVersion, value } = object
  if (!kind.endsWith('NetworkPolicy') || enforcesGuarantee(object)) return false
  const specs = [value.spec, value.specs].flat().map(recordOf)
  const hasDenyRules = specs.some((spec) => 'ingressDeny' in spec || 'egressDeny' in spec)
  return isClusterWide(object) || apiVersion.includes('projectcalico.org/') || hasDenyRules
}

function effectsOf({ tierPolicies, ciliumPolicies, calicoPolicies }: Cluster, key: string): PolicyEffects {
  const tier = [...tierPolicies.values()].find((policy) => nameOfPolicy(policy) === key)
  if (tier !== undefined) return effectsOfTier(tier)
  const cilium = [...ciliumPolicies.values()].find((policy) => nameOfPolicy(policy) === key)
  if (cilium !== undefined) return effectsOfCilium(cilium)
  const calico = [...calicoPolicies.values()].find((policy) => nameOfPolicy(policy) === key)
  if (calico !== undefined) return effectsOfCalico(calico)
  const all = directions.map((direction) => accessAt(direction, podsIn('*')))
  return { denies: all, closes: [], admits: all }
}

/** The Baseline tier never decides for a pod that a NetworkPolicy isolates. */
function effectsOfTier(policy: TierPolicy): PolicyEffects {
  const denied = deniedAccessOf([policy]).flatMap(withPodsOfRange)
  return policy.tier === 'baseline'
    ? { denies: [], closes: denied, admits: [] }
    : { denies: denied, closes: [], admits: admittedAccessOf(policy).flatMap(withPodsOfRange) }
}

/** The check compares the isolation and the allow rules of a namespace's own policy by itself. */
function effectsOfCilium(policy: CiliumPolicy): PolicyEffects {
  const denies = deniedAccessOf([policy])
  if (policy.meta.namespace !== '') return { denies, closes: [], admits: [] }
  const subject = subjectOfPolicy({ ...policy, meta: { ...policy.meta, namespace: '*' } }) ?? podsIn('*')
  const closes = isolatedDirectionsOf(policy).map((direction) => accessAt(direction, subject))
  return { denies, closes, admits: accessOf([policy]) }
}

/** Calico gives a NetworkPolicy this order in its default tier. */
const networkPolicyOrder = 1000

/** A selector that labels cannot express is taken for every pod. Another tier also drops what none of its rules matches. */
function effectsOfCalico(policy: CalicoPolicy): PolicyEffects {
  const subject =
    (policy.meta.namespace === '' && podsOfCalicoSelectors(policy)) || podsIn(policy.meta.namespace || '*')
  const accessWith = (...actions: readonly CalicoRule['action'][]): readonly DirectedAccess[] =>
    policy.directions.flatMap((direction) =>
      policy[direction]
        .filter(({ action }) => actions.includes(action))
        .flatMap((rule) => accessOfCalicoRule(rule, direction, subject)),
    )
  const closes = policy.directions.map((direction) => accessAt(direction, subject))
  if ((policy.tier ?? 'default') !== 'default') return { denies: closes, closes: [], admits: accessWith('Allow') }
  const isEarlier = policy.order !== undefined && policy.order <= networkPolicyOrder
  return { denies: isEarlier ? accessWith('Deny') : [], closes, admits: accessWith('Allow', 'Pass') }
}

function accessOfCalicoRule(rule: CalicoRule, direction: Direction, subject: AccessEnd): readonly DirectedAccess[] {
  const entity = direction === 'egress' ? rule.destination : rule.source
  const ranges = entity.nets.map((cidr): AccessEnd => ({ kind: 'range', cidr, except: [] }))
  const peers = ranges.length > 0 ? ranges : [podsOfCalicoSelectors(entity) ?? []].flat()
  const ports = rule.destination.ports.flatMap((port) =>
    portProtocols.map(
      (protocol): AccessPort =>
        typeof port === 'string' ? accessPort(protocol, port) : { kind: 'numbers', protocol, ...port },
    ),
  )
  return (peers.length === 0 ? [everyone] : peers).flatMap((peer) =>
    withPodsOfRange({
      ...accessAt(direction, subject),
      [peerSideOf({ direction })]: peer,
      ...(ports.length > 0 && { ports }),
    }),
  )
}

function accessAt(direction: Direction, subject: AccessEnd): DirectedAccess {
  return { client: everyone, server: everyone, ports: [allPorts], direction, [subjectSideOf({ direction })]: subject }
}

/** Except under Cilium, a CIDR also matches pods, and no file shows their addresses. */
function withPodsOfRange(access: DirectedAccess): readonly DirectedAccess[] {
  const side = peerSideOf(access)
  const isPrivate = privateRanges.some((cidr) => sharesAddresses(access[side], { kind: 'range', cidr, except: [] }))
  return isPrivate ? [access, { ...access, [side]: podsIn('*') }] : [access]
}
