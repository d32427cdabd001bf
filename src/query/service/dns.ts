/** The `dns` query: how a pod resolves a name. */

import type { Finding } from '#base/finding'
import { canonicalIp, explainBadIp } from '#base/ip'
import { joinWithLimit } from '#base/text'
import type { Context } from '#diagnosis/context/context'
import { type Coverage, coverageOf } from '#diagnosis/context/coverage/coverage'
import { backendGaps, isBrokenConfig, lookUpOrReportGap } from '#diagnosis/context/coverage/object-gaps'
import { slicesOf } from '#diagnosis/context/environment/endpoint-slices'
import { realNodesOf } from '#diagnosis/context/platform/agents'
import { contextWithEnforcedPolicies } from '#diagnosis/context/platform/enforcement'
import { badRequest } from '#diagnosis/context/query-error'
import type { Report, Status } from '#diagnosis/context/report'
import { autopathFix, describeAutopath, unmatchedAutopathName } from '#diagnosis/dependencies/autopath'
import { lookupsOfPod } from '#diagnosis/dependencies/proxied-lookups'
import { buildDnsServer, type DnsServer } from '#network/dns/build-dns-server'
import { chooseClusterDomain, defaultClusterDomain } from '#network/dns/cluster-domain'
import { explainBadName, reverseName } from '#network/dns/domain-name'
import { dnsFinding } from '#network/dns/findings'
import { resolutionJson } from '#network/dns/print-resolution-json'
import { type ClusterResolution, type ResolutionOutcome, resolveInCluster } from '#network/dns/resolve-in-cluster'
import { resolverFindings } from '#network/dns/resolver/note-resolver'
import type { Libc } from '#network/dns/resolver/resolver-settings'
import { isServiceName, suggestNames } from '#network/dns/zone/suggest-names'
import { lintFindings } from '#network/policy/findings'
import { type Gap, gapMayHideKinds } from '#objects/model/gap'
import type { Pod } from '#objects/model/pod'
import { isHeadless } from '#objects/model/service'
import { dnsAccess } from './dns-access'
import { refusalAssumptions, withDnsRules, withNodeSource } from './dns-rules'
import { type DnsClient, dnsClientOf, nodeResolvConfOf, type ResolverRequest } from './pod-resolver'

export type DnsRequest = ResolverRequest & {
  readonly name: string
  /** One record type, such as SRV. Defaults to A and AAAA. */
  readonly type?: string | undefined
  readonly libc?: Libc | undefined
}

export type DnsResult = ReturnType<typeof resolutionJson> & { readonly coverage: Coverage }

export type DnsReport = Report<DnsResult> & {
  readonly resolution: ClusterResolution
  readonly client: DnsClient
  readonly hints: readonly string[]
}

const statuses: Readonly<Record<ResolutionOutcome, Status>> = {
  resolved: 'ok',
  forwarded: 'ok',
  'not-found': 'failed',
  failed: 'failed',
  unknown: 'unknown',
}

export function queryDns(given: Context, request: DnsRequest): DnsReport {
  const context = contextWithEnforcedPolicies(given)
  const { cluster, environment } = context
  const type = request.type?.toUpperCase()
  const name = nameOf(request.name, type)
  const { server, client: asker, clusterDomain, findings } = prepareDns(context, request)
  const direct = resolveInCluster(server, {
    name,
    libc: request.libc ?? 'glibc',
    conf: asker.formed.conf,
    source: asker.formed.source,
    client: asker.client,
    hosts: asker.hosts,
    clusterDns: asker.clusterDns,
    clusterDomain,
    isService: (other) => isServiceName(other, cluster),
    ...(type !== undefined && { type }),
  })
  const { blocked, lacksServer = false, fixes = [], ...access } = dnsAccess(context, request.pod, direct)
  if (blocked !== undefined) {
    const { lookup, settings, asks } = direct
    const none = { attempts: [], answers: [], advice: [], unsure: [], queries: 0, seconds: 0 }
    const resolution: ClusterResolution = { lookup, settings, asks, ...none, outcome: 'failed', blocked, lacksServer }
    const result = { ...resolutionJson(resolution, fixes), coverage: coverageOf(context, []) }
    return { result, status: 'failed', findings, resolution, client: asker, hints: fixes }
  }
  const proxied = withDnsRules(context, server, asker.pod, direct)
  const { resolution: resolved, fixes: ruleFixes } = withNodeSource(context, asker.pod, proxied)
  const gaps = [...dnsGaps(context, resolved, clusterDomain), ...(access.gaps ?? [])]
  const { hints, findings: typos } =
    gaps.length > 0 || ruleFixes ? { hints: ruleFixes ?? [], findings: [] } : suggestNames(resolved, cluster)
  const resolution: ClusterResolution = {
    ...resolved,
    // Omit the advice on reducing DNS queries if the name appears to be misspelled.
    ...(typos.length > 0 && { advice: [] }),
    ...(gaps.length > 0 && {
      outcome: 'unknown',
      advice: [],
      unsure: [...resolved.unsure, ...gaps.map(({ message }) => message)],
    }),
  }
  const { evidence } = environment.nodeLocalDns
  const assumptions =
    evidence === undefined ? [] : [`NodeLocal DNSCache (${evidence}) gives the same responses as CoreDNS`]
  assumptions.push(...refusalAssumptions(resolution))
  const knowsNode = request.search?.length || request.nodeResolvConf !== undefined
  if (resolution.outcome === 'forwarded' && !knowsNode && !name.endsWith('.') && realNodesOf(cluster).length > 0)
    assumptions.push('the node adds no search domain. A wildcard record in one would capture the name (see --search)')
  if (access.assumption !== undefined) assumptions.push(access.assumption)
  return {
    result: { ...resolutionJson(resolution, hints), coverage: coverageOf(context, gaps, assumptions) },
    status: statuses[resolution.outcome],
    findings: [
      ...findings,
      ...resolverFindings(resolved),
      ...typos,
      ...wildcardRisk(resolved),
      ...autopathRisk(context, asker.pod, name),
    ],
    resolution,
    client: asker,
    hints,
  }
}

