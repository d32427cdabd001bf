/** Assigns what the API server would: a Service's IP families, ClusterIPs and node ports. */
import { compareIp, type Family, familyOf, type Ip, parseIp } from '#base/ip'
import { containsIp, type Prefix, prefixOf, printPrefix } from '#base/prefix'
import { compareText, joinWithLimit, pluralize } from '#base/text'
import { type ClusterDraft, markAssumed } from '#objects/manifests/draft'
import { manifestFinding } from '#objects/manifests/findings'
import { hashText } from '#objects/manifests/hash-text'
import type { ParsedService } from '#objects/manifests/kinds/service'
import { locationOf, refOf } from '#objects/model/meta'
import { otherFamily } from './families'
import { assumeNodePorts, collectUsedNodePorts } from './node-ports'
import { addressAtOffset, addressCountOf, parseTrustedPrefix } from './range'

/** The allocated and assumed values while Services are being filled in. */
type Filling = {
  readonly draft: ClusterDraft
  readonly ranges: Map<Family, Prefix>
  readonly taken: Map<string, string>
  readonly assumedIps: string[]
  readonly serviceCidrs: readonly Prefix[]
}

/**
 * Assigns the ClusterIPs and node ports that manifests omit. Services are sorted by name, so that the order of files does
 * not matter.
 */
export function assumeServiceAddresses(
  draft: ClusterDraft,
  families: readonly Family[],
  serviceCidrs: readonly Prefix[],
): void {
  const taken = gatherClusterIps(draft)
  const ports = collectUsedNodePorts(draft)
  const filling: Filling = { draft, ranges: new Map(), taken, assumedIps: [], serviceCidrs }
  const assumedPorts: string[] = []
  for (const [key, text] of [...draft.openServices].sort(([a], [b]) => compareText(a, b))) {
    if (text.service.type === 'ExternalName') continue
    text.service.ipFamilies = wantedFamilies(text, families)
    fillClusterIps(key, text, filling)
    if (assumeNodePorts(draft, text, ports)) assumedPorts.push(key)
  }
  reportAssumed(filling, assumedPorts)
}

/** As in the API server, a Service gets one family unless its ipFamilyPolicy asks for both. */
function wantedFamilies({ service, familyPolicy }: ParsedService, cluster: readonly Family[]): readonly Family[] {
  const declared = service.ipFamilies.length > 0 ? service.ipFamilies : cluster.slice(0, 1)
  const [first] = declared
  // A Service with a UID came from a server and keeps its families, which may predate dual-stack in the cluster.
  const isKept = service.meta.uid !== undefined && service.clusterIPs.length > 0
  if (declared.length > 1 || first === undefined || isKept) return declared
  const isFree = service.clusterIPs[0] === 'None' && service.selector === undefined
  const policy = familyPolicy ?? (isFree ? 'RequireDualStack' : 'SingleStack')
  const wantsBoth = policy === 'RequireDualStack' || (policy === 'PreferDualStack' && cluster.length > 1)
  return wantsBoth ? [first, otherFamily(first)] : declared
}

function fillClusterIps(key: string, { service, lacksClusterIp }: ParsedService, filling: Filling): void {
  const { clusterIPs, ipFamilies } = service
  const isPartial = clusterIPs.length > 0 && clusterIPs[0] !== 'None' && clusterIPs.length < ipFamilies.length
  if (!lacksClusterIp && !isPartial) return
  const added: string[] = []
  for (const family of ipFamilies.slice(clusterIPs.length)) {
    const range = filling.ranges.get(family) ?? serviceRange(filling.draft, family, filling.serviceCidrs)
    filling.ranges.set(family, range)
    const address = chooseAddress(key, range, filling.taken)
    if (address === undefined) {
      reportRangeExhausted(filling.draft, service, `no address is left in ${printPrefix(range)}`)
      return
    }
    filling.taken.set(address, key)
    added.push(address)
  }
  service.clusterIPs = [...clusterIPs, ...added]
  markAssumed(service, lacksClusterIp ? 'spec.clusterIP' : 'spec.clusterIPs')
  filling.assumedIps.push(key)
}

