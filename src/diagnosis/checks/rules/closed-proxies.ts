/** Reports an ingress controller or a gateway whose own policies shut its visitors out. */

import { connectionsTo } from '#diagnosis/checks/breaks'
import { accessOfVisitors, servesHttps } from '#diagnosis/dependencies/visitor-access'
import type { EntryPoint } from '#network/routes/entry-point'
import { entryPointsOf } from '#network/routes/entry-points'
import { frontOf } from '#network/routes/listeners'
import { sampleRequest } from '#network/routes/sample-request'
import { type Fault, placeOf, withDoubt } from '../fault'
import { defineRule } from '../rule'
import { denialProof, isInScope, type Scope } from '../scope'

const code = 'check.proxy-blocked'

export const closedProxiesRule = defineRule({
  codes: {
    [code]: {
      severity: 'error',
      meaning:
        'A policy keeps visitors from reaching an ingress controller or a gateway. A namespaceSelector matches only pods.',
      fix: 'Allow the addresses of the visitors, or those of the load balancer and the nodes, with an ipBlock.',
    },
  },
  kinds: [],
  spansNamespaces: true,
  run: (scope) => entryPointsOf(scope.context.cluster).flatMap((entry) => faultsOfProxy(scope, entry)),
})

function faultsOfProxy(scope: Scope, entry: EntryPoint): readonly Fault<typeof code>[] {
  const { context, focus } = scope
  const [pod] = entry.pods
  if (pod === undefined || ![pod, ...entry.routes].some(({ meta }) => isInScope(scope, meta.namespace))) return []
  if (focus !== undefined && !entry.services.some((service) => focus.services.has(service))) return []
  const used = new Set([...entry.candidates.values()].flat().flatMap((one) => sampleRequest(one, '')?.port ?? []))
  return [...used].flatMap((port) => {
    const access = accessOfVisitors(context, entry, port)
    if (access?.kind !== 'closed' && access?.kind !== 'doubtful') return []
    const isOnlyHttps = port === 80 && servesHttps(context, entry)
    const service = frontOf(entry, port)?.service
    return {
      code,
      ...placeOf((service ?? pod).meta),
      message: access.reason,
      ...(access.fix && { hint: access.fix }),
      proof: withDoubt(denialProof(context).proof, access.kind === 'doubtful' || isOnlyHttps),
      cause: service ? { kind: 'denied', service: service.meta } : { kind: 'other', id: `visitors of ${entry.name}` },
      seenIn: 'service',
      breaks: service ? [connectionsTo(service, 'policy', { port, isOfSomeClients: true })] : [],
    }
  })
}
