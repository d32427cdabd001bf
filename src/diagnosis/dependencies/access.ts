/** Evaluates the policies and the mesh for some sources and one backend. */

import { type Family, parseIp } from '#base/ip'
import { capitalize } from '#base/text'
import type { Context } from '#diagnosis/context/context'
import { redirectedCallOf } from '#diagnosis/context/entrances/local-redirect'
import { addressDoubtCode, hasOtherForm } from '#diagnosis/context/platform/address-rules'
import { evaluateConnection, preparedPoliciesOf } from '#diagnosis/context/policies'
import { stableLabels } from '#flows/stable-labels'
import { classOf } from '#network/policy/evaluate/classify'
import { decideConnection } from '#network/policy/evaluate/decide-connection'
import type { Endpoint, EndpointConnection } from '#network/policy/evaluate/endpoint'
import { isOnHost } from '#network/policy/evaluate/endpoint-facts'
import { calledServiceOf } from '#network/policy/evaluate/evaluate-policies'
import { seenDestination } from '#network/policy/evaluate/hops'
import type { PolicyResult } from '#network/policy/evaluate/result'
import { describePod, type Pod } from '#objects/model/pod'
import { isHeadless, type Protocol } from '#objects/model/service'
import { clusterIpRuleOf } from './cluster-ip-rule'
import type { Access } from './dependency'
import { describeWorkloadOf, podSetOfPod } from './pod-sets'

export type AccessTarget = { readonly endpoint: Endpoint; readonly protocol: Protocol; readonly port: number } & Pick<
  EndpointConnection,
  'service' | 'servicePort' | 'isThroughService' | 'http' | 'entrance'
>

/** The connection is denied only if it is for every source. */
export function accessOfAny(
  context: Context,
  sources: readonly Endpoint[],
  {
    endpoint: target,
    service,
    servicePort,
    http,
    entrance,
    isThroughService = service !== undefined && !isHeadless(service),
    ...at
  }: AccessTarget,
): Access | undefined {
  const { policyIndex } = preparedPoliciesOf(context)
  let first: (PolicyResult & { readonly connection: EndpointConnection; readonly isTranslated: boolean }) | undefined
  for (const source of sources) {
    const family = entrance?.ip.family ?? familyOf(source, target)
    const connection: EndpointConnection = {
      source,
      target,
      ...at,
      isThroughService,
      service,
      servicePort,
      http,
      ...(entrance && { entrance }),
      ...(family && { family }),
    }
    const redirected = redirectedCallOf(context, connection)
    const ends = { source: classOf(policyIndex, source, family).id, target: classOf(policyIndex, target, family).id }
    // Decisions are cached by class, so the reasons are computed only for a denial.
    // A node's class does not show from which of its addresses it sends.
    const isDecided =
      (entrance ?? redirected) === undefined &&
      (http === undefined || policyIndex.semantics.evaluateRequest === undefined) &&
      !isOnHost(source) &&
      !context.evaluatesMesh &&
      !hasOtherForm(context, connection) &&
      !seenDestination(policyIndex.semantics.view, calledServiceOf(connection, family))
    if (isDecided && decideConnection(policyIndex, { ...ends, ...at }) === 'allowed') return { kind: 'ok', connection }
    const { answer } = evaluateConnection(context, connection)
    if (answer.allowed === true) return { kind: 'ok', connection }
    if (answer.allowed === null) {
      const { because, changes } = answer.egress.decision === 'unknown' ? answer.egress : answer.ingress
      const [{ code, sentence }] = because
      return {
        kind: 'unknown',
        reason: sentence,
        ...(['mesh.unknown', 'cilium.request-unknown', 'policy.ends-unknown', addressDoubtCode].includes(code) &&
          changes[0] && { fix: changes[0] }),
      }
    }
    first ??= {
      ...answer,
      connection: redirected?.connection ?? connection,
      isTranslated: (entrance ?? redirected) !== undefined,
    }
  }
  if (first === undefined) return undefined
  const direction = first.egress.decision === 'denied' ? 'egress' : 'ingress'
  const { because, changes, closestRule } = first[direction]
  const [source] = sources
  const peer = direction === 'ingress' ? source : target
  const named = (text: string): string =>
    [source, target].reduce((own, end) => withWorkloadName(context, own, end), text)
  const unlearned = because.find(({ code }) => code === 'cilium.names-not-learned')?.object
  const isUnmatched = direction === 'egress' && !first.isTranslated && first.egress.rules.length === 0
  const clusterIpRule =
    isUnmatched && because[0].code !== 'mesh.denied' ? clusterIpRuleOf(context, first.connection) : undefined
  const reason = named((first.isTranslated ? because[0] : (because.at(-1) ?? because[0])).sentence)
  return {
    kind: 'denied',
    direction,
    connection: first.connection,
    policy: because.findLast(({ object }) => object !== undefined)?.object,
    reason: clusterIpRule ? `${reason}. ${capitalize(clusterIpRule.sentence)}` : reason,
    ...(clusterIpRule && { clusterIpRule: { object: clusterIpRule.object, path: clusterIpRule.path } }),
    fix: changes[0] && named(because[0].code === 'mesh.denied' ? changes[0] : withLabels(changes[0], peer)),
    ...(closestRule && because[0].code !== 'mesh.denied' && { closestRule }),
    ...(because[0].code === 'mesh.denied' && { mesh: true }),
    ...(because[0].code === 'cilium.request-denied' && { isOfRequest: true }),
    ...(because[0].code === 'cilium.lookup-refused' && { isOfLookup: true }),
    // A DNS rule does not help against a deny rule, which has another drop reason.
    ...(unlearned && because[0].code === 'cilium.drop-133' && { lacksDnsRule: unlearned }),
  }
}

