/** One table from the stage and the outcome of a fault to what a client sees, for pasted, logged and probed errors. */

import type { Context } from '#diagnosis/context/context'
import { platformOf } from '#diagnosis/context/platform/detect-platform'
import type { Resolution } from '#diagnosis/dependencies/dependency'
import { hasSidecar } from '#objects/model/pod'
import { isHeadless } from '#objects/model/service'
import type { StageName } from '#objects/model/stage'
import type { ConnectionError } from '#objects/reports/connection-error'

/** A number is an HTTP status, from the server or from a proxy before it. */
type Sight =
  'no-name' | 'no-dns' | 'refused' | 'dropped' | 'unreachable' | 'reset' | 'slow' | 'tls' | 'rejected' | number

/** A stage, or an outcome that differs from the others of its stage. `any-policy` is enforced by an unknown agent. */
export type Effect =
  StageName | 'blocked-dns' | 'no-records' | 'rejecting-policy' | 'any-policy' | 'mesh-policy' | 'downstream'

/**
 * `possible` depends on the datapath, the proxy or the library, so it supports only a fault that is already certain. `rare` supports
 * none, but the fault cannot be ruled out.
 */
export type Fit = 'usual' | 'possible' | 'rare'

/** With these effects no server gets the request, so only a proxy on the path can turn them into a reply. */
const withoutReply: readonly Effect[] = [
  'name',
  'blocked-dns',
  'service',
  'policy',
  'rejecting-policy',
  'pods',
  'no-records',
  'nodes',
  'listener',
]

const noEntry = {
  usual: ['refused', 'dropped', 'unreachable', 'reset'],
  possible: [404, 502, 503, 504],
} as const

const whatClientsSee: Readonly<
  Record<Exclude<Effect, 'any-policy'>, Readonly<Record<'usual' | 'possible', readonly Sight[]>>>
> = {
  name: { usual: ['no-name', 'no-dns'], possible: [500, 502, 503] },
  'blocked-dns': { usual: ['no-dns'], possible: ['no-name', 'slow', 500, 502, 503, 504] },
  'load-balancer': noEntry,
  controller: noEntry,
  route: { usual: [308, 403, 404], possible: ['reset', 500, 502, 503] },
  service: { usual: ['dropped', 'refused', 'unreachable', 503], possible: ['reset', 404, 500, 502, 504] },
  // A sidecar or a tunnel accepts the connection, and closes it if it gets no further.
  policy: { usual: ['dropped', 504], possible: ['unreachable', 'reset', 499, 502, 503] },
  'rejecting-policy': { usual: ['refused', 502], possible: ['dropped', 'unreachable', 503, 504] },
  'mesh-policy': { usual: ['reset', 403, 503], possible: [502] },
  pods: { usual: ['refused', 502, 503], possible: ['dropped', 'unreachable', 'reset', 500, 504] },
  'no-records': { usual: ['no-name', 502, 503], possible: ['no-dns', 'refused', 'dropped', 'unreachable', 500, 504] },
  nodes: { usual: ['dropped', 'unreachable', 504], possible: ['refused', 'reset', 'slow', 499, 502, 503] },
  listener: { usual: ['refused', 502, 503], possible: ['reset', 500] },
  tls: { usual: ['tls', 'reset', 400, 502], possible: [500, 503] },
  response: { usual: ['slow', 'reset', 'rejected', 400, 403, 404, 499, 500, 502, 503, 504], possible: [] },
  downstream: { usual: ['slow', 499, 500, 502, 503, 504], possible: ['reset'] },
}

