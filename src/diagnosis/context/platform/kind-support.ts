/** Whether one policy agent enforces a kind of policy, given its version and its settings. */

import { calicoNetworkPolicyKind } from '#objects/model/calico'
import type { Cluster } from '#objects/model/cluster'
import type { KindCondition, PolicyAgentRow } from '#objects/model/policy-agents'
import { policyKindsIn } from '#objects/model/policy-kinds'
import type { NetworkAgent } from './agents'
import { agentsOf, ciliumSettings, isOlderThan } from './agents'

/** `reason` is a clause for the user. `fix` says how to turn enforcement on, or how to find out. */
export type PolicyEnforcement =
  | { readonly answer: 'yes'; readonly reason: string }
  | { readonly answer: 'no' | 'unknown'; readonly reason: string; readonly fix: string }

/** `kind` is the kind as a reference to the policy prints it. */
export type PolicyTraits = {
  readonly kind: string
  readonly namespace?: string
  readonly priority?: number | undefined
}

/** `clause` continues a sentence that ends with the agent's name. */
type UnmetCondition = { readonly answer: 'no' | 'unknown'; readonly clause: string; readonly fix: string }

export const otherKindFix = 'use NetworkPolicy, or a plugin that enforces this kind'

export function supportOf(cluster: Cluster, row: PolicyAgentRow, policy: PolicyTraits): PolicyEnforcement {
  const { title, kinds = [], conditions = [] } = row
  const kind = policy.kind === calicoNetworkPolicyKind ? "Calico's NetworkPolicy" : policy.kind
  // Only the platform that enforces a kind for DNS names has that kind.
  if (!['NetworkPolicy', ...policyKindsIn('namePolicies'), ...kinds].includes(policy.kind))
    return { answer: 'no', reason: `${kind} is not enforced by ${title}`, fix: otherKindFix }
  const [unmet] = conditions
    .filter((condition) => condition.kinds.includes(policy.kind))
    .flatMap((condition) => checkCondition(cluster, agentsOf(cluster, row.agent), condition, policy) ?? [])
  if (unmet === undefined) return { answer: 'yes', reason: `${title} enforces ${kind}` }
  const { answer, clause, fix } = unmet
  return { answer, reason: `${kind} ${answer === 'no' ? 'is not' : 'may not be'} enforced by ${title}, ${clause}`, fix }
}

function checkCondition(
  cluster: Cluster,
  agents: readonly NetworkAgent[],
  condition: KindCondition,
  { priority = 0 }: PolicyTraits,
): UnmetCondition | undefined {
  switch (condition.needs) {
    case 'cilium-setting':
      return checkCiliumSetting(cluster, condition.key, condition.isOnByDefault)
    case 'antrea-gate':
      return checkAntreaGate(cluster, condition.gate)
    case 'version-from':
      return checkImages(agents, (agent) => (hasVersion(agent) ? !isBefore(agent, condition.version) : undefined), {
        clause: `which has it from ${condition.version.join('.')}`,
        fix: `upgrade it to ${condition.version.join('.')}`,
      })
    case 'version-before':
      return checkImages(agents, (agent) => (hasVersion(agent) ? isBefore(agent, condition.version) : undefined), {
        clause: `which removed it in ${condition.version.join('.')}`,
        fix: 'convert the policies to ClusterNetworkPolicy',
      })
    case 'image-variant':
      return checkImages(agents, (agent) => isVariant(agent, condition.suffix), {
        clause: `which has it only in the image with the suffix ${condition.suffix}`,
        fix: `run the image with the suffix ${condition.suffix}`,
      })
    case 'priority':
      if (priority <= condition.max) return undefined
      return {
        answer: 'no',
        clause: `which rejects a priority above ${condition.max}`,
        fix: `use a priority from 0 to ${condition.max}`,
      }
  }
}

function checkCiliumSetting(cluster: Cluster, key: string, isOnByDefault: boolean): UnmetCondition | undefined {
  const settings = ciliumSettings(cluster)
  if (settings === undefined) return isOnByDefault ? undefined : unreadConfigMap('cilium-config')
  if (isOnByDefault ? settings[key] !== 'false' : settings[key] === 'true') return undefined
  const clause = isOnByDefault ? `whose ConfigMap has ${key}: "false"` : `whose ConfigMap lacks ${key}: "true"`
  return { answer: 'no', clause, fix: `set ${key} to "true" in cilium-config` }
}

function checkAntreaGate({ configMaps }: Cluster, gate: string): UnmetCondition | undefined {
  const text = configMaps.get('kube-system/antrea-config')?.data['antrea-controller.conf']
  if (text === undefined) return unreadConfigMap('antrea-config')
  // The default file lists every gate in a comment.
  const settingOf = (name: string): string | undefined =>
    new RegExp(`^[^#\\n]*\\b${name}"?: *(true|false)`, 'm').exec(text)?.[1]
  if ((settingOf(gate) ?? settingOf('AllAlpha')) === 'true') return undefined
  return {
    answer: 'no',
    clause: `whose feature gate ${gate} is off`,
    fix: `turn on the feature gate ${gate} in antrea-config`,
  }
}

function unreadConfigMap(name: string): UnmetCondition {
  return {
    answer: 'unknown',
    clause: `whose ConfigMap ${name} is not in the input`,
    fix: 'add that ConfigMap to the input',
  }
}

/** `isMet` is undefined for an image that does not show it. During an upgrade, the nodes differ. */
function checkImages(
  agents: readonly NetworkAgent[],
  isMet: (agent: NetworkAgent) => boolean | undefined,
  words: Omit<UnmetCondition, 'answer'>,
): UnmetCondition | undefined {
  const results = agents.map(isMet)
  if (results.every((result) => result === true)) return undefined
  return { ...words, answer: results.every((result) => result === false) ? 'no' : 'unknown' }
}

/** A tag with a suffix is a vendor's build, which can have other features. AWS has no other builds than its own. */
function hasVersion({ image }: NetworkAgent): boolean {
  return /:v?\d+\.\d+\.\d+(?:-eksbuild\.\d+)?(?:@|$)/.test(image)
}

function isBefore(agent: NetworkAgent, [major, minor, patch = 0]: readonly [number, number, number?]): boolean {
  return isOlderThan(agent, major, minor, patch)
}

function isVariant(agent: NetworkAgent, suffix: string): boolean | undefined {
  if (agent.image.includes('-npa-')) return agent.image.includes(suffix)
  return hasVersion(agent) && !isOlderThan(agent, 1, 0, 0) ? false : undefined
}
