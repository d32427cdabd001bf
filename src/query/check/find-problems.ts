/** Runs every check on every object, and lowers the findings that a healthy cluster also has to notes. */

import { findingBlocksUdp } from '#analysis/policy/lint/lint-dns'
import { allRoutes, checkRoute } from '#analysis/service/check-routes'
import { inputSlicesOfService, selectedPods } from '#analysis/service/cluster-index'
import type { ExplainFinding } from '#analysis/service/explanation'
import { type FindingWithRelated, groupByCause } from '#analysis/service/group-by-cause'
import { toExplainFinding } from '#analysis/service/to-explain-finding'
import { type Finding, printRef } from '#base/finding'
import { groupBy } from '#base/group-by'
import type { ProgressGenerator } from '#base/progress-generator'
import { type Context, memoizePerContext } from '#context/context'
import { gapFinding } from '#context/coverage/coverage'
import { operatorGaps } from '#context/coverage/object-gaps'
import { contextFinding } from '#context/findings'
import { contextWithEnforcedPolicies, pluginIgnoresPolicies, unenforcedFindings } from '#context/platform/enforcement'
import { deletedServices } from '#diagnosis/node/deleted-services'
import { queryLint } from '#diagnosis/policy/lint'
import { diagnoseService } from '#diagnosis/service/explain'
import { proxySettingsOf } from '#kube-proxy/node/node-iptables'
import { completenessOf } from '#model/completeness'
import { keyOf, labelsMatchSelector, type Meta, refOf } from '#model/meta'
import type { Pod } from '#model/pod'
import type { Service } from '#model/service'
import { trafficPolicyGapKind } from '#model/traffic-policy/pod-attachment'
import { blockedBackendFindings } from './blocked-backends'
import { checkPlatform } from './check-platform'
import { dependencyCauseKey, dependencyFindings } from './dependencies'
import { queryFinding } from './findings'
import { isTypoOf } from './is-typo-of'
import { fixOfCode } from './known-codes'
import { listenPortFindings } from './listen-ports'
import { missingServiceFindings } from './missing-services'
import { monitorFindings } from './monitors'
import { peerMistakeFindings } from './peer-mistakes'
import { fieldKeyOf, findPolicyTypo, typoCauses } from './policy-typo'
import { routeTargetFindings } from './route-targets'
import { wrongWorkloadFindings } from './wrong-workload'

/** `service` is the Service whose check found the problem. `cause` is another problem that explains it. */
export type Found = {
  readonly problem: FindingWithRelated
  readonly service?: Meta
  readonly cause?: FindingWithRelated | undefined
}

export function* findProblems(context: Context, namespace?: string): ProgressGenerator<readonly Found[]> {
  const { cluster } = context
  const isInScope = (own: string | undefined): boolean => namespace === undefined || (own ?? namespace) === namespace
  yield 'checking policies'
  const lint = lintFindings(context)
  const general = [context, ...context.rules, proxySettingsOf(cluster)].flatMap(({ findings }) => findings)
  const routes = [...allRoutes(cluster).values()].flatMap((route) => checkRoute(cluster, route))
  const mistakes = peerMistakeFindings(cluster)
  const explained = new Set(mistakes.map(fieldKeyOf))
  const policies = [
    ...lint.filter((one) => !unmatchedPeer.includes(one.code) || !explained.has(fieldKeyOf(one))),
    ...mistakes,
  ]
  const references = [
    ...routes,
    ...blockedBackendFindings(contextWithEnforcedPolicies(context).cluster),
    ...dependencyFindings(contextWithEnforcedPolicies(context)),
    ...listenPortFindings(cluster),
    ...routeTargetFindings(cluster),
    ...monitorFindings(cluster),
    ...wrongWorkloadFindings(cluster),
    ...missingServiceFindings(cluster),
  ]
  const found: Found[] = [...general, ...policies, ...references, ...deletedServices(context)]
    .filter(({ object }) => isInScope(object?.namespace))
    .map((finding) => ({ problem: asProblem({ ...finding, severity: severityInCheck(context, finding) }) }))
  for (const finding of checkPlatform(context, namespace)) found.push({ problem: { ...finding, related: [] } })
  const hasUnseenClients = new Set(
    policies
      .filter(({ code, severity }) => severity === 'info' && unmatchedPeer.includes(code))
      .map(({ object }) => object?.namespace),
  )
  const causes = new Set(found.map(({ problem }) => problem.causeId))
  const typos = typoCauses(context, lint)
  const services = [...cluster.services.values()].filter(({ meta }) => isInScope(meta.namespace))
  for (const [index, service] of services.entries()) {
    yield `checking Service ${index + 1} of ${services.length}`
    for (const problem of checkService(context, service, hasUnseenClients.has(service.meta.namespace))) {
      const causeId = dependencyCauseKey('check.dependency-blocked', service.meta)
      const isSameCause = problem.code === 'explain.policy-denies-all' && (causes.has(causeId) || typos.has(causeId))
      found.push({ problem: isSameCause ? { ...problem, causeId } : problem, service: service.meta })
    }
  }
  return found.map((one) => {
    const causeId = typos.get(one.problem.causeId ?? fieldKeyOf(one.problem))
    return causeId === undefined ? one : { ...one, problem: { ...one.problem, causeId } }
  })
}