/** Undefined if a fault with that effect cannot produce the error. One of an unknown kind can be the server's own reply, which no policy causes. */
export function fitOf(effect: Effect, error: ConnectionError, hasProxy = true): Fit | undefined {
  if (effect === 'any-policy')
    return fitOf('policy', error, hasProxy) ?? (fitOf('rejecting-policy', error, hasProxy) && 'rare')
  if (error.id === 'other') return effect.endsWith('policy') || effect === 'blocked-dns' ? 'rare' : 'usual'
  const sights = sightsOf(error)
  const fit = (['usual', 'possible'] as const).find((kind) =>
    whatClientsSee[effect][kind].some((one) => sights.includes(one)),
  )
  if (fit && error.stage === 'response' && !hasProxy && !error.isAccessLog && withoutReply.includes(effect))
    return error.status === undefined || effect === 'pods' ? 'rare' : undefined
  // A server can pass on any failure of its own calls, in any words.
  if (effect === 'downstream' && fit === undefined) return error.stage === 'response' ? 'rare' : undefined
  // A library that retries reports only that it gave up, whichever stage failed.
  const hasGivenUp = (error.id === 'connect' || error.id === 'timeout') && (effect === 'name' || effect === 'listener')
  return fit ?? (hasGivenUp ? 'possible' : undefined)
}

/** Whether something between the ends can reply in the server's place. An unknown client can itself be a proxy. */
export function mayHaveProxy({ dependency: { client, proxyVariable }, backends = [], via }: Resolution): boolean {
  if (client.kind !== 'workload' || proxyVariable !== undefined || via !== undefined) return true
  return [client.workload.pods[0], backends[0]].some((pod) => pod !== undefined && hasSidecar(pod))
}

/** The stage that an error itself shows. A timeout shows none, and neither does the stem of a word. */
export function stageShownBy({ id, problem, stage, isGuess }: ConnectionError): StageName | undefined {
  if (isGuess || id === 'other') return undefined
  if (problem === 'refused' || problem === 'port-in-use') return 'listener'
  return stage === 'dns' ? 'name' : stage === 'tls' || stage === 'response' ? stage : undefined
}

export function effectOf(
  { cluster }: Context,
  stage: StageName,
  { service, outcome, blockedQuery }: Partial<Resolution>,
): Effect {
  if (stage === 'pods' && service !== undefined && isHeadless(service)) return 'no-records'
  if (stage === 'name' && blockedQuery !== undefined) return 'blocked-dns'
  if (stage !== 'policy') return stage
  if (outcome?.kind === 'denied' && outcome.mesh) return 'mesh-policy'
  const { enforcement } = platformOf(cluster)
  if (enforcement.kind !== 'enforced') return 'any-policy'
  return enforcement.agents.some(({ rejects }) => rejects) ? 'rejecting-policy' : stage
}

const sightsOfPhrase: Partial<Record<ConnectionError['id'], readonly Sight[]>> = {
  'no-such-host': ['no-name'],
  'dns-failure': ['no-dns'],
  connect: ['refused', 'dropped', 'unreachable'],
  'connect-timeout': ['dropped'],
  'read-timeout': ['slow'],
  'not-http': ['tls', 'rejected'],
  rejected: [403, 'rejected'],
}

const sightsOfProblem: Readonly<Record<ConnectionError['problem'], readonly Sight[]>> = {
  lookup: ['no-name', 'no-dns'],
  refused: ['refused'],
  timeout: ['dropped', 'slow'],
  unreachable: ['unreachable'],
  reset: ['reset'],
  certificate: ['tls'],
  protocol: ['tls'],
  login: ['rejected'],
  limit: ['rejected'],
  status: [503],
  'port-in-use': [],
  other: [],
}

/** What the words of an error can stand for. A CDN reports a failure of its origin with a status above 504. */
function sightsOf({ id, problem, status, isGuess }: ConnectionError): readonly Sight[] {
  if (id === 'connect' && isGuess) return ['no-name', 'no-dns', 'refused', 'dropped', 'unreachable', 'tls']
  if (status === 525 || status === 526) return ['tls']
  if (status === undefined) return sightsOfPhrase[id] ?? sightsOfProblem[problem]
  return status > 504 ? [502, 504] : [status, 'rejected']
}
