/** Reports what `explain` finds for each Service, with the proof that the rest of the input gives it. */

import { type Finding, printRef } from '#base/finding'
import { connectionsTo } from '#diagnosis/checks/breaks'
import { servicesIn } from '#diagnosis/checks/scope'
import { gapFinding, type ReportedGap } from '#diagnosis/context/coverage/coverage'
import { contextFinding } from '#diagnosis/context/findings'
import { podSetsByNamespace } from '#diagnosis/dependencies/pod-sets'
import { resolutionsOf, resolutionsTo } from '#diagnosis/dependencies/resolve-dependency'
import { vacantRoleOf } from '#diagnosis/dependencies/role-label'
import { servesHttps } from '#diagnosis/dependencies/visitor-access'
import { driftFindings } from '#diagnosis/drift/findings'
import { whyPodsFail } from '#diagnosis/evidence/pod-failure'
import { diagnoseService } from '#diagnosis/service/explain'
import { explainFindings } from '#diagnosis/service/findings'
import { groupByCause } from '#diagnosis/service/group-by-cause'
import { dnsFindings } from '#network/dns/findings'
import { traceFindings } from '#network/netfilter/trace/findings'
import { entryPointsOf } from '#network/routes/entry-points'
import { endpointSliceFindings } from '#network/services/endpointslices/findings'
import { servicePlanFindings } from '#network/services/plan/findings'
import { selectedPods } from '#objects/model/cluster-index'
import { keyOf, labelsMatchSelector, refOf } from '#objects/model/meta'
import { isServedByNodeProxy } from '#objects/model/node-proxy'
import { isFromManifest, namedPorts } from '#objects/model/pod'
import { isExposed, isHeadless, type Service, type ServicePort } from '#objects/model/service'
import type { StageName } from '#objects/model/stage'
import { trafficPolicyGapKind } from '#objects/model/traffic-policy/pod-attachment'
import { type Fault, faultOf, withDoubt } from '../fault'
import { mayBeInjected } from '../injected-ports'
import { isFailing, lostBackends, nameClients, usesOf } from '../pod-causes'
import { areOnlyNewPodsUnready, havePodsJustChanged } from '../rollout'
import type { Rule } from '../rule'
import { allowForAbsentPods, completenessIn, isInBase, type Scope } from '../scope'
import { weighAbsentService } from '../weigh-reference'
import { namespacesWithUnseenClients } from './policies'
import { brokenByServiceFinding } from './service-breaks'
import { idleServiceFault, noPodsProof, serviceWithoutPodsCodes, typoDespiteGap } from './service-without-pods'
import { targetPortHint, targetPortProof, unservedPorts } from './target-port'

export const servicesRule: Rule = {
  codes: {
    ...explainFindings,
    ...dnsFindings,
    ...endpointSliceFindings,
    ...servicePlanFindings,
    ...traceFindings,
    ...driftFindings,
    ...serviceWithoutPodsCodes,
  },
  kinds: [],
  spansNamespaces: true,
  *run(scope) {
    const withUnseenClients = namespacesWithUnseenClients(scope)
    const services = servicesIn(scope)
    for (const [index, service] of services.entries()) {
      yield `checking Service ${index + 1} of ${services.length}`
      for (const fault of checkService(scope, service, withUnseenClients.has(service.meta.namespace)))
        yield { ...fault, service: service.meta }
    }
  },
}

const noPodCodes = [
  'explain.no-endpoints',
  'explain.name-without-answer',
  'endpointslices.no-pods',
  'endpointslices.no-pods-read',
]

