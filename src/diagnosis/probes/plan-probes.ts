/** Decides what `--probe` sends, and to whom. It reaches only pods of the cluster, and the host that the user typed. */

import { groupBy } from '#base/group-by'
import { canonicalIp } from '#base/ip'
import type { Context } from '#diagnosis/context/context'
import { contextWithMesh } from '#diagnosis/context/mesh'
import { evaluateConnection } from '#diagnosis/context/policies'
import type { Backend, Resolution } from '#diagnosis/dependencies/dependency'
import { servingBackends } from '#diagnosis/dependencies/stages/policy'
import { schemeFixOf } from '#network/routes/backend-protocol'
import { keyOf } from '#objects/model/meta'
import { hasSidecar } from '#objects/model/pod'
import { isHeadless, serviceAddresses } from '#objects/model/service'
import { nodeAt, planEntrance, planProxy } from './plan-entrance'
import type { ClientPlan, PodPlan, ProbePlan, ProbePlans, ProbeQuestion } from './probe-plan'
import { isRunning } from './probe-pods'
import {
  acceptedHost,
  guessProtocol,
  isWrite,
  kubeletProbesOf,
  plainRequest,
  requestOf,
  sendsTls,
  usedRequest,
} from './probe-requests'

const maxDestinations = 8
const maxBackends = 12
const maxClients = 3

export function planProbes(context: Context, question: ProbeQuestion): ProbePlans {
  const { resolutions, ingress, hasSource, hasUrl, symptom, usesAllNamespaces } = question
  const uses = resolutions.flatMap((resolution) => {
    const results = (resolution.results ?? []).filter(({ protocol }) => protocol === 'TCP')
    const byPort = groupBy(results, ({ servicePort, port }) => servicePort?.port ?? port)
    const place = resolution.service ? keyOf(resolution.service.meta) : String(resolution.dependency.target)
    if (byPort.size === 0) return [{ resolution, results, key: `${place} ${resolution.dependency.port}` }]
    return [...byPort].map(([port, results]): Use => ({ resolution, results, key: `${place} ${port}` }))
  })
  const all = [...groupBy(uses, ({ key }) => key).values()]
    .map((group) => planDestination(context, question, group))
    .filter(({ backends, clients }) => backends.length + clients.length > 0)
  const proxy = planProxy(question)
  const entrance = planEntrance(context, question, all[0])
  const http = ingress?.request ?? resolutions[0]?.dependency.http
  const write = http && symptom === undefined && isWrite(http) ? requestOf(http) : undefined
  const writer = hasSource && entrance === undefined ? all[0]?.clients[0] : undefined
  const destinations = all.slice(0, maxDestinations).map((plan) => ({
    ...plan,
    clients: plan.clients.map((client) => (write && client === writer ? { ...client, request: write } : client)),
  }))
  const asked = { ingress, hasSource, hasUrl, symptom, usesAllNamespaces, write: write?.method }
  return { ...asked, entrance, proxy, destinations, notTried: notTriedOf(question, proxy !== undefined, all.length) }
}

function notTriedOf({ ingress, resolutions }: ProbeQuestion, hasProxy: boolean, count: number): readonly string[] {
  const texts: string[] = []
  if (ingress && !hasProxy)
    texts.push(`the proxy of ${ingress.entry.name}, because no pod of it serves port ${ingress.request.port}`)
  if (count > maxDestinations) texts.push(`${count - maxDestinations} more destinations; name one to try it`)
  if (resolutions.some(({ results }) => results?.some(({ protocol }) => protocol !== 'TCP')))
    texts.push('ports that are not TCP')
  if (count === 0 && !ingress)
    texts.push(
      'any connection: the question has no ready backend, and no address that a client may call; name both SOURCE and TARGET',
    )
  return texts
}

/** Uses with the same `key` lead to one port of one destination. */
type Use = { readonly resolution: Resolution; readonly results: readonly Backend[]; readonly key: string }

