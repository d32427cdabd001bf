/** The traffic that passes no policy agent, in a cluster that has one. */

import { groupBy } from '#base/group-by'
import { memoize } from '#base/memoize'
import { joinWithLimit } from '#base/text'
import { isTerminated } from '#network/policy/evaluate/endpoint-facts'
import { unfilteredIpv4Egress } from '#objects/model/address-rules'
import type { Cluster } from '#objects/model/cluster'
import { completenessOf } from '#objects/model/completeness'
import type { ClusterNode } from '#objects/model/node'
import { fargateLabel, podEniAnnotation, virtualNodeLabel, windowsLabel } from '#objects/model/platforms'
import type { Pod } from '#objects/model/pod'
import { agentsOf, flagValueOf, realNodesOf } from './agents'
import { platformOf } from './detect-platform'
import type { PolicyEnforcement } from './kind-support'

export type Unfiltered = Extract<PolicyEnforcement, { fix: string }>

/** `clause` continues a sentence whose subject is the pods. */
export type Cause = { readonly clause: string; readonly fix: string; readonly isUncertain?: true }

/** Whether the pod runs on a node with its own address, so that an agent could filter it. */
export function isPlaced(pod: Pod): boolean {
  return Boolean(pod.nodeName) && !pod.hostNetwork && !isTerminated(pod)
}

/** By namespace. One that also has other pods is only partly closed, so its answer is `unknown`. */
export const unfilteredPodsOf = memoize((cluster: Cluster): ReadonlyMap<string, Unfiltered> => {
  const placed = [...cluster.pods.values()].filter(isPlaced)
  const answers = [...groupBy(placed, ({ meta }) => meta.namespace)].flatMap(([namespace, own]) => {
    const causes = own.flatMap((pod) => whyUnfiltered(cluster, pod) ?? [])
    const [cause] = causes
    if (cause === undefined) return []
    const isWhole = causes.length === own.length && !causes.some(({ isUncertain }) => isUncertain)
    const answer: Unfiltered = {
      answer: isWhole ? 'no' : 'unknown',
      reason: `${causes.filter((one) => one === cause).length === own.length ? 'the' : 'some'} pods of ${namespace} ${cause.clause}`,
      fix: cause.fix,
    }
    return [[namespace, answer] as const]
  })
  return new Map(answers)
})

const causes = {
  fargate: {
    clause: 'run on Fargate, where no network policy is enforced',
    fix: 'move the pods from Fargate to EC2 nodes',
  },
  // eks-networking-add-ons.adoc of the EKS user guide, 4d52b4d0
  windows: {
    clause: 'run on Windows nodes, where EKS enforces no network policy',
    fix: 'move the pods to Linux nodes, or install Calico for Windows',
  },
  // virtual-nodes.md of MicrosoftDocs/azure-aks-docs, fb060abe6
  virtual: {
    clause: 'run on virtual nodes, where no network policy is enforced',
    fix: 'move the pods from the virtual nodes to a node pool',
  },
  // The same page of the EKS user guide
  securityGroup: {
    clause:
      'have their own security groups, which Calico filters only if POD_SECURITY_GROUP_ENFORCING_MODE is standard',
    fix: 'set POD_SECURITY_GROUP_ENFORCING_MODE=standard in the DaemonSet aws-node, and restart the pods',
  },
} as const satisfies Record<string, Cause>

export function whyUnfiltered(cluster: Cluster, { nodeName = '', meta }: Pod): Cause | undefined {
  const node = cluster.nodes.get(nodeName)
  const ofNode = node && causeOfNode(cluster, node)
  if (ofNode !== undefined || !(podEniAnnotation in meta.annotations)) return ofNode
  const isStrict = agentsOf(cluster, 'aws-node').some(
    ({ args }) => flagValueOf(args, 'pod-security-group-mode') !== 'standard',
  )
  return isStrict && isEnforcedOnlyBy(cluster, 'calico') ? causes.securityGroup : undefined
}

function causeOfNode(cluster: Cluster, { meta }: ClusterNode): Cause | undefined {
  const has = ([key, value]: readonly [string, string]): boolean => meta.labels[key] === value
  if (has(fargateLabel)) return causes.fargate
  if (has(virtualNodeLabel)) return causes.virtual
  if (has(windowsLabel) && isEnforcedOnlyBy(cluster, 'aws-policy-agent')) return causes.windows
  return nodesWithoutAgent(cluster).get(meta.name)
}

