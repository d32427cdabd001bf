/** `portolan top`: failing, new, stopped and largest connections. */

import { existsSync } from 'node:fs'
import { type Command, Option } from 'commander'
import { badArgument } from '#base/failure'
import { printDuration } from '#base/print-duration'
import { shellCommand } from '#base/shell-command'
import { colorize, printTable } from '#base/terminal'
import { escapeControlCharacters, pluralize } from '#base/text'
import { currentFailureMicros } from '#flows/assess-health'
import { printShare } from '#flows/health-text'
import { hasKnownStart, printBytes, printCause, printMapNode, printRate } from '#query/map/traffic-text'
import { parseTimeOrAge } from '#wire/flow-query'
import { type TopConnection, TopRecord } from '#wire/top-record'
import type { CommandContext, ExitCode } from '../command'
import type { ObjectFlags } from '../input/read-inputs-objects'
import { type Io, terminalStyle, wrapProse } from '../io'
import { addObjectOptions, addRepositoryOptions } from '../options'
import { isDataFormat, outputOption, printData } from '../output'
import { parseBrokerUrl } from './broker-address'
import { addBrokerOptions, type BrokerClient, type BrokerFlags, openBrokerClient } from './broker-client'
import { printBrokerOption } from './discover-broker'
import { readFlowTarget, requireKnownNames } from './read-flow-target'

type TopFlags = BrokerFlags &
  ObjectFlags &
  Readonly<Partial<Record<'declared' | 'failing' | 'new' | 'gone', true>>> &
  Readonly<Partial<Record<'by' | 'until' | 'namespace', string>>> & {
    readonly since: string
    readonly limit: string
    readonly output: 'text' | 'json' | 'yaml'
  }

export function addTop(program: Command, { io, end }: CommandContext): void {
  const command = program
    .command('top')
    .description('Show failing, new, largest or declared connections')
    .argument('[TARGET]', 'Only the callers and dependencies of this workload, Service, DNS name or URL')
    .addOption(
      new Option('--declared', 'List who calls whom, from settings and routes; needs no broker').conflicts([
        'failing',
        'new',
        'gone',
        'by',
        'until',
      ]),
    )
    .addOption(new Option('--failing', 'Show only failing connections').conflicts(['new', 'gone']))
    .addOption(new Option('--new', 'Show only new connections').conflicts('gone'))
    .option('--gone', 'Show only connections that stopped')
    .addOption(new Option('--by <measure>', 'Rank by this measure (default: bytes)').choices(['bytes', 'connections']))
    .option('--since <time>', 'Start of the range: a time, or an age such as 15m', '24h')
    .option('--until <time>', 'End of the range (default: now)')
    .option('-n, --namespace <name>', 'Only connections with an end in this namespace')
    .option('--limit <count>', 'Rows per list', '10')
  addBrokerOptions(addRepositoryOptions(addObjectOptions(command)))
    .addOption(outputOption())
    .action(async (name: string | undefined, flags: TopFlags) => {
      if (flags.declared ?? flags.from) {
        const broker = command.getOptionValueSource('broker') === 'cli' ? flags.broker : undefined
        // As in `check`, a path is the input. No workload has such a name.
        const isPath =
          flags.from === undefined && name !== undefined && /^[./]|\.(?:ya?ml|json)$|\/$/.test(name) && existsSync(name)
        const input = { ...flags, broker, ...(isPath && { from: [name] }) }
        return end(await (await import('./top-declared')).runTopDeclared(io, isPath ? undefined : name, input))
      }
      if (flags.context ?? flags.kubeconfig)
        throw badArgument('--context and --kubeconfig need --declared; recorded connections come from --broker')
      end(await runTop(io, flags, name))
    })
}