function checkService(scope: Scope, service: Service, hasUnseenClients: boolean): readonly Fault[] {
  if (isServedByNodeProxy(scope.context.cluster, service)) return []
  const { result, status } = diagnoseService(scope.context, service, { ...scope.focus?.options, problemsOnly: true })
  const idle = idleServiceFault(scope, service)
  const isElsewhere = result.findings.some(({ code }) => code === 'services.other-proxy')
  const faults = groupByCause(result.findings.filter(({ severity }) => severity !== 'info'))
    .filter(({ code }) => idle === undefined || !noPodCodes.includes(code))
    .map((finding) => ({
      ...weigh(scope, faultOf(finding), { service, hasUnseenClients, isElsewhere }),
      breaks: brokenByServiceFinding(scope.context.cluster, service, finding, result.layers),
    }))
  if (idle !== undefined) return [...faults, { ...idle, breaks: [connectionsTo(service, 'pods')] }]
  // Using TrafficPolicy is not a problem. It has its own lint and conditions.
  const gaps = result.coverage.gaps
    .filter(({ kind }) => kind !== trafficPolicyGapKind || scope.focus !== undefined)
    .map((gap) => gapFault(service, gapFinding(gap), stageOfGap(gap)))
  if (status === 'unknown' && result.coverage.gaps.length === 0) {
    const message = 'the given rules or policies do not determine how every Service is routed'
    const hint = 'run portolan explain -o wide with the same --ruleset for details'
    gaps.push(gapFault(service, contextFinding('coverage.gap', { message, hint }), 'nodes'))
  }
  const typo = result.coverage.gaps.some(({ reason }) => reason === 'unparsable')
    ? typoDespiteGap(scope, service)
    : undefined
  return [...faults, ...(typo ? [typo] : []), ...gaps]
}

/** The resolver knows which gaps matter to one client. */
function gapFault(service: Service, finding: Finding, stage: StageName): Fault {
  return { ...faultOf(finding), breaks: [connectionsTo(service, stage, { isOfSomeClients: true })] }
}

function stageOfGap({ kind = '', reason }: ReportedGap): StageName {
  if (reason === 'partial-ruleset' || kind === 'Node') return 'nodes'
  return kind.includes('Policy') ? 'policy' : kind === 'Service' ? 'service' : 'pods'
}

/** `isElsewhere` is set if another proxy than kube-proxy implements the Service. */
type Facts = { readonly service: Service; readonly hasUnseenClients: boolean; readonly isElsewhere: boolean }

