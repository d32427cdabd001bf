/** The Service, pod or address that a packet for a URL or a DNS name goes to, by the parser and the resolver of `explain`. */

import { coversHost } from '#base/covers-host'
import { printEndpoint } from '#base/ip'
import type { Context } from '#diagnosis/context/context'
import { badRequest, QueryError } from '#diagnosis/context/query-error'
import type { Resolution } from '#diagnosis/dependencies/dependency'
import { askedBy, parseClient } from '#diagnosis/dependencies/parse-client'
import { splitTarget } from '#diagnosis/dependencies/parse-destination'
import { withPublicAddress } from '#diagnosis/dependencies/resolve-external'
import { type ResolvedRequest, resolveRequest } from '#diagnosis/dependencies/resolve-request'
import type { Endpoint } from '#network/policy/evaluate/endpoint'
import type { EntryPoint } from '#network/routes/entry-point'
import { type HttpRequest, isUrl, parseRequest } from '#network/routes/http-request'
import { proxyServiceOf } from '#network/routes/listeners'
import { describeRule, printBackends } from '#network/routes/match-entry'
import { fixedAddressOf } from '#objects/model/address-rules'
import { keyOf } from '#objects/model/meta'
import { isHeadless } from '#objects/model/service'

/** `to` is in the usual target syntax. `doubt` is set if a denial of the assumed address says nothing about the name. */
export type PacketTarget = {
  readonly to: string
  readonly note?: string
  readonly http?: HttpRequest | undefined
  readonly doubt?: string | undefined
  /** Set if `to` is the address of an external name, or stands for it. */
  readonly named?: NamesOfAddress
}

export type NamesOfAddress = Pick<Extract<Endpoint, { kind: 'address' }>, 'dnsName' | 'canonicalName' | 'isAssumed'>

/** A route has the host, but the input does not show the address that its packets go to. */
export class UnknownAddressError extends QueryError {
  readonly reason: string

  constructor(reason: string, advice: string) {
    super('usage.bad-argument', `${reason}; ${advice}`)
    this.reason = reason
  }
}

/** Any other target is returned unchanged. */
export function packetTargetOf(
  context: Context,
  source: string,
  target: string,
  separatePort?: number | string,
): PacketTarget {
  // The port of an ICMP target is its type and code.
  if (!isUrl(target) && target.includes('/')) return { to: target }
  const { text: host, port: written, scheme, http, isName } = splitTarget(context, { to: target })
  if (!isName)
    return { to: scheme === undefined ? target : written ? printEndpoint(host, Number(written)) : host, http }
  const [suffix, port] = [written === undefined ? '' : `:${written}`, Number(written ?? separatePort) || undefined]
  const client = parseClient(context, source)
  const call =
    client.kind === 'workload'
      ? withPublicAddress(context, { ...askedBy(context, client), target: host.toLowerCase(), port })
      : undefined
  const inside = call && serviceOrPodOf(call, source)
  if (inside !== undefined) return { to: inside + suffix, note: `${host} resolves to ${inside}`, http }
  const request = http ?? parseRequest(`http${port === 443 ? 's' : ''}://${host}:${port ?? 80}/`)
  if (typeof request === 'string') throw badRequest(request)
  const match = resolveRequest(context, request)
  const routed = (match.winner ?? match.nearest?.candidate)?.host
  const isRouted = routed === '' ? call === undefined : routed !== undefined && coversHost(routed, request.host)
  if (isRouted && match.entry !== undefined) return { ...proxyOf(match.entry, match, request), http }
  if (call === undefined) throw badRequest(`no route has the host ${host}`)
  const names = namesOf(call)
  const fixed = fixedAddressOf(host)
  if (fixed !== undefined) return { to: fixed + suffix, note: `${host} resolves to ${fixed}`, http, named: names }
  const doubt = call.dependsOnAddress && call.policyDoubt
  return {
    named: { ...names, isAssumed: true },
    to: `internet${suffix}`,
    note: `${host} is outside the cluster; a public address stands for it`,
    http,
    doubt,
  }
}

function namesOf({ results = [] }: Resolution): NamesOfAddress {
  const endpoint = results[0]?.endpoint
  if (endpoint?.kind !== 'address') return {}
  const { dnsName, canonicalName } = endpoint
  return { ...(dnsName && { dnsName }), ...(canonicalName && { canonicalName }) }
}

function serviceOrPodOf(
  { dependency, name, service, stage, outcome, backends = [] }: Resolution,
  source: string,
): string | undefined {
  const { target } = dependency
  if (name !== undefined && stage === 'name' && outcome.kind !== 'external')
    throw badRequest(
      `${target} does not resolve for ${source}${outcome.kind === 'no-service' ? `: there is no Service ${keyOf(name)}` : ''}; portolan dns ${target} --pod ${source} shows why`,
    )
  if (service === undefined) return undefined
  // A connection to itself shows nothing about a pod's peers.
  const peer =
    backends.find((pod) => dependency.client.kind !== 'workload' || pod !== dependency.client.workload.pods[0]) ??
    backends[0]
  return isHeadless(service) && peer ? keyOf(peer.meta) : `${service.meta.namespace}/svc/${service.meta.name}`
}

function proxyOf(entry: EntryPoint, { winner, backends }: ResolvedRequest, { host, port }: HttpRequest): PacketTarget {
  const proxy = proxyServiceOf(entry, port)?.service
  const next =
    winner === undefined
      ? 'no rule matches the path'
      : `${describeRule(winner)} sends it on to ${printBackends(backends) || 'no backend'}`
  if (proxy === undefined)
    throw new UnknownAddressError(
      `the Service of ${entry.name} is not in the input`,
      `${next}, and portolan explain with the URL follows that`,
    )
  return {
    to: `${proxy.meta.namespace}/svc/${proxy.meta.name}:${port}`,
    note: `${host} goes to ${entry.name}, and ${next}; portolan explain with the URL checks that hop`,
  }
}
