/** The logged errors that are too vague or too rare to fail a connection. */

import { printDuration } from '#base/print-duration'
import type { Context } from '#diagnosis/context/context'
import { endpointsIn } from '#diagnosis/context/names/find-mentions'
import { subjectsNamed } from '#diagnosis/context/names/name-index'
import { parseTime, timeOfInput } from '#diagnosis/context/time-of-input'
import { servicesSelecting } from '#objects/model/cluster-index'
import { keyOf, type Meta } from '#objects/model/meta'
import type { Pod } from '#objects/model/pod'
import { isTraceOfProbe } from '#objects/reports/attempt'
import type { ConnectionError } from '#objects/reports/connection-error'
import { type OtherError, repetitionOf } from '#objects/reports/container-log'
import { availableSince, backendsOf, dnsPods, type LocatedError, locateError, workloadOf } from './locate-error'
import { countedErrors, settleMs } from './logs'
import { type QuotedError, quoted, runningLogsOf } from './quote-logs'

function otherErrorsOf(context: Context, pod: Pod): readonly (OtherError & { readonly until: number })[] {
  // A server warns all day of clients that go away. Any other program has lost a connection that it needs.
  const isServer = servicesSelecting(context.cluster, workloadOf(context.cluster, pod)).length > 0
  return runningLogsOf(context, pod).flatMap(({ otherErrors, until }) =>
    otherErrors
      .filter(({ isDisconnect }) => !(isDisconnect && isServer))
      .filter(({ line, raw = line }) => !isTraceOfProbe(raw) && !isAboutKubelet(context, pod, raw))
      .map((one) => ({ ...one, until, ...(one.isDisconnect && { isWarning: false }) })),
  )
}

/** Many servers log each probe of the kubelet as a broken connection. It comes from the node, or from its bridge among the pods. */
function isAboutKubelet({ cluster }: Context, { settings, hostIPs, podIPs }: Pod, text: string): boolean {
  const networkOf = (address: string): string => address.replace(/\w+$/, '')
  const isOfNode = (address: string): boolean =>
    hostIPs.includes(address) ||
    (subjectsNamed(cluster, address).length === 0 && podIPs.map(networkOf).includes(networkOf(address)))
  const peers = settings?.probes.length ? endpointsIn(text) : []
  return peers.some(({ address, port }) => port >= firstEphemeralPort && isOfNode(address))
}

const firstEphemeralPort = 32_768

/** The latest error that names one of the servers or its Service, even a single one. Errors from their start are left out. */
export function clientErrorAbout(
  context: Context,
  clients: readonly Pod[],
  servers: readonly Pod[],
): QuotedError | undefined {
  const { cluster } = context
  const found = clients.flatMap((pod) =>
    runningLogsOf(context, pod).flatMap((log) => {
      const client = workloadOf(cluster, pod)
      return countedErrors(context, client, log).flatMap(({ error, times, line, isWarning }) => {
        const located = locateError(context, error, client.meta, client)
        const time = times.at(-1) ?? 0
        const isSettled = time > Math.max(availableSince(cluster, located) + settleMs, parseTime(pod.readySince))
        const isAbout = !located.isOfServer && backendsOf(cluster, located).some((one) => servers.includes(one))
        return isSettled && isAbout ? { pod: keyOf(pod.meta), line, isWarning, time, age: log.until - time } : []
      })
    }),
  )
  const [latest] = found.sort((a, b) => a.age - b.age)
  return latest && quoted({ ...latest, intro: `pod ${latest.pod}, ${printDuration(latest.age)} ago` })
}

/** Whether the client logged this error only while it or its server started. */
export function isOfStart(context: Context, located: LocatedError): boolean {
  const { client, error } = located
  const settled = availableSince(context.cluster, located) + settleMs
  const times = (client?.pods ?? []).flatMap((pod) =>
    runningLogsOf(context, pod).flatMap(({ errors, until }) =>
      errors
        .filter(
          ({ error: { problem, host } }) => problem === error.problem && (host ?? error.host) === (error.host ?? host),
        )
        .flatMap((logged) => logged.times)
        .map((time) => time < Math.min(until - settleMs, Math.max(settled, parseTime(pod.readySince)))),
    ),
  )
  return times.length > 0 && times.every(Boolean)
}

/** The error that one of the pods repeats most, if it has done so since it became ready, and continues. */
export function repeatedErrorOf(context: Context, pods: readonly Pod[], since = 0): QuotedError | undefined {
  const [most] = pods
    .flatMap((pod) =>
      otherErrorsOf(context, pod).map(({ line, times, until, isWarning = false }) => ({
        isWarning,
        until,
        pod: keyOf(pod.meta),
        line,
        times: times.filter((time) => time > Math.max(since, parseTime(pod.readySince))),
      })),
    )
    .filter(({ times, until }) => repetitionOf(times, until) === 'continues')
    .sort((a, b) => Number(a.isWarning) - Number(b.isWarning) || b.times.length - a.times.length)
  if (most === undefined) return undefined
  const { pod, line, times, isWarning, until: now } = most
  const intro = `pod ${pod}, ${times.length} times in the last ${printDuration(now - (times[0] ?? now))}`
  return quoted({ isWarning, pod, line, intro, time: times.at(-1) ?? now })
}

/** What cluster DNS logged about a name that a client cannot resolve. */
export function dnsErrorAbout(
  context: Context,
  { problem, host }: Partial<ConnectionError> = {},
): QuotedError | undefined {
  if (problem !== 'lookup' || host === undefined) return undefined
  for (const server of dnsPods(context.cluster))
    for (const { errors, otherErrors, until } of runningLogsOf(context, server)) {
      const { line, times = [] } = [...errors, ...otherErrors].find(({ raw }) => raw?.includes(` ${host}.`)) ?? {}
      const [pod, time = until] = [keyOf(server.meta), times.at(-1)]
      if (line !== undefined)
        return quoted({ pod, line, time, intro: `pod ${pod}, ${printDuration(until - time)} ago` })
    }
  return undefined
}

/** A controller logs its error about a route again whenever the backends change, so an older one no longer applies. */
export function errorAboutRoute(
  context: Context,
  proxies: readonly Pod[],
  { route, backends }: { readonly route: Meta; readonly backends: readonly Pod[] },
): QuotedError | undefined {
  const since = Math.max(parseTime(route.latestWrite?.time), ...backends.map((pod) => parseTime(pod.readySince)))
  for (const proxy of proxies)
    for (const { line, times, raw = line } of otherErrorsOf(context, proxy).toReversed()) {
      const [pod, time, words] = [keyOf(proxy.meta), times.at(-1) ?? 0, raw.split(/[^\w.-]+/)]
      // The objects show whether the route has endpoints now.
      if (
        !/\bendpoints?\b/i.test(line) &&
        time >= since &&
        words.includes(route.name) &&
        words.includes(route.namespace)
      )
        return quoted({ pod, line, time, intro: `pod ${pod}, ${printDuration(timeOfInput(context) - time)} ago` })
    }
  return undefined
}
