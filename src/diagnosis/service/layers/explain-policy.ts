/** The policy layer: which policies isolate the backends, and which clients can reach them. */

import { printRef } from '#base/finding'
import { groupBy } from '#base/group-by'
import { memoize } from '#base/memoize'
import { joinWithLimit, pluralize } from '#base/text'
import { hasMesh } from '#network/istio/membership'
import { kubernetesSemantics } from '#network/policy/evaluate/kubernetes-semantics'
import { classOf, type PolicyIndex, preparePolicies } from '#network/policy/evaluate/prepare-policies'
import { policiesSelecting } from '#network/policy/evaluate/select-rules'
import { routesOfService, type ServiceRoute } from '#network/policy/matrix/service-rows'
import type { Cluster } from '#objects/model/cluster'
import { buildExplainLayer, type ExplainFinding, type Layer, type LayerTable } from '#objects/model/explanation'
import { refOf } from '#objects/model/meta'
import { policyMapsOf } from '#objects/model/policy-kinds'
import { explainFinding } from '../findings'
import {
  type BackendReachability,
  type ClientReachability,
  evaluateClient,
  findClients,
  type SampleClient,
  sampleClients,
  type WirePort,
} from '../policy-clients'
import type { ServiceView } from '../service-view'

const policyCounts = memoize(countPolicies)

export function explainPolicy(view: ServiceView): Layer {
  const { cluster, policies } = view.input
  const counts = policyCounts(cluster)
  const isMeshed = view.input.problemsOnly !== true && hasMesh(cluster).value
  if (counts === '' && policies?.hasGaps !== true && !isMeshed) {
    return { layer: 'policy', status: 'skipped', facts: ['the input has no network policies'], findings: [] }
  }
  const policyIndex = policies?.policyIndex ?? preparePolicies(cluster, { semantics: kubernetesSemantics })
  const silent = (policies?.findings ?? []).map(
    ({ object, message }) => `${object === undefined ? '' : `${printRef(object)}: `}${message}`,
  )
  const routes = routesOfService(cluster, view.service, view.slices.used).filter(({ backends }) => backends.length > 0)
  const read =
    counts === ''
      ? 'the input has no policy that Portolan can evaluate'
      : `${counts}, as ${policyIndex.semantics.description}`
  if (routes.length === 0) {
    return {
      layer: 'policy',
      status: 'skipped',
      facts: [read, ...silent, 'the Service has no backends to evaluate'],
      findings: [],
    }
  }
  const clientsOf = (route: ServiceRoute): readonly SampleClient[] =>
    view.input.problemsOnly === true
      ? sampleClients(policyIndex, route, view.families, wirePortOf(view, route))
      : findClients(policyIndex, view.families)
  const answers = routes.map(
    (route): PortAnswers => ({
      route,
      answers: clientsOf(route).flatMap(
        (one) => evaluateClient(policyIndex, one, route, wirePortOf(view, route)) ?? [],
      ),
    }),
  )
  return buildExplainLayer('policy', {
    facts: [read, ...silent, ...(view.input.problemsOnly === true ? [] : isolationFacts(policyIndex, routes))],
    table: tableOf(view.input.problemsOnly === true ? answers : answers.map((one) => withMesh(view, one))),
    findings: answers.flatMap((one) => findingsOf(view, one)),
  })
}

function wirePortOf({ input, service }: ServiceView, { protocol }: ServiceRoute): WirePort {
  return (source, { endpoint: target, port }) =>
    input.policies?.meshVerdictOf?.({ source, target, protocol, port, service, isThroughService: true })?.wirePort ??
    port
}

function countPolicies(cluster: Cluster): string {
  const all = policyMapsOf(cluster).flatMap((policies) => [...policies.values()])
  const counts = new Map<string, number>()
  for (const { meta } of all) counts.set(meta.kind, (counts.get(meta.kind) ?? 0) + 1)
  return joinWithLimit([...counts].map(([kind, count]) => pluralize(count, kind, kind.replace(/Policy\b/, 'Policies'))))
}

/** Returns one sentence per group of backends with the same policies. */
function isolationFacts(policyIndex: PolicyIndex, routes: readonly ServiceRoute[]): readonly string[] {
  const groups = new Map<string, Set<string>>()
  for (const { endpoint } of routes.flatMap(({ backends }) => backends)) {
    if (endpoint.kind !== 'pod') continue
    const { policies } = policiesSelecting(policyIndex, 'ingress', classOf(policyIndex, endpoint))
    const names = policies.map(
      ({ source }) =>
        `${source.object.kind} ${source.object.namespace === undefined ? '' : `${source.object.namespace}/`}${source.object.name}`,
    )
    const text = joinWithLimit([...new Set(names)], 5)
    const pods = groups.get(text) ?? new Set()
    groups.set(text, pods.add(endpoint.pod.meta.name))
  }
  return [...groups].map(([policies, pods]) => {
    const who = `${pods.size === 1 ? 'pod' : 'pods'} ${joinWithLimit([...pods], 5)}`
    return policies === '' ? `no ingress policy applies to ${who}` : `ingress to ${who} is subject to ${policies}`
  })
}

type PortAnswers = { readonly route: ServiceRoute; readonly answers: readonly ClientReachability[] }

