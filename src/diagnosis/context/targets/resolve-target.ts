/** Resolves a target (pod, workload, Service, node, address, `internet` or Cilium entity) for every query. */

import { didYouMean } from '#base/closest-name'
import { invariant } from '#base/invariant'
import { canonicalIp, explainBadIp, type Family, type Ip, parseIp, printIp } from '#base/ip'
import { memoize } from '#base/memoize'
import { podNameHint } from '#base/pod-name-hint'
import { compareText, joinWithLimit } from '#base/text'
import { workloadOfPod } from '#flows/pod-workload'
import { isEntity } from '#network/cilium/identities/entities'
import type { Endpoint } from '#network/policy/evaluate/endpoint'
import { familiesOf, isTerminated } from '#network/policy/evaluate/endpoint-facts'
import { ownerOf } from '#network/policy/evaluate/pod-owner'
import type { Cluster } from '#objects/model/cluster'
import { kindOfAlias } from '#objects/model/kind-aliases'
import { keyOf } from '#objects/model/meta'
import { nodeIps } from '#objects/model/node'
import type { Pod } from '#objects/model/pod'
import { matchesSelector } from '#objects/model/selector'
import { type Service, serviceAddresses } from '#objects/model/service'
import { workloadKey } from '#objects/model/workload'
import { type PolicyEngine, policyEngines } from '../environment/policy-engines'
import { badRequest, type FlagError, refuseEnd } from '../query-error'
import { internetAddresses, isInternet, withHostsAddress, withSlashes } from './target-syntax'

/** `family` is set when the endpoint was given as an address. */
export type NamedEndpoint = { readonly name: string; readonly endpoint: Endpoint; readonly family?: Family }

/** A Service resolves to its backends later, because they depend on the port. */
export type PolicyTarget =
  | {
      readonly kind: 'parties'
      readonly name: string
      readonly endpoints: readonly [NamedEndpoint, ...NamedEndpoint[]]
      /** The name of the workload, if the target is one. */
      readonly workload?: string
      readonly note?: string
    }
  | {
      readonly kind: 'service'
      readonly name: string
      readonly service: Service
      readonly family?: Family
      readonly note?: string
    }

export type TargetOptions = {
  readonly cluster: Cluster
  readonly semantics: PolicyEngine
  readonly namespace: string
  /** The other endpoint's namespace, which is searched first for a bare name. */
  readonly home?: string
  /** The argument's name in error messages. */
  readonly flag: string
  readonly isTarget: boolean
}

const forms = 'NS/POD, NS/KIND/NAME, NS/svc/NAME, node/NAME, an IP address or internet'

export function parseTarget(given: string, setting: TargetOptions): PolicyTarget {
  const text = withSlashes(given)
  const parts = text.split('/')
  if (parts.some((part) => part === '') || parts.length > 3) {
    throw refuseEnd(setting, ` ${text === '' ? 'is empty; write one' : `${text} is not one`} of ${forms}`)
  }
  const [first = '', second = '', third = ''] = parts
  if (parts.length === 1) return parseWord(setting.isTarget ? withHostsAddress(text) : text, setting)
  const isKindFirst = parts.length === 3 && kindOfAlias(first) === 'Service' && kindOfAlias(second) === undefined
  if (isKindFirst) return endOfKind(setting, { namespace: second, kind: first, name: third })
  if (parts.length === 3) return endOfKind(setting, { namespace: first, kind: second, name: third })
  if (isNodeWord(first)) return nodeEnd(setting, second)
  const isKind = kindOfAlias(first) !== undefined && !setting.cluster.pods.has(text)
  if (isKind) return endOfKind(setting, { namespace: namespaceFor(setting, second), kind: first, name: second })
  return podEnd(setting, `${first}/${second}`)
}

/** Returns the namespace of a pod or workload target. */
export function namespaceOfTarget(end: PolicyTarget): string | undefined {
  const endpoint = end.kind === 'parties' ? end.endpoints[0].endpoint : undefined
  return endpoint?.kind === 'pod' ? endpoint.pod.meta.namespace : undefined
}

