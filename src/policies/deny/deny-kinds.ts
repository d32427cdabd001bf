/** The kinds of cluster-wide deny policy that Portolan writes, and the evidence that a cluster enforces one of them. */

import { agentsOf, ciliumSettings, isOlderThan } from '#diagnosis/context/platform/agents'
import { platformOf } from '#diagnosis/context/platform/detect-platform'
import { supportOf } from '#diagnosis/context/platform/kind-support'
import { calicoObjectsOf } from '#network/calico/endpoints'
import { ciliumSettingsOf } from '#network/cilium/policy/options'
import { calicoGroups } from '#objects/model/calico'
import type { Cluster } from '#objects/model/cluster'
import type { PolicyAgentRow } from '#objects/model/policy-agents'
import { eksClusterPolicyKind, eksClusterPolicyVersion } from '#objects/model/tier-policy'

export type DenyKind = {
  /** The kind as a reference to the policy prints it. */
  readonly name: string
  readonly apiVersion: string
  readonly kind: string
  /** `protocols` and `ports` are the standard's forms, named after the field that has a rule's ports. */
  readonly form: 'protocols' | 'ports' | 'cilium' | 'calico'
  readonly hasTier?: true
}

const standardKind: DenyKind = {
  name: 'ClusterNetworkPolicy',
  apiVersion: 'policy.networking.k8s.io/v1alpha2',
  kind: 'ClusterNetworkPolicy',
  form: 'protocols',
  hasTier: true,
}

const adminKind: DenyKind = {
  name: 'AdminNetworkPolicy',
  apiVersion: 'policy.networking.k8s.io/v1alpha1',
  kind: 'AdminNetworkPolicy',
  form: 'ports',
}

const ciliumKind: DenyKind = {
  name: 'CiliumClusterwideNetworkPolicy',
  apiVersion: 'cilium.io/v2',
  kind: 'CiliumClusterwideNetworkPolicy',
  form: 'cilium',
}

const eksKind: DenyKind = {
  ...standardKind,
  name: eksClusterPolicyKind,
  apiVersion: eksClusterPolicyVersion,
  form: 'ports',
}

/** The kinds for a guarantee. A plugin that has several gets the first. */
export const denyKinds: readonly DenyKind[] = [ciliumKind, standardKind, eksKind, adminKind]

export function groupOfKind({ apiVersion }: Pick<DenyKind, 'apiVersion'>): string {
  return apiVersion.split('/')[0] ?? ''
}

/** Three API groups have a ClusterNetworkPolicy, so a command must name the group. */
export function resourceOfKind(kind: Pick<DenyKind, 'apiVersion' | 'kind'>): string {
  return `${kind.kind.toLowerCase()}.${groupOfKind(kind)}`
}

/** With `unknown`, the input does not show the plugin. */
export type KindChoice =
  { readonly answer: 'yes'; readonly kind: DenyKind } | { readonly answer: 'no' | 'unknown'; readonly reason: string }

/** An isolation closes its pods anyway, and does not last. So it needs less of the plugin than a guarantee. */
export function chooseDenyKind(cluster: Cluster, purpose: 'guarantee' | 'isolation'): KindChoice {
  const { enforcement } = platformOf(cluster)
  if (enforcement.kind === 'none')
    return { answer: 'no', reason: `no policy is enforced: ${enforcement.reason}; ${enforcement.fix}` }
  if (enforcement.kind === 'unknown')
    return {
      answer: 'unknown',
      reason:
        enforcement.condition ??
        'the input does not show a network plugin with deny rules; add the cluster with --context or --from, including the DaemonSet of its plugin',
    }
  const choices = enforcement.agents.map((row) => chooseForAgent(cluster, row, purpose))
  return choices.find(({ answer }) => answer === 'yes') ?? choices[0] ?? lacksDenyRules(enforcement.by.join(' and '))
}

function lacksDenyRules(title: string): KindChoice {
  return { answer: 'no', reason: `${title} has no deny rules` }
}

