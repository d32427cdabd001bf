/** `portolan flows`: lists or follows recorded flows, with Hubble-style filters. */

import { type Command, InvalidArgumentError } from 'commander'
import { badArgument } from '#base/failure'
import { escapeControlCharacters, joinWithLimit } from '#base/text'
import { gather } from '#cli/options'
import { flowFailures } from '#flows/flow-detail'
import { microsPerSecond } from '#flows/instant'
import { filterNames, parseFlowQuery, type QueryParameters } from '#wire/flow-query'
import type { FlowRecord } from '#wire/flow-record'
import type { FlowTarget } from '#wire/flow-target-record'
import type { CommandContext, ExitCode } from '../command'
import { followFlows, readFlows } from '../input/read-flows'
import { type Io, terminalStyle, wrapProse } from '../io'
import { isDataFormat, outputOption, printData } from '../output'
import { type BrokerClient, type BrokerFlags, openBrokerClient } from './broker-client'
import { addBrokerOrContextOptions } from './broker-or-context'
import { printConnections } from './print-connections'
import { createDuplicateFlowDetector, createFlowTablePrinter } from './print-flows'
import { readFlowTarget, requireKnownNames } from './read-flow-target'

export type FlowsFlags = BrokerFlags & {
  readonly not?: readonly string[]
  readonly since?: string
  readonly until?: string
  readonly limit: number
  readonly follow?: true
  readonly output: 'text' | 'wide' | 'json' | 'yaml'
} & Readonly<Record<string, unknown>>

const filters = filterNames().filter(({ name }) => !name.startsWith('not.'))

export function addFlows(program: Command, { io, end }: CommandContext): void {
  const command = program
    .command('flows')
    .description('List recorded flows')
    .argument('[TARGET]', 'List the callers and dependencies of this workload, pod, Service, IP, DNS name or URL')
  for (const { name, meaning } of filters) {
    command.option(`${letters[name] ?? ''}--${flagOf(name)} <value>`, `${meaning}; may repeat`, gather)
  }
  command
    .option('--not <filter=value>', 'Exclude flows that match a filter, such as --not port=53; may repeat', gather)
    .option('--since <time>', 'Start time, or an age such as 15m')
    .option('--until <time>', 'Only flows first seen before this time')
    .option('--limit <number>', 'Maximum number of rows, newest first', asLimit, 50)
    .option('-f, --follow', 'Stream new flows until interrupted')
  addBrokerOrContextOptions(command)
    .addOption(outputOption(['wide'], 'Output format; json prints one flow per line'))
    .action(async (target: string | undefined, flags: FlowsFlags) => {
      end(await runFlows(io, flags, target))
    })
}

/** The short flags that kubectl uses. */
const letters: Readonly<Record<string, string>> = { namespace: '-n, ', label: '-l, ' }

function flagOf(name: string): string {
  return name.replaceAll('.', '-')
}

function asLimit(text: string): number {
  if (/^[1-9]\d{0,8}$/.test(text)) return Number(text)
  throw new InvalidArgumentError(`"${text}" is not a positive integer.`)
}

const bothSidesNote =
  'note: both pods record a connection, the client as EGRESS and the server as INGRESS; --direction shows one side\n'

export async function runFlows(io: Io, flags: FlowsFlags, name: string | undefined): Promise<ExitCode> {
  const given = queryOf(flags)
  const client = openBrokerClient(flags)
  refuseBadQuery(Object.fromEntries(Object.entries(given).filter(([key]) => !key.endsWith('workload'))))
  for (const hint of filterHints(given)) io.err(wrapProse(io, `${hint}\n`))
  const { query, targets } = await withTargets(client, given, name)
  refuseBadQuery(query)
  const reportEmpty = async (): Promise<void> => {
    await requireKnownNames(
      client,
      targets,
      ['namespace', 'from.namespace', 'to.namespace'].flatMap((key) => query[key] ?? []),
    )
    io.err('no matching flows\n')
  }
  // In a pipe, the filters keep printing stored flows, because scripts read the pod names.
  if (
    flags.output === 'text' &&
    flags.follow !== true &&
    (name !== undefined || (io.isTerminal && targets.length > 0))
  ) {
    const table = await printConnections(client, query, { ...terminalStyle(io), limit: flags.limit })
    if (table === '') await reportEmpty()
    io.out(table)
    return 0
  }
  const print = printerOf(io, flags)
  if (flags.follow === true) {
    if (name !== undefined) await requireKnownNames(client, targets, [])
    await followFlows(client, { query, limit: flags.limit, print: (flow) => print([flow]), note: io.err })
    return 0
  }
  let count = 0
  let hasBothSides = false
  const detectBothSides = createDuplicateFlowDetector()
  // Scripts and `--flows` take a data format for the complete list.
  const warnOfCut = (): void => {
    if (isDataFormat(flags.output))
      io.err(
        `warning: more flows match, and only the newest ${flags.limit} are listed; raise --limit for all of them\n`,
      )
  }
  for await (const page of readFlows(client, query, flags.limit, warnOfCut)) {
    print(page)
    count += page.length
    hasBothSides = !isDataFormat(flags.output) && detectBothSides(page)
  }
  if (count === 0) await reportEmpty()
  if (hasBothSides) io.err(wrapProse(io, bothSidesNote))
  return 0
}