/** Tries the other endpoint's namespace first. If neither has the name, returns the likelier one for the error. */
function namespaceFor({ cluster, namespace, home = namespace }: TargetOptions, name: string): string {
  const holds = (where: string): boolean =>
    cluster.pods.has(`${where}/${name}`) ||
    cluster.services.has(`${where}/${name}`) ||
    [...cluster.workloads.values()].some(({ meta }) => meta.namespace === where && meta.name === name)
  return [home, namespace].find(holds) ?? home
}

function isNodeWord(word: string): boolean {
  return /^(?:node|nodes|no)$/i.test(word)
}

function parseWord(text: string, setting: TargetOptions): PolicyTarget {
  const looksLikeIp = /^[\d.]+$|:/.test(text)
  const ip = canonicalIp(text)
  if (ip !== undefined) return addressEnd(setting, ip)
  if (looksLikeIp) throw refuseEnd(setting, `: ${explainBadIp(text)}`)
  if (isInternet(text) && !(isEntity(text) && policyEngines[setting.semantics].hasEntities)) return internetEnd(setting)
  if (!isEntity(text)) return podEnd(setting, `${namespaceFor(setting, text)}/${text}`)
  if (policyEngines[setting.semantics].hasEntities) return single(text, { kind: 'entity', name: text })
  throw refuseEnd(setting, ` ${text} is a Cilium entity; add --semantics cilium, or name ${forms}`)
}

function single(name: string, endpoint: Endpoint): PolicyTarget {
  return { kind: 'parties', name, endpoints: [{ name, endpoint }] }
}

function byAddress(name: string, endpoint: Endpoint, ip: Ip): PolicyTarget {
  const noun = endpoint.kind === 'node' ? '' : 'pod '
  const note = `${printIp(ip)} is the address of ${noun}${name.replace('node/', 'node ')}`
  return { kind: 'parties', name, endpoints: [{ name, endpoint, family: ip.family }], note }
}

/** An address that belongs to an object in the input resolves to that object. */
function addressEnd(setting: TargetOptions, text: string): PolicyTarget {
  const { cluster, isTarget } = setting
  const ip = parseIp(text)
  if (ip === undefined) throw badRequest(explainBadIp(text))
  const node = [...cluster.nodes.values()].find((one) => nodeIps(one).includes(text))
  if (node !== undefined) {
    return byAddress(`node/${node.meta.name}`, { kind: 'node', node }, ip)
  }
  const pod = [...cluster.pods.values()].find((one) => one.podIPs.includes(text) && !isTerminated(one))
  if (pod !== undefined) {
    return byAddress(nameOf(pod), { kind: 'pod', pod }, ip)
  }
  const service = [...cluster.services.values()].find((one) => serviceAddresses(one).includes(text))
  if (service === undefined) return single(text, { kind: 'address', ip })
  const end = serviceEnd(setting, `${service.meta.namespace}/${service.meta.name}`)
  if (!isTarget)
    throw refuseEnd(
      setting,
      ` ${text} is the address of ${end.name}, which cannot be a source; specify one of its pods`,
    )
  return { ...end, family: ip.family, note: `${text} is an address of ${end.name}` }
}

function nodeEnd(setting: TargetOptions, name: string): PolicyTarget {
  const { cluster } = setting
  const node = cluster.nodes.get(name)
  if (node !== undefined) return single(`node/${name}`, { kind: 'node', node })
  throw notFound(setting, ` node/${name}: no Node has that name`, [...cluster.nodes.keys()], { noun: 'Node', name })
}

/** Suggests the closest name, or else lists some. `others` are further names that the user could mean. */
function notFound(
  setting: TargetOptions,
  problem: string,
  names: readonly string[],
  { noun, name, others = [] }: Missing,
): FlagError {
  const verb = names.length === 1 ? 'there is' : 'there are'
  const known =
    names.length === 0 ? `the input has no ${noun}` : `${verb} ${joinWithLimit(names.toSorted(compareText), maxNames)}`
  const elsewhere = [...new Set(others)].filter(
    (other) => other !== name && other.endsWith(name.slice(name.indexOf('/'))),
  )
  const hint = elsewhere.length > 0 ? `; did you mean ${elsewhere.slice(0, 3).join(' or ')}?` : `: ${known}`
  const suggestion = didYouMean(name, [...names, ...others]) ?? podNameHint(name, others) ?? hint
  return refuseEnd(setting, `${problem}${suggestion}`, 'usage.not-found')
}

