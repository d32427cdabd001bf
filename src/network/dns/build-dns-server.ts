/** Models CoreDNS: builds a query handler from the Corefile's server blocks and the cluster's objects. */

import type { Finding, Origin, Parsed } from '#base/finding'
import { compileWildcards } from '#base/go-regexp'
import { joinWithLimit } from '#base/text'
import type { Cluster, ConfigMap } from '#objects/model/cluster'
import type { EndpointSlice } from '#objects/model/endpoint-slice'
import { refOf } from '#objects/model/meta'
import { dnsLocations } from '#objects/model/platforms'
import { clusterNameservers } from './cluster-nameservers'
import type { Corefile, ServerBlock } from './corefile/corefile'
import { parseCorefile } from './corefile/parse-corefile'
import { canonicalName, isReverseZone, matchZone } from './domain-name'
import { corefileFinding } from './findings'
import { kubeDnsOptions, runsKubeDns } from './kube-dns'
import { buildPluginChain } from './plugins/build-plugin-chain'
import type { DnsHandler } from './plugins/plugin'
import { createPluginReporter } from './plugins/plugin-notes'
import { type DnsQuestion, type DnsReply, emptyReply, withUncertainty } from './record'

export type DnsServerInput = {
  readonly cluster: Cluster
  readonly slices: readonly EndpointSlice[]
  /** The zone to serve when the input has no Corefile. */
  readonly clusterDomain: string
  /** The nodes' search list, which CoreDNS inherits. */
  readonly nodeSearch?: readonly string[]
}

export type DnsServer = {
  readonly answer: DnsHandler
  /** The cluster's forward zones, in lowercase. */
  readonly clusterZones: readonly string[]
  /** Whether queries of classes other than IN reach the plugins. */
  readonly takesOtherClasses: boolean
}

/** The limit on nested lookups, after which CoreDNS gives up. */
const maxLookups = 10

export function buildDnsServer(input: DnsServerInput): Parsed<DnsServer> {
  const { value: corefile, findings } = cachedCorefile(input)
  const origin = corefileMapOf(input.cluster)?.meta.origin ?? { file: 'no Corefile' }
  const notes = createPluginReporter(origin)
  const blocks = servedBlocks(corefile, input.cluster)
  const options = runsKubeDns(input.cluster) ? kubeDnsOptions : undefined
  const chains = new Map<string, DnsHandler>()
  const zones: string[] = []
  const isBroken = findings.some(({ code }) => code === 'dns.corefile-broken')
  const answer = (question: DnsQuestion): DnsReply => {
    const reply = dispatch(question, chains)
    return isBroken ? withUncertainty(reply, 'CoreDNS does not start with this Corefile') : reply
  }
  const lookUp = (question: DnsQuestion): DnsReply => {
    const depth = (question.depth ?? 0) + 1
    return depth > maxLookups
      ? emptyReply('SERVFAIL', 'server', 'the names form a loop')
      : answer({ ...question, depth })
  }
  for (const block of blocks) {
    const built = buildPluginChain(block, { ...input, options, notes, lookUp, readFile: fileReader(input.cluster) })
    for (const zone of block.zones) if (!chains.has(zone)) chains.set(zone, built.answer)
    zones.push(...built.zones)
  }
  const value = {
    answer,
    clusterZones: [...new Set(zones)].filter((zone) => !isReverseZone(zone)),
    takesOtherClasses: blocks.some((block) => block.directives.some(({ name }) => openers.has(name))),
  }
  const all = [...findings, ...notes.findings, ...missingPlugin(corefile, zones, origin)]
  const meta = corefileMapOf(input.cluster)?.meta
  // The findings name kubeadm's ConfigMap, but a distribution can use another one.
  return {
    value,
    findings: all.map((one) => (meta && one.object?.name === 'coredns' ? { ...one, object: refOf(meta) } : one)),
  }
}

/** Any of these plugins makes CoreDNS accept other classes (EnableChaos in core/dnsserver/server.go). */
const openers: ReadonlySet<string> = new Set(['chaos', 'forward', 'proxy'])

function dispatch(question: DnsQuestion, chains: ReadonlyMap<string, DnsHandler>): DnsReply {
  const zone = matchZone(canonicalName(question.name), [...chains.keys()])
  const chain = zone === undefined ? undefined : chains.get(zone)
  return (
    chain?.(question) ??
    emptyReply('REFUSED', 'server', `no server block of the Corefile has a zone for ${question.name}`)
  )
}

