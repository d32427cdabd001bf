/** Reports a URL whose scheme differs from what the port serves. An HTTP probe of the port shows whether it serves TLS. */

import { connectionsOf } from '#diagnosis/checks/breaks'
import { type Fault, placeOf } from '#diagnosis/checks/fault'
import { defineRule } from '#diagnosis/checks/rule'
import { resolutionsIn } from '#diagnosis/checks/scope'
import type { Context } from '#diagnosis/context/context'
import type { Resolution } from '#diagnosis/dependencies/dependency'
import { podSetOfPod, stateOfPods } from '#diagnosis/dependencies/pod-sets'
import { hasMesh } from '#network/istio/membership'
import { keyOf } from '#objects/model/meta'
import { resolvePort } from '#objects/model/pod'

export const clientProtocolRule = defineRule({
  codes: {
    'check.dependency-protocol': {
      severity: 'warning',
      meaning:
        'A workload sends plain HTTP to a port whose probe uses HTTPS, or the reverse. An error if the pod is ready.',
      fix: 'Use the scheme that the port serves.',
    },
  },
  kinds: [],
  run: (scope) =>
    resolutionsIn(scope).flatMap((resolution) => {
      const { client, from, path, doubt } = resolution.dependency
      const fault =
        client.kind === 'workload' && doubt === undefined ? wrongScheme(scope.context, resolution) : undefined
      return fault
        ? {
            ...fault,
            ...placeOf(from, path),
            message: `${path} uses ${resolution.dependency.scheme}, but ${fault.message}`,
          }
        : []
    }),
})

export function wrongScheme(
  { cluster }: Context,
  resolution: Resolution,
): Fault<'check.dependency-protocol'> | undefined {
  const { dependency, service, results: [backend] = [] } = resolution
  const [pod] = backend?.pods ?? []
  // A sidecar can add or remove TLS.
  if (!/^https?$/.test(dependency.scheme ?? '') || service === undefined || pod === undefined || hasMesh(cluster).value)
    return undefined
  const probe = podSetOfPod(cluster, pod)?.settings?.probes.find(
    (one) => one.protocol.startsWith('HTTP') && resolvePort(pod, one.port) === backend?.port,
  )
  const served = probe?.protocol.toLowerCase()
  const state = stateOfPods([pod])
  // If the pod fails, the probe may be the one that is wrong.
  if (probe === undefined || served === dependency.scheme || (state !== 'ready' && state !== 'unknown'))
    return undefined
  return {
    code: 'check.dependency-protocol',
    message: `port ${dependency.port} of Service ${keyOf(service.meta)} serves ${served === 'https' ? 'TLS' : 'plain HTTP'}, as its ${probe.field} shows`,
    hint: `use ${served}:// in the URL`,
    // A probe that succeeds shows what the port serves.
    proof: state === 'ready' ? 'certain' : 'likely',
    isMismatch: true,
    cause: { kind: 'other', id: `scheme of ${keyOf(service.meta)} ${dependency.port}` },
    breaks: [connectionsOf(resolution, 'tls')],
  }
}
