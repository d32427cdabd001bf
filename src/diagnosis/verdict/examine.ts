/** Collects the verdicts and the causes along the connections of a question. It does not choose between them. */

import { undefinedOnFailure } from '#base/failure'
import { parseIp } from '#base/ip'
import { isAddressInCidrs } from '#base/prefix'
import { isGap } from '#diagnosis/checks/check-cluster'
import { placeOf } from '#diagnosis/checks/fault'
import { doubtOfDenials } from '#diagnosis/checks/scope'
import { QueryError } from '#diagnosis/context/query-error'
import { internetAddresses, isInternet } from '#diagnosis/context/targets/target-syntax'
import { deniedBackends } from '#diagnosis/dependencies/stages/policy'
import { accessOfVisitors } from '#diagnosis/dependencies/visitor-access'
import { type PathReport, type PathRequest, queryPath } from '#diagnosis/path/path'
import { isServedByNodeProxy } from '#objects/model/node-proxy'
import { isExposed, type Service } from '#objects/model/service'
import type { Assessment } from './assessment'
import { type Downstream, downstreamOf } from './chain'
import { withMisdirectedCalls } from './misdirected-calls'
import type { Question } from './question'
import { loopCauses } from './redirects'
import { newCause } from './route-verdict'
import { earlyCallOfFailedJob } from './symptom/early-call'
import { type EntryVerdict, entryVerdictOf } from './url-stages'
import { byGravity, type Placed, statusRank, type Verdict, type VerdictCause, verdictOf, worstOf } from './verdict'

export type Examined = {
  /** The worst first. */
  readonly asked: readonly Verdict[]
  readonly callers: readonly Verdict[]
  /** The callers, without their doubts. */
  readonly knownCallers: readonly Verdict[]
  readonly entry: EntryVerdict | undefined
  /** The causes between the client and the target, the gravest first. */
  readonly onPath: readonly Placed[]
  readonly downstream: Downstream
}

export function examine(assessment: Assessment, question: Question): Examined {
  const { url } = question
  const asked = question.asked
    .map((resolution) => withMasquerade(assessment, question, verdictOf(assessment, resolution, true)))
    .map((verdict) => (question.symptom ? verdict : withMisdirectedCalls(assessment, verdict)))
    .sort((a, b) => statusRank[a.status] - statusRank[b.status])
  const callers = question.callers.map((resolution) => verdictOf(assessment, resolution))
  const knownCallers = withoutDoubts(assessment, callers)
  const front = url?.front && verdictOf(assessment, url.front, true)
  const entry = url && entryVerdictOf(assessment, url.match, url.request, front)
  const atEntry = [...outboundCauses(assessment, url), ...(entry?.causes ?? []), ...loopCauses(url)]
  const isStoppedAtEntry = atEntry.some(({ stage, status }) => stage !== 'route' && status === 'failed')
  const ofVisitor = isStoppedAtEntry ? [] : visitorCauses(assessment, question)
  atEntry.push(...ofVisitor)
  if (ofVisitor.length === 0 && ![...atEntry, ...asked].some(({ status }) => status === 'failed'))
    atEntry.push(...inboundCauses(assessment, question))
  // The backends of a rule that may not take the request decide nothing.
  const isRouted = !atEntry.some(({ stage, status }) => stage === 'route' && status === 'unknown')
  const onPath: readonly Placed[] = [
    ...atEntry.map((cause) => ({ cause })),
    ...(isRouted ? [...asked, ...knownCallers] : []).flatMap((verdict) =>
      verdict.causes.map((cause) => ({ cause, verdict })),
    ),
    ...(question.symptom ? [] : asked.flatMap((verdict) => earlyCallOfFailedJob(assessment.context, verdict))),
  ].sort((a, b) => byGravity(a.cause, b.cause))
  return { asked, callers, knownCallers, entry, onPath, downstream: downstreamOf(assessment, question) }
}

/** A doubt about one client, which may not even connect, is no doubt about the target, unless a document is broken. */
function withoutDoubts({ context }: Assessment, callers: readonly Verdict[]): readonly Verdict[] {
  const isBroken = context.gaps.some(({ reason }) => reason === 'unparsable' || reason === 'invalid')
  const applies = (cause: VerdictCause): boolean => cause.status !== 'unknown' || (isBroken && isGap(cause.finding))
  return callers.map((caller) => ({ ...caller, causes: caller.causes.filter(applies) }))
}

/** kube-proxy can send the traffic for a load balancer straight to the proxy, so a denial counts only if it stops both ways. */
function outboundCauses(assessment: Assessment, url: Question['url']): readonly VerdictCause[] {
  if (url?.outbound === undefined) return []
  const { external, toProxy } = url.outbound
  const isDenied = toProxy === undefined ? undefined : toProxy.outcome.kind === 'denied'
  // Cilium's proxy takes the connection on the client's own node, so there is no second way.
  const isOnlyWay = toProxy?.service !== undefined && isServedByNodeProxy(assessment.context.cluster, toProxy.service)
  if (isOnlyWay) {
    const ofLookup = verdictOf(assessment, external, true).causes.filter(({ stage }) => stage === 'name')
    const ofPolicy = verdictOf(assessment, toProxy, true).causes.filter(({ stage }) => stage === 'policy')
    return [...ofLookup, ...ofPolicy]
  }
  return verdictOf(assessment, external, true).causes.flatMap((cause): readonly VerdictCause[] => {
    if (cause.stage !== 'policy') return cause.stage === 'name' ? [cause] : []
    const isDoubtful = isDenied === undefined && external.blockedQuery === undefined
    const status = isDoubtful && cause.status === 'failed' ? 'warning' : cause.status
    return isDenied === false ? [] : [{ ...cause, stage: 'load-balancer', status }]
  })
}

