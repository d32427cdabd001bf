/** Turns a symptom into the question about its connection, from its client to its subject. */

import { printRef } from '#base/finding'
import { canonicalIp } from '#base/ip'
import type { Context } from '#diagnosis/context/context'
import { ownerOfAddress, type Subject, subjectsNamed } from '#diagnosis/context/names/name-index'
import { timeOfInput } from '#diagnosis/context/time-of-input'
import { externalClients } from '#diagnosis/dependencies/declared-connections'
import type { Client, Resolution } from '#diagnosis/dependencies/dependency'
import { askedBy, parseClient } from '#diagnosis/dependencies/parse-client'
import { type Destination, endpointOfAddress } from '#diagnosis/dependencies/parse-destination'
import { type PodSet, podSetsOf } from '#diagnosis/dependencies/pod-sets'
import { resolutionsFrom, resolutionsTo, resolveDependency } from '#diagnosis/dependencies/resolve-dependency'
import { isLoopback, type LocatedError, locateError } from '#diagnosis/evidence/locate-error'
import { existedThen, ownerThen, type RecordedSymptom as Symptom } from '#diagnosis/evidence/moment'
import type { Basis, Question, SymptomQuestion } from '#diagnosis/verdict/question'
import { targetNameOf } from '#diagnosis/verdict/stages'
import { entryPointsOf } from '#network/routes/entry-points'
import { servicesSelecting } from '#objects/model/cluster-index'
import { keyOf } from '#objects/model/meta'
import { type Pod, resolvePort } from '#objects/model/pod'
import { isHeadless } from '#objects/model/service'
import { printAddress } from '#objects/reports/connection-error'
import { parseSymptom } from '#objects/reports/symptom'
import { targetQuestion, withClient } from '#query/dependency/parse-question'
import { withServerOfReply } from './denied-reply'
import { reporterOf, successorsOf } from './find-client'
import { type Found, findSubject, homeOfName, isForwarded } from './find-subject'
import { withKnownHost } from './known-host'
import { withFullTime } from './line-time'
import { withoutSearchDomain } from './searched-name'
import { publicPartOf, siteQuestion } from './site-question'

export function symptomQuestion(context: Context, written: Symptom, source: string | undefined): SymptomQuestion {
  const oriented = withServerOfReply(context, written)
  const given = withFullTime(context, source ? { ...oriented, client: 'pod' } : oriented, timeOfInput(context))
  const client = clientOf(context, given, source)
  const workload = client.kind === 'workload' ? client.workload : undefined
  const { symptom, found } = withSubject(
    context,
    withoutSearchDomain(context, withKnownHost(context, given), workload),
    workload,
  )
  // Only the API server calls a webhook by the name in its configuration.
  const isOfApiServer = (!source && symptom.client === 'api-server') || found.subject?.kind === 'webhook'
  const caller = isOfApiServer ? undefined : workload
  const located = locateError(context, symptom.error, askedBy(context, client).from, caller)
  // A lookup can use TCP too.
  const isTcp = symptom.error.problem !== 'lookup' && /\b(?:dial|read|write) tcp/.test(symptom.line)
  const protocol = symptom.error.protocol ?? (isTcp ? 'TCP' : undefined)
  const place =
    symptom.addressFlaw || symptom.error.id === 'at-sign'
      ? undefined
      : found.isOwnerGone
        ? successorDestination(context, symptom, found)
        : (destinationOf(context, symptom, found) ?? inferredDestination(context, located))
  const destination: Destination | undefined = place && { ...place, ...(protocol && { protocol }) }
  const isOfServer = located.isOfServer && found.subject === undefined
  const home =
    typeof destination?.target === 'string' && !caller
      ? homeOfName(context, destination.target, symptom.error.problem === 'lookup')
      : undefined
  const direct =
    destination &&
    connectionQuestion(
      context,
      isOfApiServer ? 'api-server' : isOfServer ? { kind: 'any' } : client,
      destination,
      home?.namespace,
    )
  const site = found.site === undefined ? undefined : questionOfSite(context, symptom, found, direct)
  const question = site
    ? withClient(context, site, caller && !isProxy(context, caller) ? client : { kind: 'any' })
    : direct
  const { host, port } = symptom.error
  const isOwnerGone = found.isOwnerGone === true
  const owner =
    canonicalIp(host ?? '') && host && !isOwnerGone ? ownerOfAddress(context.cluster, host, port) : undefined
  const isOfUpstream = site !== undefined && host !== undefined && host !== found.site && direct !== undefined
  const [call] = site && !isOfUpstream ? [] : (question?.asked ?? [])
  const address = symptom.addressFlaw
    ? ''
    : printAddress(symptom.error) || (symptom.isToApiServer ? 'The API server' : '')
  const title = [workload ? keyOf(workload.meta) : [], workload && !isOwnerGone ? [] : address].flat().join(' → ')
  return {
    ...(question ?? { title, asked: [], callers: [] }),
    symptom: {
      ...symptom,
      client: isOfApiServer
        ? 'api-server'
        : client.kind === 'any'
          ? symptom.client
          : client.kind === 'outside'
            ? 'outside'
            : 'pod',
      subject: found.subject,
      basis: {
        client: source
          ? 'given'
          : caller
            ? 'logged'
            : isOfApiServer || symptom.client !== 'pod' || symptom.clientAddress !== undefined
              ? 'written'
              : undefined,
        destination:
          question &&
          (site && !found.isAssumed ? 'written' : basisOfDestination(context, found, located, home?.isGuess)),
      },
      isOfUpstream,
      isOwnerGone,
      formerPodNode: owner?.kind === 'pod-range' ? owner.node.meta.name : undefined,
      located: withCall(located, call, found.subject),
    },
  }
}