/** The rules of `check` report a denial by the mesh, so only the table needs it here. */
function withMesh({ input, service }: ServiceView, { route, answers }: PortAnswers): PortAnswers {
  const applyMesh = (answer: ClientReachability): ClientReachability => {
    const source = answer.client.endpoint
    const verdicts = route.backends.map(({ endpoint: target, port }) =>
      input.policies?.meshVerdictOf?.({
        source,
        target,
        protocol: route.protocol,
        port,
        service,
        isThroughService: true,
      }),
    )
    const stop = verdicts.find((one) => one !== undefined && one.decision !== 'allowed')
    if (stop === undefined || answer.reach === 'none') return answer
    const isEverywhere = verdicts.every((one) => one?.decision === 'denied')
    const reach = stop.decision !== 'denied' ? 'unknown' : isEverywhere ? 'none' : 'some'
    const reason = {
      code: `mesh.${stop.decision}` as const,
      sentence: stop.sentence,
      ...(stop.meta && { object: refOf(stop.meta) }),
    }
    return { ...answer, reach, direction: 'ingress', reason }
  }
  return { route, answers: answers.map(applyMesh) }
}

const words: Readonly<Record<BackendReachability, string>> = {
  all: 'yes',
  some: 'some pods',
  none: 'no',
  unknown: 'unknown',
}
const order: readonly BackendReachability[] = ['none', 'some', 'unknown', 'all']

/** Clients with the same verdict and reason share a row. */
function tableOf(ports: readonly PortAnswers[]): LayerTable {
  const rows = ports.flatMap(({ route, answers }) => {
    const groups = groupBy(answers, (answer) => `${answer.reach} ${whyOf(answer)}`)
    return [...groups.values()]
      .sort(([a], [b]) => order.indexOf(a?.reach ?? 'all') - order.indexOf(b?.reach ?? 'all'))
      .flatMap((group): readonly string[][] => {
        const [first] = group
        if (first === undefined) return []
        return [
          [
            joinWithLimit(namesOf(group.map(({ client }) => client)), 4),
            portsOf(route),
            words[first.reach],
            whyOf(first),
          ],
        ]
      })
  })
  return { columns: ['CLIENTS', 'PORT', 'ALLOWED', 'BY'], rows }
}

function namesOf(clients: readonly SampleClient[]): readonly string[] {
  return [...new Set(clients.map(({ name }) => name))]
}

/** Returns the Service port and its target ports, such as `80/TCP → 8080`. */
function portsOf({ port, protocol, backends }: ServiceRoute): string {
  const numbers = [...new Set(backends.map((backend) => backend.port))]
  return `${port}/${protocol} → ${joinWithLimit(numbers.map(String))}`
}

/** Names the deciding policy and rule, or the default that applies. */
function whyOf({ direction, reason, reach }: ClientReachability): string {
  const { object, path, code } = reason
  if (object === undefined) return code === 'policy.not-isolated' ? 'no policy' : reason.sentence
  const name = object.namespace === undefined ? object.name : `${object.namespace}/${object.name}`
  const rule = path === undefined || path === 'spec' ? '' : ` ${path}`
  return `${object.kind} ${name}${rule}${reach !== 'all' && direction === 'egress' ? ' (egress of the client)' : ''}`
}

function findingsOf({ service }: ServiceView, { route, answers }: PortAnswers): readonly ExplainFinding[] {
  const name = `port ${route.name === '' ? '' : `${route.name} `}${route.port}/${route.protocol}`
  const of = (reach: BackendReachability): readonly ClientReachability[] =>
    answers.filter((answer) => answer.reach === reach)
  const about = service.meta
  const evidence = (found: readonly ClientReachability[]): readonly string[] =>
    [...new Set(found.map(({ reason }) => reason.sentence))].slice(0, 5)
  const remedy = ([first]: readonly ClientReachability[]): string =>
    first?.changes[0] ?? 'run portolan policy eval for one connection'
  const [none, some, unknown] = [of('none'), of('some'), of('unknown')]
  if (none.length === answers.length && answers.length > 0) {
    const message = `network policy denies every pod and external address on ${name}`
    // Every client is denied, so one example for each policy and direction is enough.
    const examples = [
      ...groupBy(none, ({ direction, reason }) => `${direction} ${reason.object && printRef(reason.object)}`).values(),
    ].map(([first]) => first)
    const policy = examples.find(({ direction }) => direction === 'ingress')?.reason.object
    const hint =
      policy === undefined ? remedy(none) : `allow the clients of this port in ${printRef(policy)} or in a new policy`
    const at = service.ports.findIndex(({ port, protocol }) => port === route.port && protocol === route.protocol)
    const path = `spec.ports[${at}]`
    return [explainFinding('explain.policy-denies-all', { about, path, message, evidence: evidence(examples), hint })]
  }
  const clients = (found: readonly ClientReachability[]): string =>
    joinWithLimit(namesOf(found.map(({ client }) => client)), 3)
  return [
    ...(some.length === 0
      ? []
      : [
          explainFinding('explain.policy-backends-differ', {
            about,
            message: `${clients(some)} may reach some of the backends of ${name} but not others, so some connections are dropped`,
            evidence: evidence(some),
            hint: remedy(some),
          }),
        ]),
    ...(unknown.length === 0
      ? []
      : [
          explainFinding('explain.policy-undecided', {
            about,
            message: `whether ${clients(unknown)} may reach ${name} is unknown`,
            evidence: evidence(unknown),
            hint: remedy(unknown),
          }),
        ]),
  ]
}
