/** Explains a refusal by a pod: which pod refused, and whether its port is closed. */
import { printEndpoint } from '#base/ip'
import { joinWithLimit } from '#base/text'
import type { Context } from '#context/context'
import type { RecordedFailure } from '#flows/recorded-failure'
import type { Cause } from './failure-cause'
import { ipOfEndpoint } from './failure-service'
import { failingBackends, printBackends } from './health-cause'
import { nodeStateOf } from './node-state'

const listenHint = 'check the targetPort, and that the program listens on the pod’s IP rather than on 127.0.0.1'

/** `candidates` are the backends, as `IP:PORT`, that the connection can have reached. */
export function refusalCause(context: Context, { health }: RecordedFailure, candidates: readonly string[]): Cause {
  const refusing = health === undefined ? [] : failingBackends(health)
  const closed = refusing.filter(({ failed, attempts }) => failed >= 0.8 * attempts)
  if (refusing.length > 0 && closed.length === 0)
    return {
      cause: 'refuses-some',
      message: `${printBackends(refusing)} ${refusing.length > 1 ? 'accept some connections and refuse' : 'accepts some connections and refuses'} others, so the port is correct`,
      hint: 'check whether the process restarts or reopens its socket, and any connection limit in the pod or its sidecar',
    }
  const endpoints = closed.length > 0 ? closed.map(({ address, port }) => printEndpoint(address, port)) : candidates
  const names = endpoints.map((endpoint) => {
    const pod = nodeStateOf(context).network.podsByIp.get(ipOfEndpoint(endpoint) ?? '')
    return pod === undefined ? endpoint : `${endpoint} in pod ${pod.name}`
  })
  const some = closed.length === 0 && candidates.length > 1 ? 'at least one of ' : ''
  return { cause: 'not-listening', message: `nothing listens on ${some}${joinWithLimit(names, 3)}`, hint: listenHint }
}
