/** Quotes what the two ends of a connection logged, as far as the output may show it. */

import { groupBy } from '#base/group-by'
import { printDuration } from '#base/print-duration'
import type { Context } from '#diagnosis/context/context'
import { keyOf } from '#objects/model/meta'
import type { Pod } from '#objects/model/pod'
import { isTraceOfProbe } from '#objects/reports/attempt'
import { isAccessLogLine, printAddress } from '#objects/reports/connection-error'
import { type ContainerLog, type LoggedError, repetitionOf } from '#objects/reports/container-log'
import { kindOfError } from '#objects/reports/guess-error'
import { kindOfLine, quoteLine, reportsError, reportsWarning } from '#objects/reports/log-line'
import { withQuote } from '#objects/reports/quote'

/** `intro` gives the pod and the time of the masked `line`, and `text` has both. */
export type QuotedError = {
  readonly pod: string
  readonly line: string
  readonly intro: string
  readonly text: string
  readonly isWarning?: boolean | undefined
  readonly time: number
}

export function quoted(quote: Omit<QuotedError, 'text'>): QuotedError {
  return { ...quote, text: withQuote(quote.intro, quote.line) }
}

export function quoteError(
  { options }: Context,
  intro: string,
  { error, line }: Pick<LoggedError, 'error' | 'line'>,
): string {
  if (options.quotes === undefined) return withQuote(intro, line)
  return [intro, printAddress(error), error.id === 'other' ? 'add -o wide for the line' : kindOfError(error)]
    .filter(Boolean)
    .join(': ')
}

export function runningLogsOf({ logs }: Context, { meta }: Pod): readonly ContainerLog[] {
  return (logs?.byPod.get(keyOf(meta)) ?? []).filter(({ hasEnded }) => !hasEnded)
}

type ServerLine = { readonly pod: string; readonly text: string; readonly time: number; readonly until: number }

function linesOf(context: Context, server: Pod): readonly ServerLine[] {
  const [pod, logs] = [keyOf(server.meta), runningLogsOf(context, server)]
  return logs.flatMap(({ lines, until }) => lines.map(({ text, time = 0 }) => ({ pod, text, time, until })))
}

/** The servers' lines that have a client's address. A reason follows a colon, or is between two such lines of one moment. */
export function linesAbout(context: Context, servers: readonly Pod[], clients: readonly Pod[]): readonly ServerLine[] {
  // A pod on the host network shares its address with the kubelet's probes.
  const addresses = clients.flatMap(({ hostNetwork, podIPs }) => (hostNetwork ? [] : podIPs))
  if (addresses.length === 0) return []
  const address = new RegExp(String.raw`(?<![\w.])(?:${addresses.join('|').replaceAll('.', '[.-]')})(?!\w)`)
  const lines = servers.flatMap((server) => (clients.includes(server) ? [] : linesOf(context, server)))
  return lines.flatMap((line, index) => {
    if (!address.test(line.text) || isTraceOfProbe(line.text)) return []
    const [next, after] = [lines[index + 1]?.text ?? '', lines[index + 2]]
    const isBetween =
      after && Math.abs(after.time - line.time) < 5 && address.test(after.text) && !/\d\.\d+\.\d/.test(next)
    return line.text.endsWith(':') || isBetween ? { ...line, text: `${line.text} ${next}` } : line
  })
}

/** Quotes a server's line with a client's address. One that it keeps logging outranks an error that it has stopped logging. */
export function serverLineAbout(
  context: Context,
  servers: readonly Pod[],
  clients: readonly Pod[],
): QuotedError | undefined {
  if (context.options.quotes !== undefined) return undefined
  const found = linesAbout(context, servers, clients).toSorted((a, b) => a.time - b.time)
  const current = [...groupBy(found, ({ text }) => kindOfLine(text)).values()].flatMap((same) => {
    const [last = same[0], times] = [same.at(-1), same.map(({ time }) => time)]
    return repetitionOf(times, last.until) === 'continues' && !isAccessLogLine(last.text) ? last : []
  })
  // The longer of two routine lines usually has the reason.
  const choice = current.length > 0 ? current.sort((a, b) => a.text.length - b.text.length) : found
  const last = choice.findLast(({ text }) => reportsError(text)) ?? choice.at(-1)
  return last && quoteServer(last, 'about the client', quoteLine(last.text, 320))
}

/** Quotes the warnings that a server logged only in the 10 s before `start`. A proxy reports a lost backend just once. */
export function serverLinesBefore(context: Context, servers: readonly Pod[], start: number): QuotedError | undefined {
  const lines = context.options.quotes === undefined ? servers.flatMap((server) => linesOf(context, server)) : []
  const warnings = lines.filter(({ text }) => reportsError(text) || reportsWarning(text))
  const [first, second] = [...groupBy(warnings, ({ text }) => kindOfLine(text)).values()].flatMap((same) =>
    same.every(({ time }) => time > start - 10_000 && time < start + 1000) ? same[0] : [],
  )
  const rest = second && second.pod === first?.pod ? ` ... ${quoteLine(second.text)}` : ''
  return first && quoteServer(first, 'as these errors began', quoteLine(first.text) + rest)
}

function quoteServer({ pod, time, until }: ServerLine, occasion: string, line: string): QuotedError {
  return quoted({ pod, line, time, intro: `pod ${pod} logged ${occasion}, ${printDuration(until - time)} ago` })
}