export async function runTop(io: Io, flags: TopFlags, name: string | undefined): Promise<ExitCode> {
  const query = new URLSearchParams()
  for (const flag of ['since', 'until', 'by', 'namespace', 'limit'] as const) {
    const value = flags[flag]
    if (value === undefined) continue
    if ((flag === 'since' || flag === 'until') && parseTimeOrAge(value, Date.now() * 1000) === undefined)
      throw badArgument(`--${flag} ${value}: write a time such as 2026-07-23T10:00:00Z, or an age such as 15m`)
    query.set(flag, value)
  }
  const top = await readTop(openBrokerClient(flags), query, name)
  io.out(isDataFormat(flags.output) ? printData(top, flags.output) : printTop(io, top, flags))
  return statusOf(top)
}

async function readTop(client: BrokerClient, query: URLSearchParams, name: string | undefined): Promise<TopRecord> {
  const target = name === undefined ? undefined : await readFlowTarget(client, name)
  const workloads = target?.error === undefined ? (target?.workloads ?? []) : target.values
  for (const workload of workloads) query.append('workload', workload)
  // The broker filters by workload, so any other peer is picked from the longest lists.
  const isPeer = target !== undefined && workloads.length === 0
  const limit = Number(query.get('limit'))
  if (isPeer && limit >= 1) query.set('limit', '1000')
  const all = await client.getJson(`/api/v1/top?${query}`, TopRecord)
  const names = [name?.replace(/^node\//, '').replace(/\/(?:svc|Service)\//, '/') ?? '', ...(target?.values ?? [])].map(
    (one) => one.toLowerCase(),
  )
  const pick = <Item extends TopConnection>({
    items,
  }: {
    readonly items: Item[]
  }): { items: Item[]; total: number } => {
    const own = items.filter(({ from, to }) =>
      [from, to].some((end) => names.includes(printMapNode(end).toLowerCase())),
    )
    return { items: own.slice(0, limit), total: own.length }
  }
  const current = pick({ items: all.failing.items.filter(({ isCurrent }) => isCurrent) }).total
  const top = isPeer
    ? {
        ...all,
        failing: { ...pick(all.failing), current },
        new: pick(all.new),
        gone: pick(all.gone),
        largest: pick(all.largest),
      }
    : all
  if (top.largest.total + top.gone.total === 0)
    await requireKnownNames(client, target ? [target] : [], query.getAll('namespace'))
  return top
}

/** Whether the newest flow is old. The range ends on a bucket boundary, which can be in the future, so the current time caps it. */
const isStale = ({ newestFlow, until }: TopRecord): boolean =>
  newestFlow !== null && Math.min(Date.now(), Date.parse(until)) - Date.parse(newestFlow) > currentFailureMicros / 1000

function statusOf(top: TopRecord): ExitCode {
  return top.failing.current > 0 ? 1 : top.captureGaps.length > 0 || top.largest.total === 0 || isStale(top) ? 3 : 0
}

const ongoingMs = 120_000

/** A failure stays current for some minutes after its client has stopped trying. */
function isOngoing(
  { isCurrent, lastSeen }: { isCurrent: boolean; lastSeen: string },
  { newestFlow, until }: TopRecord,
): boolean {
  const end = Math.min(Date.parse(until), Date.parse(newestFlow ?? until))
  return isCurrent && end - Date.parse(lastSeen) < ongoingMs
}

const ago = (time: string): string => `${printDuration(Date.now() - Date.parse(time))} ago`
const ends = ({ from, to, port }: TopConnection): string[] => [printMapNode(from), printMapNode(to), port]
const volume = (one: TopConnection): string[] => [
  ...ends(one),
  String(one.connections),
  one.bytes === null ? '-' : printBytes(one.bytes),
]

function printTop(io: Io, top: TopRecord, flags: TopFlags): string {
  const { failing, largest } = top
  const style = terminalStyle(io)
  const only = (['failing', 'new', 'gone'] as const).find((name) => flags[name]) ?? (flags.by && 'largest')
  const section = (
    name: 'failing' | 'new' | 'gone' | 'largest',
    title: string,
    header: string[],
    rows: string[][],
  ): string[] => {
    if (only ? only !== name : rows.length === 0) return []
    if (rows.length === 0) return [`${title}: none\n`]
    const count = rows.length < top[name].total ? `${rows.length} of ${top[name].total}` : rows.length
    return [
      `${title} (${count})\n${printTable(
        ['SOURCE', 'DESTINATION', 'PORT', ...header],
        rows.map((row) => row.map(escapeControlCharacters)),
        style,
      )}`,
    ]
  }
  const when = isStale(top) ? 'as of the newest flow' : flags.until === undefined ? 'now' : 'at the end of the range'
  const verdict =
    failing.current > 0
      ? `FAIL   ${pluralize(failing.current, 'connection is', 'connections are')} failing ${when}`
      : largest.total === 0
        ? `UNKNOWN  ${top.upgradedAt === undefined ? 'No flows were recorded in this range' : 'top has data only from the upgrade on'}`
        : `${statusOf(top) === 0 ? 'OK    ' : 'UNKNOWN '} No failures ${when} among ${pluralize(largest.total, 'recorded connection')}`
  const causes = (only ?? 'failing') === 'failing' ? failing.items : []
  const token = flags.tokenFile === undefined ? '' : shellCommand` --token-file ${flags.tokenFile}`
  const head = [
    verdict,
    ...causes.flatMap(({ from, to, cause, policies, health, isCurrent, reviewIds }) => {
      const pair = `${printMapNode(from)} to ${printMapNode(to)}`
      if (reviewIds) return `Cause  ${pair}: ${printCause('denied', policies)} (id ${reviewIds.join(', ')})`
      if (policies.length > 0) return `Cause  ${pair}: ${printCause(cause, policies)}`
      return isCurrent && health !== undefined ? `Seen   ${pair}: ${printShare(health)}` : []
    }),
    ...(causes.some(({ isCurrent }) => isCurrent)
      ? [`Next   For causes and fixes: portolan check ${printBrokerOption(parseBrokerUrl(flags.broker))}${token}`]
      : []),
    ...(causes.some(({ reviewIds }) => reviewIds)
      ? [
          `Next   To allow a wanted one: portolan policy review DIR -A --allow ID ${printBrokerOption(parseBrokerUrl(flags.broker))}${token}`,
        ]
      : []),
    ...(top.newestFlow === null ? [] : [`Data   The newest flow was recorded ${ago(top.newestFlow)}.`]),
    ...[...top.captureGaps, ...top.notes].map((note) => `Note   ${note}`),
  ]
  return [
    wrapProse(io, [...new Set(head)].map((line) => `${escapeControlCharacters(line)}\n`).join('')).replace(
      /^\w+/,
      (word) => colorize(style, word === 'FAIL' ? 'bad' : word === 'OK' ? 'good' : 'unsure', word),
    ),
    ...section(
      'failing',
      'Failed connections',
      ['CAUSE', 'COUNT', 'RATE', 'STARTED', 'LAST'],
      failing.items.map((one) => [
        ...ends(one),
        one.failure ?? one.cause,
        String(one.connections),
        printRate(one.perHour),
        hasKnownStart(one) ? ago(one.firstSeen) : '-',
        one.state === 'intermittent' ? one.state : isOngoing(one, top) ? 'ongoing' : ago(one.lastSeen),
      ]),
    ),
    ...section(
      'new',
      'New',
      ['CONNECTIONS', 'BYTES', 'FIRST'],
      top.new.items.map((one) => [...volume(one), ago(one.firstSeen)]),
    ),
    ...section(
      'gone',
      'Stopped',
      ['CONNECTIONS', 'BYTES', 'LAST'],
      top.gone.items.map((one) => [...volume(one), ago(one.lastSeen)]),
    ),
    ...section('largest', `Largest by ${flags.by ?? 'bytes'}`, ['CONNECTIONS', 'BYTES'], largest.items.map(volume)),
  ].join('\n')
}
