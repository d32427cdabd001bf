/** `portolan policy matrix`: every pair of workloads, and the outside, with the connections that policies leave them. */

import { type Command, Option } from 'commander'
import { dump } from 'js-yaml'
import { Failure } from '#base/failure'
import type { MatrixResult } from '#query/policy/matrix'
import { queryMatrix } from '#query/policy/matrix'
import type { Policies } from '#query/policy/policies'
import { policiesOf } from '#query/policy/policies'
import { explainRow } from '#verify/policy/explain-row'
import type { MatrixRow } from '#verify/policy/matrix'
import {
  printMatrixCsv,
  printMatrixDot,
  printMatrixMarkdown,
  printMatrixText,
  printRow,
} from '#verify/policy/print-matrix'
import type { CommandContext, ExitCode } from '../command'
import type { ContextFlags } from '../input/read-context'
import { readContext } from '../input/read-context'
import type { Io } from '../io'
import { addObjectOptions } from '../options'
import { printFindings } from '../print-findings'
import { exitCodes } from '../print-report'
import { addPolicyWorldOptions } from './policy-world'

type MatrixCommandOptions = ContextFlags & {
  readonly services?: boolean
  readonly ipv6?: boolean
  readonly exposure?: boolean
  readonly explain?: boolean
  readonly focus?: string
  readonly output: 'text' | 'json' | 'yaml' | 'csv' | 'dot' | 'md'
}

export function addPolicyMatrix(policy: Command, { io, end }: CommandContext): void {
  const command = policy.command('matrix').description('List every connection that network policies allow')
  addPolicyWorldOptions(addObjectOptions(command))
    .option('--services', 'Services as targets too: the ports whose backends can be reached')
    .option('--ipv6', 'Include IPv6 ranges')
    .option('--exposure', 'Include pods that could be created later')
    .option('--explain', 'Show the deciding rules under each pair')
    .option('--focus <ns/name>', 'Show only this workload or Service')
    .addOption(
      new Option('-o, --output <format>', 'Output format')
        .choices(['text', 'json', 'yaml', 'csv', 'dot', 'md'])
        .default('text'),
    )
    .action(async (options: MatrixCommandOptions) => {
      end(await runMatrix(io, options))
    })
}

async function runMatrix(io: Io, options: MatrixCommandOptions): Promise<ExitCode> {
  if (options.explain === true && options.output !== 'text') {
    throw new Failure('usage.bad-argument', `--explain is text, not ${options.output}; leave one of them out`)
  }
  const context = await readContext(io, options, { command: 'policy matrix', targets: [options.focus] })
  const { result, matrix, findings, status } = queryMatrix(context, options)
  printFindings(io, findings)
  io.out(
    options.explain === true
      ? explainRows(policiesOf(context), matrix.rows)
      : print(matrix.rows, result, options.output),
  )
  return exitCodes[status]
}

function print(rows: readonly MatrixRow[], result: MatrixResult, output: MatrixCommandOptions['output']): string {
  switch (output) {
    case 'text':
      return printMatrixText(rows)
    case 'json':
      return printJson(result)
    case 'yaml':
      return dump(result, { noRefs: true, lineWidth: 120 })
    case 'csv':
      return printMatrixCsv(rows)
    case 'dot':
      return printMatrixDot(rows)
    case 'md':
      return printMatrixMarkdown(rows)
    default:
      return output satisfies never
  }
}

/** A row a line: long lists stay readable, and quick to write. */
function printJson(rows: MatrixResult): string {
  const lines = rows.map((row) => `  ${JSON.stringify(row)}`)
  return lines.length === 0 ? '[]\n' : `[\n${lines.join(',\n')}\n]\n`
}

function explainRows({ world }: Policies, rows: readonly MatrixRow[]): string {
  return rows.map((row) => [printRow(row), ...explainRow(world, row)].map((line) => `${line}\n`).join('')).join('')
}
