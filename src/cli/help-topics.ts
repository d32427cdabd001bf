/** The help that is not about one command: the lists of commands, and the finding codes. */

import { didYouMean } from '#base/closest-name'
import { badArgument } from '#base/failure'
import { printLabeledField } from '#base/terminal'
import { printCommands } from './commands'
import { type Io, terminalStyle } from './io'

export function printMainHelp(): string {
  return `Usage: portolan COMMAND [options]

Portolan takes Kubernetes namespaces to default deny: it records the traffic,
you decide what is wanted, and it writes the network policies. It also names
why a connection fails.

Commands:
${printCommands('everyday')}
Start with:
  portolan demo
  portolan policy review .    # a repository alone, without a cluster or flows
  portolan record             # the current context, with nothing installed
  portolan explain 'dial tcp 10.96.0.80:80: connect: connection refused'

Other commands: portolan help advanced, portolan help components
Options and finding codes: portolan help COMMAND, portolan help CODE
Version: portolan --version
`
}

/** Undefined if the topic can be a command. */
export async function printHelpTopic(io: Io, topic: string): Promise<string | undefined> {
  if (topic === 'advanced') return `Commands that show one layer in detail:\n${printCommands(topic)}`
  if (topic === 'components') return `Commands that run or maintain an installation:\n${printCommands(topic)}`
  if (topic !== 'codes' && !/[.-]/.test(topic)) return undefined
  const { itemMeanings } = await import('#policies/words/item-meanings')
  const items = new Map(Object.entries(itemMeanings))
  const item = items.get(topic)
  if (item !== undefined)
    return [
      `${topic}: an item of policy review`,
      ...printLabeledField(terminalStyle(io), 'Meaning  ', [item]),
      '',
    ].join('\n')
  if (topic !== 'codes' && !topic.includes('.')) return undefined
  const { findingCodes } = await import('./finding-codes')
  const codes = new Map(Object.entries(findingCodes).sort(([a], [b]) => (a < b ? -1 : 1)))
  if (topic === 'codes')
    return [
      ...[...codes].map(([code, { severity, meaning }]) => `${code}\t${severity}\t${meaning}\n`),
      ...[...items].map(([code, meaning]) => `${code}\titem\t${meaning}\n`),
    ].join('')
  // Commands print a code in brackets.
  const code = topic.replace(/^\[(.*)\]$/, '$1')
  const row = codes.get(code)
  if (row === undefined)
    throw badArgument(
      `${code} is not a finding code${didYouMean(code, codes.keys()) ?? '; portolan help codes lists them'}`,
    )
  const style = terminalStyle(io)
  return [
    `${code}: by default ${{ error: 'an error', warning: 'a warning', info: 'a note' }[row.severity]}`,
    ...printLabeledField(style, 'Meaning  ', [row.meaning]),
    ...printLabeledField(style, 'Fix      ', [row.fix]),
    '',
  ].join('\n')
}