/** The engines name the one pod that they evaluate. Its workload is the better name, unless policies tell its pods apart. */
function withWorkloadName(context: Context, text: string, end: Endpoint | undefined): string {
  if (end?.kind !== 'pod' || end.pod.meta.ownerReferences.length === 0) return text
  const { policyIndex } = preparedPoliciesOf(context)
  const { pods = [] } = podSetOfPod(context.cluster, end.pod) ?? {}
  const isAlike = pods.every((pod) => classOf(policyIndex, { kind: 'pod', pod }) === classOf(policyIndex, end))
  return isAlike ? text.replaceAll(describePod(end.pod), () => describeWorkloadOf(end.pod.meta)) : text
}

/** A policy selects its peers by labels. */
function withLabels(fix: string, peer: Endpoint | undefined): string {
  const labels = peer?.kind === 'pod' ? Object.entries(stableLabels(peer.pod.meta.labels)) : []
  if (peer?.kind !== 'pod' || labels.length === 0 || labels.length > 2) return fix
  return fix.replace(describePod(peer.pod), (name) => `${name} (${labels.map((pair) => pair.join('=')).join()})`)
}

function familyOf(source: Endpoint, target: Endpoint): Family | undefined {
  if (target.kind === 'address') return target.ip.family
  return source.kind === 'address' && target.kind === 'pod' ? parseIp(target.pod.podIPs[0] ?? '')?.family : undefined
}

const maxHostSources = 10

/** The address of a host-network pod is known only once it runs on a real node. */
export function accessOfHosts(context: Context, pods: readonly Pod[], target: AccessTarget): Access | undefined {
  if (pods.some(({ meta, nodeName }) => meta.uid === undefined || nodeName === undefined)) return undefined
  // Policies never block the target's own node, so the pods of the other nodes decide.
  const own = target.endpoint.kind === 'pod' ? target.endpoint.pod.nodeName : undefined
  const remote = pods.filter(({ nodeName }) => nodeName !== own).slice(0, maxHostSources)
  return accessOfAny(
    context,
    remote.map((pod): Endpoint => ({ kind: 'pod', pod })),
    target,
  )
}