function weigh(scope: Scope, fault: Fault, { service, hasUnseenClients, isElsewhere }: Facts): Fault {
  const { context } = scope
  const { cluster } = context
  const { meta } = service
  const pods = selectedPods(cluster, service)
  const note: Fault = { ...fault, proof: 'possible' }
  const noBackends = { kind: 'no-backends', service: meta } as const
  switch (fault.code) {
    // A Local traffic policy and source ranges are meant to treat clients differently.
    case 'explain.answers-differ-by-source':
      return note
    case 'explain.pod-not-ready':
      return areOnlyNewPodsUnready(context, pods) ? note : fault
    case 'explain.stale-slice':
    case 'explain.slice-lacks-pod':
    case 'explain.slice-differs':
    case 'explain.name-answer-differs':
      return havePodsJustChanged(context, pods) ? note : fault
    case 'explain.no-rules':
      return isElsewhere ? { ...note, isFatalIfNeeded: true } : fault
    // Pod placement is unknown until the manifests are deployed.
    case 'explain.no-local-endpoint':
      return pods.some(isFromManifest) ? note : fault
    case 'explain.dns-without-endpoints': {
      const { namespace = '', name = '' } = fault.object ?? {}
      return { ...fault, impact: 'dns', cause: { kind: 'no-backends', service: { namespace, name } } }
    }
    case 'endpointslices.no-pods-read': {
      const isPartial = completenessIn(scope, 'Pod', meta.namespace) === 'partial'
      return { ...(isPartial ? note : fault), cause: { kind: 'other', id: fault.code } }
    }
    case 'explain.no-endpoints':
    case 'explain.name-without-answer':
    case 'endpointslices.no-pods': {
      if (pods.some(({ isReady }) => isReady) && fault.code !== 'explain.no-endpoints') return fault
      const uses = usesOf(context, meta)
      const isUsed = service.type !== 'ClusterIP' || resolutionsTo(context, meta).length > 0
      const withoutBackends: Fault = {
        ...fault,
        cause: noBackends,
        ...(pods.length === 0 && whyRoleIsVacant(scope, service)),
        ...(!isUsed && pods.length === 0 && { impact: 'nothing-known' }),
        affects: nameClients(uses),
        // A program often exits or stays unready while a server that it needs is down.
        explains: uses.flatMap(({ dependency: { client } }) =>
          client.kind === 'workload' && isFailing(client.workload) ? lostBackends(cluster, client.workload) : [],
        ),
      }
      if (pods.length === 0 && isDormant(scope, service))
        return { ...withoutBackends, proof: 'possible', isFatalIfNeeded: true }
      return pods.length > 0
        ? withoutBackends
        : allowForAbsentPods(scope, withoutBackends, () => noPodsProof(scope, service))
    }
    case 'explain.target-port-in-no-pod':
      return mayBeInjected(cluster, pods, portOf(service, fault)?.targetPort) ||
        isSpareHeadlessPort(scope, service, fault) ||
        isLeftoverService(scope, service, fault) ||
        isUnscrapedPort(scope, service, fault)
        ? note
        : { ...fault, affects: nameClients(usesOf(context, meta, portOf(service, fault)?.port)) }
    // Such pods are not endpoints. In manifests, they are usually workers that share the labels of a server.
    case 'explain.target-port-in-some-pods':
      return pods.every(isFromManifest) && !isInBase(scope, fault.object)
        ? note
        : { ...fault, proof: withDoubt(fault.proof, pods.every(isFromManifest)) }
    case 'explain.target-port-undeclared': {
      const port = portOf(service, fault)
      const proof = targetPortProof(scope, service, fault.path)
      const hint = port && proof !== 'possible' ? targetPortHint(scope, service, port) : undefined
      const denied = resolutionsTo(context, meta).filter(({ outcome }) => outcome.kind === 'denied')
      const isOnlyDenied =
        denied.length > 0 && denied.every(({ ports }) => ports?.some((one) => one.port === port?.port))
      return {
        ...fault,
        ...(hint !== undefined && { hint }),
        proof,
        // A policy that allows only the declared port denies the wrong one, and opening it would not help.
        explains: service.ports.length === 1 || isOnlyDenied ? [{ kind: 'denied', service: meta }] : [],
        affects: nameClients(usesOf(context, meta, port?.port)),
      }
    }
    case 'explain.external-name-unknown': {
      const alias = resolutionsOf(context).find(({ dependency }) => dependency.from === meta)
      if (alias?.name === undefined || alias.outcome.kind !== 'no-service') return fault
      const { proof } = weighAbsentService(scope, alias, alias.name)
      return { ...fault, proof, cause: { kind: 'no-service', service: alias.name } }
    }
    case 'explain.policy-backends-differ':
      return { ...fault, cause: { kind: 'denied', service: meta }, seenIn: 'service' }
    case 'explain.policy-denies-all': {
      // No client used a port that the change adds to a Service.
      const former = scope.base?.cluster.services.get(keyOf(meta))?.ports
      const isAdded = former?.every(({ port }) => port !== portOf(service, fault)?.port) === true
      const denial: Fault = {
        ...(hasUnseenClients ? note : { ...fault, proof: withDoubt(fault.proof, isAdded) }),
        cause: { kind: 'denied', service: meta },
        seenIn: 'service',
      }
      if (closesOnlyPlainHttp(scope, service, fault))
        return { ...denial, proof: withDoubt(denial.proof, true), isFatalIfNeeded: denial.proof === 'certain' }
      if (hasUnseenClients || service.type === 'LoadBalancer' || service.type === 'NodePort') return denial
      return allowForAbsentPods(scope, denial, () =>
        pods.length === cluster.pods.size || isOnlyScraped(service, fault) ? 'possible' : 'likely',
      )
    }
    default:
      return fault
  }
}

function whyRoleIsVacant({ context }: Scope, service: Service): Pick<Fault, 'evidence'> | undefined {
  const { workload } = vacantRoleOf(context.cluster, service) ?? {}
  const failure = workload && whyPodsFail(context, workload)
  return (
    workload && failure && { evidence: [`${printRef(refOf(workload.meta))} ${failure.clause}`, ...failure.evidence] }
  )
}