/** The kind of server in the text, with the client's only setting for one, identifies a destination. A port alone does not. */
function basisOfDestination(
  context: Context,
  { subject, host, isAssumed }: Found,
  located: LocatedError,
  isAmbiguous = false,
): Basis {
  if (isAssumed || isAmbiguous) return 'guessed'
  if ((subject ?? host) !== undefined) return 'written'
  const { isOfServer, client, service, error } = located
  if (isOfServer) return 'logged'
  const isDeclared = client && resolutionsFrom(context, client).some((call) => call.service === service)
  return isDeclared && error.usualPort !== undefined ? 'written' : 'guessed'
}

function clientOf(context: Context, symptom: Symptom, source: string | undefined): Client {
  if (source) return parseClient(context, source)
  if (symptom.clientAddress !== undefined) return clientWithAddress(context, symptom, symptom.clientAddress)
  // A browser or kubectl can also run in a pod, and must if it gets a reply from a ClusterIP.
  const { host = '' } = symptom.error
  const isInside = subjectsNamed(context.cluster, host).some(
    (one) => one.kind === 'service' && one.service.clusterIPs.includes(host),
  )
  if (symptom.client === 'outside' && !isInside) return externalClients
  const workload = symptom.client === 'pod' ? reporterOf(context, symptom) : undefined
  return workload === undefined ? { kind: 'any' } : { kind: 'workload', workload }
}

/** The pod that had an address at the time of the line. Its workload stands for one that is gone. */
function clientWithAddress(context: Context, symptom: Symptom, address: string): Client {
  const today = ownerOfAddress(context.cluster, address, undefined)
  const { holder, previous } = ownerThen(symptom, address) ?? {}
  const isSameOwner =
    today?.kind === 'pod'
      ? existedThen(symptom, today.pod)
      : today?.kind === 'node' || (holder ?? previous)?.kind !== 'pod'
  if (isSameOwner) return parseClient(context, address)
  const owner = holder?.kind === 'pod' && holder.workload && { ...holder.workload, namespace: holder.namespace }
  const workload = owner ? podSetsOf(context.cluster).get(printRef(owner)) : undefined
  return workload === undefined ? { kind: 'any' } : { kind: 'workload', workload }
}

