/** `portolan who IP`: shows who owned an address at a given time, with the evidence. */

import type { Command } from 'commander'
import { badArgument } from '#base/failure'
import { canonicalIp, explainBadIp } from '#base/ip'
import { parsePort } from '#base/port-range'
import { printTable, wrapText } from '#base/terminal'
import { escapeControlCharacters } from '#base/text'
import { canonicalAddress } from '#flows/address'
import { parseTimeOrAge } from '#wire/flow-query'
import { AddressRecord, OwnershipRecord, ownerName, PodOwnerRecord } from '#wire/owner-record'
import { listPageSchema } from '#wire/schema-parts'
import type { CommandContext, ExitCode } from '../command'
import { type Io, terminalStyle } from '../io'
import { isDataFormat, outputOption, printData } from '../output'
import { type BrokerClient, type BrokerFlags, openBrokerClient } from './broker-client'
import { addBrokerOrContextOptions } from './broker-or-context'

type WhoFlags = BrokerFlags & { readonly at?: string; readonly output: 'text' | 'wide' | 'json' | 'yaml' }

export function addWho(program: Command, { io, end }: CommandContext): void {
  const command = program
    .command('who')
    .description('Show which pod, node or Service had an IP at a given time')
    .argument('<IP[:PORT[/PROTOCOL]]>', 'IP address; add the destination port to look up a NodePort')
    .option('--at <time>', '2026-07-23T10:00:00Z, any offset, or an age such as 15m (default: now)')
  addBrokerOrContextOptions(command)
    .addOption(outputOption(['wide'], 'Output format; wide adds the ownership history'))
    .action(async (ip: string, flags: WhoFlags) => {
      end(await runWho(io, ip, flags))
    })
}

export async function runWho(io: Io, ip: string, flags: WhoFlags): Promise<ExitCode> {
  const { address, target } = parseAddressArgument(ip)
  if (flags.at !== undefined && parseTimeOrAge(flags.at, 0) === undefined) {
    throw badArgument(`--at ${flags.at}: write a time such as 2026-07-23T10:00:00Z, or an age such as 15m`)
  }
  const client = openBrokerClient(flags)
  const query = new URLSearchParams({ ...(flags.at !== undefined && { at: flags.at }), ...target })
  const answer = await client.getJson(
    `/api/v1/addresses/${encodeURIComponent(address)}${query.size === 0 ? '' : `?${query}`}`,
    AddressRecord,
  )
  const node = await nodeOf(client, answer)
  if (isDataFormat(flags.output)) io.out(printData({ ...answer, node }, flags.output))
  else io.out(printAnswer(io, answer, node))
  if (flags.output === 'wide') io.out(await printHistory(io, client, address))
  return answer.answer === 'resolved' ? 0 : 1
}

/** All host-network pods of a node share its IP, so the pod that the broker returns only identifies the node. */
async function nodeOf(client: BrokerClient, { answer, holder }: AddressRecord): Promise<string | undefined> {
  if (answer !== 'resolved' || holder?.kind !== 'node') return undefined
  const { namespace, name, uid } = holder
  if (namespace === '') return name
  const pods = await client.getJson(
    `/api/v1/pods?${new URLSearchParams({ namespace, name })}`,
    listPageSchema(PodOwnerRecord, 'Pods.'),
  )
  return pods.items.find((pod) => pod.uid === uid)?.node ?? undefined
}

type Target = { readonly port: string; readonly protocol: string }

/** Accepts `10.0.0.1`, `10.0.0.1:30080` or `[fd00::1]:30053/UDP`. */
function parseAddressArgument(text: string): { readonly address: string; readonly target: Target | undefined } {
  const whole = canonicalIp(canonicalAddress(text))
  if (whole !== undefined) return { address: whole, target: undefined }
  const parts = /^(?:\[([^\]]*)\]|([^:/]*)):(\d+)(?:\/([A-Za-z]+))?$/.exec(text)
  const [ip = '', port = '', protocol = 'TCP'] = [parts?.[1] ?? parts?.[2], parts?.[3], parts?.[4]]
  const address = canonicalIp(canonicalAddress(ip))
  if (parts === null && /^[a-z][\w.-]*(\/|$)/i.test(text))
    throw badArgument(`who takes an IP address; for the callers of ${text}, run portolan flows ${text}`)
  if (parts === null) throw badArgument(explainBadIp(text))
  if (address === undefined) throw badArgument(explainBadIp(ip))
  if ((parsePort(port) ?? 0) === 0) {
    throw badArgument(`${port} is not a port from 1 to 65535; write ${ip}:30080 or ${ip}:30053/UDP`)
  }
  return { address, target: { port, protocol: protocol.toUpperCase() } }
}

function printAnswer(
  io: Io,
  { address, at, answer, because, holder }: AddressRecord,
  node: string | undefined,
): string {
  const layOut = (text: string): string =>
    io.isTerminal ? wrapText(terminalStyle(io), text, 13).join(`\n${' '.repeat(13)}`) : escapeControlCharacters(text)
  const print = (rows: readonly (readonly [string, string])[]): string =>
    `${address} at ${at}\n${rows.map(([name, text]) => `  ${name.padEnd(10)} ${layOut(text)}\n`).join('')}`
  if (node !== undefined) {
    const why = holder?.namespace === '' ? 'the agent of this node reports the IP' : because
    return print([
      ['node', node],
      ['why', why],
      ['note', 'all host-network pods of the node share this IP'],
    ])
  }
  const lines: (readonly [string, string])[] =
    answer === 'resolved' && holder !== null
      ? [
          [holder.kind, `${ownerName(holder)}${holder.uid === null ? '' : `  (uid ${holder.uid})`}`],
          ['workload', holder.workload === null ? '' : `${holder.workload.kind} ${holder.workload.name}`],
          ['since', holder.since ?? 'unknown'],
          ['until', holder.until ?? (holder.dead ? 'unknown' : 'present')],
          ['last seen', holder.lastSeen ?? 'never'],
        ]
      : [
          ['owner', 'unknown'],
          ['closest', holder === null ? '' : `${holder.kind} ${ownerName(holder)}`],
        ]
  return print([...lines, ['why', because] as const].filter(([, text]) => text !== ''))
}

const maxOwners = 100

const endings: Readonly<Record<string, string>> = {
  marked: 'terminated',
  stale: 'no longer reported',
  replaced: 'replaced',
  'address-left': 'IP changed',
}

function endOf({ deathReason, kind, namespace }: OwnershipRecord): string {
  if (deathReason === 'marked' && kind === 'node' && namespace === '') return 'deleted'
  return endings[deathReason ?? ''] ?? deathReason ?? ''
}

async function printHistory(io: Io, client: BrokerClient, address: string): Promise<string> {
  const page = await client.getJson(
    `/api/v1/addresses/${encodeURIComponent(address)}/history?limit=${maxOwners}`,
    listPageSchema(OwnershipRecord, 'owner'),
  )
  const rows = page.items.map((one) => [
    one.heldFrom ?? 'unknown',
    one.heldUntil ?? 'present',
    one.kind,
    ownerName(one),
    one.workload === null ? '' : `${one.workload.kind}/${one.workload.name}`,
    endOf(one),
  ])
  const more = page.next === null ? '' : `the newest ${maxOwners}; the broker has more\n`
  return `\n${printTable(['FROM', 'UNTIL', 'KIND', 'NAME', 'WORKLOAD', 'ENDED'], rows, { ...terminalStyle(io), secondary: ['ENDED', 'WORKLOAD', 'UNTIL'] })}${more}`
}
