/** The pods that an end of a pattern has, or can get, in one namespace. */

import { getOrAdd } from '#base/get-or-add'
import { isGlob, matchesGlob } from '#base/glob'
import { groupBy } from '#base/group-by'
import { type Ip, printIp } from '#base/ip'
import { memoize } from '#base/memoize'
import { expressionsOf } from '#network/policy/lint/covers'
import type { Direction } from '#network/policy/rules/policy-rule'
import type { Labels } from '#objects/model/meta'
import type { Pod } from '#objects/model/pod'
import { matchesAllExpressions } from '#objects/model/selector'
import type { PodsEnd } from '#policies/patterns/pattern'
import { ownersOfEnd } from '#policies/patterns/pattern-scope'
import { labelsText, selectorOfLabels } from '#policies/record/required-labels'
import { endpointOfAssumedPod } from '#policies/record/revisions'
import { evaluateDirectionPorts } from './direction-ports'
import { sideOf } from './grants'
import { possiblePodsOf } from './next-replicas'
import {
  accountTrait,
  demandOf,
  namespaceTrait,
  nameTrait,
  type PodDemand,
  type Requirements,
  traitsOf,
  traitsOfNamespace,
} from './pod-requirements'
import { type Member, memberOf, type Population } from './population'
import { isOfNamespace, type PossibleNamespace, possibleTraits, type TraitSearch } from './possible-traits'

export type Site = {
  /** Undefined for a namespace that does not exist yet. */
  readonly namespace: string | undefined
  readonly place: PossibleNamespace
  /** The pods of a named workload. Without them, any pod that meets `required` is part of the end. */
  readonly pods?: readonly Member[]
  readonly required: Requirements
  /** Set if its pods are part of the end only with the addresses that they have. */
  readonly keepsAddresses?: boolean
}

export function sitesOf(population: Population, end: PodsEnd): readonly Site[] {
  const { namespaces, inventory } = population
  const placeOf = (namespace: string): PossibleNamespace => ({ traits: namespaceTraitsOf(population, namespace) })
  if (end.kind === 'workload')
    return sitesOfPods(
      population,
      ownersOfEnd(inventory, end).flatMap((owner) => possiblePodsOf(population, owner)),
    )
  const required = expressionsOf(selectorOfLabels(end.labels))
  const present = [...namespaces]
    .filter((namespace) => matchesGlob(end.namespace, namespace))
    .map((namespace): Site => ({ namespace, place: placeOf(namespace), required }))
  if (!isGlob(end.namespace) && !population.namedNamespaces.has(end.namespace)) return present
  let word = 'new'
  while (namespaces.has(end.namespace.replaceAll('*', word))) word += '-new'
  const acceptsName = (name: string): boolean => !namespaces.has(name) && matchesGlob(end.namespace, name)
  const future = { freshName: end.namespace.replaceAll('*', word), acceptsName }
  return [...present, { namespace: undefined, place: future, required }]
}

export function sitesOfPods(population: Population, all: readonly Member[]): readonly Site[] {
  return [...groupBy(all, ({ of }) => of.namespace ?? '')]
    .filter(([namespace]) => population.namespaces.has(namespace))
    .map(([namespace, pods]) => ({
      namespace,
      place: { traits: namespaceTraitsOf(population, namespace) },
      pods,
      required: [],
    }))
}

/** Whether some pod of the site can meet a demand. */
export function mayMeet({ place, pods }: Site, demand: PodDemand): boolean {
  if (typeof demand === 'string') return demand === 'opaque'
  if (pods !== undefined) return pods.some(({ of }) => matchesAllExpressions(demand, traitsOf(of)))
  if (place.traits !== undefined) return matchesAllExpressions(namespacePartOf(demand), place.traits)
  return demand.every(
    ({ key, operator, values }) => key !== nameTrait || operator !== 'In' || values.some(place.acceptsName),
  )
}

const namespacePartOf = memoize((demand: Requirements) => demand.filter(({ key }) => isOfNamespace(key)))

/** The most pods that one search tries. */
export const maxPods = 256