/** An operator creates the Services of a feature that is off. A client or a workload that could be meant contradicts that. */
function isDormant(scope: Scope, service: Service): boolean {
  const { context } = scope
  const { meta, type, selector = {} } = service
  const workloads = podSetsByNamespace(context.cluster).get(meta.namespace) ?? []
  return (
    meta.ownerReferences.length > 0 &&
    type === 'ClusterIP' &&
    !isInBase(scope, refOf(meta)) &&
    resolutionsTo(context, meta).every(({ dependency }) => dependency.client.kind === 'scraper') &&
    !workloads.some(({ template }) => labelsMatchSelector(selector, template.labels)) &&
    noPodsProof(scope, service) === 'possible'
  )
}

/** The clients of a headless Service connect to the pods directly, so its DNS records work while another port resolves. */
function isSpareHeadlessPort(scope: Scope, service: Service, fault: Fault): boolean {
  const { context } = scope
  const pods = selectedPods(context.cluster, service)
  const names = pods.flatMap(({ containers }) => containers.flatMap(({ ports }) => ports.map(({ name }) => name)))
  return (
    isHeadless(service) &&
    pods.every(isFromManifest) &&
    !isInBase(scope, fault.object) &&
    service.ports.some(({ targetPort }) => names.some((name) => name === targetPort)) &&
    usesOf(context, service.meta, portOf(service, fault)?.port).length === 0
  )
}

/** A second Service that nothing uses is left from a feature that is off, if the pods have no port that it could mean. */
function isLeftoverService(scope: Scope, service: Service, fault: Fault): boolean {
  const { context } = scope
  const { meta, type, ports } = service
  return (
    completenessIn(scope, 'Pod', meta.namespace) === 'partial' &&
    !isInBase(scope, fault.object) &&
    type === 'ClusterIP' &&
    ports.length === 1 &&
    resolutionsTo(context, meta).length === 0 &&
    selectedPods(context.cluster, service).every((pod) => isFromManifest(pod) && namedPorts(pod).length > 0) &&
    unservedPorts(context.cluster, service).length === 0
  )
}

/** Charts keep the Service port of an exporter that is turned off. */
function isUnscrapedPort(scope: Scope, service: Service, fault: Fault): boolean {
  const { meta, ports } = service
  const port = portOf(service, fault)
  return (
    completenessIn(scope, 'Pod', meta.namespace) === 'partial' &&
    !isInBase(scope, fault.object) &&
    port !== undefined &&
    ports.length > 1 &&
    isMetricsPort(service, ports.indexOf(port)) &&
    unservedPorts(scope.context.cluster, service).length === 0 &&
    !resolutionsTo(scope.context, meta).some(({ dependency }) => dependency.client.kind === 'scraper')
  )
}

function portOf({ ports }: Service, { path }: Fault): ServicePort | undefined {
  return ports.find((_port, index) => path === `spec.ports[${index}].targetPort`)
}

function deniedPortIndexes({ ports }: Service, fault: Fault): readonly number[] {
  return ports.flatMap((_port, index) =>
    [fault, ...(fault.related ?? [])].some(({ path }) => path === `spec.ports[${index}]`) ? index : [],
  )
}

/** Whether the denied ports serve only metrics. Their scraper is usually installed separately. */
function isOnlyScraped(service: Service, fault: Fault): boolean {
  return deniedPortIndexes(service, fault).every((index) => isMetricsPort(service, index))
}

/** Closing port 80 of an ingress controller or a gateway is a common choice. */
function closesOnlyPlainHttp({ context }: Scope, service: Service, fault: Fault): boolean {
  return (
    isExposed(service) &&
    deniedPortIndexes(service, fault).every((index) => service.ports[index]?.port === 80) &&
    entryPointsOf(context.cluster).some((entry) => entry.services.includes(service) && servesHttps(context, entry))
  )
}

/** Whether a Service port serves only metrics. An annotated port can also serve the application if it is the only one. */
function isMetricsPort({ meta, ports }: Service, index: number): boolean {
  const port = ports[index]
  if (port === undefined) return false
  const isAnnotated = ports.length > 1 && meta.annotations['prometheus.io/port'] === String(port.targetPort)
  return (
    /metrics|exporter|prometheus|telemetry|monitoring/.test(port.name) ||
    (isAnnotated && !/http|web|api|grpc/.test(port.name))
  )
}
