/** Finds the Service, the pods, the name or the address that a target means. */

import { invariant } from '#base/invariant'
import { canonicalIp, parseIp } from '#base/ip'
import { joinWithLimit } from '#base/text'
import type { Context } from '#diagnosis/context/context'
import { lookUpOrReportGap } from '#diagnosis/context/coverage/object-gaps'
import { preparedPoliciesOf } from '#diagnosis/context/policies'
import { badRequest, QueryError } from '#diagnosis/context/query-error'
import { type CalledEntrance, calledEntrances } from '#diagnosis/context/targets/called-entrance'
import { serviceOfHost } from '#diagnosis/context/targets/other-names'
import { type PolicyTarget, parseTarget } from '#diagnosis/context/targets/resolve-target'
import { hostOfTarget, targetAndPort, withHostsAddress, withSlashes } from '#diagnosis/context/targets/target-syntax'
import { workloadOfPod } from '#flows/pod-workload'
import { endpointOfIp } from '#network/policy/evaluate/classify'
import type { Endpoint } from '#network/policy/evaluate/endpoint'
import { type HttpRequest, isUrl, parseRequest, type RequestOptions } from '#network/routes/http-request'
import type { ServiceName } from '#objects/model/cause'
import type { Cluster } from '#objects/model/cluster'
import { servicesSelecting } from '#objects/model/cluster-index'
import { type Gap, gapMayHideKinds } from '#objects/model/gap'
import { kindOfAlias } from '#objects/model/kind-aliases'
import { keyOf, type Meta } from '#objects/model/meta'
import { type Pod, resolvePort } from '#objects/model/pod'
import { isHeadless, type Protocol, type Service } from '#objects/model/service'
import type { Client, Dependency } from './dependency'
import { type PodSet, podOfSet, podSetOfPod, podSetsByNamespace } from './pod-sets'
import { resolutionsFrom } from './resolve-dependency'
import { entranceSources } from './stages/entrance'

/** `isByName` is set for a Service that the user did not give by its address. */
export type Destination = Pick<
  Dependency,
  'target' | 'port' | 'protocol' | 'scheme' | 'http' | 'direct' | 'address' | 'entrance'
> & {
  readonly isByName?: boolean
  /** Stands for an unknown client, if that is in another namespace than the default one. */
  readonly from?: Meta
}

export type Target = {
  /** Set if the resolution does not give the name. */
  readonly title?: string | undefined
  readonly dependencies: readonly Destination[]
  readonly workload?: PodSet | undefined
  readonly http?: HttpRequest | undefined
}

export type QuestionRequest = RequestOptions & {
  /** Without a source, the question is about every client of the target. */
  readonly source?: string | undefined
  readonly to: string
  readonly port?: string | undefined
  readonly protocol?: Protocol | undefined
  /** For a name that a pod and a Service have, `path` means the pod. */
  readonly prefersPod?: boolean | undefined
}

/** `text` is a host name if `isName` is set, and otherwise an address or an object. */
type SplitTarget = Pick<Asked, 'text' | 'port'> &
  Pick<Target, 'http'> & { readonly scheme: string | undefined; readonly isName: boolean }

