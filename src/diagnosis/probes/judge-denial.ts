/** What `--probe` proves about a connection that the network policies deny. */

import { printEndpoint } from '#base/ip'
import type { Context } from '#diagnosis/context/context'
import { isEnrolled, membershipOf } from '#network/istio/membership'
import { keyOf } from '#objects/model/meta'
import type { Pod } from '#objects/model/pod'
import { hasSidecar } from '#objects/model/pod'
import type { ClientAttempt } from '#objects/reports/attempt'
import { controlsOf } from './judge-controls'
import type { ControlRow, ProbePlan, ProbeRun } from './probe-plan'

export type ProbedDenial = {
  /** `unproven` is an attempt whose result can have another cause than the policies. */
  readonly result: 'got-through' | 'unproven' | 'not-tried' | 'blocked'
  /** The client's pod, as `NAMESPACE/NAME`. */
  readonly client: string
  /** The host and the port that it calls. */
  readonly server: string
  /** The proof, or what is missing from it. */
  readonly evidence: string
}

type Conclusion = Pick<ProbedDenial, 'result' | 'evidence'>

const worstFirst = ['got-through', 'unproven', 'not-tried', 'blocked'] as const

/** Returns the worst result of the denied clients. It is undefined if the policies deny none of them. */
export function judgeDenial({ context, plans, results }: ProbeRun): ProbedDenial | undefined {
  const denials = plans.destinations.flatMap((plan, index) =>
    plan.clients.flatMap((client, at) => {
      if (!client.isDenied) return []
      const attempt = results.destinations[index]?.clients[at]
      return {
        ...(judgeOwnAttempt(context, client.pod, attempt) ??
          judgeFailure(plan, client.pod, controlsOf(results, client))),
        client: keyOf(client.pod.meta),
        server: printEndpoint(client.host, client.request.port),
      }
    }),
  )
  return worstFirst.flatMap((worst) => denials.filter(({ result }) => result === worst))[0]
}

/** Returns undefined for a connection that failed, because only its controls show why. */
function judgeOwnAttempt({ cluster }: Context, pod: Pod, attempt: ClientAttempt | undefined): Conclusion | undefined {
  if (attempt === undefined || attempt.skipped !== undefined)
    return { result: 'not-tried', evidence: attempt?.skipped ?? 'nothing was sent' }
  if (!attempt.isConnected) {
    if (attempt.error === undefined) return { result: 'not-tried', evidence: 'the question has no port' }
    return attempt.error.problem === 'lookup'
      ? { result: 'not-tried', evidence: 'the name did not resolve in the pod' }
      : undefined
  }
  const hasProxy = hasSidecar(pod) || isEnrolled(membershipOf(cluster, pod))
  if (hasProxy && (attempt.status ?? 500) >= 500)
    return {
      result: 'unproven',
      evidence: 'the mesh proxy of the pod accepts every connection, and the server sent no response',
    }
  return { result: 'got-through', evidence: `${placeOf(pod)} opened the connection` }
}

function judgeFailure({ total }: ProbePlan, client: Pod, controls: readonly ControlRow[]): Conclusion {
  const unproven = (evidence: string): Conclusion => ({ result: 'unproven', evidence })
  const sent = controls.flatMap(({ pod, ...row }) => (pod && row.attempt.skipped === undefined ? { ...row, pod } : []))
  const [first] = sent
  if (first === undefined)
    return unproven('no allowed client could try the same server, so the server or the network may be down')
  const failed = sent.find(({ attempt }) => !attempt.isConnected)
  if (failed) return unproven(`the allowed ${placeOf(failed.pod)} fails too, so the server or the network is at fault`)
  if (sent.length < total) return unproven(`an allowed client tried only ${sent.length} of ${total} backends`)
  const distant = sent.find(({ pod, server }) => ![pod.nodeName, server?.nodeName].includes(client.nodeName))
  if (distant)
    return unproven(
      `the allowed ${placeOf(distant.pod)} reaches the server, but none could test the path from ${client.nodeName}`,
    )
  return { result: 'blocked', evidence: `the allowed ${placeOf(first.pod)} reaches the same server` }
}

function placeOf({ meta, nodeName }: Pod): string {
  return `pod ${keyOf(meta)} on ${nodeName}`
}
