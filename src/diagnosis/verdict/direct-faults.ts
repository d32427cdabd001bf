/** Faults of a connection straight to a pod, where no Service checks the port or the readiness. */

import { joinWithLimit } from '#base/text'
import type { Resolution } from '#diagnosis/dependencies/dependency'
import type { OutcomeText } from '#diagnosis/dependencies/describe-outcome'
import { describeWorkloadOf } from '#diagnosis/dependencies/pod-sets'
import { connectsToPods } from '#diagnosis/dependencies/stages/port'
import { keyOf } from '#objects/model/meta'
import type { StageName } from '#objects/model/stage'

export type StageFault = readonly [StageName, 'failed' | 'warning' | 'unknown', OutcomeText]

/** `isHeard` means that an observation shows a listener. */
export function directFaultOf(resolution: Resolution, isHeard: boolean): StageFault | undefined {
  const { dependency, service, pod, backends = [] } = resolution
  const [first] = backends
  if (first === undefined) return undefined
  if (isHeard || (service !== undefined && pod === undefined && !connectsToPods(dependency, service))) return undefined
  if (
    service === undefined &&
    backends.every(({ isReady, waitingReason, containers }) => !isReady && waitingReason && containers.length === 1)
  )
    return [
      'pods',
      'failed',
      {
        code: 'explain.no-endpoints',
        message: `the only container of pod ${keyOf(first.meta)} is not running (${first.waitingReason})`,
        hint: 'find why the container stops',
      },
    ]
  const declared = new Set(
    backends.flatMap(({ containers }) => containers.flatMap(({ ports }) => ports.map((one) => one.containerPort))),
  )
  const { port } = dependency
  const isOfService = service?.ports.some((one) => one.port === port) === true
  if (port === undefined || declared.size === 0 || declared.has(port) || isOfService || first.hostNetwork)
    return undefined
  return [
    'listener',
    'warning',
    {
      code: 'check.dependency-port-missing',
      title: 'Undeclared port',
      message: `${describeWorkloadOf(first.meta)} declares port ${joinWithLimit([...declared].map(String))}, and not ${port}: connections are refused if nothing listens on it`,
      hint: 'correct the port, or declare it if the program listens on it',
    },
  ]
}
