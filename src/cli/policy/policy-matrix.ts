/** `portolan policy matrix`: lists the allowed connections between all workloads and external addresses. */

import { once } from 'node:events'
import type { Command } from 'commander'
import { dump } from 'js-yaml'
import { badArgument, Failure } from '#base/failure'
import { preparedPoliciesOf } from '#diagnosis/context/policies'
import { requireNamespace } from '#diagnosis/context/targets/require-node'
import { explainRow } from '#network/policy/matrix/explain-row'
import { printCsvRow, printMarkdownRow, printMatrixDot, printRow } from '#network/policy/matrix/print-matrix'
import { routingKinds } from '#objects/model/route'
import { openMatrix, plainRow, type RowWithGaps } from '#query/policy/matrix'
import { progressFromOptions } from '#sources/read-text'
import type { CommandContext, ExitCode } from '../command'
import { type ContextFlags, readContext } from '../input/read-context'
import { type Io, wrapProse } from '../io'
import { addObjectOptions, addRepositoryOptions, asNamespace } from '../options'
import { outputOption } from '../output'
import { printFindings, withoutPlaceholderNotes } from '../print-findings'
import { exitCodes } from '../print-report'
import { addEngineOptions } from './engine-options'

type MatrixCommandOptions = ContextFlags & {
  readonly services?: boolean
  readonly ingress?: boolean
  readonly ipv6?: boolean
  readonly exposure?: boolean
  readonly explain?: boolean
  readonly namespace?: string
  readonly focus?: string
  readonly output: 'text' | 'json' | 'yaml' | 'csv' | 'dot' | 'md'
}

export function addPolicyMatrix(policy: Command, { io, end }: CommandContext): void {
  const command = policy.command('matrix').description('List the allowed connections between different workloads')
  addEngineOptions(addRepositoryOptions(addObjectOptions(command)))
    .option('--services', 'Include Service ports that have reachable backends')
    .option('--ingress', 'Include Ingress and Gateway API routes as sources')
    .option('--ipv6', 'Include IPv6 ranges')
    .option('--exposure', 'Include pods that could be created later')
    .option('--explain', 'Show the deciding rules under each pair')
    .option('-n, --namespace <name>', 'Only connections from or to this namespace', asNamespace)
    .option('--focus <ns/name>', 'Show only this workload or Service')
    .addOption(outputOption(['csv', 'dot', 'md']))
    .action(async (options: MatrixCommandOptions) => {
      end(await runMatrix(io, options))
    })
}

async function runMatrix(io: Io, options: MatrixCommandOptions): Promise<ExitCode> {
  if (options.explain === true && options.output !== 'text') {
    throw badArgument(`--explain requires text output, not ${options.output}; remove one of them`)
  }
  const without = options.ingress === true ? [] : routingKinds
  const context = await readContext(
    io,
    { ...options, namespace: undefined },
    { command: 'policy matrix', targets: [options.focus], without },
  )
  requireNamespace(context.cluster, options.namespace)
  const { batches, finish } = openMatrix(context, options)
  const explained = (row: RowWithGaps): string =>
    `${[printRow(row), ...explainRow(preparedPoliciesOf(context).policyIndex, row)].join('\n')}\n`
  if (options.output === 'dot') io.out(printMatrixDot(graphRows(batches)))
  else if (options.output === 'text') {
    const fitted: Io = { ...io, out: (text) => io.out(wrapProse(io, text)) }
    await printRows(fitted, batches, options.explain === true ? { row: explained } : formats.text)
  } else await printRows(io, batches, formats[options.output])
  const { findings, status } = finish()
  printFindings(io, withoutPlaceholderNotes(findings))
  return exitCodes[status]
}

type Batches = Iterable<readonly RowWithGaps[]>

type Format = {
  readonly row: (row: RowWithGaps) => string
  readonly head?: string
  readonly separator?: string
  readonly tail?: string
  readonly empty?: string
  readonly exposureHeading?: string
}

const formats: Readonly<Record<Exclude<MatrixCommandOptions['output'], 'dot'>, Format>> = {
  text: { row: (row) => `${printRow(row)}\n`, exposureHeading: '\nPods that do not exist yet:\n' },
  json: {
    row: (row) => `  ${JSON.stringify(plainRow(row))}`,
    head: '[\n',
    separator: ',\n',
    tail: '\n]\n',
    empty: '[]\n',
  },
  yaml: { row: (row) => dump([plainRow(row)], { noRefs: true, lineWidth: 120 }), empty: '[]\n' },
  csv: { row: (row) => `${printCsvRow(row)}\n`, head: 'src,dst,conn\n' },
  md: { row: (row) => `${printMarkdownRow(row)}\n`, head: '| src | dst | conn |\n|---|---|---|\n' },
}

const chunkCharacters = 65_536

async function printRows(io: Io, batches: Batches, format: Format): Promise<void> {
  const { head = '', separator = '', tail = '', empty = head } = format
  const progress = progressFromOptions({ say: (message) => io.err(`${message}\n`) })
  let heading = format.exposureHeading ?? ''
  let chunk = ''
  let count = 0
  for (const rows of batches) {
    for (const row of rows) {
      if (row.src.kind === 'imagined' || row.dst.kind === 'imagined') {
        chunk += heading
        heading = ''
      }
      chunk += (count++ === 0 ? head : separator) + format.row(row)
    }
    progress.report(() => `${count} connections so far`)
    if (chunk.length < chunkCharacters) continue
    io.out(chunk)
    chunk = ''
    // Wait for a slow reader, because Node.js would otherwise buffer the output without limit.
    if (process.stdout.writableNeedDrain) await once(process.stdout, 'drain')
  }
  io.out(count === 0 ? empty : chunk + tail)
}

const maxGraphEdges = 1_000_000

function graphRows(batches: Batches): readonly RowWithGaps[] {
  const all: RowWithGaps[] = []
  for (const rows of batches) {
    for (const row of rows) all.push(row)
    if (all.length > maxGraphEdges)
      throw new Failure('input.too-large', `the graph has more than ${maxGraphEdges} edges; add --focus, or use -o csv`)
  }
  return all
}
