/** What an attempt from inside a client shows: its DNS, its proxy variables, and the network between it and the backends. */

import { printRef } from '#base/finding'
import { printEndpoint } from '#base/ip'
import { locateError, workloadOf } from '#diagnosis/evidence/locate-error'
import { loggedFailuresOf } from '#diagnosis/evidence/logs'
import { observedCause, wordError } from '#diagnosis/evidence/word-error'
import type { Cause } from '#objects/model/cause'
import { noProxyCovers } from '#objects/model/http-proxy'
import { keyOf, refOf } from '#objects/model/meta'
import { hasSidecar } from '#objects/model/pod'
import { isHeadless, type Service, serviceAddresses } from '#objects/model/service'
import type { StageName } from '#objects/model/stage'
import type { ClientAttempt, PodTrial } from '#objects/reports/attempt'
import type { Observation } from '#objects/reports/observation'
import { judgeResponse, lostPacketsFix } from './judge-attempt'
import { controlsOf, type FailingHop, judgeControls } from './judge-controls'
import { destinationOf, type Failure, failed, loggedCauses, passed, titleOfJudgement } from './probe-observation'
import type { ClientPlan, ProbePlan, ProbeRun } from './probe-plan'

/** `known` is a cause that the backends showed, and that accounts for the client's result. */
type ClientTrial = {
  readonly plan: ProbePlan
  readonly client: ClientPlan
  readonly attempt: ClientAttempt
  readonly known: Cause | undefined
}

/** A trial with the values that all its observations share. */
type View = ReturnType<typeof viewOf>

export function clientObservations(run: ProbeRun, trial: ClientTrial): readonly Observation[] {
  const view = viewOf(run, trial)
  const { pod, host, service, attempt, seen } = view
  const { address = host, skipped } = attempt
  const hop = failingHopOf(view)
  if (skipped !== undefined && hop === undefined)
    return [seen('name', 'not-tried', `nothing was tried from pod ${keyOf(pod.meta)}: ${skipped}`)]
  const proxy = proxyFor(attempt, host)
  if (proxy !== undefined) return [throughProxy(view, proxy)]
  if (address === host) return connectionObservations(view, hop)
  if (service && !isHeadless(service) && !serviceAddresses(service).includes(address))
    return [atOtherAddress(view, service, address)]
  const resolved = seen('name', 'passed', `${host} resolves to ${address} in pod ${keyOf(pod.meta)}`)
  return [resolved, ...connectionObservations(view, hop)]
}

function viewOf(run: ProbeRun, trial: ClientTrial) {
  const [{ pod, host }, { service }] = [trial.client, trial.plan]
  const workload = workloadOf(run.context.cluster, pod)
  const client = refOf(workload.meta)
  const connections = { ...(service ? destinationOf(trial.plan) : { host, address: host }), client }
  const subject = printRef(client)
  const explains = loggedCauses(service ? keyOf(service.meta) : host)
  const cause = { kind: 'other', id: `attempt ${subject} ${host}` } as const
  const common = { object: workload.meta, evidence: [`tried from pod ${keyOf(pod.meta)}`], cause, explains }
  const fail = (stage: StageName, rest: Partial<Failure> & Pick<Failure, 'title' | 'message' | 'fix'>) =>
    failed({ ...connections, stage }, { ...common, ...rest })
  const seen = (stage: StageName, outcome: Observation['outcome'], text: string) =>
    ({ ...connections, source: 'probe', stage, outcome, text }) as const
  return { ...run, ...trial, pod, host, service, workload, connections, subject, explains, fail, seen }
}

/** A fault of the backends accounts for any failure after the lookup. */
function failingHopOf({ context, results, client, service, attempt, known }: View): FailingHop | undefined {
  if (client.isDenied) return undefined
  const address = (service && attempt.address) ?? client.host
  const called = attempt.error && !attempt.isConnected ? printEndpoint(address, client.request.port) : undefined
  const hop = judgeControls(context, { client: client.pod, called, rows: controlsOf(results, client) })
  return known === undefined || hop?.stage === 'name' ? hop : undefined
}

function throughProxy(
  { context, pod, host, service, attempt: { protocol }, workload, subject, explains, fail, seen }: View,
  proxy: string,
): Observation {
  if (service === undefined)
    return seen('response', 'not-tried', `the pod sends this request to its proxy ${proxy}, which was not tried`)
  // Some programs ignore these variables, so only errors in the client's log make this certain.
  const isLogged = loggedFailuresOf(context).some(({ located, continues }) => continues && located.client === workload)
  return fail('name', {
    title: 'NO_PROXY lacks the name',
    message: `${subject} sends its requests for ${host} to the proxy ${proxy}, because NO_PROXY does not cover that name`,
    evidence: [`pod ${keyOf(pod.meta)} has that proxy in ${protocol.toUpperCase()}_PROXY or ${protocol}_proxy`],
    fix: `add ${host} to NO_PROXY, or use a name that it covers`,
    severity: isLogged ? 'error' : 'warning',
    explains: [...explains, observedCause('status', `${subject} undefined`)],
  })
}