function chooseForAgent(cluster: Cluster, row: PolicyAgentRow, purpose: 'guarantee' | 'isolation'): KindChoice {
  if (row.agent === 'calico' && platformOf(cluster).distribution?.title === 'AKS')
    return { answer: 'no', reason: 'AKS supports only NetworkPolicy with Calico' }
  if (row.agent === 'calico' && purpose === 'isolation') return { answer: 'yes', kind: calicoKindOf(cluster) }
  const supports = candidatesOf(row).map((kind) => ({ kind, support: supportOf(cluster, row, { kind: kind.name }) }))
  const { kind, support } = supports.find((one) => one.support.answer === 'yes') ?? supports[0] ?? {}
  if (kind === undefined || support === undefined) return lacksDenyRules(row.title)
  if (support.answer !== 'yes') return { answer: support.answer, reason: `${support.reason}; ${support.fix}` }
  return (kind === ciliumKind && doubtCilium(cluster, purpose)) || { answer: 'yes', kind }
}

function candidatesOf({ agent, kinds = [] }: PolicyAgentRow): readonly DenyKind[] {
  // Portolan has no model of ClusterNetworkPolicy under Cilium.
  if (agent === 'cilium') return [ciliumKind]
  // An upgrade to Calico 3.32 would end an AdminNetworkPolicy without a warning.
  if (agent === 'calico') return [standardKind]
  return denyKinds.filter(({ name }) => kinds.includes(name))
}

/** Unlike ClusterNetworkPolicy, Calico's own kind also denies clients outside the cluster. */
function calicoKindOf(cluster: Cluster): DenyKind {
  const group = calicoObjectsOf(cluster, 'version')[0]?.group ?? calicoGroups[0]
  const apiVersion = `${group}/${group === calicoGroups[0] ? 'v1' : 'v3'}`
  const minor = calicoObjectsOf(cluster, 'version')[0]?.minor
  const hasTiers = minor === undefined ? runsAtLeast(cluster, 'calico', [3, 29]) : minor >= 29
  const kind = 'GlobalNetworkPolicy'
  return { name: kind, apiVersion, kind, form: 'calico', ...(hasTiers && { hasTier: true }) }
}

function runsAtLeast(cluster: Cluster, name: 'calico' | 'cilium', version: readonly [number, number]): boolean {
  return agentsOf(cluster, name).every((agent) => /:v?\d+\.\d+/.test(agent.image) && !isOlderThan(agent, ...version, 0))
}

/** Without `enableDefaultDeny`, a deny rule of Cilium also starts a default deny for every pod that its policy selects. */
function doubtCilium(cluster: Cluster, purpose: 'guarantee' | 'isolation'): KindChoice | undefined {
  const settings = ciliumSettings(cluster)
  const { distribution } = platformOf(cluster)
  const managed = distribution?.managedCilium?.name
  const isManaged = managed && agentsOf(cluster, 'cilium').some(({ meta }) => meta.name.startsWith(managed))
  const refuse = (reason: string): KindChoice => ({ answer: 'no', reason })
  const wouldClose = 'so a deny rule could close the selected pods completely'
  if (purpose === 'isolation') {
    const key = 'enable-cilium-clusterwide-network-policy'
    const hasKind = settings?.[key] === 'true' || [...cluster.ciliumPolicies.values()].some((one) => one.isClusterwide)
    return isManaged && !hasKind ? refuse(`${distribution?.title} has deny rules only with --${key}`) : undefined
  }
  if (isManaged) return refuse(`${distribution?.title} is not known to support enableDefaultDeny, ${wouldClose}`)
  if (settings === undefined)
    return { answer: 'unknown', reason: 'the ConfigMap cilium-config is not in the input; add it' }
  if (!ciliumSettingsOf(cluster).hasDefaultDenySwitch)
    return refuse(`cilium-config has enable-non-default-deny-policies: "false", ${wouldClose}; set it to "true"`)
  return runsAtLeast(cluster, 'cilium', [1, 16])
    ? undefined
    : refuse(`Cilium has enableDefaultDeny from 1.16, and its image does not show such a version, ${wouldClose}`)
}
