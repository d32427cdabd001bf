/** `portolan path --probe`: tries the connection as `explain --probe` does, and compares the source's attempt with the prediction. */

import { badArgument, Failure } from '#base/failure'
import type { Finding } from '#base/finding'
import { printEndpoint, printIp } from '#base/ip'
import { printLabeledField } from '#base/terminal'
import type { Context } from '#diagnosis/context/context'
import { hostOfTarget, isInternet, splitPort } from '#diagnosis/context/targets/target-syntax'
import { diagnosisFinding } from '#diagnosis/findings'
import type { PathReport, PathRequest } from '#diagnosis/path/path'
import type { ProbeSummary } from '#diagnosis/probes/describe-probes'
import { describeCertificate, judgeResponse } from '#diagnosis/probes/judge-attempt'
import { planProbes } from '#diagnosis/probes/plan-probes'
import type { ClientPlan } from '#diagnosis/probes/probe-plan'
import { plainRequest, requestOf } from '#diagnosis/probes/probe-requests'
import { keyOf } from '#objects/model/meta'
import { isFromManifest } from '#objects/model/pod'
import { attemptTimeoutSeconds, type Certificate, type ClientAttempt } from '#objects/reports/attempt'
import { parseQuestion } from '#query/dependency/parse-question'
import { probeQuestionOf } from '#query/dependency/question-evidence'
import { addLogs } from '#sources/add-logs'
import { addProbes } from '#sources/add-probes'
import type { ChosenCluster } from '#sources/cluster/kubeconfig'
import type { ProbeFlags } from '../input/evidence-options'
import { type Io, sayTo, terminalStyle } from '../io'

type ProbeOutcome = 'connected' | 'refused' | 'timed-out' | 'unreachable'

type ProbeResult = ProbeSummary & {
  /** A name that does not resolve is `unreachable`. */
  readonly outcome: ProbeOutcome
  readonly container: string
  /** For a URL. It is 0 if the connection gave no response. */
  readonly httpStatus?: number
  readonly error?: string
  readonly certificate?: Certificate
  /** Null if the prediction is unknown, differs between backends, or is a denial that the attempts do not prove. */
  readonly matchesPrediction: boolean | null
}

export type ProbedPath = {
  readonly report: PathReport & { readonly result: { readonly probe: ProbeResult } }
  /** It has what the attempts showed. */
  readonly context: Context
  readonly text: string
}

const outcomeTexts: Readonly<Record<ProbeOutcome, string>> = {
  connected: 'connected',
  refused: 'refused',
  'timed-out': `no reply within ${attemptTimeoutSeconds} s`,
  unreachable: 'unreachable',
}

const nextSteps: Readonly<Record<ProbeOutcome, string>> = {
  connected: 'check that the network plugin enforces the policy, and that the objects are current',
  refused:
    'nothing listens on that port of the destination, or a firewall rejects it; check the targetPort and the listen address',
  'timed-out':
    'add --broker to check the nodes; if they are healthy, check the network between them and the destination’s own firewall',
  unreachable: 'add --broker to check the routes and links of the nodes',
}