type Missing = { readonly noun: string; readonly name: string; readonly others?: readonly string[] }

/** The most names listed in an error. */
const maxNames = 8

/** Suggests other meanings, such as a node, for a name that is not a pod, workload or Service. */
function otherMeaning({ nodes }: Cluster, name: string): string {
  const node = [...nodes.keys()].find((one) => one.toLowerCase() === name.toLowerCase())
  if (node !== undefined) return `; for a node, write node/${node}`
  return name.includes('.') ? '; portolan path takes a DNS name as its TARGET' : ''
}

function nameOf({ meta }: Pod): string {
  return `${meta.namespace}/${meta.name}`
}

function podEnd(setting: TargetOptions, key: string): PolicyTarget {
  const { cluster, isTarget } = setting
  const pod = cluster.pods.get(key)
  const [namespace = '', name = ''] = key.split('/')
  if (pod === undefined) {
    const [workload, second] = workloadsOf(cluster).filter((one) => one.namespace === namespace && one.name === name)
    const isService = cluster.services.has(key)
    // A workload and its Service usually share a name, and clients call the Service.
    if (isService && isTarget) {
      const note =
        workload && `${key} is the Service; for its pods, write ${namespace}/${workload.kind.toLowerCase()}/${name}`
      return { ...serviceEnd(setting, key), ...(note && { note }) }
    }
    if (workload !== undefined && second === undefined)
      return workloadEnd(setting, { namespace, kind: workload.kind, name })
    if (workload !== undefined) {
      const words = [workload, second].flatMap((one) => (one === undefined ? [] : [one.kind.toLowerCase()]))
      const ways = words.map((word) => `${namespace}/${word}/${name}`)
      throw refuseEnd(
        setting,
        ` ${key} is not a pod, and is ambiguous; write ${joinWithLimit(ways).replace(' and ', ' or ')}`,
      )
    }
    if (isService) throw refuseEnd(setting, ` ${key} is a Service, which cannot be a source; specify one of its pods`)
    const near = [...cluster.pods.keys()].filter((other) => other.startsWith(`${namespace}/`))
    const others = [...workloadsOf(cluster).map(keyOf), ...(isTarget ? cluster.services.keys() : [])]
    const problem = ` ${key}: no pod or workload has that name${otherMeaning(cluster, name)}`
    throw notFound(setting, problem, near.length > 0 ? near : [...cluster.pods.keys()], {
      noun: 'Pod',
      name: key,
      others,
    })
  }
  if (isTerminated(pod))
    throw refuseEnd(setting, ` ${key}: the pod has terminated (${pod.phase}) and has no IP address`)
  return single(key, { kind: 'pod', pod })
}

type Named = { readonly namespace: string; readonly kind: string; readonly name: string }

/** The workloads of the input, and those that only the owner references of its pods name. */
const workloadsOf = memoize(({ workloads, pods }: Cluster): readonly Named[] => {
  const all = [
    ...[...workloads.values()].map(({ kind, meta: { namespace, name } }) => ({ namespace, kind, name })),
    ...[...pods.values()].flatMap(({ meta }) =>
      meta.ownerReferences.length === 0 ? [] : { namespace: meta.namespace, ...workloadOfPod(meta) },
    ),
  ]
  return [...new Map(all.map((one) => [workloadKey(one.kind, one), one])).values()].filter(({ kind }) => kind !== 'Pod')
})

