/** Lists each attempt of `--probe` as a row, and what could not be tried. */

import { groupBy } from '#base/group-by'
import { canonicalIp, printEndpoint } from '#base/ip'
import { printRequest } from '#network/routes/http-request'
import { keyOf } from '#objects/model/meta'
import type { Pod } from '#objects/model/pod'
import type { Attempt, ProbeRequest, Transport } from '#objects/reports/attempt'
import type { ProbedDenial } from './judge-denial'
import type { ControlRow, ProbePlans, ProbeResults, Variation } from './probe-plan'
import { isWrite } from './probe-requests'

type Hop = 'DNS' | 'entrance' | 'proxy' | 'Service' | 'network' | 'server'

type AttemptRow = {
  readonly from: string
  readonly to: string
  readonly via: Transport
  readonly request: string
  /** The hops that the attempt crosses if it succeeds. It shows nothing about the others. */
  readonly covers: readonly Hop[]
  readonly result: string
  /** Set for a control. */
  readonly varies?: Variation
}

/** `sent` has the attempts as text, with one line for backends that answer alike. */
export type ProbeSummary = {
  readonly attempts: readonly AttemptRow[]
  readonly sent: readonly string[]
  readonly notTried: readonly string[]
  /** Set if the network policies deny a client. */
  readonly denial?: ProbedDenial
}

const machine = 'this machine'
const nameOf = (pod: Pod): string => `pod ${keyOf(pod.meta)}`
const placeOf = (pod: Pod): string => `${nameOf(pod)} on ${pod.nodeName}`
const lookupOf = (host: string): readonly Hop[] => (canonicalIp(host) === undefined ? ['DNS'] : [])

export function describeProbes(plans: ProbePlans, results: ProbeResults): ProbeSummary {
  const { entrance, proxy, destinations } = plans
  const attempts: AttemptRow[] = []
  const notTried = new Set(plans.notTried)
  let isWritten = false
  function add(attempt: Attempt | undefined, from: string, to: string, request: ProbeRequest, covers: readonly Hop[]) {
    if (attempt === undefined) return
    const { via, skipped, unsent, protocol, hasProxyHeader } = attempt
    if (unsent !== undefined) notTried.add(unsent)
    if (skipped !== undefined) return void notTried.add(`${via === 'socket' ? 'the entrance' : via}: ${skipped}`)
    isWritten ||= isWrite(request) && attempt.isConnected && protocol !== 'tcp'
    const text = `${printSent({ ...request, protocol })}${hasProxyHeader ? ' with a PROXY header' : ''}`
    attempts.push({ from, to, via, request: text, covers, result: resultOf(attempt) })
  }
  const behind: readonly Hop[] = [plans.ingress ? 'proxy' : 'Service', 'network', 'server']
  if (entrance) {
    const { pod, request } = entrance
    const to = results.entrance?.address ?? request.host
    add(results.entrance, pod ? placeOf(pod) : machine, to, request, [...lookupOf(request.host), 'entrance', ...behind])
  }
  if (proxy)
    for (const attempt of [results.proxy, results.otherHeader])
      add(attempt, machine, nameOf(proxy.pod), proxy.request, behind)
  for (const [index, { request, backends, clients, service, total }] of destinations.entries()) {
    const tried = results.destinations[index]
    for (const [at, { pod, host, request }] of clients.entries()) {
      const hops: readonly Hop[] =
        request.port === 0 ? [] : [...(service ? ['Service' as const] : []), 'network', 'server']
      add(tried?.clients[at], placeOf(pod), tried?.clients[at]?.address ?? host, request, [...lookupOf(host), ...hops])
    }
    for (const [at, { pod, prefix = '', host = request.host }] of backends.entries()) {
      const { forward, otherProtocol, withoutPrefix, proxy } = tried?.backends[at] ?? {}
      for (const attempt of [forward, otherProtocol])
        add(attempt, machine, nameOf(pod), { ...request, host }, ['server'])
      add(withoutPrefix, machine, nameOf(pod), { ...request, path: request.path.slice(prefix.length) }, ['server'])
      add(proxy, 'the API server', placeOf(pod), { ...request, method: 'GET', path: '/' }, ['network', 'server'])
    }
    if (total > backends.length) notTried.add(`${total - backends.length} of ${total} backends`)
  }
  if (plans.write !== undefined && !isWritten)
    notTried.add(`${plans.write}, which only the SOURCE sends, or this machine through the entrance`)
  for (const control of results.controls ?? []) {
    const { pod, server, host, port, name, varies, attempt } = control
    if (pod === undefined || attempt.skipped !== undefined) {
      notTried.add(`a control (${varies}): ${attempt.skipped}. Run: ${commandOf(control)}`)
      continue
    }
    attempts.push({
      from: placeOf(pod),
      to: server ? placeOf(server) : host,
      via: attempt.via,
      request: name === undefined ? `a TCP connection for port ${port}` : `a DNS query for ${name}.`,
      covers: pod === server ? ['server'] : ['network', name === undefined ? 'server' : 'DNS'],
      result: resultOf(attempt),
      varies,
    })
  }
  const alike = groupBy(attempts, (row) => (row.via === 'port-forward' ? printRow({ ...row, to: '' }) : row))
  const sent = [...alike.values()].map((rows) =>
    printRow(rows.length === 1 ? rows[0] : { ...rows[0], to: `${rows.length} pods` }),
  )
  return { attempts, sent, notTried: [...notTried] }
}

function printRow({ from, to, via, request, covers, result, varies }: AttemptRow): string {
  const way = via === 'port-forward' ? `to ${to}` : `from ${from} to ${to}`
  const means = via === 'socket' || varies ? '' : `, by ${via}`
  return `${request} ${way}${means}: ${result} (${varies ? `control: ${varies}` : `covers ${covers.join(', ')}`})`
}

function printSent({ protocol, method, host, port, path }: ProbeRequest): string {
  if (protocol === 'tcp') return port === 0 ? `a lookup of ${host}` : `a TCP connection for port ${port}`
  return `${method} ${printRequest({ isTls: protocol === 'https', host, port, path: path.replace(/\?.*/, '') })}`
}

function resultOf({ status, stall, answer, error, isConnected }: Attempt): string {
  return status
    ? `HTTP ${status}${stall ? ', then the body stalls' : ''}`
    : (answer ?? error?.text ?? (isConnected ? 'connected' : 'no error'))
}

function commandOf({ pods: [pod], node, host, port, name }: ControlRow): string {
  const place = pod ? `-n ${pod.meta.namespace} ${pod.meta.name}` : `node/${node}`
  const command = name === undefined ? `nc -zvw3 ${host} ${port}` : `nslookup ${name}. ${printEndpoint(host, port)}`
  return `kubectl debug ${place} -it --image=busybox -- ${command}`
}
