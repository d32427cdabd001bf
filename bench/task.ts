/** Runs one benchmark step in its own process and prints its time and peak memory as JSON. */

import { readFileSync } from 'node:fs'
import { type Ip, parseIp } from '#base/ip'
import { createContext } from '#diagnosis/context/context'
import { directoryOfCluster } from '#flows/directory-of-cluster'
import type { ObservedFlow } from '#flows/observed-flow'
import { dumpMaps } from '#network/cilium/maps/dump/dump-maps'
import { defaultMaglevSeed, maglevTable, parseMaglevSeed } from '#network/cilium/maps/maglev'
import { computeNodeMaps } from '#network/cilium/maps/node-maps'
import { buildCiliumNetwork } from '#network/cilium/path/cilium-network'
import { findCiliumPath } from '#network/cilium/path/find-path'
import { savedRuleset } from '#network/kube-proxy/iptables/render-iptables'
import { computeNodeIptables } from '#network/kube-proxy/node/node-iptables'
import { computeNodeNftables } from '#network/kube-proxy/node/node-nftables'
import { findKubeProxyPath } from '#network/kube-proxy/path/find-path'
import { createPathContext } from '#network/kube-proxy/path/path-context'
import { printSave } from '#network/netfilter/iptables/print-save'
import { printList } from '#network/netfilter/nftables/print/print-list'
import { rulesetOf } from '#network/netfilter/nftables/ruleset'
import { auditFlows, buildAuditReport, startAudit } from '#network/policy/audit/audit'
import { decideConnection } from '#network/policy/evaluate/decide-connection'
import { kubernetesSemantics } from '#network/policy/evaluate/kubernetes-semantics'
import { classOf, type PolicyIndex, preparePolicies } from '#network/policy/evaluate/prepare-policies'
import { printRow } from '#network/policy/matrix/print-matrix'
import { selectSlices } from '#network/services/endpointslices/select-slices'
import { buildCluster } from '#objects/manifests/build-cluster'
import { parseManifestText } from '#objects/manifests/parse-text'
import { type Cluster, emptyCluster } from '#objects/model/cluster'
import type { EndpointSlice } from '#objects/model/endpoint-slice'
import type { Pod } from '#objects/model/pod'
import { queryGenerate } from '#query/policy/generate'
import { buildMatrix } from '../test/support/model-shortcuts'
import { bigFlows } from './big-flows'

const [step = '', file = ''] = process.argv.slice(2)
const text = readFileSync(file, 'utf8')
const times: Record<string, number> = {}

function timed<T>(name: string, work: () => T): T {
  const start = performance.now()
  const value = work()
  times[name] = performance.now() - start
  return value
}

if (step === 'json') timed('parse', () => JSON.parse(text))
else if (step === 'rules') {
  const raw = timed('parse', () => parseManifestText(text, 'cluster.json').value)
  const cluster = timed('objects', () => buildCluster(raw).value)
  const slices = timed('slices', () => selectSlices(cluster, 'computed').value)
  const settings = { detectLocal: { kind: 'ClusterCIDR', cidrs: ['10.16.0.0/12'] } } as const
  const rules = timed(
    'rules',
    () => computeNodeIptables(cluster, slices, { family: 'ipv4', node: 'node-1', settings }).value,
  )
  timed('print', () => printSave(savedRuleset(rules.sync), { date: 'x' }))
  const tables = timed(
    'nftRules',
    () => computeNodeNftables(cluster, slices, { family: 'ipv4', node: 'node-1', settings }).value,
  )
  timed('nftPrint', () => printList(rulesetOf([tables.table])))
}

if (step === 'maps') {
  const raw = timed('parse', () => parseManifestText(text, 'cluster.json').value)
  const cluster = timed('objects', () => buildCluster(raw).value)
  const slices = timed('slices', () => selectSlices(cluster, 'computed').value)
  const maps = timed('maps', () => computeNodeMaps(cluster, { node: 'node-1', slices }))
  timed('dump', () => dumpMaps(maps))
  timed('maglev', maglevTables)
  const walks = pathsBetween(cluster, slices)
  walks()
  const count = timed('paths', walks)
  times.path = (times.paths ?? 0) / count
}

/** Follows one uncached path per Service. The first half is warm-up. */
if (step === 'journeys') {
  const cluster = buildCluster(parseManifestText(text, 'cluster.json').value).value
  const slices = selectSlices(cluster, 'computed').value
  for (const datapath of ['iptables', 'nftables'] as const) {
    const all = journeysTo(cluster, slices, datapath)
    const half = [...all.slice(all.length / 2)].sort((a, b) => a - b)
    times[datapath] = half[Math.floor(half.length / 2)] ?? Number.NaN
  }
}

