/** Reports the webhooks and APIServices whose Service the API server cannot reach. */

import { joinWithLimit } from '#base/text'
import { connectionsOf } from '#diagnosis/checks/breaks'
import { platformFindings } from '#diagnosis/context/platform/findings'
import type { Resolution } from '#diagnosis/dependencies/dependency'
import { resolutionsWhere } from '#diagnosis/dependencies/resolve-dependency'
import type { ServiceName } from '#objects/model/cause'
import { keyOf } from '#objects/model/meta'
import { type Fault, placeOf, withDoubt } from '../fault'
import { defineRule } from '../rule'
import { completenessIn, type Scope } from '../scope'
import { weighAbsentService } from '../weigh-reference'

export const apiCallsRule = defineRule({
  codes: platformFindings,
  kinds: ['ValidatingWebhookConfiguration', 'MutatingWebhookConfiguration', 'APIService'],
  *run(scope) {
    for (const resolution of resolutionsWhere(scope.context, ({ client }) => client.kind === 'api-server')) {
      const { client, from, path } = resolution.dependency
      if (client.kind !== 'api-server') continue
      const { call } = client
      const failure = failureOf(scope, resolution, call)
      if (failure === undefined) continue
      const { message, proof } = failure
      const requests = joinWithLimit([...new Set(call.requests)], 2)
      const effect = call.isRequired ? `requests for ${requests} fail` : 'the API server skips the webhook'
      yield {
        ...failure,
        code: 'platform.api-backend-unreachable',
        ...placeOf(from, path),
        message: `Service ${keyOf(call)} ${message}${proof === 'possible' ? '' : `, so ${effect}`}`,
        breaks: [connectionsOf(resolution)],
        proof: withDoubt(proof, !call.isRequired),
      }
    }
  },
})

function failureOf(scope: Scope, resolution: Resolution, service: ServiceName): Omit<Fault, 'code'> | undefined {
  const { outcome, dependency, backends = [] } = resolution
  const isComplete = (kind: string): boolean => completenessIn(scope, kind, service.namespace) === 'complete'
  // Only an object from a cluster shows whether the pods run, and where.
  const isRunning = resolution.service?.meta.uid !== undefined
  switch (outcome.kind) {
    case 'no-service': {
      const { proof, evidence } = weighAbsentService(scope, resolution, service)
      const message = `${isComplete('Service') ? 'does not exist' : 'is not in the input'}${evidence ? ` (${evidence})` : ''}`
      const hint = 'correct the name, or delete this object if its application was removed'
      return { message, hint, proof, cause: { kind: 'no-service', service } }
    }
    case 'no-port':
      return {
        message: `has no port ${dependency.port}/TCP (it has ${joinWithLimit(resolution.service?.ports.map((one) => `${one.port}/${one.protocol}`) ?? [])})`,
        hint: 'set the port to a port of the Service',
        proof: 'certain',
        cause: { kind: 'no-port', service },
      }
    case 'no-backends': {
      if (!isRunning || (backends.length === 0 && !isComplete('Pod'))) return undefined
      const lacksPort = resolution.results?.some(({ isReady, port }) => isReady && port === undefined)
      const hint = lacksPort
        ? 'correct targetPort'
        : 'start its pods, or delete this object if its application was removed'
      // A user who asks about the call knows that it fails, and needs the reason why there is no pod.
      return {
        message: lacksPort ? 'has no pod with its named targetPort' : 'has no ready pod',
        hint,
        proof: 'certain',
        cause: { kind: 'no-backends', service },
        ...(scope.focus && { seenIn: 'client' }),
      }
    }
    case 'no-route':
      return {
        message: `has only pods on the overlay network, which the control plane of ${outcome.platform} cannot reach`,
        hint: 'run the pods with hostNetwork: true and a free port',
        proof: 'likely',
        cause: { kind: 'other', id: `API server to ${keyOf(service)}` },
      }
    case 'denied': {
      const hint =
        'allow the container port from any address, because the API server is not a pod that a selector can match'
      const message = `is closed to the API server (${outcome.reason})`
      return {
        title: 'A policy denies the API server',
        message,
        hint,
        proof: 'likely',
        cause: { kind: 'denied', service },
        seenIn: 'client',
      }
    }
    default:
      return undefined
  }
}