/** A line that names nothing takes its destination from the lines around it, such as the command above an error. */
function withSubject(
  context: Context,
  symptom: Symptom,
  client: PodSet | undefined,
): { readonly symptom: Symptom; readonly found: Found } {
  const found = findSubject(context, symptom, client)
  if (symptom.surroundings === undefined) return { symptom, found }
  const { time, firstTime, lacksZone, moment, writer, count, hasStopped, surroundings } = symptom
  const parsed = withKnownHost(context, parseSymptom([symptom.text, ...surroundings]))
  const whole = {
    ...parsed,
    time: time ?? parsed.time,
    firstTime,
    lacksZone,
    moment,
    writer,
    count,
    hasStopped,
    surroundings,
  }
  if ((found.subject ?? found.host ?? found.site) === undefined || found.isAssumed || isForwarded(symptom))
    return { symptom: whole, found: findSubject(context, whole, client) }
  const isSameHost = whole.error.host === symptom.error.host
  return { symptom: { ...symptom, path: symptom.path ?? (isSameHost ? whole.path : undefined) }, found }
}

function withCall(located: LocatedError, call: Resolution | undefined, subject: Subject | undefined): LocatedError {
  const backend = subject?.kind === 'pod' ? subject.pod : undefined
  return { ...located, resolution: call, service: call?.service, port: call?.dependency.port, backend }
}

function isProxy({ cluster }: Context, { pods }: PodSet): boolean {
  return entryPointsOf(cluster).some((entry) => entry.pods.some((pod) => pods.includes(pod)))
}

/** A referrer or another proxy can have the site's name too, so its route must lead to the upstream that the text names. */
function questionOfSite(
  context: Context,
  symptom: Symptom,
  { site = '', subject, host }: Found,
  direct: Question | undefined,
): Question | undefined {
  const upstream = direct?.asked[0]?.service
  const question = siteQuestion(context, symptom, site, upstream)
  if (direct === undefined || subject?.kind === 'pod-range') return question
  if (subject === undefined) return canonicalIp(host ?? '') === undefined ? undefined : question
  const pod = subject.kind === 'pod' ? subject.pod : undefined
  const leadsThere = ({ service, backends = [] }: Resolution): boolean =>
    pod ? backends.includes(pod) : service === upstream
  return question.asked.some(leadsThere) ? question : undefined
}

function destinationOf(
  context: Context,
  { error, path, method = 'GET', line, isThroughProxy }: Symptom,
  { subject, host, port }: Found,
): Destination | undefined {
  const { scheme } = error
  const isName = host !== undefined && canonicalIp(host) === undefined
  const isDnsName =
    isName &&
    (subject === undefined ||
      (subject.kind === 'service' && !subject.node && host.split('.').includes(subject.service.meta.name)))
  if (host !== undefined && isLoopback(host)) return undefined
  if (isDnsName) {
    const request = {
      isTls: scheme === 'https',
      host,
      path: publicPartOf(path),
      method,
      query: new Map(),
      headers: new Map(),
    }
    const [, dialed = ''] =
      new RegExp(String.raw`(?:dial tcp |E[A-Z]+ |/)\[?([\da-f.:]{3,45}?)\]?:${port}\b`).exec(line) ?? []
    const address = isThroughProxy ? undefined : canonicalIp(dialed)
    return {
      target: host,
      port,
      scheme,
      address,
      ...(port && scheme?.startsWith('http') && { http: { ...request, port } }),
    }
  }
  switch (subject?.kind) {
    case 'service':
      return { target: subject.service.meta, port: subject.port ?? port, isByName: host === undefined }
    case 'webhook':
      return { target: subject.call, port: subject.call.port }
    case 'pod':
      return podDestination(context, subject.pod, containerPortOf(subject.pod, host, port))
    case 'node':
      return { target: `node/${subject.node.meta.name}`, port, direct: [{ kind: 'node', node: subject.node }] }
    case 'route-host':
      return undefined
    default:
      return host === undefined ? undefined : { target: host, port, scheme, direct: [endpointOfAddress(context, host)] }
  }
}