const denials = ['policy.dns-blocked', 'check.backend-blocked', 'check.dependency-blocked']

/** In `check`, an error means that traffic fails or that kubectl rejects the object. */
function severityInCheck(context: Context, finding: Finding): Finding['severity'] {
  const { code, object, severity } = finding
  if (code === 'source.foreign-file') return 'info'
  if (code === 'manifest.unknown-field') return 'error'
  if (code === 'policy.unknown-field' && object?.kind === 'NetworkPolicy') return 'error'
  if (
    code === 'policy.sloppy-range' &&
    Number(context.environment.kubeProxyVersion.value.split('.')[1]) >= 36 &&
    isNew(context, finding)
  )
    return 'error'
  if (!denials.includes(code)) return severity
  // A policy that is not evaluated could allow the traffic.
  if (hasSkippedPolicies(context).value || pluginIgnoresPolicies(context)) return 'warning'
  return code !== 'policy.dns-blocked' || findingBlocksUdp(finding) ? 'error' : severity
}

/** An API server keeps the objects that it accepted before an upgrade. */
function isNew({ cluster }: Context, { object }: Finding): boolean {
  return cluster.networkPolicies.get(`${object?.namespace}/${object?.name}`)?.meta.uid === undefined
}

const hasSkippedPolicies = memoizePerContext(({ findings, gaps }) => ({
  value:
    gaps.some(({ policy }) => policy !== undefined) ||
    findings.some(({ code }) => code === 'source.unresolved-variable'),
}))

export function asProblem(finding: Finding): FindingWithRelated {
  const hint = finding.hint ?? fixOfCode(finding.code)
  return { ...toExplainFinding(hint === undefined ? finding : { ...finding, hint }), related: [] }
}

const unmatchedPeer = ['policy.namespace-unlabelled', 'policy.peer-matches-nothing']

function lintFindings(context: Context): readonly Finding[] {
  const result = [...unenforcedFindings(context), ...queryLint(context).result].map((finding): Finding => {
    // An operator may create the pods, but a selector that nearly matches a pod is more likely misspelled.
    const typo = findPolicyTypo(context, finding)
    if (typo === undefined) return finding
    const message = `the selector matches no pod, and differs by one character from ${typo.near}`
    return { ...finding, severity: typo.severity, message, hint: 'correct the selector or the labels of the pods' }
  })
  if (![...context.cluster.pods.values()].every(isFromManifest)) return result
  // The manifests of an application rarely include the other namespaces that its policies select.
  return result.map((finding) =>
    finding.code === 'policy.namespace-unlabelled' || finding.code === 'policy.namespace-missing'
      ? { ...finding, severity: 'info' }
      : finding,
  )
}

export function isFromManifest({ meta: { assumed } }: Pod): boolean {
  return assumed.includes('*') || assumed.includes('status.phase')
}

