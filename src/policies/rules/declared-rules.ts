/** Adds rules for the connections that the objects declare, each with a comment that names its origin. */

import type { Finding } from '#base/finding'
import { groupBy } from '#base/group-by'
import { compareText, joinWithLimit } from '#base/text'
import { calledServiceOfPeer } from '#network/policy/audit/called-service'
import type { CalledService } from '#network/policy/evaluate/endpoint'
import { matchesSelector } from '#objects/model/selector'
import type { Protocol } from '#objects/model/service'
import { type GenerateCode, generateFinding } from '#policies/findings/generate-findings'
import { ownerOfPod, type SelectedPod } from '#policies/record/pod-owners'
import type { PodInventory } from '#policies/record/select-pods'
import { identityOfService, type PeerRuleWithoutPorts, rulePeerOf, rulesOfPeer } from './peer-rules'
import { addRule, type PolicyPort, type RulePeer } from './rule-draft'
import { rulesOfSeenService } from './seen-rules'
import type { WorkloadRuleDrafts } from './workload-drafts'

export type DeclaredEnd =
  /** A client uses `service`, so its rule follows the Service's selector. `via` is set if it calls the ClusterIP. */
  | {
      readonly kind: 'pod'
      readonly pod: SelectedPod
      readonly service?: string | undefined
      readonly via?: CalledService | undefined
    }
  /** A Service without pods. Its selector or its endpoints make the rule. */
  | { readonly kind: 'service'; readonly service: string; readonly port: number }
  /** Every pod of a namespace. */
  | { readonly kind: 'namespace'; readonly namespace: string }
  | { readonly kind: 'peer'; readonly peer: RulePeer }

type DeclaredPort = PolicyPort & { readonly protocol: Protocol }

export type DeclaredTraffic = {
  readonly source: DeclaredEnd
  readonly target: DeclaredEnd
  /** Without a port, there is no rule. */
  readonly port: DeclaredPort | undefined
  readonly comment: string
  /** Why it has no port. `host` is its server, if that is not `target`. */
  readonly omitted?: { readonly why: string; readonly host?: string; readonly isLink?: boolean }
  /** Set if it is omitted because its Service is not in the input. */
  readonly absentService?: { readonly namespace: string; readonly protocol: Protocol; readonly port: number }
  /** The setting has no port, so this is one of the Service's ports. */
  readonly isPortGuessed?: boolean
  /** `discovery` is a port of the headless Service through which replicas find each other. */
  readonly purpose?: 'scrape' | 'discovery' | undefined
  readonly isFromApiServer?: boolean
  /** Only a Cilium policy can name this client, so `source` is any client. */
  readonly isFromCiliumProxy?: boolean
  /** The input lacks the proxy of a route, so `source` is any client. */
  readonly isFromAbsentProxy?: boolean
  /** The only clients that a load balancer admits, if no node replaces their addresses. */
  readonly sourceRanges?: readonly string[]
  /** The name of the Service that the client looks up. */
  readonly lookup?: string | undefined
  readonly host?: string | undefined
  /** Set if a setting names the client's own replicas, which it calls, or its own route, which it may only publish. */
  readonly namesOwn?: 'replicas' | 'route' | undefined
  /** The rule at one end would be wider than that of the current policy, whose peers it gets instead. */
  readonly kept?: { readonly at: 'source' | 'target'; readonly peers: readonly RulePeer[]; readonly comment: string }
  /** What the policies at one end must warn about. */
  readonly warning?: { readonly code: WarningCode; readonly about: string; readonly at: 'source' | 'target' | 'both' }
}

const warnings = {
  'generate.declared-without-rule': (list: string) => `its policy has no rule for ${list}`,
  'generate.declared-wide-rule': (list: string) => `its policy is wider than needed for ${list}`,
  'generate.declared-but-denied': (list: string) => `its policy allows ${list}, which current policies deny`,
  'generate.no-declared-client': (list: string) =>
    `nothing declares a client of ${list}, so its policy allows every pod of its namespace there, and no other`,
} satisfies Partial<Record<GenerateCode, unknown>>
type WarningCode = keyof typeof warnings

