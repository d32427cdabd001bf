/** Answers a question with the rules of `check`, run for the Services that it can depend on. */

import { runWithProgress } from '#base/progress-generator'
import { findProblems } from '#diagnosis/checks/check-cluster'
import type { ProblemGroup } from '#diagnosis/checks/group-problems'
import { connectionsOfRecord, type RecordedEnds } from '#diagnosis/checks/rules/node-breaks'
import type { Focus } from '#diagnosis/checks/scope'
import type { Context } from '#diagnosis/context/context'
import type { NodeEvidence } from '#diagnosis/context/node-evidence'
import { podSetOfPod } from '#diagnosis/dependencies/pod-sets'
import { resolutionsFrom, resolutionsTo } from '#diagnosis/dependencies/resolve-dependency'
import { readyAddresses } from '#diagnosis/node/failure-service'
import { type Answer, answerOf } from '#diagnosis/verdict/answer'
import { assess } from '#diagnosis/verdict/assessment'
import { linksBehind } from '#diagnosis/verdict/chain'
import { type Ends, endsOf, overlapOf } from '#diagnosis/verdict/ends'
import type { Question } from '#diagnosis/verdict/question'
import { clusterNameservers } from '#network/dns/cluster-nameservers'
import { meshOf } from '#network/istio/enrollment'
import { selectedPods } from '#objects/model/cluster-index'
import { keyOf } from '#objects/model/meta'
import { type Service, serviceAddresses } from '#objects/model/service'

export function answerQuestion(context: Context, question: Question, options?: Focus['options']): Assessed {
  const services = servicesOf(context, question)
  const focus = {
    services,
    namespaces: namespacesOf(context, question, services),
    options,
    isFailing: question.symptom !== undefined,
  }
  const groups = runWithProgress(findProblems(context, focus))
  return { groups, answer: answerOf(assess(context, groups), question) }
}

export type Assessed = { readonly answer: Answer; readonly groups: readonly ProblemGroup[] }

/** The Services on the way, those that their pods need, and then those that failing pods need in turn. */
function servicesOf(context: Context, question: Question): ReadonlySet<Service> {
  const { cluster } = context
  const { asked, url } = question
  // Any Service can be behind a text that names none.
  if (asked.length === 0 && url === undefined) return new Set(cluster.services.values())
  const skipped = url?.match.skipped?.rule.backends.map(keyOf) ?? []
  const dns = clusterNameservers(cluster).service
  const resolutions = [
    ...asked,
    ...(url?.front ? [url.front] : []),
    ...(url?.match.guardResolutions ?? []),
    ...linksBehind(context, question).flatMap(({ calls }) => calls),
  ]
  const services = new Set([
    ...resolutions.flatMap(({ service, aliases = [] }) => [...(service ? [service] : []), ...aliases]),
    ...skipped.flatMap((key) => cluster.services.get(key) ?? []),
    ...(url?.next ? servicesOf(context, url.next) : []),
  ])
  const addIfFailing = (service: Service | undefined): void => {
    if (service !== undefined && !selectedPods(cluster, service).some(({ isReady }) => isReady)) services.add(service)
  }
  const isExternal = services.size === 0
  addIfFailing(dns && cluster.services.get(keyOf(dns)))
  // The rules find an outage of cluster DNS when they resolve the name of any other Service.
  const witness =
    isExternal && services.size > 0 && [...cluster.services.values()].find((other) => !services.has(other))
  if (witness) services.add(witness)
  for (const service of services) {
    const failing = new Set(
      selectedPods(cluster, service).flatMap((pod) => (pod.isReady ? [] : (podSetOfPod(cluster, pod) ?? []))),
    )
    for (const workload of failing) for (const one of resolutionsFrom(context, workload)) addIfFailing(one.service)
  }
  return services
}

/**
 * Returns the namespaces of cluster DNS, and of both ends of each call that the answer can name. Only their policies decide those calls.
 * The candidates for an error text come from the whole cluster, and a proxy or a waypoint can be in any namespace.
 */
function namespacesOf(context: Context, question: Question, services: ReadonlySet<Service>): Focus['namespaces'] {
  const { asked, callers, symptom, url, workload } = question
  if (symptom !== undefined || url !== undefined || meshOf(context.cluster) !== undefined) return undefined
  const onPath = [...asked, ...callers, ...linksBehind(context, question).flatMap((link) => link.calls)]
  const targets = [...[...services].map(({ meta }) => meta), ...onPath.flatMap(({ name }) => name ?? [])]
  const calls = [...new Set([...onPath, ...targets.flatMap((target) => resolutionsTo(context, target))])]
  const ends = calls.flatMap((call) => {
    const { clients, servers } = endsOf(context, call)
    const { from, direct = [] } = call.dependency
    const pods = [...clients, ...servers, ...direct.flatMap((end) => (end.kind === 'pod' ? end.pod : []))]
    return [from, ...pods.map(({ meta }) => meta)]
  })
  const dns = clusterNameservers(context.cluster).service
  return new Set([...ends, ...targets, workload?.meta, dns].flatMap((one) => one?.namespace ?? []))
}

/** What to ask the agents for a question. */
export function evidenceFor(context: Context, { asked, url }: Question): QuestionEvidence {
  const ends = asked.map((one) => endsOf(context, one))
  const pods = [
    ...ends.flatMap(({ clients, servers }) => [clients[0], servers[0]]),
    ...ends.flatMap(({ clients, servers }) => [...clients, ...servers]),
  ]
  const listenersOf = asked.flatMap(({ service, ports = [] }) =>
    service ? { service, port: ports.length === 1 ? ports[0] : undefined } : [],
  )
  return {
    nodes: [...new Set(pods.flatMap((pod) => pod?.nodeName ?? []))],
    // These need the EndpointSlices of every Service, and only a request to a broker reads them.
    get addresses(): readonly string[] {
      return listenersOf.flatMap(({ service }) => [
        ...serviceAddresses(service),
        ...readyAddresses(context, service).slice(0, 3),
      ])
    },
    get destinations(): readonly string[] {
      return ends.flatMap(({ addresses }) => [...addresses()])
    },
    listenersOf,
    concerns: (recorded) =>
      (url !== undefined && recorded.name === url.request.host) ||
      ends.some((one) => overlapOf(context, one, connectionsOfRecord(recorded, 'response')) !== undefined),
  }
}

export type QuestionEvidence = {
  /** The nodes of the clients and the servers, the most relevant first. */
  readonly nodes: readonly string[]
  /** The agents read the conntrack entries and the listeners of these addresses. */
  readonly addresses: readonly string[]
  readonly destinations: readonly string[]
  readonly listenersOf: NonNullable<NodeEvidence['listenersOf']>
  readonly concerns: (recorded: RecordedEnds) => boolean
}

export function withListenersOf(context: Context, { listenersOf }: QuestionEvidence): Context {
  return context.nodes === undefined ? context : { ...context, nodes: { ...context.nodes, listenersOf } }
}

/** A rule can split its requests between Services, and the traffic to show is that of the one that fails. */
export function failingEnds(context: Context, { asked }: Question): Ends | undefined {
  const all = asked.map((one) => endsOf(context, one))
  const failures = (context.nodes?.failures ?? [])
    .filter(({ isRecovered }) => !isRecovered)
    .map((one) => connectionsOfRecord(one, 'response'))
  return all.find((ends) => failures.some((one) => overlapOf(context, ends, one))) ?? all[0]
}
