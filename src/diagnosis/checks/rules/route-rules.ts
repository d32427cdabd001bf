/** Reports the rules of routes that get no request, and those whose backend speaks another protocol. */

import { printRef } from '#base/finding'
import { connectionsOf } from '#diagnosis/checks/breaks'
import { podSetsOf, stateOfPods } from '#diagnosis/dependencies/pod-sets'
import { resolutionsWhere } from '#diagnosis/dependencies/resolve-dependency'
import { ownerOf } from '#network/policy/evaluate/pod-owner'
import { protocolMismatch } from '#network/routes/backend-protocol'
import { entryPointsOf, entryPointsOfRoute } from '#network/routes/entry-points'
import { describeRule, matchAtEntry, printBackends } from '#network/routes/match-entry'
import { isCanary } from '#network/routes/rank-rules'
import { sampleRequest } from '#network/routes/sample-request'
import type { Cluster } from '#objects/model/cluster'
import { keyOf, refOf } from '#objects/model/meta'
import { type Fault, placeOf } from '../fault'
import { defineRule } from '../rule'
import type { Scope } from '../scope'

const codes = {
  'route.shadowed': {
    severity: 'warning',
    meaning: 'Another rule takes the requests that this rule is for, and sends them to another backend.',
    fix: 'Make the matches differ, reorder the rules, or delete one.',
  },
  'route.conflict': {
    severity: 'warning',
    meaning: 'Two rules with different backends match the same requests, and neither has precedence.',
    fix: 'Make the matches differ, or delete one rule.',
  },
  'route.host-without-paths': {
    severity: 'warning',
    meaning: 'A rule of an Ingress has a host and no paths, and the next rule has paths and no host.',
    fix: 'Remove the dash before http, so that both are one rule.',
  },
  'route.backend-protocol': {
    severity: 'warning',
    meaning:
      'The proxy sends plain HTTP to a port whose probe uses HTTPS, or the reverse. An error if the pod is ready.',
    fix: 'Set the backend protocol of the Ingress.',
  },
} as const
type RuleFault = Fault<keyof typeof codes>

export const routeRulesRule = defineRule({
  codes,
  kinds: ['Ingress', 'HTTPRoute', 'GRPCRoute', 'Gateway', 'IngressClass', 'GatewayClass'],
  run: (scope) => [
    ...unreachableRules(scope.context.cluster),
    ...splitRules(scope.context.cluster),
    ...wrongProtocols(scope),
  ],
})

function* unreachableRules(cluster: Cluster): Iterable<RuleFault> {
  // A narrow read has every route, but its question leads only to those of some namespaces.
  const read = [...cluster.gaps.values()].find(({ isSkipped }) => isSkipped)?.exceptNamespaces
  for (const entry of entryPointsOf(cluster)) {
    for (const [host, candidates] of entry.candidates) {
      for (const own of candidates) {
        const { route, rule } = own
        if (read?.includes(route.meta.namespace) === false) continue
        const request =
          rule.type === 'Default' || isCanary(own) || own.defect ? undefined : sampleRequest(own, '/portolan-sample')
        if (request === undefined || rule.backends.length === 0 || own.listener?.redirect) continue
        const { winner, rival, doubt } = matchAtEntry(entry, request, (_entry, { defect }) => defect !== undefined)
        const other = winner?.rule === rule ? rival : winner
        if (
          other === undefined ||
          other.rule === rule ||
          printBackends(other.rule.backends) === printBackends(rule.backends)
        )
          continue
        // An unknown controller can give each Ingress its own address. A more specific host takes only its own requests.
        if (other.route !== route && !entry.controller.isShared && entry.order !== 'as-written') continue
        // Rules on listeners that are not known may never meet.
        const isOpen = (own.doubt ?? other.doubt) !== undefined || (doubt !== undefined && rival === undefined)
        if (isOpen || (other.host !== host && other.host.length > host.length)) continue
        const target = printBackends(other.rule.backends) || 'no backend'
        const what = `${host}${rule.value}`
        const isTie = rival !== undefined && (rival.rule === rule || winner?.rule === rule)
        yield {
          code: isTie ? 'route.conflict' : 'route.shadowed',
          ...placeOf(route.meta, rule.path),
          message: isTie
            ? `${describeRule(other)} also matches ${what}, so requests go to ${printBackends(rule.backends)} or to ${target}`
            : `the rule for ${what} gets no requests, because ${describeRule(other)} takes them first and sends them to ${target}`,
          // The manifests of one directory can be alternatives that are never deployed together.
          proof:
            (route.meta.uid === undefined && route.meta.origin.file !== other.route.meta.origin.file && host === '') ||
            // An action of the controller, such as a redirect to HTTPS, can apply to only some requests.
            other.rule.extension === 'action'
              ? 'possible'
              : 'likely',
          breaks: rule.backends.map(({ path }) => ({ stage: 'route', client: refOf(route.meta), path })),
          cause: { kind: 'other', id: `rules for ${what} at ${entry.name}` },
        }
      }
    }
  }
}

function splitRules({ routes }: Cluster): readonly RuleFault[] {
  return [...routes.values()].flatMap(({ meta, ingress }) =>
    (ingress?.splitRules ?? []).map(
      ({ path, host }): RuleFault => ({
        code: 'route.host-without-paths',
        ...placeOf(meta, path),
        message: `the rule for ${host} has no paths, and the next rule has paths but no host, so they apply to other hosts`,
        breaks: [{ stage: 'route', client: refOf(meta), path }],
        proof: 'likely',
      }),
    ),
  )
}

function* wrongProtocols({ context }: Scope): Iterable<RuleFault> {
  const { cluster } = context
  for (const resolution of resolutionsWhere(context, ({ client }) => client.kind === 'proxy')) {
    const {
      dependency: { client, path },
      service,
      ports: [port] = [],
      backends: [pod] = [],
    } = resolution
    if (
      client.kind !== 'proxy' ||
      client.backend.role ||
      service === undefined ||
      port === undefined ||
      pod === undefined
    )
      continue
    const [entry] = entryPointsOfRoute(cluster, client.route)
    const settings = podSetsOf(cluster).get(printRef(ownerOf(cluster, pod)))?.settings
    const mismatch = entry && protocolMismatch(entry, client.route, { service, port, pod, settings })
    if (entry === undefined || mismatch === undefined) continue
    yield {
      code: 'route.backend-protocol',
      ...placeOf(client.route.meta, path),
      message: `${entry.controller.title} sends ${mismatch.sendsTls ? 'TLS' : 'plain HTTP'} to Service ${keyOf(service.meta)}, which serves ${mismatch.sendsTls ? 'plain HTTP' : 'TLS'}, so requests fail`,
      evidence: [mismatch.probe],
      hint: mismatch.fix,
      // A probe that succeeds shows what the port serves.
      proof: stateOfPods([pod]) === 'ready' ? 'certain' : 'likely',
      isMismatch: true,
      breaks: [connectionsOf(resolution, 'tls')],
      proxyError: mismatch.sendsTls ? 'tls-to-plain' : 'refused',
      cause: { kind: 'field', object: refOf(client.route.meta), path: mismatch.sendsTls ? 'TLS' : 'HTTP' },
    }
  }
}
