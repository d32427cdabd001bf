/** `portolan explain URL`: follows a request from the load balancer to the pods. */
import { groupByCause } from '#analysis/service/group-by-cause'
import { colorize, printLabeledField, type TextColor, wrapText } from '#base/terminal'
import type { Context } from '#context/context'
import type { Report } from '#context/report'
import { destinationsOfService, readyAddresses } from '#diagnosis/node/failure-service'
import { serviceAddresses } from '#model/service'
import { explainWithNodes } from '#query/node/explain-with-nodes'
import { queryExplainUrl, type UrlRequest, type UrlResult, type UrlStage } from '#query/service/explain-url'
import { type ProblemStyle, problemLines } from '../check/print-problem'
import type { ExitCode } from '../command'
import type { ContextFlags } from '../input/read-context'
import { addNodeState, type NodeFlags } from '../input/read-nodes'
import { type Io, terminalStyle } from '../io'
import { printCoverage, printReport } from '../print-report'

type Flags = ContextFlags & NodeFlags & { readonly output: string }

export async function runExplainUrl(io: Io, context: Context, request: UrlRequest, flags: Flags): Promise<ExitCode> {
  const report = await withTraffic(io, flags, context, queryExplainUrl(context, request))
  return printReport(io, report, flags.output, () =>
    print(report, { ...terminalStyle(io), isWide: flags.output === 'wide' }),
  )
}

/** Adds what the agents recorded between the controller and the first backend. */
async function withTraffic(
  io: Io,
  flags: Flags,
  given: Context,
  report: Report<UrlResult>,
): Promise<Report<UrlResult>> {
  const { result } = report
  const key = result.route.backends.map(({ namespace, name }) => `${namespace}/${name}`)[0] ?? ''
  const service = given.cluster.services.get(key)
  if (service === undefined) return report
  const context = await addNodeState(io, flags, given, () => ({
    // The agents also read the listeners of the pods among these addresses.
    addresses: [...serviceAddresses(service), ...readyAddresses(given, service).slice(0, 3)],
    failures: { to: destinationsOfService(given, service) },
  }))
  if (context.nodes?.failures === undefined) return report
  const layer = explainWithNodes(context, { service: key }).result.layers.find(
    (one) => one.layer === 'recorded-failures',
  )
  const own = (layer?.findings ?? []).filter(
    ({ severity, object, observation }) =>
      severity !== 'info' &&
      // A finding about the listeners of the backends has no recorded client.
      (observation === undefined ||
        result.controllerPods.length === 0 ||
        result.controllerPods.includes(`${object?.namespace}/${object?.name}`)),
  )
  const [first, ...rest] = groupByCause(own)
  const isFailing = first?.severity === 'error'
  const stage: UrlStage = {
    stage: 'traffic',
    status: isFailing ? 'failed' : first ? 'warning' : 'ok',
    text: first?.observation ?? first?.message ?? 'the agents recorded no failure from the controller to this Service',
  }
  const isNew = isFailing && report.status !== 'failed'
  return {
    ...report,
    status: isFailing ? 'failed' : report.status,
    result: {
      ...result,
      sentence: isNew ? `${result.method} ${result.url}: ${first.message}` : result.sentence,
      stages: [...result.stages, stage],
      findings: [...result.findings, ...(first ? [first, ...rest] : [])],
    },
  }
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