export function splitTarget(context: Context, request: QuestionRequest): SplitTarget {
  const { to } = request
  const isHttp = isUrl(to) && (/^http/i.test(to) || hostOfTarget(to) === undefined)
  const http = isHttp ? parseRequest(to, request) : undefined
  if (typeof http === 'string') throw badRequest(http)
  const other = isUrl(to) && !isHttp ? hostOfTarget(to) : undefined
  // A final dot turns the search list off.
  const finalDot =
    http && to.toLowerCase().includes(`//${http.host}.`) && /\/\/[^/?#]*\.(?::\d+)?(?:[/?#]|$)/.test(to) ? '.' : ''
  const { text: host, port } = http
    ? { text: http.host.replaceAll(/[[\]]/g, '') + finalDot, port: String(http.port) }
    : other
      ? { text: other.host, port: other.port ?? request.port }
      : targetAndPort(withSlashes(to), request.port)
  const text = withHostsAddress(host)
  const scheme = isUrl(to) ? to.slice(0, to.indexOf(':')).toLowerCase() : undefined
  const isName = canonicalIp(text) === undefined && (scheme !== undefined || isHostName(context, text))
  return { text, port, scheme, http, isName }
}

export function parseDestination(context: Context, request: QuestionRequest, client: Client): Target {
  const { protocol } = request
  const { text, port, scheme, http, isName } = splitTarget(context, request)
  const common = { protocol, scheme, ...(http && { http }) }
  const target = isName
    ? { dependencies: [{ target: text.toLowerCase(), port: hostPort(context, text, port) }] }
    : objectTarget(context, { text, port, protocol }, client, request.prefersPod)
  return { ...target, http, dependencies: target.dependencies.map((one) => ({ ...common, ...one })) }
}

export function isHostName({ cluster, namespace }: Context, text: string): boolean {
  const isName = /^[a-z\d][a-z\d.-]*\.[a-z][a-z\d-]*\.?$/i.test(text)
  return isName && !cluster.pods.has(`${namespace}/${text}`) && !cluster.nodes.has(text)
}

const numberOf = (port: string | undefined): number | undefined => (/^\d+$/.test(port ?? '') ? Number(port) : undefined)

function hostPort(context: Context, host: string, port: string | undefined): number | undefined {
  const service = serviceOfHost(context, host)
  if (service !== undefined) return servicePort(service, port)
  if (port !== undefined && numberOf(port) === undefined)
    throw badRequest(`${host} has no port named ${port}; write a number`)
  return numberOf(port)
}

function servicePort({ meta, ports }: Service, port: string | undefined): number | undefined {
  const number = numberOf(port) ?? ports.find(({ name }) => name === port)?.port
  if (port === undefined || number !== undefined) return number
  throw badRequest(
    `Service ${keyOf(meta)} has no port named ${port}; it has ${joinWithLimit(ports.map((one) => one.name || String(one.port)))}`,
  )
}

type Asked = { readonly text: string; readonly port: string | undefined; readonly protocol: Protocol | undefined }

function objectTarget(context: Context, asked: Asked, client: Client, prefersPod = false): Target {
  const { cluster, namespace, environment } = context
  const { text, port } = asked
  const home = client.kind === 'workload' ? client.workload.meta.namespace : namespace
  const isAddress = canonicalIp(text) !== undefined
  const absent = serviceNameOf(text, home)
  const workload = workloadNamed(cluster, text, home)
  if (workload?.pods.length === 0 && (absent === undefined || !cluster.services.has(keyOf(absent))))
    return podsTarget(context, workload, asked, client)
  // A pod can have the name of its Service.
  const service = absent && !prefersPod ? cluster.services.get(keyOf(absent)) : undefined
  const sources = entranceSources(client)
  const throughEntrance = (target: PolicyTarget): Target | undefined => {
    const dependencies = calledEntrances(cluster, { ...asked, target, sources }).map(destinationThrough)
    // Without a client or a port, the question is about the whole Service.
    const isOfService = target.kind === 'service' && client.kind === 'any' && port === undefined
    return dependencies.length === 0 || isOfService ? undefined : { dependencies }
  }
  if (service !== undefined)
    return (
      throughEntrance({ kind: 'service', name: text, service }) ?? {
        dependencies: [{ target: service.meta, port: servicePort(service, port), isByName: true }],
      }
    )
  // A workload of the same name must not stand in for a Service that could not be parsed.
  const hides = (gap: Gap): boolean =>
    (gap.reason === 'unparsable' || gap.reason === 'invalid') &&
    gapMayHideKinds(gap, ['Service'], absent?.namespace) &&
    (gap.name ?? absent?.name) === absent?.name
  if (absent !== undefined && !prefersPod && context.gaps.some(hides))
    return { dependencies: [{ target: absent, port: numberOf(port), isByName: true }] }
  let end: PolicyTarget
  try {
    end = lookUpOrReportGap(context, [text], () =>
      parseTarget(text, {
        cluster,
        namespace,
        home,
        semantics: environment.policyEngine.value,
        flag: 'TARGET',
        isTarget: true,
      }),
    )
  } catch (error) {
    // An absent Service is a diagnosis.
    if (!(error instanceof QueryError) || error.code !== 'usage.not-found' || absent === undefined) throw error
    return { dependencies: [{ target: absent, port: numberOf(port), isByName: true }] }
  }
  const entered = throughEntrance(end)
  if (entered !== undefined) return entered
  if (end.kind === 'service')
    return { dependencies: [{ target: end.service.meta, port: servicePort(end.service, port), isByName: !isAddress }] }
  const direct = end.endpoints.map(({ endpoint }) => endpoint)
  const pods = direct.flatMap((one) => (one.kind === 'pod' ? one.pod : []))
  const owner = pods[0] && podSetOfPod(cluster, pods[0])
  if (owner !== undefined && end.workload !== undefined) return podsTarget(context, { ...owner, pods }, asked, client)
  const number = numberOf(port) ?? (pods[0] && port !== undefined ? resolvePort(pods[0], port) : undefined)
  if (port !== undefined && number === undefined) throw badRequest(`${end.name} has no port named ${port}`)
  const destination = { target: isAddress && owner === undefined ? text : end.name, port: number, direct }
  if (owner === undefined) return { dependencies: [destination] }
  if (client.kind !== 'any') return { dependencies: [onDeclaredPort(destination, pods[0], asked)] }
  const { dependencies, ...rest } = podsTarget(context, { ...owner, pods }, asked, client)
  return {
    ...rest,
    title: `Pod ${end.name}`,
    dependencies: dependencies.map((one) => ({ ...one, isByName: !isAddress })),
  }
}

export function destinationThrough(called: CalledEntrance): Destination {
  const { entrance } = called
  if (called.kind === 'service') {
    const { port, protocol } = called.servicePort
    return { target: called.service.meta, port, protocol, entrance }
  }
  const { pod, port, protocol } = called
  return { target: keyOf(pod.meta), port, protocol, direct: [{ kind: 'pod', pod }], entrance }
}

/** The map names a call through a Service by the workload and the port behind it. */
function podsTarget(context: Context, workload: PodSet, { port, protocol }: Asked, client: Client): Target {
  const pod = podOfSet(workload)
  const number = numberOf(port) ?? (port === undefined ? undefined : resolvePort(pod, port))
  const { kind, name } = workload.meta.kind === 'Pod' ? workloadOfPod(workload.meta) : workload.meta
  const key = `${workload.meta.namespace}/${name}`
  if (port !== undefined && number === undefined) throw badRequest(`${kind} ${key} has no port named ${port}`)
  // A StatefulSet often has a second, headless Service for the names of its pods.
  const services = servicesSelecting(context.cluster, workload).toSorted(
    (a, b) => Number(isHeadless(a)) - Number(isHeadless(b)),
  )
  const choices = services.flatMap(({ meta, ports }): readonly Destination[] => {
    if (number === undefined) return [{ target: meta, isByName: true }]
    const fitting = ports.filter(
      (one) => (protocol ?? one.protocol) === one.protocol && resolvePort(pod, one.targetPort) === number,
    )
    return fitting.map((one) => ({ target: meta, port: one.port, isByName: true }))
  })
  const direct = {
    target: key,
    port: number,
    direct: (workload.pods.length > 0 ? workload.pods : [pod]).map((one): Endpoint => ({ kind: 'pod', pod: one })),
  }
  if (client.kind === 'any')
    return { title: `${kind} ${key}`, workload, dependencies: choices.length > 0 ? choices : [direct] }
  const used = new Set(
    client.kind === 'workload' ? resolutionsFrom(context, client.workload).map(({ service }) => service?.meta) : [],
  )
  const choice = choices.find(({ target }) => used.has(target as Meta)) ?? choices[0]
  return { dependencies: [choice ?? onDeclaredPort(direct, pod, { protocol })] }
}

/** Policies decide by port, so a question without one is about the only port that the pod declares. */
function onDeclaredPort(
  destination: Destination,
  pod: Pod | undefined,
  { protocol }: Pick<Asked, 'protocol'>,
): Destination {
  const ports = (pod?.containers ?? [])
    .flatMap((one) => one.ports)
    .filter((one) => (protocol ?? one.protocol) === one.protocol)
  const [only] = ports
  return destination.port !== undefined || only === undefined || ports.length > 1
    ? destination
    : { ...destination, port: only.containerPort, protocol: only.protocol }
}

/** The Service that `NAME`, `NS/NAME`, `svc/NAME` or `NS/svc/NAME` means. */
function serviceNameOf(text: string, usual: string): ServiceName | undefined {
  const parts = text
    .split('/')
    .filter((part, index, all) => index === all.length - 1 || kindOfAlias(part) !== 'Service')
  const [name = '', namespace = usual] = parts.toReversed()
  const isOtherKind =
    parts.length > 2 || (parts.length === 2 && (kindOfAlias(namespace) !== undefined || namespace === 'node'))
  return isOtherKind || !/^[a-z]([a-z\d-]*[a-z\d])?$/.test(name) ? undefined : { namespace, name }
}

/** Finds a workload even if it has no pods. */
export function workloadNamed(cluster: Cluster, text: string, usual: string): PodSet | undefined {
  const parts = withSlashes(text).split('/')
  const name = parts.pop()
  const kind = kindOfAlias(parts.at(-1) ?? '')
  const [namespace = usual] = kind === undefined ? parts : parts.slice(0, -1)
  return podSetsByNamespace(cluster)
    .get(namespace)
    ?.find(({ meta }) => meta.name === name && meta.kind === (kind ?? meta.kind) && meta.kind !== 'Pod')
}

export function endpointOfAddress(context: Context, address: string): Endpoint {
  const ip = parseIp(address)
  invariant(ip !== undefined, 'the address is canonical')
  return endpointOfIp(preparedPoliciesOf(context).base, ip)
}