export const unseenAddresses = 'addresses in code or in unread Secrets, and calls to the Kubernetes API, are not seen'

export function addDeclaredRules(
  inventory: PodInventory,
  all: readonly WorkloadRuleDrafts[],
  traffic: readonly DeclaredTraffic[],
): readonly Finding[] {
  for (const { ingress, egress } of all)
    for (const { comments } of [...ingress.values(), ...egress.values()]) comments.add('recorded in flows')
  for (const rules of all) rules.isDeclared = true
  const byNamespace = groupBy(all, ({ target }) => target.namespace)
  const byWorkload = new Map(all.map((one) => [`${one.target.namespace}/${one.target.kind}/${one.target.name}`, one]))
  const policiesAt = (end: DeclaredEnd): readonly WorkloadRuleDrafts[] => {
    if (end.kind === 'namespace') return byNamespace.get(end.namespace) ?? []
    if (end.kind !== 'pod') return []
    const { namespace, labels } = end.pod
    const own = byWorkload.get(ownerOfPod(inventory, end.pod).key)
    return own
      ? [own]
      : (byNamespace.get(namespace) ?? []).filter(({ target }) => matchesSelector(target.selector, labels))
  }
  const noted: { readonly rules: WorkloadRuleDrafts; readonly code: WarningCode; readonly about: string }[] = []
  for (const { source, target, port, comment, warning, kept } of traffic)
    for (const [side, own, other] of [
      ['source', source, target],
      ['target', target, source],
    ] as const) {
      // A namespace stands for unknown pods behind a Service, and opens no port of the workloads that are known.
      if (side === 'target' && own.kind === 'namespace') continue
      for (const rules of policiesAt(own)) {
        const current = kept?.at === side ? kept : undefined
        if (current === undefined && warning !== undefined && [side, 'both'].includes(warning.at))
          noted.push({ rules, ...warning })
        if (port === undefined) continue
        for (const peer of current?.peers.map((one) => ({ peer: one })) ?? rulesOfDeclaredEnd(inventory, other, port))
          addRule(side === 'source' ? rules.egress : rules.ingress, {
            ports: [port],
            ...peer,
            comments: [current?.comment ?? comment],
            time: 0,
            isOwn: true,
          })
      }
    }
  return [...groupBy(noted, ({ rules }) => rules)].flatMap(([{ target }, own]) =>
    [...groupBy(own, ({ code }) => code)].map(([code, same]) =>
      generateFinding(code, {
        message: warnings[code](joinWithLimit([...new Set(same.map(({ about }) => about))].sort(compareText))),
        object: { kind: target.kind, namespace: target.namespace, name: target.name },
      }),
    ),
  )
}

type DeclaredPeerRule = PeerRuleWithoutPorts & { readonly ports?: readonly PolicyPort[] }

export function rulesOfDeclaredEnd(
  inventory: PodInventory,
  end: DeclaredEnd,
  { protocol, port }: DeclaredPort,
): readonly DeclaredPeerRule[] {
  const everyPodOf = (namespace: string): DeclaredPeerRule => ({
    peer: { kind: 'pods', namespace, labels: {}, expressions: [] },
  })
  if (end.kind === 'peer') return [end]
  if (end.kind === 'namespace') return [everyPodOf(end.namespace)]
  const [service] = inventory.index.servicesByName.get(end.service ?? '') ?? []
  if (service !== undefined) {
    const identity = identityOfService(service)
    const at = { isEgress: true, protocol, port: end.kind === 'service' ? end.port : Number(port) }
    const via = end.kind === 'service' ? calledServiceOfPeer(inventory.index, identity, end.port) : end.via
    const seen = rulesOfSeenService(inventory, via, protocol)
    if (seen !== undefined) return seen
    const rules = rulesOfPeer(inventory, identity, at).filter(({ peer }) => !('address' in peer) || peer.address !== '')
    if (end.kind === 'service') return rules
    if (rules.length > 0 && rules.every(({ peer }) => peer.kind === 'pods'))
      return rules.map(({ ports: _mapped, ...rule }) => rule)
  }
  if (end.kind === 'service') return []
  const rule = rulePeerOf(inventory, end.pod)
  return rule === undefined ? [] : [rule]
}