/** Returns the pods of the site that a search must try. It stops after one more than `maxPods` future ones. */
export function podsAt(population: Population, site: Site, search: TraitSearch): readonly Member[] {
  if (site.pods !== undefined) return site.pods.filter(({ of }) => matchesAllExpressions(search.required, traitsOf(of)))
  const required = [...site.required, ...search.required]
  const found: Member[] = []
  for (const traits of possibleTraits(site.place, { ...search, required }))
    if (found.push(podWithTraits(population, traits)) > maxPods) break
  return found
}

const newPods = memoize((_population: Population) => new Map<string, Member>())

/** A future pod of a namespace, with only these labels. */
export function newPod(population: Population, namespace: string, labels: Labels = {}): Member {
  return getOrAdd(newPods(population), `${namespace} ${labelsText(labels)}`, () => {
    const { policyIndex, inventory, podAddresses } = population
    const address = podAddresses[0] === undefined ? '' : printIp(podAddresses[0])
    const pod = { namespace, name: 'new-pod', workload: null, labels }
    const { endpoint, of } = endpointOfAssumedPod(inventory, policyIndex, pod, address)
    return { title: `a new pod in ${namespace}${withLabels(labels)}`, endpoint, of }
  })
}

function namespaceTraitsOf(population: Population, namespace: string): Labels {
  return traitsOfNamespace(namespace, newPod(population, namespace).of.namespaceLabels)
}

function withLabels(labels: Labels): string {
  return labelsText(labels) === '' ? '' : ` with ${labelsText(labels)}`
}

function podWithTraits(population: Population, traits: Labels): Member {
  const { [accountTrait]: account, ...rest } = traits
  const namespace = traits[nameTrait] ?? ''
  const labels = Object.fromEntries(Object.entries(rest).filter(([key]) => !isOfNamespace(key)))
  const plain = newPod(population, namespace, labels)
  const exists = population.namespaces.has(namespace)
  if (plain.endpoint.kind !== 'pod' || (exists && account === undefined)) return plain
  const ofNamespace = (keys: readonly string[]): Labels =>
    Object.fromEntries(keys.map((key) => [key.slice(namespaceTrait.length), traits[key] ?? '']))
  const keys = Object.keys(traits).filter(isOfNamespace)
  const place = exists
    ? namespace
    : `${population.namedNamespaces.has(namespace) ? '' : 'a new '}namespace ${namespace}${withLabels(ofNamespace(keys.filter((key) => key !== nameTrait)))}`
  return memberOf(
    population.policyIndex,
    `a new pod${withLabels(labels)}${account === undefined ? '' : ` as service account ${account}`} in ${place}`,
    {
      kind: 'pod',
      pod: { ...plain.endpoint.pod, ...(account !== undefined && { serviceAccountName: account }) },
      namespaceLabels: ofNamespace(keys),
    },
  )
}

/** Returns the pod with this address. The next pod of a workload can get any address of the pod network. */
export function atAddress(population: Population, member: Member, ip: Ip): Member {
  return withPod(population, member, { podIPs: [printIp(ip)] })
}

export function withPod({ policyIndex }: Population, member: Member, change: Partial<Pod>): Member {
  const { endpoint, title } = member
  return endpoint.kind === 'pod'
    ? { ...member, ...memberOf(policyIndex, title, { ...endpoint, pod: { ...endpoint.pod, ...change } }) }
    : member
}

/** A pod that no selector with a namespace or a label names. */
export function podInUnknownNamespace(population: Population): Member {
  return newPod(population, 'any namespace')
}

/** Whether every pod of the namespace has only the access that a grant gives it. */
export function isClosed(population: Population, direction: Direction, namespace: string | undefined): boolean {
  if (namespace === undefined) return false
  const { policies, isAdditive } = sideOf(population.policyIndex, direction, namespace)
  const unlabeled = newPod(population, namespace).of
  const selectsAll = ({ subject }: (typeof policies)[number]): boolean => {
    const demand = demandOf(subject)
    return (
      typeof demand !== 'string' &&
      demand.every(({ key }) => isOfNamespace(key)) &&
      matchesAllExpressions(demand, traitsOf(unlabeled))
    )
  }
  if (!isAdditive || !policies.some((policy) => policy.isolates && selectsAll(policy))) return false
  // A plugin in audit mode, or a policy that was not read, can allow what the rules do not.
  const { allowed, unknown } = evaluateDirectionPorts(
    population,
    direction,
    unlabeled,
    podInUnknownNamespace(population).of,
  )
  return allowed.size + unknown.size === 0
}