/** Today's Service for the pod or the Service that had an address. No pod of today stands for it. */
function successorDestination(context: Context, symptom: Symptom, { host, port }: Found): Destination | undefined {
  const { holder, previous } = ownerThen(symptom, host) ?? {}
  const owner = holder ?? previous
  if (owner?.kind !== 'pod') {
    const target = owner && context.cluster.services.get(keyOf(owner))?.meta
    return target && { target, port }
  }
  const [pod] = successorsOf(context, owner)
  const destination = pod && podDestination(context, pod, port)
  return destination?.direct ? undefined : destination
}

/** On the address of its node, a pod is called on a host port, which can differ from the container's port. */
function containerPortOf({ podIPs, containers }: Pod, host = '', port: number | undefined): number | undefined {
  if (port === undefined || podIPs.includes(host)) return port
  return containers.flatMap(({ ports }) => ports).find(({ hostPort }) => hostPort === port)?.containerPort ?? port
}

/** A proxy logs the address of a pod that it got from a Service, so the faults of that Service's port apply. */
function podDestination({ cluster }: Context, pod: Pod, port: number | undefined): Destination {
  const [through] = servicesSelecting(cluster, { meta: pod.meta, template: { labels: pod.meta.labels, spec: pod } })
    .toSorted((a, b) => Number(isHeadless(a)) - Number(isHeadless(b)))
    .flatMap((service) => {
      if (port === undefined) return { target: service.meta }
      const ports = service.ports.filter(({ targetPort }) => resolvePort(pod, targetPort) === port)
      return ports.map((one): Destination => ({ target: service.meta, port: isHeadless(service) ? port : one.port }))
    })
  return through ?? { target: keyOf(pod.meta), port, direct: [{ kind: 'pod', pod }] }
}

/** The client's only dependency that fits, or its own Service for a record of a request that it served. */
function inferredDestination(
  context: Context,
  { isInferred, isOfServer, client, service, resolution, port }: LocatedError,
): Destination | undefined {
  if (client === undefined || isProxy(context, client) || !(isInferred || isOfServer)) return undefined
  const target = service?.meta ?? resolution?.dependency.target
  return target === undefined ? undefined : { target, port, isByName: true }
}

function connectionQuestion(
  context: Context,
  client: Client | 'api-server',
  destination: Destination,
  home = context.namespace,
): Question {
  const { target } = destination
  const anyone = { ...destination, from: { ...askedBy(context, { kind: 'any' }).from, namespace: home } }
  if (client !== 'api-server' && client.kind === 'workload')
    return targetQuestion(context, client, { dependencies: [destination] })
  const question = targetQuestion(context, { kind: 'any' }, { dependencies: [anyone] })
  const [call] = question.asked
  if (call === undefined || (client !== 'api-server' && client.kind === 'any')) return question
  const fixed = { ...call.dependency, target: call.name ?? target }
  const asked =
    client === 'api-server' ? apiServerCall(context, call, fixed) : resolveDependency(context, { ...fixed, client })
  return {
    title: client === 'api-server' ? `the API server → ${targetNameOf(asked)}` : question.title,
    asked: [asked],
    callers: [],
  }
}

/** The declared call of a webhook or an APIService, or else one through the API server's proxy. */
function apiServerCall(context: Context, { name }: Resolution, dependency: Resolution['dependency']): Resolution {
  const declared = (name ? resolutionsTo(context, name) : []).find(
    ({ dependency: { client, port } }) => client.kind === 'api-server' && port === (dependency.port ?? port),
  )
  const call = {
    namespace: '',
    name: '',
    ...name,
    path: '',
    port: dependency.port ?? 0,
    isRequired: true,
    requests: [],
  }
  return declared ?? resolveDependency(context, { ...dependency, client: { kind: 'api-server', call } })
}
