/** `portolan policy lint`: reports likely policy mistakes, each with its location and a fix. */

import type { Command } from 'commander'
import type { Finding } from '#base/finding'
import { joinWithLimit, pluralize } from '#base/text'
import { withFix } from '#diagnosis/checks/grade'
import { queryLint } from '#diagnosis/policy/lint'
import { printProblems } from '../check/print-problem'
import type { CommandContext } from '../command'
import { type ContextFlags, readContext } from '../input/read-context'
import { terminalStyle } from '../io'
import { addObjectOptions, addRepositoryOptions, asNamespace } from '../options'
import { outputOption } from '../output'
import { withoutPlaceholderNotes } from '../print-findings'
import { printReport } from '../print-report'
import { addEngineOptions } from './engine-options'

type LintOptions = ContextFlags & {
  readonly namespace?: string
  readonly output: 'text' | 'wide' | 'json' | 'yaml'
}

export function addPolicyLint(policy: Command, { io, end }: CommandContext): void {
  const command = policy
    .command('lint')
    .description('Find mistakes in policies')
    .argument('[DIR]', 'The directory of the policies, or of their cluster')
  addEngineOptions(addRepositoryOptions(addObjectOptions(command)))
    .option('-n, --namespace <name>', 'Only the policies of this namespace, and cluster-wide ones', asNamespace)
    .addOption(outputOption(['wide']))
    .action(async (directory: string | undefined, { namespace, ...flags }: LintOptions) => {
      const options =
        directory === undefined
          ? flags
          : { ...flags, from: await (await import('./lint-sources')).lintSourcesOf(directory, flags) }
      const report = queryLint(await readContext(io, options, { command: 'policy lint' }), namespace)
      const style = { ...terminalStyle(io), isWide: options.output === 'wide' }
      const text = (): string =>
        printSummary(report.result, report.policyCount) + printProblems(report.result.map(withFix), style)
      end(printReport(io, { ...report, findings: withoutPlaceholderNotes(report.findings) }, options.output, text))
    })
}

function printSummary(found: readonly Finding[], total: number): string {
  const counts = (['error', 'warning', 'info'] as const).flatMap((severity) => {
    const count = found.filter((one) => one.severity === severity).length
    return count === 0 ? [] : [severity === 'info' ? pluralize(count, 'note') : pluralize(count, severity)]
  })
  return `${pluralize(total, 'policy checked', 'policies checked')}: ${counts.length === 0 ? 'nothing found' : joinWithLimit(counts)}\n`
}