/**
 * The nodes on which no enforcing agent has a pod, if the input would show that pod. That holds for a node whose kube-proxy
 * is in the input, and for a Windows node, where the Linux DaemonSet cannot run. An agent can still be a service of the node.
 */
const nodesWithoutAgent = memoize((cluster: Cluster): ReadonlyMap<string, Cause> => {
  const { enforcement } = platformOf(cluster)
  if (enforcement.kind !== 'enforced') return new Map()
  const podsOfAgents = enforcement.agents.map(({ agent }) => agentsOf(cluster, agent).flatMap(({ pod }) => pod ?? []))
  const isListed = ({ meta }: Pod): boolean => completenessOf(cluster, 'Pod', meta.namespace) === 'complete'
  // A distribution can have an agent that is not a pod.
  if (!podsOfAgents.every((pods) => pods.slice(0, 1).some(isListed))) return new Map()

  // The Windows build of an agent has other containers, and a name such as calico-node-windows.
  const otherBuilds = [...cluster.pods.values()].filter(
    ({ hostNetwork, meta }) => hostNetwork && enforcement.agents.some(({ agent }) => meta.name.startsWith(agent)),
  )
  const covered = new Set([...podsOfAgents.flat(), ...otherBuilds].map(({ nodeName }) => nodeName))
  const withProxy = new Set(agentsOf(cluster, 'kube-proxy').map(({ pod }) => pod?.nodeName))
  const names = realNodesOf(cluster)
    .filter(({ meta }) => meta.labels[windowsLabel[0]] === windowsLabel[1] || withProxy.has(meta.name))
    .map(({ meta }) => meta.name)
    .filter((name) => !covered.has(name))
  const cause: Cause = {
    clause: `run on a node without a pod of ${joinWithLimit(enforcement.by)}, where the policies may not be enforced`,
    fix: `run the agent on ${joinWithLimit(names, 3)}, or move the pods to nodes that have it`,
    isUncertain: true,
  }
  return new Map(names.map((name) => [name, cause]))
})

function isEnforcedOnlyBy(cluster: Cluster, name: 'calico' | 'aws-policy-agent'): boolean {
  const { enforcement } = platformOf(cluster)
  return enforcement.kind === 'enforced' && enforcement.agents.every(({ agent }) => agent === name)
}

/** Undefined unless the input shows an IPv6 cluster of EKS. */
export const ipv4EgressInterfaceOf = memoize((cluster: Cluster): 'on' | 'off' | undefined => {
  const { agent, flagOn, flagOff } = unfilteredIpv4Egress
  const agents = agentsOf(cluster, agent).filter(({ args }) => flagValueOf(args, flagOn) === 'true')
  if (agents.length === 0) return undefined
  return agents.some(({ args }) => flagValueOf(args, flagOff) !== 'false') ? 'on' : 'off'
})

export const unfilteredIpv4EgressOf = memoize((cluster: Cluster): Unfiltered | undefined => {
  const { agent, policyAgent, variable } = unfilteredIpv4Egress
  if (ipv4EgressInterfaceOf(cluster) !== 'on' || !isEnforcedOnlyBy(cluster, policyAgent)) return undefined
  return {
    answer: 'unknown',
    reason: `no policy filters the IPv4 egress of pods in this IPv6 cluster, unless ${variable} is false`,
    fix: `set ${variable}=false in the DaemonSet ${agent}, which cuts all IPv4 egress of every pod, and restart the pods`,
  }
})

/** The namespaces in which only some pods pass an agent. */
export const partlyUnfilteredPodsOf = memoize((cluster: Cluster): readonly Unfiltered[] => {
  const hasPolicy = new Set([...cluster.networkPolicies.values()].map(({ meta }) => meta.namespace))
  return [...unfilteredPodsOf(cluster)].flatMap(([namespace, one]) =>
    one.answer === 'unknown' && hasPolicy.has(namespace) ? one : [],
  )
})

/** The settings that let a part of the traffic pass policies that are otherwise enforced. */
export function partlyUnfilteredOf(cluster: Cluster): readonly Unfiltered[] {
  const ofPods = partlyUnfilteredPodsOf(cluster)
  const ofEgress = unfilteredIpv4EgressOf(cluster)
  return ofEgress === undefined ? ofPods : [...ofPods, ofEgress]
}
