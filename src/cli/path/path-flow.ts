/** `portolan path --flow`: replays recorded Hubble packets and compares each computed verdict with the recorded one. */

import { badArgument } from '#base/failure'
import { printEndpoint } from '#base/ip'
import { fitToTerminal, type TerminalStyle } from '#base/terminal'
import { escapeControlCharacters, pluralize } from '#base/text'
import { withoutUndefined } from '#base/without-undefined'
import type { Context } from '#diagnosis/context/context'
import { printHubbleRows } from '#flows/print-hubble'
import type { RecordedEndpoint, RecordedFlow } from '#flows/recorded-flow-hubble'
import { pathJson, printPath } from '#network/netfilter/trace/print/print-path'
import { printPathDiagram } from '#network/netfilter/trace/print/print-path-diagram'
import { type CheckedFlow, type ReplayRequest, replayFlows } from '#query/path/replay-flows'
import type { ExitCode } from '../command'
import { type Io, terminalStyle } from '../io'
import { isDataFormat, printData } from '../output'
import { printFindings } from '../print-findings'
import { exitCodes } from '../print-report'

type Output = 'text' | 'wide' | 'json' | 'yaml' | 'mermaid' | 'hubble'

export function runPathFlows(io: Io, context: Context, request: ReplayRequest, output: Output): ExitCode {
  const { result, findings, status } = replayFlows(context, request)
  if (output === 'mermaid' && new Set(result.map(({ walk }) => walk)).size > 1) {
    throw badArgument(
      `${request.flows.name} has several packets, but a diagram shows only one; keep one flow, or use -o text`,
    )
  }
  printFindings(io, findings)
  print(io, result, output)
  return exitCodes[status]
}

function print(io: Io, checked: readonly CheckedFlow[], output: Output): void {
  const paths = [...new Map(checked.map((one) => [one.walk, one])).values()]
  if (isDataFormat(output)) io.out(printData(checked.map(jsonOf), output))
  else if (output === 'hubble') io.out(paths.map(({ rows }) => printHubbleRows(rows)).join(''))
  else if (output === 'mermaid') io.out(paths.map(({ walk }) => printPathDiagram(walk)).join(''))
  else io.out(textOf(checked, { walks: paths, isWide: output === 'wide', ...terminalStyle(io) }))
}

function jsonOf({ flow, walk, check }: CheckedFlow): unknown {
  const { line, verdict, dropReason, direction, point, isReply } = flow
  const recorded = {
    verdict,
    ...withoutUndefined({ dropReason, direction, point, isReply }),
  }
  const { agrees, computed, findings } = check
  return { line, packet: packetText(flow), recorded, computed, agrees, findings, walk: pathJson(walk) }
}

/** Labels for event types that have no observation point. */
const eventNames: Readonly<Record<number, string>> = { 5: 'by policy' }

type Printing = TerminalStyle & { readonly walks: readonly CheckedFlow[]; readonly isWide: boolean }

/** Prints one line per flow. A single flow also gets its full path. */
function textOf(checked: readonly CheckedFlow[], { walks, ...style }: Printing): string {
  const differing = checked.filter(({ check }) => !check.agrees && check.computed !== 'unknown').length
  const lines = checked.map(({ flow, walk, check }, at) => {
    const leg = flow.isReply === true && walk.reply !== undefined ? walk.reply : walk.request
    const sign = check.agrees ? '=' : check.computed === 'unknown' ? '?' : '≠'
    const seen = [
      flow.verdict,
      flow.dropReason,
      flow.point ?? eventNames[flow.eventType ?? 0],
      flow.direction?.toLowerCase(),
    ]
    const recorded = seen.filter((part) => part !== undefined).join(' ')
    const before = checked[at - 1]?.flow
    const head = before !== undefined && packetText(before) === packetText(flow) ? '' : `${packetText(flow)}\n`
    const why =
      check.agrees && leg.verdict.kind === 'allowed' ? '' : `: ${check.doubt ?? leg.verdict.because[0].sentence}`
    return `${head}${String(flow.line).padStart(6)}  ${recorded} ${sign} ${check.computed}${why}\n`
  })
  const [only, second] = walks
  const whole =
    only === undefined || second !== undefined || only.check.doubt !== undefined
      ? ''
      : `\n${printPath(only.walk, { title: packetText(only.flow), notes: [], ...style })}`
  const unknown = checked.filter(({ check }) => check.computed === 'unknown').length
  const summary = `${pluralize(checked.length, 'recorded packet')}: ${differing === 0 ? 'none differs from the expected result' : `${differing} ${differing === 1 ? 'differs' : 'differ'} from the expected result`}${unknown === 0 ? '' : `, ${unknown} unknown`}\n`
  return fitToTerminal(style, summary + plainLines(lines)) + whole
}

function plainLines(lines: readonly string[]): string {
  return lines.map((text) => text.split('\n').map(escapeControlCharacters).join('\n')).join('')
}

function packetText({ protocol, source, destination, sourcePort, port, isReply }: RecordedFlow): string {
  const isIcmp = protocol === 'ICMP' || protocol === 'ICMPv6'
  const from = isIcmp ? source.address : printEndpoint(source.address, sourcePort)
  const to = isIcmp ? destination.address : printEndpoint(destination.address, port)
  return `${protocol} ${nameOf(source, from)} → ${nameOf(destination, to)}${isReply === true ? ', a reply' : ''}`
}

function nameOf({ namespace, pod }: RecordedEndpoint, address: string): string {
  return pod === undefined ? address : escapeControlCharacters(`${namespace}/${pod} (${address})`)
}