if (step === 'policies') {
  const cluster = timed('objects', () => buildCluster(parseManifestText(text, 'policies.json').value).value)
  const world = timed('world', () => preparePolicies(cluster, { semantics: kubernetesSemantics }))
  const { rows } = timed('matrix', () => buildMatrix(world))
  timed('print', () => rows.map(printRow).join('\n'))
  const verdicts = verdictsOf(world, cluster)
  verdicts()
  timed('verdicts', verdicts)
}

if (step === 'flows') {
  const cluster = buildCluster(parseManifestText(text, 'policies.json').value).value
  let audit = startAudit(preparePolicies(cluster, { semantics: kubernetesSemantics }), directoryOfCluster(cluster))
  overFlows('audit', (flows) => {
    audit = auditFlows(audit, flows)
  })
  timed('report', () => buildAuditReport(audit))
}

if (step === 'generate') {
  const query = queryGenerate(createContext({ cluster: emptyCluster }, {}), {
    kind: 'networkpolicy',
    allNamespaces: true,
  })
  overFlows('gather', (flows) => query.add(flows))
  timed('generate', () => query.finish([]))
}

/** The time to generate the rows is excluded. */
function overFlows(name: string, take: (flows: readonly ObservedFlow[]) => void): void {
  let total = 0
  for (const flows of bigFlows(1_000_000)) {
    const start = performance.now()
    take(flows)
    total += performance.now() - start
  }
  times[name] = total
}

/** Builds tables for 1,000 Services with ten distinct backends each. */
function maglevTables(): void {
  const options = { size: 16381, seed: parseMaglevSeed(defaultMaglevSeed) ?? new Uint8Array(12) }
  for (let service = 0; service < 1000; service++) {
    const backends = Array.from({ length: 10 }, (_, at) => {
      const id = 10 * service + at
      return { id, address: `10.${16 + (id >> 16)}.${(id >> 8) & 255}.${id & 255}:8080/TCP`, weight: 100 }
    })
    maglevTable(backends, options)
  }
}

/** Follows a request and its reply from every pod of one node to ten pods of another. Includes computing both nodes' maps. */
function pathsBetween(cluster: Cluster, slices: readonly EndpointSlice[]): () => number {
  const net = buildCiliumNetwork(cluster, { slices })
  const on = (name: string): readonly Pod[] => [...cluster.pods.values()].filter(({ nodeName }) => nodeName === name)
  const ipOf = ({ podIPs }: Pod): Ip => parseIp(podIPs[0] ?? '') ?? { family: 'ipv4', words: [0] }
  const [sources, targets] = [on('node-1'), on('node-2').slice(0, 10)]
  return () => {
    let count = 0
    for (const pod of sources) {
      for (const target of targets) {
        findCiliumPath(net, {
          source: { ip: ipOf(pod), pod, node: 'node-1' },
          destination: { ip: ipOf(target), pod: target, node: 'node-2' },
          protocol: 'TCP',
          sourcePort: 43210,
          port: 8080,
          isReplyWanted: true,
        })
        count++
      }
    }
    return count
  }
}

/** Times a path from a pod to each Service and back, including the computation of the source node's rules. */
function journeysTo(
  cluster: Cluster,
  slices: readonly EndpointSlice[],
  datapath: 'iptables' | 'nftables',
): readonly number[] {
  const settings = { detectLocal: { kind: 'ClusterCIDR', cidrs: ['10.16.0.0/12'] } } as const
  const world = createPathContext({ cluster, slices, datapath, settings, seed: 1 })
  const pods = [...cluster.pods.values()].filter(({ nodeName }) => nodeName === 'node-1')
  const any: Ip = { family: 'ipv4', words: [0] }
  return [...cluster.services.values()].map(({ clusterIPs }, index) => {
    const pod = pods[index % pods.length]
    const start = performance.now()
    findKubeProxyPath(world, {
      source: { ip: parseIp(pod?.podIPs[0] ?? '') ?? any, ...(pod !== undefined && { pod }), node: 'node-1' },
      destination: { ip: parseIp(clusterIPs[0] ?? '') ?? any },
      protocol: 'TCP',
      sourcePort: 43210,
      port: 80,
      isReplyWanted: true,
    })
    return performance.now() - start
  })
}

/** Evaluates a million single verdicts, cycling through pods and ports. */
function verdictsOf(world: PolicyIndex, cluster: Cluster): () => number {
  const ids = [...cluster.pods.values()].map((pod) => classOf(world, { kind: 'pod', pod }).id)
  return () => {
    let allowed = 0
    for (let at = 0; at < 1_000_000; at++) {
      const source = ids[at % ids.length] ?? 0
      const target = ids[(at * 7 + 3) % ids.length] ?? 0
      const protocol = at % 2 === 0 ? 'TCP' : 'UDP'
      if (decideConnection(world, { source, target, protocol, port: 8000 + (at % 200) }) === 'allowed') allowed++
    }
    return allowed
  }
}

process.stdout.write(JSON.stringify({ times, peakMegabytes: Math.round(process.resourceUsage().maxRSS / 1024) }))