function endOfKind(setting: TargetOptions, { namespace, kind: word, name }: Named): PolicyTarget {
  const kind = kindOfAlias(word)
  if (kind === 'Pod') return podEnd(setting, `${namespace}/${name}`)
  if (kind === 'Service') {
    const end = serviceEnd(setting, `${namespace}/${name}`)
    if (setting.isTarget) return end
    throw refuseEnd(
      setting,
      ` ${namespace}/${word}/${name} is a Service, which cannot be a source; specify one of its pods`,
    )
  }
  return workloadEnd(setting, { namespace, kind: kind ?? word, name })
}

function serviceEnd(setting: TargetOptions, key: string): Extract<PolicyTarget, { kind: 'service' }> {
  const { cluster } = setting
  const service = cluster.services.get(key)
  if (service !== undefined) return { kind: 'service', name: `Service ${key}`, service }
  throw notFound(setting, `: no Service is named ${key}`, [...cluster.services.keys()], { noun: 'Service', name: key })
}

function workloadEnd(setting: TargetOptions, { namespace, kind, name }: Named): PolicyTarget {
  const { cluster } = setting
  const pods = [...cluster.pods.values()].filter(
    (pod) =>
      pod.meta.namespace === namespace && !isTerminated(pod) && belongsTo(cluster, pod, { namespace, kind, name }),
  )
  const endpoints = pods
    .sort((a, b) => compareText(a.meta.name, b.meta.name))
    .map((pod) => ({
      name: nameOf(pod),
      endpoint: { kind: 'pod', pod } as const,
    }))
  const [first, ...rest] = endpoints
  const shown = `${kind} ${namespace}/${name}`
  if (first !== undefined) return { kind: 'parties', name: shown, workload: name, endpoints: [first, ...rest] }
  if (cluster.workloads.has(workloadKey(kind, { namespace, name }))) {
    throw refuseEnd(setting, `: ${shown} has no pods, in the input or implied`, 'usage.not-found')
  }
  const known = workloadsOf(cluster).map((one) => `${one.namespace}/${one.kind.toLowerCase()}/${one.name}`)
  throw notFound(setting, `: there is no ${shown}`, known, {
    noun: 'workload',
    name: `${namespace}/${kind.toLowerCase()}/${name}`,
  })
}

/** Matches by owner reference, or by name and labels when references are missing. */
function belongsTo(cluster: Cluster, pod: Pod, { namespace, kind, name }: Named): boolean {
  const owner = ownerOf(cluster, pod)
  if (owner.kind === kind && owner.name === name) return true
  const owners = [...pod.meta.ownerReferences, workloadOfPod(pod.meta)]
  if (owners.some((one) => one.kind.toLowerCase() === kind.toLowerCase() && one.name === name)) return true
  const workload = cluster.workloads.get(workloadKey(kind, { namespace, name }))
  if (workload?.selector === undefined || pod.meta.ownerReferences.length > 0) return false
  return pod.meta.name.startsWith(`${name}-`) && matchesSelector(workload.selector, pod.meta.labels)
}

function internetEnd({ isTarget }: TargetOptions): PolicyTarget {
  const [first, ...rest] = internetAddresses[isTarget ? 'server' : 'client']
    .flatMap((text) => parseIp(text) ?? [])
    .map((ip): NamedEndpoint => ({ name: `internet (${printIp(ip)})`, endpoint: { kind: 'address', ip } }))
  invariant(first !== undefined, 'the internet has an example address')
  return { kind: 'parties', name: 'internet', endpoints: [first, ...rest] }
}

/** Narrows `internet` to its address in the first IP family of the other target. */
export function restrictToFamilyOf(cluster: Cluster, end: PolicyTarget, other: PolicyTarget): PolicyTarget {
  if (end.kind === 'service' || end.endpoints[0].endpoint.kind !== 'address') return end
  const family =
    other.kind === 'service'
      ? (other.family ?? other.service.ipFamilies[0])
      : (other.endpoints[0].family ?? familiesOf(cluster, other.endpoints[0].endpoint)[0])
  return {
    ...end,
    endpoints: [
      end.endpoints.find(({ endpoint }) => endpoint.kind === 'address' && endpoint.ip.family === family) ??
        end.endpoints[0],
    ],
  }
}