/** Maps each ClusterIP to its Service, and reports duplicates. */
function gatherClusterIps(draft: ClusterDraft): Map<string, string> {
  const taken = new Map<string, string>()
  for (const [key, service] of draft.services) {
    for (const ip of service.clusterIPs) {
      if (ip === 'None') continue
      const holder = taken.get(ip)
      if (holder === undefined) taken.set(ip, key)
      else {
        draft.findings.push(
          manifestFinding('service.cluster-ip-taken', {
            message: `the ClusterIP ${ip} is also used by Service ${holder}`,
            object: refOf(service.meta),
            path: 'spec.clusterIP',
            origin: service.meta.origin,
            hint: 'change one of them, or omit clusterIP',
          }),
        )
      }
    }
  }
  return taken
}

export function reportRangeExhausted(draft: ClusterDraft, { meta }: ParsedService['service'], message: string): void {
  draft.findings.push(manifestFinding('service.range-full', { message, ...locationOf(meta) }))
}

function reportAssumed({ draft, ranges, assumedIps }: Filling, assumedPorts: readonly string[]): void {
  if (assumedIps.length > 0) {
    const from = joinWithLimit(
      [...ranges.values()]
        .sort((a, b) => compareText(familyOf(printPrefix(a)), familyOf(printPrefix(b))))
        .map(printPrefix),
    )
    const services = `${pluralize(assumedIps.length, 'Service')} without a ClusterIP (${joinWithLimit(assumedIps, 5)})`
    draft.findings.push(
      manifestFinding('service.assumed-cluster-ip', {
        message: `placeholder values are assumed for ${services} from ${from}`,
      }),
    )
  }
  if (assumedPorts.length > 0) {
    const services = `${pluralize(assumedPorts.length, 'Service')} without node ports (${joinWithLimit(assumedPorts, 5)})`
    draft.findings.push(
      manifestFinding('service.assumed-node-port', { message: `placeholder values are assumed for ${services}` }),
    )
  }
}

/** kubeadm's default range, and the IPv6 range of the Kubernetes examples. */
const defaultRanges: Readonly<Record<Family, Prefix>> = {
  ipv4: parseTrustedPrefix('10.96.0.0/12'),
  ipv6: parseTrustedPrefix('fd00:10:96::/112'),
}

/** The conventional address offsets of well-known Services. */
const customary: Readonly<Record<string, number>> = { 'default/kubernetes': 1, 'kube-system/kube-dns': 10 }

/** Uses the given CIDR or the default one. If existing ClusterIPs are outside the default, uses the range around them. */
function serviceRange(draft: ClusterDraft, family: Family, given: readonly Prefix[]): Prefix {
  const declared = given.find((range) => range.ip.family === family)
  if (declared !== undefined) return declared
  const lowest = lowestClusterIp(draft, family)
  if (lowest === undefined || containsIp(defaultRanges[family], lowest)) return defaultRanges[family]
  return prefixOf(lowest, family === 'ipv4' ? 16 : 112)
}

function lowestClusterIp(draft: ClusterDraft, family: Family): Ip | undefined {
  let lowest: Ip | undefined
  for (const service of draft.services.values()) {
    for (const text of service.clusterIPs) {
      const ip = parseIp(text)
      if (ip?.family === family && (lowest === undefined || compareIp(ip, lowest) < 0)) lowest = ip
    }
  }
  return lowest
}

/**
 * Allocates from the upper part of the range, as the API server does. The offset is a hash of the name, so it is stable
 * when other Services change.
 */
function chooseAddress(key: string, range: Prefix, taken: ReadonlyMap<string, string>): string | undefined {
  const size = addressCountOf(range)
  const custom = customary[key]
  if (custom !== undefined && custom < size - 1 && !taken.has(addressAtOffset(range, custom)))
    return addressAtOffset(range, custom)
  const low = size <= 16 ? 1 : Math.min(Math.max(16, Math.floor(size / 16)), 256)
  const last = size - 2
  const first = low + (hashText(key) % Math.max(1, last - low + 1))
  for (let step = 0; step < last; step++) {
    // Wrap around to the lowest address, as the API server does when the upper part is full.
    const offset = ((first - 1 + step) % last) + 1
    const address = addressAtOffset(range, offset)
    if (!taken.has(address)) return address
  }
  return undefined
}