/** A request from outside must first pass the policies of the proxy. */
function visitorCauses({ context }: Assessment, { url, packet }: Question): readonly VerdictCause[] {
  const entry = url?.outbound === undefined ? url?.match.entry : undefined
  if (url === undefined || entry === undefined) return []
  const { port } = url.request
  const access = accessOfVisitors(context, entry, port, packet && parseIp(sourceOf(packet)))
  if (access === undefined) return []
  const { kind, reason, fix } = access
  const text = { message: reason, ...(fix && { hint: fix }) }
  if (kind === 'limited') return [newCause('controller', 'warning', { ...text, code: 'route.source-restricted' })]
  const code = kind === 'unknown' ? 'coverage.gap' : 'check.proxy-blocked'
  const doubt = kind === 'closed' ? doubtOfDenials(context) : undefined
  if (kind === 'closed' && doubt === undefined) return [newCause('controller', 'failed', { ...text, code })]
  const message = doubt === undefined ? reason : `${reason}. However, ${doubt}`
  return [newCause('controller', 'unknown', { ...text, code, title: 'Not decided', message })]
}

/** Source ranges, traffic policies and masquerading decide for an external client, so `path` traces its packet. */
function inboundCauses(assessment: Assessment, { packet, url, asked }: Question): readonly VerdictCause[] {
  const { service } = (url ? url.front : asked[0]) ?? {}
  if (packet === undefined || service === undefined || service.type === 'ExternalName') return []
  const failure = (message: string, hint: string): readonly VerdictCause[] => [
    newCause('load-balancer', 'failed', {
      code: 'explain.rules-stop-packets',
      title: 'Closed to this client',
      ...placeOf(service.meta),
      message,
      hint,
    }),
  ]
  const isToBalancer = url
    ? service.ports.some(({ port }) => port === url.request.port)
    : !asked[0]?.dependency.entrance
  if (isToBalancer && isOutsideUntracedRanges(service, sourceOf(packet)))
    return failure(
      `${packet.source} is in none of its loadBalancerSourceRanges`,
      'add the client’s address to loadBalancerSourceRanges',
    )
  // The trace would assume one datapath, and the policy stage has compared both.
  const isAssumed = assessment.context.environment.datapath.source === 'default'
  if (isAssumed && asked[0]?.dependency.entrance !== undefined && asked[0].policyDoubt !== undefined) return []
  const trace = traceOf(assessment, packet)
  if (trace?.status !== 'failed') return []
  // A policy that stops only some backends is already a warning, and the share depends on where their pods run.
  const { targets, verdict } = trace.walk.request
  if (targets.length > 0 && asked[0] !== undefined && deniedBackends(asked[0]).length > 0) return []
  return isExposed(service)
    ? failure(
        `packets from ${packet.source} are stopped: ${verdict.because[0].sentence}`,
        'allow the client’s address; portolan path shows the rule',
      )
    : failure(
        'it has only a ClusterIP, which is for clients in the cluster',
        'expose it with a route, a load balancer or a node port',
      )
}

function sourceOf({ source }: PathRequest): string {
  return isInternet(source) ? internetAddresses.client[0] : source
}

/** A load balancer without an IP address enforces the source ranges itself, and no trace passes it. */
function isOutsideUntracedRanges(service: Service, source: string): boolean {
  const { type, loadBalancerIngress, loadBalancerSourceRanges: ranges, externalIPs, meta } = service
  const hasAddress = externalIPs.length > 0 || loadBalancerIngress.some(({ ip }) => ip !== undefined)
  const areDenied = meta.annotations['service.cilium.io/src-ranges-policy']?.toLowerCase() === 'deny'
  if (type !== 'LoadBalancer' || hasAddress || areDenied || ranges.length === 0) return false
  return parseIp(source) !== undefined && !isAddressInCidrs(source, ranges)
}

/** The input does not show at which address an external client calls the Service, and a node can replace the client's own. */
function withMasquerade(assessment: Assessment, { packet, url }: Question, verdict: Verdict): Verdict {
  const isDenial = ({ stage, status }: VerdictCause): boolean => stage === 'policy' && status === 'failed'
  const { service, outcome, dependency } = verdict.ends.resolution
  if (packet === undefined || url !== undefined || service === undefined || !isExposed(service)) return verdict
  if (dependency.entrance !== undefined) return verdict
  if (
    (outcome.kind === 'denied' && outcome.mesh) ||
    !verdict.causes.some(isDenial) ||
    traceOf(assessment, packet)?.status !== 'ok'
  )
    return verdict
  const fact = 'it passes through at least one node, which replaces the client’s address with its own'
  const causes = verdict.causes.map((cause): VerdictCause => {
    if (!isDenial(cause)) return cause
    const finding = { ...cause.finding, evidence: [...cause.finding.evidence, fact] }
    return { ...cause, status: 'warning', finding, root: finding }
  })
  return { ...verdict, causes: causes.sort(byGravity), status: worstOf(causes.map(({ status }) => status)) }
}

/** Undefined if the input does not show an address or a port to send the packet to. */
function traceOf({ context }: Assessment, packet: PathRequest): PathReport | undefined {
  return undefinedOnFailure(() => queryPath(context, packet), QueryError)
}
