/** Turns a guarantee and its exceptions into deny rules, or says why no such rules exist. */

import { isGlob, matchesGlob } from '#base/glob'
import { parsePrefixOrIp } from '#base/prefix'
import { nonInternetRanges } from '#base/special-ranges'
import { subtractPrefixes } from '#base/subtract-prefixes'
import { dnsServiceKeys } from '#network/dns/cluster-nameservers'
import type { PolicyIndex } from '#network/policy/evaluate/policy-index'
import type { Direction } from '#network/policy/rules/policy-rule'
import { everyAddressExcept, namespaceNameLabel, podsIn, type SelectedPods, selectAll } from '#policies/access/access'
import { podsWith } from '#policies/access/subtract-pods'
import { isPods, type Pattern, type PatternEnd, podEndsOf, printEnd, printPattern } from '#policies/patterns/pattern'
import { ownersOfEnd, selectorsOfEnd } from '#policies/patterns/pattern-scope'
import { portsOfPattern } from '#policies/patterns/port-sets'
import { dnsApps, leavesOutDns, portsOfDns } from '#policies/patterns/server-ports'
import { printOwner } from '#policies/record/pod-owners'
import { labelAdvice, type PodInventory, selectionOf } from '#policies/record/select-pods'
import { type DenyPeer, type DenyRule, subtractException } from './deny-rule'

/** `namespaces` are those that exist today, for which a glob stands. */
type DenySources = {
  readonly inventory: PodInventory
  readonly policyIndex: PolicyIndex
  readonly namespaces: Iterable<string>
}

export type DenyDraft = {
  readonly kind: 'rules'
  /** The guarantee without its exceptions. */
  readonly rules: readonly DenyRule[]
  /** The guarantee as a whole. */
  readonly whole: readonly DenyRule[]
  /** What must stay untouched: the exceptions, and cluster DNS unless the guarantee names it. */
  readonly spared: readonly DenyRule[]
}

export type Unenforceable = { readonly kind: 'unenforceable'; readonly reason: string }

/** More rules than this are too many for a person to review. */
const maxRules = 1000

/**
 * Pods are denied at the server, because a plugin can see only the ClusterIP at the client.
 * Only the client has a policy if the server is outside the cluster.
 */
export function draftDenyRules(
  sources: DenySources,
  guarantee: Pattern,
  exceptions: readonly Pattern[],
): DenyDraft | Unenforceable {
  const reason =
    problemOfPattern(sources.inventory, guarantee) ??
    exceptions.flatMap((exception) => problemOfException(sources.inventory, guarantee, exception) ?? [])[0]
  if (reason !== undefined) return { kind: 'unenforceable', reason }

  const direction = isPods(guarantee.server) ? 'ingress' : 'egress'
  const whole = rulesOfPattern(sources, guarantee, direction)
  if (whole.length === 0) return { kind: 'unenforceable', reason: 'one of its ends matches nothing in the cluster' }
  const spared = [
    ...exceptions.flatMap((exception) => rulesOfPattern(sources, exception, direction)),
    ...(leavesOutDns(guarantee) ? rulesOfDns(sources, direction) : []),
  ]
  let rules = whole
  for (const exception of spared) {
    rules = rules.flatMap((rule) => subtractException(rule, exception))
    if (rules.length > maxRules)
      return {
        kind: 'unenforceable',
        reason: `its exceptions need more than ${maxRules} rules; give the excepted pods one label, and except that`,
      }
  }
  if (rules.length === 0) return { kind: 'unenforceable', reason: 'its exceptions leave nothing to deny' }
  return { kind: 'rules', rules, whole, spared }
}