function checkService(context: Context, service: Service, hasUnseenClients: boolean): readonly FindingWithRelated[] {
  const { meta } = service
  const { result, status } = diagnoseService(context, service, { problemsOnly: true })
  const has = (code: string): boolean => result.findings.some((finding) => finding.code === code)
  const idle = whyNoPods(context, service)
  const isExpected = ({ code }: ExplainFinding): boolean => {
    if (code === 'explain.policy-denies-all') return hasUnseenClients
    if (code === 'explain.no-rules') return has('services.other-proxy')
    // Pod placement is unknown until the manifests are deployed.
    if (code === 'explain.no-local-endpoint') return selectedPods(context.cluster, service).some(isFromManifest)
    // Ignore this finding, because a Local traffic policy and source ranges are meant to treat clients differently.
    return code === 'explain.answers-differ-by-source'
  }
  const problems = groupByCause(result.findings.filter(({ severity }) => severity !== 'info'))
    .filter(({ code }) => idle === undefined || !noPodCodes.includes(code))
    .map(
      (problem): FindingWithRelated => (isExpected(problem) ? { ...problem, severity: 'info', related: [] } : problem),
    )
  if (idle !== undefined) {
    const typo = selectorTypo(context, service)
    if (typo !== undefined) return [...problems, asProblem(typo)]
    const hint = 'run the check on the cluster while the pods are running'
    return [
      ...problems,
      asProblem(queryFinding('check.not-verified', { object: refOf(meta), origin: meta.origin, message: idle, hint })),
    ]
  }
  // Using TrafficPolicy is not a problem. It has its own lint and conditions.
  const gaps = result.coverage.gaps.filter(({ kind }) => kind !== trafficPolicyGapKind).map(gapFinding)
  if (status === 'unknown' && result.coverage.gaps.length === 0) {
    gaps.push(
      contextFinding('coverage.gap', {
        message: 'the node rules do not determine how every Service is routed',
        hint: 'run portolan explain with the same --ruleset for details',
      }),
    )
  }
  return [...problems, ...gaps.map(asProblem)]
}

/** An operator may create the pods, but a selector that nearly matches a workload is more likely misspelled. */
function selectorTypo({ cluster }: Context, { meta, selector }: Service): Finding | undefined {
  const place = { object: refOf(meta), origin: meta.origin, path: 'spec.selector' }
  const neighbors = [...cluster.workloads.values()].filter((one) => one.meta.namespace === meta.namespace)
  if (selector === undefined) {
    const namesake = neighbors.find((one) => one.meta.name === meta.name)
    if (namesake === undefined) return undefined
    const message = `the Service has no selector, so it sends nothing to ${printRef(refOf(namesake.meta))}`
    return { ...queryFinding('check.not-verified', { ...place, message, hint: 'add a selector' }), severity: 'warning' }
  }
  if (neighbors.some(({ template }) => labelsMatchSelector(selector, template.labels))) return undefined
  const typoOf = (labels: string): Finding =>
    queryFinding('check.selector-typo', {
      ...place,
      message: `the selector matches no pod, and differs by one character from ${labels}`,
      hint: 'correct the selector or the labels of the pods',
    })
  const near = neighbors.find(({ template }) => isTypoOf(selector, template.labels))
  if (near !== undefined) return typoOf(`the pod labels of ${printRef(refOf(near.meta))}`)
  return isTypoOf(selector, meta.labels) ? { ...typoOf('the labels of the Service'), severity: 'warning' } : undefined
}

const noPodCodes = [
  'explain.no-endpoints',
  'explain.name-without-answer',
  'endpointslices.no-pods',
  'endpointslices.no-pods-read',
]

/** A Deployment keeps its old ReplicaSets at zero replicas. */
const idleWorkloads = memoizePerContext(({ cluster }) =>
  groupBy(
    [...cluster.workloads.values()].filter(({ mayBeIdle, kind }) => mayBeIdle === true && kind !== 'ReplicaSet'),
    ({ meta }) => meta.namespace,
  ),
)

function whyNoPods(context: Context, service: Service): string | undefined {
  const { cluster } = context
  const { selector, meta, type } = service
  if (type === 'ExternalName') return undefined
  if (selector === undefined) {
    const hasEndpoints = inputSlicesOfService(cluster, service).length > 0 || cluster.endpoints.has(keyOf(meta))
    return hasEndpoints || meta.uid !== undefined
      ? undefined
      : 'the Service has no selector, and the manifests have no endpoints for it'
  }
  if (selectedPods(cluster, service).some(({ phase }) => phase !== 'Succeeded')) return undefined
  if (
    meta.namespace === 'kube-system' &&
    meta.uid === undefined &&
    selector.component?.startsWith('kube-') &&
    completenessOf(cluster, 'Pod', meta.namespace) === 'partial'
  )
    return 'the cluster provides the control plane pods'
  const workload = idleWorkloads(context)
    .get(meta.namespace)
    ?.find(({ template }) => labelsMatchSelector(selector, template.labels))
  return workload === undefined
    ? operatorGaps(context, service)[0]?.message
    : `${printRef(refOf(workload.meta))} is scaled to zero or between runs`
}