function autopathRisk(context: Context, pod: Pod | undefined, name: string): readonly Finding[] {
  const longer =
    pod && unmatchedAutopathName(context, { ...pod, namespace: pod.meta.namespace }, name, lookupsOfPod(context, pod))
  if (longer === undefined) return []
  const code = 'policy.autopath-hides-name'
  return [
    {
      code,
      severity: lintFindings[code].severity,
      message: describeAutopath(name, longer),
      hint: autopathFix(name, longer),
    },
  ]
}

function wildcardRisk({ attempts, lookup }: ClusterResolution): readonly Finding[] {
  const domains = lookup.conf.searches.filter(
    (domain) =>
      !domain.endsWith(lookup.clusterDomain) &&
      attempts.some(({ name, isAssumed }) => isAssumed === true && name === `${lookup.name}.${domain}.`),
  )
  if (domains.length === 0) return []
  const message = `the response for ${lookup.name} under ${joinWithLimit(domains)} is unknown, and a wildcard record there would capture the name`
  return [
    dnsFinding('dns.search-domain-unknown', { message, hint: 'use the full name with a trailing dot, or lower ndots' }),
  ]
}

export type PreparedDns = {
  readonly server: DnsServer
  readonly client: DnsClient
  readonly clusterDomain: string
  readonly findings: readonly Finding[]
}

export function prepareDns(context: Context, request: ResolverRequest): PreparedDns {
  const { cluster } = context
  const slices = slicesOf(context)
  const node = nodeResolvConfOf(request)
  const server = buildDnsServer({
    cluster,
    slices: slices.value,
    clusterDomain: request.clusterDomain ?? defaultClusterDomain,
    nodeSearch: node.conf.searches,
  })
  const domain = chooseClusterDomain(request.clusterDomain, server.value.clusterZones)
  const asker = lookUpOrReportGap(context, [request.pod ?? ''], () =>
    dnsClientOf(
      { ...request, namespace: request.namespace ?? context.namespace },
      { cluster, clusterDomain: domain.value, node, assumesDns: true },
    ),
  )
  return {
    server: server.value,
    client: asker,
    clusterDomain: domain.value,
    findings: [context, slices, server, domain, asker]
      .flatMap((part) => part.findings)
      .filter(({ code }) => code !== 'endpointslices.no-pods'),
  }
}

/** Returns the coverage gaps that affect a lookup: an unread Corefile, and unread Services that the names could belong to. */
function dnsGaps(context: Context, { attempts }: ClusterResolution, clusterDomain: string): readonly Gap[] {
  const { gaps, cluster } = context
  const suffix = `.svc.${clusterDomain}.`
  const found = attempts.flatMap((attempt) => {
    const queried = attempt.name.toLowerCase()
    const config = gaps.filter((gap) => isBrokenConfig(gap, 'coredns'))
    if (attempt.type === 'PTR' && attempt.answers.length === 0)
      return [...config, ...gaps.filter((gap) => gapMayHideKinds(gap, ['Service', 'Pod']))]
    const [namespace, name] = queried.slice(0, -suffix.length).split('.').reverse()
    if (!queried.endsWith(suffix) || name === undefined) return config
    const service = cluster.services.get(`${namespace}/${name}`)
    const own = gaps.filter(
      (gap) =>
        gapMayHideKinds(gap, ['Service'], namespace) &&
        (gap.name === undefined ? service === undefined : gap.name === name),
    )
    return [...config, ...own, ...(service !== undefined && isHeadless(service) ? backendGaps(context, service) : [])]
  })
  return [...new Set(found)]
}

/** An IP address is accepted only for a PTR query, where it becomes its reverse name. */
function nameOf(name: string, type: string | undefined): string {
  const address = canonicalIp(name)
  if (address !== undefined && type === 'PTR') return reverseName(address)
  if (address !== undefined) throw badRequest(`${name} is an IP address; use --type PTR for a reverse lookup`)
  const looksLikeAddress = /^[\d.]+$|^[\da-f]*:[\da-f.]*:[\da-f.:]*(?:[%/].*)?$/i.test(name)
  if (looksLikeAddress) throw badRequest(explainBadIp(name))
  const host = /^(?:[a-z][a-z0-9+.-]*:\/\/)?([^/:]+)(?::\d*)?(?:\/.*)?$/i.exec(name)?.[1]
  if (/[:/]/.test(name)) throw badRequest(`"${name}" is not a host name${host === undefined ? '' : `; write ${host}`}`)
  const problem = explainBadName(name)
  if (problem !== undefined) throw badRequest(`${problem}; write a name such as web.shop`)
  return name
}
