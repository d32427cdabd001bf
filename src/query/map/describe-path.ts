/** A path or a single-node trace in one shape for display, with the evidence for each step. */

import { joinWithLimit } from '#base/text'
import { type Context, createContext } from '#diagnosis/context/context'
import type { Coverage } from '#diagnosis/context/coverage/coverage'
import type { Datapath } from '#diagnosis/context/environment/detect-environment'
import { nodeFindings } from '#diagnosis/node/findings'
import { withRecordedFailures } from '#diagnosis/node/path-failures'
import { pathWithNodes } from '#diagnosis/node/path-with-nodes'
import { type Evidence, excerptOf } from '#diagnosis/policy/manifest-excerpt'
import type { RawObject } from '#objects/manifests/text/raw-object'
import type { PathProtocol, PathStep } from '#objects/model/path'
import type { Hop, Reason } from '#objects/model/trace'
import { queryTrace } from '#query/trace/trace'
import type { PathRecord } from '#wire/analysis-record'

export type PathRequest = {
  readonly source: string
  readonly to: string
  readonly port?: string
  readonly protocol?: PathProtocol
  /** Replaces the detected datapath. */
  readonly datapath?: Datapath
}

type Step = PathRecord['legs'][number]['steps'][number]
type Cause = PathRecord['causes'][number]

const placeholderNote =
  'The input has workloads without running pods. Their pod names, IP addresses and nodes in this path are placeholders.'

/** The reasons whose sentence names a flag for something that the form has a field for, by their code. */
const pageSentences: Readonly<Record<string, string>> = {
  'cilium.kube-proxy':
    'kube-proxy translates the address of this Service, because Cilium does not replace it. Choose iptables or nftables under Datapath',
}

export function describePath(
  detected: Context,
  manifests: readonly RawObject[],
  { datapath: chosen, ...request }: PathRequest,
): PathRecord {
  const isAssumed = chosen === undefined && detected.environment.datapath.source === 'default'
  const datapath = isAssumed ? 'iptables' : chosen
  const context = datapath === undefined ? detected : createContext(detected, { ...detected.options, datapath })
  const hasPlaceholders = [...context.cluster.pods.values()].some(({ meta }) => meta.assumed.includes('*'))
  const predicted = pathWithNodes(context, { ...request, reply: true })
  const { result, notes, findings } = withRecordedFailures(context, predicted, {
    source: request.source,
    hasJustConnected: false,
  })
  const nodesRead = [...(context.nodes?.snapshots.keys() ?? [])]
  const legs = [
    { name: 'Request', ...result.request },
    ...(result.reply === undefined ? [] : [{ name: 'Reply', ...result.reply }]),
  ]
  const share = result.request.steps.at(-1)?.share ?? 1
  const { verdict } = legs.find((leg) => leg.verdict.kind !== 'allowed') ?? result.request
  return {
    verdict: verdict.kind,
    datapath: result.datapath,
    causes: verdict.because.map((reason) => causeOf(manifests, reason)),
    recorded: (result.recordedFailures ?? []).map(({ severity, message, observation = '' }) => ({
      isCurrent: severity !== 'info',
      text: message,
      observed: observation,
    })),
    notes: [
      ...(result.recordedFailures ?? []).map(({ message, observation }) => `Recorded: ${message} (${observation})`),
      ...findings.flatMap(({ code, object, message }) =>
        Object.hasOwn(nodeFindings, code) ? `Node ${object?.name}: ${message}` : [],
      ),
      ...(nodesRead.length > 0 ? [`This path uses the live state of ${joinWithLimit(nodesRead)}.`] : []),
      ...(isAssumed
        ? ['The input does not show the datapath, so kube-proxy, the Kubernetes default, is assumed.']
        : []),
      ...(hasPlaceholders ? [placeholderNote] : []),
      ...notes,
      ...(share < 1 ? [`This path follows one backend, which gets ${percent(share)} of connections.`] : []),
      ...notesOf(result.coverage),
    ],
    legs: legs.map((leg) => ({
      name: leg.name,
      verdict: leg.verdict.kind,
      steps: leg.steps.map((step) => stepOf(manifests, step, leg.verdict.because)),
    })),
  }
}

/** Follows a packet through one node's saved rules. */
export function describeTrace(context: Context, request: PathRequest): PathRecord {
  const { result } = queryTrace(context, { ...request, source: request.source || undefined })
  const steps = result.hops.map(
    (hop): Step => ({
      node: context.rules[0]?.files[0] ?? '',
      place: [
        hop.at.hook,
        hop.at.table,
        hop.at.chain,
        hop.share !== undefined && `${percent(hop.share)} of connections`,
        hop.when,
      ]
        .filter(Boolean)
        .join(' · '),
      action: hop.did,
      reason: hop.because,
      packet: hop.after ?? '',
      evidence: ruleOf(hop),
    }),
  )
  return {
    verdict: result.verdict.kind,
    datapath: context.environment.datapath.value,
    causes: result.verdict.because.map((reason) => causeOf([], reason)),
    recorded: [],
    notes: [
      'This trace covers the saved rules of one node, without the reply.',
      ...result.targets.map(({ address, share }) => `${percent(share)} of connections go to ${address}`),
      ...(result.branches ?? []).map(({ when, verdict }) => `If ${when}: ${verdict.kind}`),
      ...notesOf(result.coverage),
    ],
    legs: [{ name: 'Request', verdict: result.verdict.kind, steps }],
  }
}

const percent = (share: number): string => `${Number((share * 100).toFixed(1))}%`

function notesOf({ assumptions, gaps }: Coverage): string[] {
  return [
    ...assumptions.map((text) => `Assumed: ${text}`),
    ...gaps.map(({ message, hint }) => `Not covered: ${message}; ${hint}`),
  ]
}

function sentenceOf({ code, sentence }: Reason): string {
  return pageSentences[code] ?? sentence
}

function causeOf(manifests: readonly RawObject[], reason: Reason): Cause {
  const rule = reason.rule === undefined ? [] : [{ title: 'Rule', text: reason.rule }]
  return { text: sentenceOf(reason), evidence: [...rule, ...excerptOf(manifests, reason)] }
}

/** The step at which a path ends repeats the reason for its verdict. */
function stepOf(manifests: readonly RawObject[], step: PathStep, reasons: readonly Reason[]): Step {
  const { at, packet, lookups = [], changes = [], hops = [] } = step
  const repeated = reasons.find(({ sentence }) => sentence === step.because)
  return {
    node: at.node ?? '',
    place: [at.hook, at.device, at.program].filter(Boolean).join(' · '),
    action: step.did,
    reason: repeated === undefined ? step.because : sentenceOf(repeated),
    packet: `${packet.source} → ${packet.destination}`,
    evidence: [
      ...changes.map(({ field, before, after }) => ({ title: `Changed ${field}`, text: `${before} → ${after}` })),
      ...hops.flatMap(ruleOf),
      ...lookups.flatMap((lookup) => [
        { title: `Map ${lookup.map}`, text: `${lookup.key}\n→ ${lookup.value ?? 'no entry'}` },
        ...excerptOf(manifests, lookup),
      ]),
      ...excerptOf(manifests, step),
    ],
  }
}

function ruleOf({ at: { table, chain, line }, rule }: Hop): Evidence[] {
  return rule === undefined
    ? []
    : [{ title: [table, chain, line && `line ${line}`].filter(Boolean).join(' '), text: rule }]
}
