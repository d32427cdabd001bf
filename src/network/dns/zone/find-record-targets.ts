/** Resolves a name in the cluster zone to the addresses or CNAME of a Service, endpoint or pod. */
import { type Family, familyOf, parseIp, printIp } from '#base/ip'
import { joinWithLimit, pluralize } from '#base/text'
import type { Endpoint, EndpointSlice } from '#objects/model/endpoint-slice'
import { isHeadless, type Service } from '#objects/model/service'
import { whyKubeDnsLacksPods } from '../kube-dns'
import type { KubernetesDnsQuestion } from '../parse-question'
import type { KubernetesOptions } from '../plugins/kubernetes-options'
import {
  explainEmptyAnswer,
  explainMissingEndpoint,
  explainMissingService,
  explainMissingSrvPort,
} from './explain-absence'
import { isServed, type ZoneIndex } from './zone-index'

/** A record's target. `owner` is its SRV name without the zone. A negative `port` means that it has no SRV record. */
export type RecordTarget = { readonly owner: string; readonly port: number } & (
  | { readonly kind: 'address'; readonly address: string; readonly family: Family }
  | { readonly kind: 'name'; readonly name: string }
)

/** Undefined `targets` means that the name does not exist. An empty list means that it has no records. */
export type TargetLookup = { readonly targets?: readonly RecordTarget[]; readonly because: string }

export type ZoneView = { readonly index: ZoneIndex; readonly options: KubernetesOptions }

/** Mirrors findServices and findPods of plugin/kubernetes/kubernetes.go, CoreDNS 1.14. */
export function findRecordTargets(question: KubernetesDnsQuestion, view: ZoneView): TargetLookup {
  const { namespace } = question
  if (!view.index.hasNamespace(namespace)) {
    const hidden = view.index.isHidden(namespace)
    return {
      because: hidden ? `the Corefile does not expose namespace ${namespace}` : `there is no namespace ${namespace}`,
    }
  }
  return question.branch === 'pod' ? findPod(question, view) : findService(question, view)
}

function findService(question: KubernetesDnsQuestion, view: ZoneView): TargetLookup {
  const { namespace, name } = question
  const service = view.index.service(namespace, name)
  if (service === undefined) return { because: explainMissingService(question, view.index) }
  const { ignoresEmptyServices } = view.options
  const isExternal = service.type === 'ExternalName'
  if (ignoresEmptyServices && !isExternal && !isHeadless(service) && !hasServed(view, service)) {
    return { because: `Service ${namespace}/${name} has no ready endpoint, and the Corefile sets ignore empty_service` }
  }
  if (question.topology !== undefined && !isHeadless(service)) {
    return { because: `Service ${namespace}/${name} is not headless, and only headless ones have names by zone` }
  }
  if (isExternal) return findExternal(question, service)
  if (view.options.namesOnlyHeadlessPods && question.endpoint && !isHeadless(service))
    return { because: whyKubeDnsLacksPods(service) }
  if (isHeadless(service) || question.endpoint !== undefined) return findEndpoints(question, service, view)
  return findAddresses(question, service)
}

function findExternal({ endpoint, port, protocol }: KubernetesDnsQuestion, service: Service): TargetLookup {
  const { namespace, name } = service.meta
  const external = service.externalName ?? ''
  const place = `Service ${namespace}/${name} is of type ExternalName`
  if ((endpoint ?? '') !== '' || (port ?? '') !== '' || (protocol ?? '') !== '') {
    return { because: `${place}, which has no subdomains` }
  }
  if (parseIp(external) !== undefined) {
    return {
      because: `${place} and names an address, ${external}: a CNAME must point to a name; use a Service without selector and an EndpointSlice`,
    }
  }
  const target: RecordTarget = { kind: 'name', name: external, owner: `${name}.${namespace}.svc`, port: 0 }
  return { targets: [target], because: `${place} and is an alias of ${external}` }
}

function findAddresses(question: KubernetesDnsQuestion, service: Service): TargetLookup {
  const { namespace, name } = service.meta
  const owner = `${name}.${namespace}.svc`
  const ports = service.ports.filter((port) => matchesPort(question, port))
  const numbers = service.ports.length === 0 && matchesPort(question, noPort) ? [-1] : ports.map(({ port }) => port)
  if (numbers.length === 0) return { because: explainMissingSrvPort(question, service) }
  const targets = numbers.flatMap((port) =>
    service.clusterIPs.map(
      (address): RecordTarget => ({ kind: 'address', address, family: familyOf(address), owner, port }),
    ),
  )
  return { targets, because: `Service ${namespace}/${name} has ${joinWithLimit(service.clusterIPs) || 'no address'}` }
}

/** The plugin represents a slice without ports as one unnamed port -1. */
const noPort = { name: '', protocol: '', port: -1 }

