/** `portolan explain URL`: follows a request from the load balancer to the pods. */
import { colorize, printLabeledField, type TextColor, wrapText } from '#base/terminal'
import type { Context } from '#context/context'
import type { Report } from '#context/report'
import { readyAddresses } from '#diagnosis/node/failure-service'
import { serviceAddresses } from '#model/service'
import type { SelectedDependency } from '#query/dependency/select-dependency'
import { hopsOfUrl, withCallsToHost, withUrlEvidence } from '#query/dependency/url-evidence'
import {
  parseUrlRequest,
  queryExplainUrl,
  type UrlRequest,
  type UrlResult,
  type UrlStage,
} from '#query/service/explain-url'
import { type ProblemStyle, problemLines } from '../check/print-problem'
import type { ExitCode } from '../command'
import type { ContextFlags } from '../input/read-context'
import { addNodeState, type NodeFlags } from '../input/read-nodes'
import { type Io, terminalStyle } from '../io'
import { printCoverage, printReport } from '../print-report'

type Flags = ContextFlags & NodeFlags & { readonly output: string }

export async function runExplainUrl(io: Io, context: Context, request: UrlRequest, flags: Flags): Promise<ExitCode> {
  const predicted = queryExplainUrl(context, request)
  const hops = hopsOfUrl(context, request)
  const evidence = await readEvidence(io, flags, context, { hops, host: parseUrlRequest(request).host })
  const report = hops.length === 0 ? withCallsToHost(evidence, predicted) : withUrlEvidence(evidence, predicted, hops)
  return printReport(io, report, flags.output, () =>
    print(report, { ...terminalStyle(io), isWide: flags.output === 'wide' }),
  )
}

/** Reads the nodes of the proxy and the backends, or of the pods whose calls to the host fail, and the recorded failures. */
function readEvidence(
  io: Io,
  flags: Flags,
  context: Context,
  { hops, host }: { readonly hops: readonly SelectedDependency[]; readonly host: string },
): Promise<Context> {
  if (hops.length === 0 && context.cluster.nodes.size === 0) return Promise.resolve(context)
  const pods = hops.flatMap(({ clients, servers }) => [...clients, ...servers])
  return addNodeState(io, flags, context, () => ({
    nodes: [...new Set(pods.flatMap(({ nodeName }) => nodeName ?? []))],
    // The agents also read the listeners of the pods among these addresses.
    addresses: hops.flatMap(({ service }) =>
      service ? [...serviceAddresses(service), ...readyAddresses(context, service).slice(0, 3)] : [],
    ),
    failures: { to: hops.flatMap(({ addresses }) => addresses), includesOthers: true },
    nodesOfFailures: (failures) =>
      failures.flatMap(({ name, pod = '' }) => (name === host && context.cluster.pods.get(pod)?.nodeName) || []),
  }))
}

const verdicts = { ok: ['OK     ', 'good'], failed: ['FAIL   ', 'bad'], unknown: ['UNKNOWN  ', 'unsure'] } as const
const marks: Readonly<Record<UrlStage['status'], readonly [string, TextColor]>> = {
  ok: ['✓', 'good'],
  warning: ['!', 'unsure'],
  failed: ['✗', 'bad'],
  unknown: ['?', 'unsure'],
  skipped: ['–', 'faint'],
}
const indent = 19

function print({ status, result }: Report<UrlResult>, style: ProblemStyle): string {
  const [label, tone] = verdicts[status]
  const stages = result.stages.flatMap(({ stage, status: own, text }) => {
    const [mark, color] = marks[own]
    const title = `  ${colorize(style, color, mark)} ${stage.replace('-', ' ').padEnd(indent - 4)}`
    return wrapText(style, text, indent).map((line, index) => `${index === 0 ? title : ' '.repeat(indent)}${line}`)
  })
  const shown = result.findings
    .filter(({ severity }) => style.isWide || severity !== 'info')
    .slice(0, style.isWide ? undefined : 3)
  const hidden = result.findings.length - shown.length
  const blocks = [
    printLabeledField(style, label, [result.sentence], tone),
    stages,
    ...shown.map((one) => problemLines(one, style)),
  ]
  return `${blocks.map((lines) => `${lines.join('\n')}\n`).join('\n')}\n${printCoverage(style, result.coverage)}${hidden > 0 ? `Use -o wide for ${hidden} more.\n` : ''}`
}