/** A workload filter also takes any other name of the workload. The argument can select a pod, an IP or a DNS name instead. */
async function withTargets(
  client: BrokerClient,
  given: QueryParameters,
  name: string | undefined,
): Promise<{ readonly query: QueryParameters; readonly targets: readonly FlowTarget[] }> {
  const query = { ...given }
  const targets: FlowTarget[] = []
  for (const key of ['workload', 'from.workload', 'to.workload']) {
    const values: string[] = []
    for (const value of [given[key] ?? []].flat()) {
      // A workload that no longer runs is unknown to the broker, so a plain name always stays in the filter.
      const isPlain = /^[\w.-]+(\/[\w.-]+){0,2}$/.test(value)
      const target = value.trim() === '' ? undefined : await readFlowTarget(client, value)
      values.push(...(isPlain || !target?.workloads.length ? [value] : []), ...(target?.workloads ?? []))
      if (target !== undefined) targets.push(target)
    }
    if (values.length > 0) query[key] = [...new Set(values)]
  }
  if (name === undefined) return { query, targets }
  const target = await readFlowTarget(client, name)
  return {
    query: { ...query, [target.filter]: [query[target.filter] ?? [], target.values].flat() },
    targets: [...targets, target],
  }
}

function printerOf(io: Io, { output, follow }: FlowsFlags): (flows: readonly FlowRecord[]) => void {
  if (output === 'json') return (flows) => io.out(flows.map((flow) => `${JSON.stringify(flow)}\n`).join(''))
  if (output === 'yaml') return (flows) => io.out(flows.map((flow) => `---\n${printData(flow, output)}`).join(''))
  const table = createFlowTablePrinter({ ...terminalStyle(io), isWide: output === 'wide', isLive: follow === true })
  return (flows) => io.out(table(flows))
}

/** Converts flags to a query string: `--from-pod a --not port=53` becomes `from.pod=a&not.to.port=53`. */
function queryOf(flags: FlowsFlags): QueryParameters {
  const query: Record<string, string[]> = {}
  const put = (name: string, value: string): void => {
    query[name] = [...(query[name] ?? []), value]
  }
  for (const { name } of filters) {
    const given = flags[name.replace(/\.([a-z])/g, (_dot, letter: string) => letter.toUpperCase())]
    if (Array.isArray(given)) for (const value of given) put(name, String(value))
  }
  for (const text of flags.not ?? []) {
    const { name, value } = readNegation(text)
    put(`not.${name}`, value)
  }
  for (const name of ['verdict', 'not.verdict']) if (query[name]?.some(isFailureName)) put(name, 'DROP')
  if (flags.since !== undefined) put('since', flags.since)
  if (flags.until !== undefined) put('until', flags.until)
  return query
}

function readNegation(text: string): { readonly name: string; readonly value: string } {
  const at = text.indexOf('=')
  const found = filters.find(({ name }) => flagOf(name) === text.slice(0, at).replace(/^--/, ''))
  if (at > 0 && found !== undefined) return { name: found.name, value: text.slice(at + 1) }
  const names = filters.map(({ name }) => flagOf(name)).join(', ')
  throw badArgument(`--not ${text}: write FILTER=VALUE with a filter of ${names}`)
}

/** Validates the filter locally, so that the error can name the flag instead of the query parameter. */
function refuseBadQuery(query: QueryParameters): void {
  const [first] = parseFlowQuery(query, Date.now() * (microsPerSecond / 1000)).errors
  if (first === undefined) return
  const name = first.field.replace(/^query\./, '')
  const flag = name.startsWith('not.') ? `--not ${flagOf(name.slice('not.'.length))}=…` : `--${flagOf(name)}`
  throw badArgument(`${flag} ${first.message}`)
}

/** The words that the tables print for a flow with the verdict DROP. */
const isFailureName = (text: string): boolean => flowFailures.some((failure) => failure === text.trim().toLowerCase())

const recordedValues: Readonly<Record<string, readonly string[]>> = {
  verdict: ['ALLOW', 'DROP', 'AUDIT'],
  protocol: ['TCP', 'UDP', 'SCTP', 'ICMP', 'ICMPV6'],
}

/** Notes about filter values that agents never record. Other senders can store any value, so these are not errors. */
function filterHints(query: QueryParameters): readonly string[] {
  return Object.entries(recordedValues).flatMap(([name, values]) =>
    [query[name] ?? [], query[`not.${name}`] ?? []]
      .flat()
      .map((given) => given.trim())
      .filter((given) => !values.includes(given.toUpperCase()))
      .map((given) => {
        if (name === 'verdict' && isFailureName(given))
          return `note: ${given} matches all failed connections, as DROP does; a node can see a denied one as unanswered`
        return `warning: "${escapeControlCharacters(given)}" is not a ${name} that agents record; the values are ${joinWithLimit(values)}`
      }),
  )
}
