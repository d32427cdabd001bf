/** One table as `nft list table` (1.0.6) prints it. */

import { printPriority } from '../priority-names'
import type { BaseChain, Chain, Flowtable, NamedObject, NamedSet, Table, TableFamily } from '../ruleset'
import { printDuration } from './print-duration'
import { printSetLines } from './print-set'
import { printBytes, printQuota, printRate } from './print-state'
import { printRule, type StatementContext } from './print-statement'

export type TableOptions = {
  /** Use the syntax of `nft -f`, which differs from listings for a few statements. */
  readonly isScript?: boolean
}

export function printTable(table: Table, options: TableOptions): string {
  const out: string[] = [`table ${table.family} ${table.name} {\n`]
  if (table.flags.length > 0) out.push(`\tflags ${table.flags.join(',')}\n`)
  if (table.comment !== undefined) out.push(`\tcomment "${table.comment}"\n`)
  let hasBlock = table.flags.length > 0
  const block = (text: string): void => {
    out.push(hasBlock ? `\n${text}` : text)
    hasBlock = true
  }
  for (const object of table.objects) block(printObject(object))
  for (const set of table.sets.values()) block(printSet(set))
  for (const flowtable of table.flowtables.values()) block(printFlowtable(flowtable, table.family))
  for (const chain of table.chains.values()) block(printChain(chain, table.family, options))
  out.push('}\n')
  return out.join('')
}

function braces(head: string, lines: readonly string[]): string {
  return `\t${head} {\n${lines.map((line) => `\t\t${line}\n`).join('')}\t}\n`
}

function printObject(object: NamedObject): string {
  return braces(`${object.kind} ${object.name}`, objectLines(object))
}

function printSet(set: NamedSet): string {
  return braces(`${set.data === undefined ? 'set' : 'map'} ${set.name}`, printSetLines(set))
}

function printFlowtable(flowtable: Flowtable, family: TableFamily): string {
  return braces(`flowtable ${flowtable.name}`, flowtableLines(flowtable, family))
}

export function flowtableLines(flowtable: Flowtable, family: TableFamily): string[] {
  const lines = [`hook ${flowtable.hook} priority ${printPriority(family, 'ingress', flowtable.priority)}`]
  if (flowtable.devices.length > 0) lines.push(`devices = { ${flowtable.devices.join(', ')} }`)
  if (flowtable.flags.length > 0) lines.push(`flags ${flowtable.flags.join(',')}`)
  if (flowtable.hasCounter) lines.push('counter')
  return lines
}

function printChain(chain: Chain, family: TableFamily, options: TableOptions): string {
  const out: string[] = [`\tchain ${chain.name} {\n`]
  if (chain.comment !== undefined) out.push(`\t\tcomment "${chain.comment}"\n`)
  if (chain.base !== undefined) out.push(`\t\t${baseChainLine(chain.base, family)}\n`)
  const place: StatementContext = { family, indent: '\t\t', isScript: options.isScript ?? false }
  for (const rule of chain.rules) out.push(`\t\t${printRule(rule, place)}\n`)
  out.push('\t}\n')
  return out.join('')
}

/** `type filter hook input priority filter; policy accept;`. A single device is quoted, but a list is not. */
export function baseChainLine(
  { type, hook, priority, devices, policy, flags }: BaseChain,
  family: TableFamily,
): string {
  const [first, ...others] = devices
  const on =
    first === undefined ? '' : others.length === 0 ? ` device "${first}"` : ` devices = { ${devices.join(', ')} }`
  const more = `${policy === undefined ? '' : ` policy ${policy};`}${flags.map((flag) => ` flags ${flag};`).join('')}`
  return `type ${type} hook ${hook}${on} priority ${printPriority(family, hook, priority)};${more}`
}

/** Prints the lines between an object's braces, without indentation. */
function objectLines(object: NamedObject): string[] {
  const lines = bodyLines(object)
  return object.comment === undefined ? lines : [`comment "${object.comment}"`, ...lines]
}

function bodyLines(object: NamedObject): string[] {
  switch (object.kind) {
    case 'counter':
      return [`packets ${object.packets} bytes ${object.bytes}`]
    case 'quota':
      return [`${printQuota(object)}${object.usedBytes === 0 ? '' : ` used ${printBytes(object.usedBytes)}`}`]
    case 'limit':
      return [printRate(object)]
    case 'ct helper':
      return [`type "${object.type}" protocol ${object.protocol}`, ...l3Lines(object.l3protocol)]
    case 'ct timeout': {
      const policy = object.policy.map(({ state, seconds }) => `${state} : ${seconds}`).join(', ')
      return [`protocol ${object.protocol}`, ...l3Lines(object.l3protocol), `policy = { ${policy} }`]
    }
    case 'ct expectation':
      return [
        `protocol ${object.protocol}`,
        `dport ${object.port}`,
        `timeout ${printDuration(object.timeoutMilliseconds)}`,
        `size ${object.size}`,
        ...l3Lines(object.l3protocol),
      ]
    case 'synproxy': {
      const flags = object.flags.length === 0 ? [] : [object.flags.join(' ')]
      return [...optionLine('mss', object.mss), ...optionLine('wscale', object.windowScale), ...flags]
    }
    case 'secmark':
      return [`"${object.context}"`]
    case 'other':
      return [object.text]
    default:
      return object satisfies never
  }
}

function l3Lines(protocol: string | undefined): string[] {
  return protocol === undefined ? [] : [`l3proto ${protocol}`]
}

function optionLine(name: string, value: number | undefined): string[] {
  return value === undefined ? [] : [`${name} ${value}`]
}