function problemOfPattern(inventory: PodInventory, pattern: Pattern): string | undefined {
  const { client, server } = pattern
  for (const end of [client, server])
    if (end.kind === 'name')
      return `no deny rule can have a DNS name; write the addresses of ${end.name} as a CIDR, if they are stable`
  if (client.kind === 'nodes' || client.kind === 'api-server')
    return `a deny rule for ${printEnd(client)} as a client would also stop the probes of the kubelet, or the calls to webhooks`
  if (server.kind === 'nodes' || server.kind === 'api-server')
    return `the addresses of ${printEnd(server)} change, and a deny rule would not follow them; write their subnet`
  const unselectable = podEndsOf(pattern)
    .flatMap((end) => (end.kind === 'workload' ? ownersOfEnd(inventory, end) : []))
    .find((owner) => selectionOf(inventory, owner) === undefined)
  return unselectable && `no label selects ${printOwner(unselectable)}; ${labelAdvice(unselectable)}`
}

function problemOfException(inventory: PodInventory, guarantee: Pattern, exception: Pattern): string | undefined {
  const isAlike = (['client', 'server'] as const).every((end) => isPods(guarantee[end]) === isPods(exception[end]))
  const problem = isAlike
    ? problemOfPattern(inventory, exception)
    : 'pods and addresses cannot be subtracted from each other'
  return problem && `its exception '${printPattern(exception)}' cannot be left out, because ${problem}`
}

function rulesOfPattern(sources: DenySources, pattern: Pattern, direction: Direction): readonly DenyRule[] {
  const { client, server } = pattern
  const [own, other] = direction === 'ingress' ? [server, client] : [client, server]
  const ports = portsOfPattern(pattern)
  return podsOfEnd(sources, own).flatMap((subject) =>
    peersOfEnd(sources, other).map((peer) => ({ direction, subject, peer, ports })),
  )
}

const internet: DenyPeer = {
  kind: 'addresses',
  prefixes: everyAddressExcept(nonInternetRanges).flatMap(({ cidr, except }) => subtractPrefixes(cidr, except)),
}

function peersOfEnd(sources: DenySources, end: PatternEnd): readonly DenyPeer[] {
  if (end.kind === 'internet') return [internet]
  return end.kind === 'range' ? [{ kind: 'addresses', prefixes: [end.prefix] }] : podsOfEnd(sources, end)
}

function podsOfEnd({ inventory, namespaces }: DenySources, end: PatternEnd): readonly SelectedPods[] {
  if (!isPods(end)) return []
  return selectorsOfEnd(inventory, end).flatMap(({ namespace, selector }) => {
    if (namespace === '*' || !isGlob(namespace)) return podsIn(namespace, selector)
    const values = [...namespaces].filter((name) => matchesGlob(namespace, name)).sort()
    const listed = podsWith('namespaces', { key: namespaceNameLabel, operator: 'In', values })
    return values.length === 0 ? [] : { ...listed, pods: selector }
  })
}

/** The queries of every pod to cluster DNS, whether pods or the nodes answer them. */
function rulesOfDns({ inventory, policyIndex }: DenySources, direction: Direction): readonly DenyRule[] {
  const everyPod = podsIn('*')
  if (direction === 'egress') {
    const { resolver, heldAddresses = [] } = policyIndex.semantics.view ?? {}
    const addresses = new Set([...(resolver?.addresses ?? []), ...heldAddresses])
    const prefixes = [...addresses].flatMap((address) => parsePrefixOrIp(address) ?? [])
    return [{ direction, subject: everyPod, peer: { kind: 'addresses', prefixes }, ports: portsOfDns }]
  }
  const usual = podsIn('kube-system', podsWith('pods', { key: 'k8s-app', operator: 'In', values: dnsApps }).pods)
  const ofServices = dnsServiceKeys
    .flatMap((key) => inventory.index.servicesByName.get(key) ?? [])
    .flatMap(({ namespace, selector }) => (selector ? podsIn(namespace, { ...selectAll, matchLabels: selector }) : []))
  return [usual, ...ofServices].map((subject) => ({ direction, subject, peer: everyPod, ports: portsOfDns }))
}