function findEndpoints(question: KubernetesDnsQuestion, service: Service, view: ZoneView): TargetLookup {
  const { namespace, name } = service.meta
  const slices = view.index.slicesOf(namespace, name)
  const inZone = targetsOf(question, slices, view)
  const { topology } = question
  const targets =
    topology?.prefers === true && inZone.length === 0 ? targetsOf(withoutTopology(question), slices, view) : inZone
  if (targets.length > 0 || topology !== undefined)
    return { targets, because: describeEndpoints(service, targets, question.endpoint) }
  if (question.endpoint !== undefined) return { because: explainMissingEndpoint(question, slices) }
  if (!view.options.hasEndpoints) return { because: 'the Corefile sets noendpoints, so endpoints have no records' }
  const hasAny = slices.some((slice) => slice.endpoints.some(isServed))
  return { because: hasAny ? explainMissingSrvPort(question, service) : explainEmptyAnswer(service, slices) }
}

function withoutTopology({ topology: _, ...rest }: KubernetesDnsQuestion): KubernetesDnsQuestion {
  return rest
}

function targetsOf(
  question: KubernetesDnsQuestion,
  slices: readonly EndpointSlice[],
  { options }: ZoneView,
): readonly RecordTarget[] {
  const targets: RecordTarget[] = []
  const { endpoint: request, topology } = question
  for (const slice of slices) {
    const ports = (slice.ports.length === 0 ? [noPort] : slice.ports).filter((port) => matchesPort(question, port))
    if (ports.length === 0) continue
    for (const endpoint of slice.endpoints) {
      if (!isServed(endpoint)) continue
      if (topology !== undefined && endpoint.zone?.toLowerCase() !== topology.zone) continue
      for (const address of endpoint.addresses) {
        const label = endpointLabel(endpoint, address, options.usesPodNames)
        if (request !== undefined && label.toLowerCase() !== request) continue
        const owner = `${label}.${question.name}.${question.namespace}.svc`
        const family = familyOf(address)
        for (const { port } of ports) targets.push({ kind: 'address', address, family, owner, port: port ?? -1 })
      }
    }
  }
  return targets
}

/** The first label of an endpoint's DNS name. */
export function endpointLabel(endpoint: Endpoint, address: string, usesPodNames: boolean): string {
  if (endpoint.hostname !== undefined && endpoint.hostname !== '') return endpoint.hostname
  const pod = endpoint.targetRef?.name
  if (usesPodNames && pod !== undefined && pod !== '' && pod.length < 64) return pod
  if (!address.includes(':')) return address.replaceAll('.', '-')
  const dashed = address.replaceAll(':', '-')
  return dashed.endsWith('-') ? `${dashed}0` : dashed
}

function describeEndpoints({ meta }: Service, targets: readonly RecordTarget[], request: string | undefined): string {
  const service = `Service ${meta.namespace}/${meta.name}`
  const count = new Set(targets.map((target) => target.owner)).size
  return request === undefined
    ? `${service} has ${pluralize(count, 'ready endpoint')}`
    : `${service} has a ready endpoint ${request}`
}

function hasServed({ index }: ZoneView, { meta }: Service): boolean {
  return index.slicesOf(meta.namespace, meta.name).some((slice) => slice.endpoints.some(isServed))
}

type Port = { readonly name?: string; readonly protocol: string }

/** An empty label matches anything. Names and protocols ignore case. */
function matchesPort({ port, protocol }: KubernetesDnsQuestion, { name = '', protocol: has }: Port): boolean {
  const isPort = (port ?? '') === '' || port?.toLowerCase() === name.toLowerCase()
  return isPort && ((protocol ?? '') === '' || protocol?.toLowerCase() === has.toLowerCase())
}

/** As in CoreDNS, extra labels before the pod's name are ignored. */
function findPod({ namespace, name }: KubernetesDnsQuestion, { index, options }: ZoneView): TargetLookup {
  if (options.pods === 'disabled')
    return { because: 'pod records are disabled: the Corefile does not set pods insecure or verified' }
  const text = /^[^-]+(-[^-]+){3}$/.test(name) ? name.replaceAll('-', '.') : name.replaceAll('-', ':')
  const ip = parseIp(text)
  const owner = `${name}.${namespace}.pod`
  if (options.pods === 'insecure') {
    if (ip === undefined) return { because: `"${name}" is not an address with dashes` }
    const targets: RecordTarget[] = [{ kind: 'address', address: printIp(ip), family: ip.family, owner, port: 0 }]
    return { targets, because: 'pods insecure: any address with dashes is answered, whether a pod has it or not' }
  }
  const pods = index.podsAt(text).filter(({ meta }) => meta.namespace === namespace)
  const [first] = pods
  if (first === undefined || ip === undefined)
    return { because: `no running pod in namespace ${namespace} has the address ${text}` }
  const targets = pods.map((): RecordTarget => ({ kind: 'address', address: text, family: ip.family, owner, port: 0 }))
  return { targets, because: `pod ${namespace}/${first.meta.name} has the address ${text}` }
}