function planDestination(context: Context, question: ProbeQuestion, uses: readonly [Use, ...Use[]]): ProbePlan {
  const [{ resolution, results }] = uses
  const { service, dependency } = resolution
  const servicePort = results[0]?.servicePort
  const ready = results.flatMap(({ pods, port, isReady }) =>
    isReady && port ? pods.filter(isRunning).map((pod) => ({ pod, port })) : [],
  )
  const port = servicePort?.port ?? dependency.port ?? results[0]?.port ?? 0
  const used = uses.map((use) => usedRequest(context, question, use.resolution, servicePort)).find(Boolean)
  const host = service ? `${service.meta.name}.${service.meta.namespace}.svc` : (ready[0]?.pod.podIPs[0] ?? '')
  const guessed = guessProtocol(context, servicePort, ready[0])
  const request = used ?? { ...plainRequest, host, port, protocol: guessed }
  const { rule } = question.ingress ?? {}
  const destination = { service, servicePort, request, ready, port, isKnown: used !== undefined }
  const clients = uses.flatMap((use) => planClient(context, question, use.resolution, destination) ?? [])
  const calls = uses.flatMap((use) => (use.resolution.dependency.client.kind === 'api-server' ? use.resolution : []))
  const isCalled =
    calls.length > 0 || (question.symptom?.client === 'api-server' && resolution === question.resolutions[0])
  return {
    service,
    servicePort,
    request,
    isUsed:
      used !== undefined &&
      (question.ingress === undefined || sendsTls(question, resolution, servicePort) !== undefined),
    schemeFix: question.ingress && schemeFixOf(question.ingress.entry, request.protocol === 'http' ? 'HTTPS' : 'HTTP'),
    isOfApiServer: isCalled && calls.every(({ outcome }) => outcome.kind === 'ok' || outcome.kind === 'unknown'),
    backends: ready.slice(0, maxBackends).map((backend) => ({
      ...backend,
      prefix: request.isStandIn ? undefined : rule?.rule.value.replace(/\/$/, ''),
      host: used ? undefined : acceptedHost(context, service, backend),
      isReached:
        backend.pod.isReady && kubeletProbesOf(context, backend).some(({ field }) => field === 'readinessProbe'),
    })),
    clients: [...groupBy(clients, ({ pod }) => pod).values()].map(([first]) => first).slice(0, maxClients),
    total: ready.length,
  }
}

/** `isKnown` means that `request` is a client's, and not a guess. */
type Destination = Pick<ProbePlan, 'service' | 'servicePort' | 'request'> & {
  readonly ready: readonly PodPlan[]
  readonly port: number
  readonly isKnown: boolean
}

function planClient(
  context: Context,
  question: ProbeQuestion,
  resolution: Resolution,
  { service, servicePort, request, ready, port, isKnown }: Destination,
): ClientPlan | undefined {
  const { dependency, outcome, blockedQuery } = resolution
  const { typedHost = '', typedPort } = question
  const pods = dependency.client.kind === 'workload' ? dependency.client.workload.pods.filter(isRunning) : []
  const [pod, host] = [pods.find(({ isReady }) => isReady) ?? pods[0], hostFor(resolution, question)]
  if (pod === undefined || host === undefined) return undefined
  // A sidecar routes by the Host header.
  const keepsHost = isKnown || host === typedHost || dependency.path !== '' || hasSidecar(pod)
  const guess = { ...request, host: (!keepsHost && ready[0] && acceptedHost(context, service, ready[0])) || host }
  const sent = usedRequest(context, question, resolution, servicePort) ?? guess
  const hasNoLocalPod =
    service?.internalTrafficPolicy === 'Local' && ready.every((backend) => backend.pod.nodeName !== pod.nodeName)
  const isPredicted =
    hasNoLocalPod || blockedQuery !== undefined || !['ok', 'external', 'unknown'].includes(outcome.kind)
  const isNodePort = resolution === question.resolutions[0] && typedPort && typedPort === servicePort?.nodePort
  if (isNodePort && nodeAt(context, typedHost))
    return { pod, host: typedHost, isPredicted, request: { ...sent, port: typedPort } }
  // The clients of a headless Service connect to the port of the pods.
  const calledPort = dependency.port ?? (service && isHeadless(service) ? ready[0]?.port : undefined) ?? port
  if (calledPort === 0 && canonicalIp(host) !== undefined) return undefined
  const isDenied = isDeniedByPolicy(context, resolution, port)
  return { pod, host, isPredicted, ...(isDenied && { isDenied }), request: { ...sent, port: calledPort } }
}

/** A rule of a mesh or for HTTP lets the connection open, so it does not count. */
function isDeniedByPolicy(context: Context, { results = [] }: Resolution, port: number): boolean {
  const backends = servingBackends(results).filter(
    (one) => one.protocol === 'TCP' && (one.servicePort?.port ?? port) === port,
  )
  const isDenied = ({ access }: Backend): boolean => {
    if (access?.kind !== 'denied' || access.mesh || access.connection === undefined) return false
    return (
      evaluateConnection(contextWithMesh(context), { ...access.connection, http: undefined }).answer.allowed === false
    )
  }
  return backends.length > 0 && backends.every(isDenied)
}

/** A name in a setting or a log is tried only if it belongs to the cluster. An assumed address never is. */
function hostFor(
  { dependency: { target, direct, path }, name, service, outcome, backends = [] }: Resolution,
  { typedHost }: ProbeQuestion,
): string | undefined {
  if (typeof target === 'string' && target === typedHost) return target
  const [end] = direct ?? []
  if (end?.kind === 'pod') return isRunning(end.pod) ? end.pod.podIPs[0] : undefined
  if (name === undefined || service === undefined || outcome.kind === 'external' || service.type === 'ExternalName')
    return undefined
  // A Service without a selector can lead anywhere, so the user must name it.
  if (service.selector === undefined && backends.length === 0 && path !== '') return undefined
  if (typeof target === 'string') return target
  return serviceAddresses(service).find((one) => one === typedHost) ?? `${name.name}.${name.namespace}.svc`
}
