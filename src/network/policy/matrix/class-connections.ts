/** Computes the connections between endpoints, cached per pair of classes. */
import { getOrAdd } from '#base/get-or-add'
import type { Family } from '#base/ip'
import { allowedPortsBetween, type ConnectionSet } from '#network/policy/evaluate/decide-connection'
import type { Endpoint, Locality } from '#network/policy/evaluate/endpoint'
import {
  commonFamilies,
  commonFamily,
  familiesOf,
  haveNoCommonFamily,
  localityOf,
} from '#network/policy/evaluate/endpoint-facts'
import { classOf, type PolicyIndex } from '#network/policy/evaluate/prepare-policies'
import { allConnectionsLabel, prefixEachProtocol, printConnections } from '../connection-text'

/** `text` is empty if there is no connection. */
export type ClassConnectionCache = {
  readonly policyIndex: PolicyIndex
  readonly classOf: (endpoint: Endpoint, family?: Family) => number
  readonly text: (source: number, target: number) => string
  /** Uses the given IP family, or one that both endpoints have. */
  readonly betweenEndpoints: (source: Endpoint, target: Endpoint, family?: Family) => ConnectionSet
  /** Covers every common IP family. A port that only one family allows is `partly` open. */
  readonly textOf: (source: Endpoint, target: Endpoint) => string
  /** The connections of host-network endpoints. A port that is allowed only on the same node is `partly` open. */
  readonly textOnHost: (source: readonly Endpoint[], target: readonly Endpoint[]) => string
}

export function createConnectionCache(policyIndex: PolicyIndex): ClassConnectionCache {
  const texts = new Map<ConnectionSet, string>()
  const between = (source: number, target: number): ConnectionSet => allowedPortsBetween(policyIndex, source, target)
  const print = (set: ConnectionSet): string => getOrAdd(texts, set, () => printConnections(set))
  const textOf = (source: Endpoint, target: Endpoint): string => {
    const families = commonFamilies(policyIndex.cluster, source, target)
    if (families.length < 2) return print(connectionsBetween(policyIndex, source, target))
    const [first = '', ...others] = new Set(
      families.map((one) => print(connectionsBetween(policyIndex, source, target, one))),
    )
    if (others.length === 0) return first
    return [first, ...others].flatMap((text) => (text === '' ? [] : [prefixEachProtocol('partly', text)])).join('; ')
  }
  return {
    policyIndex,
    classOf: (endpoint, family) => classOf(policyIndex, endpoint, family).id,
    text: (source, target) => print(between(source, target)),
    betweenEndpoints: (source, target, family) => connectionsBetween(policyIndex, source, target, family),
    textOf,
    textOnHost: (source, target) => textOnHost(textOf, source, target),
  }
}

export function connectionsBetween(
  policyIndex: PolicyIndex,
  source: Endpoint,
  target: Endpoint,
  reported?: Family,
): ConnectionSet {
  if (haveNoCommonFamily(policyIndex.cluster, source, target)) return noConnection
  const family = reported ?? commonFamily(policyIndex.cluster, source, target)
  const [from, to] = [classOf(policyIndex, source, family).id, classOf(policyIndex, target, family).id]
  return allowedPortsBetween(policyIndex, from, to, localityOf(source, target))
}

const noConnection: ConnectionSet = { allowed: new Map(), unknown: new Map() }

/** The connections of a host-network endpoint and a pod if only their common node connects them. */
export const onlyOnSameNode = prefixEachProtocol('partly', allConnectionsLabel)

const localities: readonly Locality[] = ['apart', 'perhaps-same-node', 'same-node']

function textOnHost(
  textOf: ClassConnectionCache['textOf'],
  sources: readonly Endpoint[],
  targets: readonly Endpoint[],
): string {
  const texts = new Map<Locality, string>()
  for (const source of sources) {
    for (const target of targets) {
      const locality = localityOf(source, target)
      if (texts.has(locality)) continue
      texts.set(locality, textOf(source, target))
    }
  }
  const [usual = '', ...others] = [...new Set(localities.flatMap((one) => texts.get(one) ?? []))]
  const partly = others.map((text) => prefixEachProtocol('partly', text))
  return [usual, ...partly].filter((text) => text !== '').join('; ')
}

/** A pod without an address may get one of either IP family. */
export function mayHaveFamily({ cluster }: PolicyIndex, endpoint: Endpoint, family: Family): boolean {
  const families = familiesOf(cluster, endpoint)
  return families.length === 0 || families.includes(family)
}