function atOtherAddress(
  { host, attempt, subject, explains, fail }: View,
  service: Service,
  address: string,
): Observation {
  const atAddress = (['refused', 'timeout', 'unreachable'] as const).map((problem) => observedCause(problem, address))
  return fail('name', {
    title: 'The name has another address',
    message: `${subject} resolves ${host} to ${address}, but Service ${keyOf(service.meta)} has ${serviceAddresses(service)[0]}`,
    fix: 'remove the name from the pod’s hostAliases, or correct its dnsConfig or the Corefile',
    severity: attempt.isConnected ? 'warning' : 'error',
    explains: [...explains, ...atAddress],
  })
}

/** The stages after the lookup. */
function connectionObservations(view: View, hop: FailingHop | undefined): readonly Observation[] {
  const { context, plan, host, workload, subject, explains, known, fail } = view
  const [{ address, error, isConnected }, { port }] = [view.attempt, view.client.request]
  const worded =
    error &&
    wordError(context, locateError(context, { ...error, host, ...(port > 0 && { port }) }, workload.meta, workload))
  if (hop !== undefined && !worded?.isPredicted) {
    const logged = loggedFailuresOf(context)
      .filter(({ located }) => located.client === workload && [host, address].includes(located.error.host ?? ''))
      .map(({ located }) => wordError(context, located).cause)
    return [fail(hop.stage, { ...hop, explains: [...explains, ...logged] })]
  }
  if (isConnected) return responseObservations(view)
  // Some plugins reject a denied connection, which is not a second fault.
  if (view.client.isDenied && !worded?.isPredicted && error?.problem !== 'lookup') return []
  if (!worded || (known !== undefined && error.problem !== 'lookup')) return []
  const { title, cause, clause, fix = 'try the same from another pod' } = worded
  const failure = { title, cause, explains: undefined, isCause: worded.isPredicted || worded.isCause }
  if (plan.backends.length === 0 || worded.isPredicted || error.problem === 'lookup')
    return [fail(worded.connections.stage, { ...failure, message: `${subject} ${clause}`, fix })]
  const message = `${subject} cannot connect to ${host}:${port} (${error.text}), although its pods answer when they are called directly`
  return [fail('nodes', { ...failure, message, fix })]
}

function responseObservations(view: View): readonly Observation[] {
  const { pod, host, plan, attempt, connections, seen } = view
  const { request } = view.client
  // Without a response, only the client's own sidecar may have accepted the connection.
  const isProven = !hasSidecar(pod) || (attempt.status ?? 500) < 500
  const text = `a connection from pod ${keyOf(pod.meta)} to ${host}:${request.port} opened`
  const reached = isProven ? [seen('nodes', 'passed', text), seen('listener', 'passed', text)] : []
  if (view.known !== undefined) return reached
  if (isLostOnTheWay(view)) return [...reached.slice(1), lostResponse(view)]
  const checksName = plan.isUsed && request.host === plan.request.host
  const judgement = judgeResponse(attempt, { request, isUsed: plan.isUsed, checksName, hasUrl: view.plans.hasUrl })
  const proven = isProven ? [...reached, ...passed(connections, host, judgement)] : []
  const { stage, clause, fix, isDoubtful } = judgement
  if (fix === undefined) return proven
  const [title, message] = [titleOfJudgement(judgement), `${view.subject} calls ${host}, which ${clause}`]
  return [...proven, view.fail(stage, { title, message, fix, severity: isDoubtful ? 'warning' : 'error' })]
}

/** Every backend answers the same request on loopback, or a server that could not be tried never sends its certificate. */
function isLostOnTheWay({ plan, plans, results, attempt, pod }: View): boolean {
  if (attempt.error?.problem !== 'timeout' || hasSidecar(pod)) return false
  if (plan.backends.length === 0) return attempt.protocol === 'https' && attempt.certificate === undefined
  const trials = results.destinations[plans.destinations.indexOf(plan)]?.backends ?? []
  const isAnswering = ({ forward }: PodTrial): boolean =>
    forward.status !== undefined && !forward.slowSeconds && !forward.stall
  return trials.length === plan.backends.length && trials.every(isAnswering)
}

function lostResponse({ subject, host, pod, plan, fail }: View): Observation {
  const isCompared = plan.backends.length > 0
  const contrast = isCompared
    ? ', although its pods answer the same request when they are called directly'
    : ' over TLS'
  return fail('nodes', {
    title: isCompared ? 'The response is lost on the way' : 'The connection stalls',
    message: `${subject} on ${pod.nodeName} connects to ${host} and gets no response${contrast}`,
    fix: isCompared
      ? lostPacketsFix
      : `${lostPacketsFix}. Otherwise check that the server is not overloaded, and serves TLS on that port`,
    severity: isCompared || plan.isUsed ? 'error' : 'warning',
  })
}

/** The proxy to which the container's variables send a request for the host. */
export function proxyFor({ proxies, protocol }: ClientAttempt, host: string): string | undefined {
  const proxy = protocol === 'tcp' ? undefined : proxies[protocol]
  return proxy === undefined || noProxyCovers(proxies.except ?? '', host)
    ? undefined
    : (/^(?:\w+:\/\/)?([\w.:[\]-]{1,260})/.exec(proxy)?.[1] ?? 'in its variables')
}
