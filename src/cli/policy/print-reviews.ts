/** Prints the review of one namespace, or a row for each and then the started ones that need attention. */
import { escapeMarkdown } from '#base/markdown'
import { printLabeledField, printTable, type TerminalStyle } from '#base/terminal'
import { escapeControlCharacters } from '#base/text'
import type { Context } from '#diagnosis/context/context'
import { printLength } from '#flows/recorded-period'
import { coveredPart } from '#policies/coverage/covered-time'
import type { ReviewReport } from '#policies/review/report-namespace'
import type { ClusterReview } from '#policies/review/review-cluster'
import type { PolicyStore } from '#sources/policies/open-policies'
import { isBlocking } from '#wire/review-sections'
import type { ExitCode } from '../command'
import { type Io, terminalStyle } from '../io'
import { printReport } from '../print-report'
import { type ApplyFlags, describeDeployment, printDeployment } from './describe-deployment'
import { printReview, printReviewMarkdown } from './print-review'

type Setting = {
  readonly context: Context
  readonly store: PolicyStore
  readonly output: string
  readonly command: string
  readonly flags: ApplyFlags
  readonly isCluster: boolean
  readonly listsUsual: boolean
}

export function printReviews(
  io: Io,
  review: ClusterReview,
  { context, store, output, command, flags, isCluster, listsUsual }: Setting,
): ExitCode {
  const style = output === 'markdown' ? undefined : terminalStyle(io)
  const writtenFor = (namespace: string): readonly string[] =>
    [...(review.paths.get(namespace) ?? [])].map(store.filesOf(namespace).pathOf)
  const reports = review.reports.map((report) => {
    const { namespace } = report.result
    const view = store.filesOf(namespace)
    const files = review.workspace.get(namespace)?.files ?? view.files
    const deployment = describeDeployment(context, report, { ...view, files }, flags)
    // A decision can also edit the other end of a connection.
    const written = new Set(isCluster ? writtenFor(namespace) : [...review.paths.keys()].flatMap(writtenFor))
    return { ...report, result: { ...report.result, written: [...written].sort(), deployment } }
  })
  const printOne = (report: (typeof reports)[number]): string => {
    const { sentences, commands } = printDeployment(report.result.deployment, report.status === 'ok')
    const lines = commands
      .map(escapeControlCharacters)
      .map((one, at) => (style && at === 0 ? 'Apply' : '').padEnd(style ? 11 : 4) + one)
    const apply = lines.length === 0 ? [] : [lines.join(' &&\n')]
    if (style === undefined)
      return (
        printReviewMarkdown(report, command) +
        [...sentences.map(escapeMarkdown), ...apply].map((one) => `\n${one}\n`).join('')
      )
    const closing = [...printLabeledField(style, 'Cluster'.padEnd(11), sentences), ...apply]
    return (
      printReview(report, style, command, output === 'wide', listsUsual) + closing.map((line) => `${line}\n`).join('')
    )
  }
  const [only] = reports
  if (!isCluster && only !== undefined) return printReport(io, only, output, () => printOne(only))
  const started = reports.filter(({ isStarted }) => isStarted)
  const worst = (['failed', 'unknown', 'ok'] as const).flatMap(
    (one) => started.find(({ status }) => status === one) ?? [],
  )[0]
  const namespaces = reports.map(({ result, isStarted }) => (isStarted ? result : { ...result, status: 'not-started' }))
  // Without any namespace, the input is probably wrong.
  const [status, text] =
    only === undefined
      ? (['unknown', 'unknown'] as const)
      : [worst?.status ?? 'ok', worst?.result.status ?? 'not-started']
  const details = started.filter(
    ({ result }) =>
      result.status !== 'ready' ||
      result.written.length > 0 ||
      result.deployment.unapplied?.length ||
      /wide|markdown/.test(output),
  )
  // A job's summary is cut at a limit, so what blocks comes first.
  details.sort((a, b) => Number(a.status === 'ok') - Number(b.status === 'ok'))
  const hint = worst === undefined ? ['No namespace is started. Review one with -n, and make a decision.\n'] : []
  return printReport(io, { result: { status: text, namespaces }, status, findings: only?.findings ?? [] }, output, () =>
    [printRows(reports, style), ...details.map(printOne), ...hint].join('\n'),
  )
}

/** `style` is undefined for Markdown. */
function printRows(reports: readonly ReviewReport[], style: TerminalStyle | undefined): string {
  const header = ['NAMESPACE', 'STATUS', 'DIRECTIONS', 'ITEMS', 'RECORDED']
  const rows = reports.map(
    ({ isStarted, period, result: { namespace, status, directions, items, covered, sharedItems = [] } }) => [
      namespace,
      isStarted ? status.replace('-', ' ').toUpperCase() : 'not started',
      isStarted ? directions.join() : '-',
      String(items.filter(isBlocking).length + sharedItems.length),
      period === undefined ? 'no flows' : printLength(coveredPart(period, covered)),
    ],
  )
  return style === undefined
    ? [header, header.map(() => '---'), ...rows.map((row) => row.map(escapeMarkdown))]
        .map((row) => `| ${row.join(' | ')} |\n`)
        .join('')
    : printTable(header, rows, style)
}
