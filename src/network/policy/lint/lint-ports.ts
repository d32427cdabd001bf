/** Finds rule ports that none of the affected pods declares. */

import type { Finding } from '#base/finding'
import { printPortRange } from '#base/port-range'
import { joinWithLimit } from '#base/text'
import type { CompiledPolicy, PeerMatch, PolicyRule, PortMatch } from '#network/policy/rules/policy-rule'
import { podsByNamespace, servicesSelecting } from '#objects/model/cluster-index'
import { type ContainerPort, declaredPorts, type Pod } from '#objects/model/pod'
import { matchesSelector } from '#objects/model/selector'
import { lintFinding } from '../findings'
import type { LintContext, PodClass } from './lint-context'

export function lintPorts(context: LintContext): readonly Finding[] {
  return context.policies.flatMap((policy) =>
    policy.rules.flatMap((rule) => {
      // Skip deny rules, where an unused port is a harmless precaution.
      if (rule.ports === 'any' || rule.action !== 'allow') return []
      const targets = targetsOf(context, policy, rule)
      return targets === undefined ? [] : rule.ports.flatMap((port) => lintPort(context, policy, port, targets))
    }),
  )
}

/** Returns the pods that the rule's ports refer to, or undefined if the rule also matches other peers. */
function targetsOf(context: LintContext, policy: CompiledPolicy, { peers }: PolicyRule): readonly Pod[] | undefined {
  const podsOf = (classes: readonly PodClass[]): readonly Pod[] => classes.flatMap(({ pods }) => pods)
  if (policy.direction === 'ingress') return podsOf(context.subjectsOf(policy))
  if (peers === 'any' || peers.some(({ kind }) => kind !== 'pods')) return undefined
  // Such a rule is usually for DNS or another add-on, whose pods an application's manifests do not have.
  const lacksSystemPods = !podsByNamespace(context.policyIndex.cluster).has('kube-system')
  const system = { 'kubernetes.io/metadata.name': 'kube-system' }
  const mayBeSystem = (peer: PeerMatch): boolean =>
    peer.kind === 'pods' && 'selector' in peer.namespaces && matchesSelector(peer.namespaces.selector, system)
  if (lacksSystemPods && peers.some(mayBeSystem)) return undefined
  const matched = peers.flatMap((peer) =>
    context.candidatesOf(peer).filter(({ endpoint }) => context.match(peer, endpoint) !== 'no'),
  )
  return podsOf([...new Set(matched)].sort((a, b) => a.place - b.place))
}

/** Container ports are only informational, so pods that declare none give no finding. */
function lintPort(
  { policyIndex: { cluster } }: LintContext,
  { source }: CompiledPolicy,
  port: PortMatch,
  pods: readonly Pod[],
): readonly Finding[] {
  const declared = pods.flatMap(declaredPorts)
  if (pods.length === 0 || port.protocol === 'ICMP' || port.protocol === 'ICMPv6') return []
  const isNumber = port.kind === 'range'
  if (isNumber && (declared.length === 0 || port.range.from !== port.range.to)) return []
  if (declared.some((one) => isSame(port, one))) return []
  const own = [
    ...new Set(
      declared.map(
        ({ name, containerPort, protocol }) => `${name === undefined ? '' : `${name} `}${containerPort}/${protocol}`,
      ),
    ),
  ]
  const known = own.length === 0 ? 'they declare no ports' : `they have ${joinWithLimit(own, 5)}`
  const shown = isNumber ? printPortRange(port.range) : `"${port.name}"`
  const protocol = port.protocol ?? 'any protocol'
  const outcome = isNumber ? '' : ', so the port matches nothing'
  const message = `no container of the pods has port ${shown} over ${protocol}${outcome}: ${known}`
  const isOfService = (pod: Pod): boolean =>
    isNumber &&
    servicesSelecting(cluster, { meta: pod.meta, template: { labels: pod.meta.labels, spec: pod } }).some(({ ports }) =>
      ports.some((one) => one.port === port.range.from),
    )
  const hint = !isNumber
    ? 'write a name that the containers declare'
    : pods.some(isOfService)
      ? 'use the container port (targetPort), not the Service port'
      : `replace ${shown} with a port that the containers declare`
  return [lintFinding('policy.no-such-port', source, { message, path: port.path, hint })]
}

function isSame(port: PortMatch, { name, containerPort, protocol }: ContainerPort): boolean {
  if (port.protocol !== undefined && port.protocol !== protocol) return false
  if (port.kind === 'named') return port.name === name
  return containerPort >= port.range.from && containerPort <= port.range.to
}
