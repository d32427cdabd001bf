/** The manual's lists of commands and alerts come from the code. */
import { readFileSync } from 'node:fs'
import { load } from 'js-yaml'
import { test } from 'vitest'
import { loadAllCommands } from '../../src/cli/commands'
import { buildProgram } from '../../src/cli/run-portolan'
import { quietIo } from '../support/run-words'
import { expectGeneratedTable } from './generated-section'

test('the page of commands lists every command', async () => {
  const { commands } = buildProgram(await loadAllCommands(), quietIo, () => {})
  const rows = commands.flatMap((command) => [
    [`\`${command.name()}\``, command.description()],
    ...command.commands.map((one) => [`\`${command.name()} ${one.name()}\``, one.description()]),
  ])
  expectGeneratedTable('docs/commands.md', ['Command', 'Purpose'], rows)
})

/** Replaces the templates of a summary with placeholders, and drops its optional parts. */
function plainSummary(summary: string): string {
  return summary
    .replaceAll(/\{\{ with [^}]*\}\}(?:(?!\{\{ (?:end|else)).)*(?:\{\{ else \}\}(.*?))?\{\{ end \}\}/g, '$1')
    .replaceAll(/\{\{ \$labels\.\w+_namespace \}\}\//g, '')
    .replaceAll(/\{\{ \$labels\.(?:object_)?(\w+) \}\}/g, (_, label) => label.toUpperCase())
}

test('the page of alerts lists every alert of the chart', () => {
  const rules = ['traffic', 'storage']
    .flatMap((name) => load(readFileSync(`charts/portolan/files/${name}-rules.yaml`, 'utf8')).groups)
    .flatMap((group) => group.rules)
    .filter(({ alert }) => alert !== undefined)
  const rows = rules.map((rule) => [
    `\`${rule.alert}\``,
    rule.labels.severity,
    rule.for ?? '',
    plainSummary(rule.annotations.summary),
  ])
  expectGeneratedTable('docs/alerts.md', ['Alert', 'Severity', 'After', 'Summary'], rows)
})