function corefileMapOf({ configMaps }: Cluster): ConfigMap | undefined {
  return dnsLocations.flatMap(({ configMap }) => configMaps.get(configMap) ?? [])[0]
}

const corefiles = new WeakMap<Cluster['configMaps'], Map<string, Parsed<Corefile>>>()

/** Caches the parsed Corefile, because `check` builds one DNS server per Service from the same ConfigMaps. */
function cachedCorefile(input: DnsServerInput): Parsed<Corefile> {
  const byDomain = corefiles.get(input.cluster.configMaps) ?? new Map<string, Parsed<Corefile>>()
  const key = `${input.clusterDomain} ${runsKubeDns(input.cluster)}`
  const parsed = byDomain.get(key) ?? readCorefile(input)
  corefiles.set(input.cluster.configMaps, byDomain.set(key, parsed))
  return parsed
}

function readCorefile({ cluster, clusterDomain }: DnsServerInput): Parsed<Corefile> {
  const map = corefileMapOf(cluster)
  const text = map?.data.Corefile
  if (map !== undefined && text !== undefined) return parseCorefile(text, map.meta.origin, importReader(cluster, map))
  const usual = `. {\n kubernetes ${clusterDomain} in-addr.arpa ip6.arpa\n forward . /etc/resolv.conf\n}\n`
  const message = `the input has no Corefile; using the CoreDNS defaults: zone ${clusterDomain}, ttl 5, pods disabled`
  const parsed = parseCorefile(usual, { file: 'no Corefile' })
  const ofKubeDns = {
    message: `cluster DNS is kube-dns. Portolan assumes the zone ${clusterDomain}, and does not read its stub domains`,
    hint: 'look up a name in a stub domain from a pod',
  }
  return {
    value: parsed.value,
    findings: [
      corefileFinding(
        'dns.no-corefile',
        runsKubeDns(cluster)
          ? ofKubeDns
          : { message, hint: 'add kubectl -n kube-system get configmap coredns -o yaml' },
      ),
    ],
  }
}

/**
 * An imported file is a key of CoreDNS's ConfigMap. On AKS and k3s, `/etc/coredns/custom` is the coredns-custom ConfigMap,
 * and a pattern may match nothing.
 */
function importReader(cluster: Cluster, own: ConfigMap): (pattern: string) => readonly string[] | undefined {
  return (pattern) => {
    const name = pattern.split('/').at(-1) ?? ''
    const isGlob = /[*?[]/.test(name)
    const source = pattern.includes('custom') ? cluster.configMaps.get('kube-system/coredns-custom') : own
    if (source === undefined) return undefined
    const matches = compileWildcards(name)
    const keys = Object.keys(source.data).filter((key) => key !== 'Corefile' && matches?.test(key))
    return keys.length === 0 && !isGlob ? undefined : keys.sort().map((key) => source.data[key] ?? '')
  }
}

function fileReader(cluster: Cluster): (path: string) => string | undefined {
  const files = new Map(Object.entries(corefileMapOf(cluster)?.data ?? {}))
  return (path) => files.get(path.split('/').at(-1) ?? '')
}

/** The plain DNS server blocks on the DNS Service's target port, which is 53 unless no block uses it. */
function servedBlocks({ blocks }: Corefile, cluster: Cluster): readonly ServerBlock[] {
  const plain = blocks.filter(({ transport }) => transport === 'dns')
  const target = clusterNameservers(cluster).port
  const port = [target, 53, plain[0]?.port].find((wanted) => plain.some((block) => block.port === wanted))
  return plain.filter((block) => block.port === port)
}

function missingPlugin(corefile: Corefile, zones: readonly string[], origin: Origin): readonly Finding[] {
  if (zones.length > 0) return []
  if (corefile.blocks.length === 0) {
    const message = 'the Corefile has no server block, so CoreDNS answers nothing'
    return [corefileFinding('dns.no-kubernetes-plugin', { origin, message })]
  }
  const names = corefile.blocks.flatMap((block) => block.zones)
  const message = `no server block has the kubernetes plugin (their zones are ${joinWithLimit(names)}), so no cluster name is served`
  return [corefileFinding('dns.no-kubernetes-plugin', { origin, message })]
}