export async function probePath(
  io: Io,
  flags: ProbeFlags & { readonly live: ChosenCluster | undefined },
  given: Context,
  { report, request }: { readonly report: PathReport; readonly request: PathRequest },
): Promise<ProbedPath> {
  const { http, question } = report
  const { pod } = question.source
  if (pod === undefined || isFromManifest(pod))
    throw badArgument('--probe sends from a pod; name a pod or a workload as SOURCE')
  const host = hostToProbe(request.to, report)
  const { node = '', pod: server } = question.destination
  if (server === undefined && given.cluster.nodes.get(node)?.meta.assumed.length && !request.to.includes(host))
    throw new Failure(
      'cluster.unread',
      `the probe did not run: the address of node ${node} is not known; give the address`,
    )
  const sent = http ? requestOf(http) : ({ ...plainRequest, protocol: 'tcp', host, port: question.port } as const)
  const client: ClientPlan = { pod, host, request: sent, isPredicted: report.status === 'failed' }
  const withLogs = await addLogs(sayTo(io), flags, given, { focus: [pod], namespaces: [] })
  const asked = parseQuestion(withLogs, { source: request.source, to: request.to, port: request.port?.toString() })
  const planned = planProbes(
    withLogs,
    probeQuestionOf(withLogs, asked, { hasSource: true, hasUrl: http !== undefined }),
  )
  const own = { request: sent, isUsed: http !== undefined, backends: [], total: 0 }
  const [first = own, ...others] = planned.ingress ? [own, ...planned.destinations] : planned.destinations
  const isDenied = !planned.ingress && planned.destinations[0]?.clients[0]?.isDenied === true
  const destinations = [
    { ...first, clients: [{ ...client, isDenied }] },
    ...others.map((one) => ({ ...one, clients: [] })),
  ]
  const { context, results, summary } = await addProbes(sayTo(io), flags, withLogs, {
    ...planned,
    entrance: undefined,
    destinations,
    notTried: [],
  })
  const attempt = results.destinations[0]?.clients[0]
  if (attempt === undefined || attempt.skipped !== undefined)
    throw new Failure('cluster.unread', `the probe did not run: ${attempt?.skipped}`)
  const { isConnected, container, certificate, error } = attempt
  const outcome = outcomeOf(attempt)
  const isMixed =
    report.status === 'failed' &&
    report.walk.request.verdict.kind !== 'allowed' &&
    report.walk.request.targets.length > 0
  const isUnresolved = error?.problem === 'lookup'
  const { denial } = summary
  const isUnproven = denial?.result === 'unproven'
  const matchesPrediction =
    report.status === 'unknown' || isMixed || isUnproven ? null : isConnected === (report.status === 'ok')
  const predicted = (report.walk.reply ?? report.walk.request).verdict.kind
  const judged =
    http && isConnected && attempt.protocol !== 'tcp'
      ? judgeResponse(attempt, { request: sent, isUsed: true, checksName: true, hasUrl: true })
      : undefined
  const isGood = isConnected && judged?.fix === undefined
  const observed = isUnresolved
    ? `${host} does not resolve in pod ${keyOf(pod.meta)}: ${error.text}`
    : `${outcomeTexts[outcome]} (${keyOf(pod.meta)} to ${printEndpoint(attempt.address ?? host, sent.port)})`
  const differs: Finding[] =
    matchesPrediction === false && !isUnresolved
      ? [
          diagnosisFinding('flow.prediction-differs', {
            message: `predicted: ${predicted}; real connection: ${outcomeTexts[outcome]}`,
            hint: nextSteps[outcome],
          }),
        ]
      : []
  const comparison =
    matchesPrediction === null || isUnresolved
      ? ''
      : matchesPrediction
        ? ', as predicted'
        : `, but the prediction below is "${predicted}"`
  const lines = [
    `${observed}${isUnproven ? ', but the denial is unproven' : comparison}`,
    ...(isUnproven || denial?.result === 'blocked' ? [denial.evidence] : []),
    ...(judged ? [`${host} ${judged.clause}`] : []),
    ...(certificate ? [describeCertificate(certificate)] : []),
    ...summary.sent.map((text) => `Sent: ${text}.`),
    ...summary.notTried.map((text) => `Not tried: ${text}.`),
  ]
  const probe: ProbeResult = {
    outcome,
    container,
    ...(judged && { httpStatus: attempt.status ?? 0 }),
    ...(error && { error: error.text }),
    ...(certificate && { certificate }),
    matchesPrediction,
    ...summary,
  }
  return {
    context,
    text: `${printLabeledField(terminalStyle(io), 'PROBE  ', lines, isGood ? 'good' : 'bad').join('\n')}\n\n`,
    report: {
      ...report,
      status: isGood && report.status !== 'failed' ? 'ok' : 'failed',
      findings: [...report.findings, ...differs],
      result: { ...report.result, probe },
    },
  }
}

function outcomeOf({ isConnected, error }: ClientAttempt): ProbeOutcome {
  if (isConnected) return 'connected'
  return error?.problem === 'refused' ? 'refused' : error?.problem === 'timeout' ? 'timed-out' : 'unreachable'
}

/** The model has a stand-in address for everything outside the cluster. The pod therefore resolves a name itself. */
export function hostToProbe(
  target: string,
  { question: { destination }, http }: Pick<PathReport, 'question' | 'http'>,
): string {
  if (isInternet(splitPort(target).text))
    throw badArgument('--probe needs a real destination; give a DNS name, a URL or an address')
  const host = http?.host.replaceAll(/[[\]]/g, '') ?? hostOfTarget(target)?.host
  if (host !== undefined && (http !== undefined || destination.pod?.meta.name !== host)) return host
  return printIp(destination.ip)
}
