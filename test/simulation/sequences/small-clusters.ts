/** The clusters of the exhaustive check. Each has one wide set of connections, and one connection inside it. */

import { isInside } from '../../support/plain-network-policy'
import type { Policy } from '../evaluator'
import { clusterDns, type Platform, type Workload, type World } from '../world'
import type { Probe, ProbeSet } from './precedence'

/** A connection with its first and its last day. */
export type RecordedCall = readonly [probe: Probe, firstDay: number, lastDay: number]

/** `title` is that of its item, and of its line. */
export type TitledSet = { readonly title: string; readonly set: ProbeSet }

export type SmallRecord = {
  readonly calls: readonly RecordedCall[]
  /** The wide set of each member of the group. The commands name the first. */
  readonly wide: readonly TitledSet[]
}

export type SmallCluster = {
  readonly name: string
  readonly world: World
  /** False if the objects do not show the network plugin. */
  readonly showsPlugin: boolean
  /** One connection from each region that the sets cut out, including unrecorded ones. */
  readonly probes: ProbeSet
  readonly record: SmallRecord
  /** A later record, in which the wide set has grown. */
  readonly grown?: SmallRecord
  /** Set if only the record of the other member explains a member's call to its wide set. */
  readonly isUnexplained?: boolean
  readonly inner: TitledSet
  /** The sets that `--allow usual` takes. */
  readonly usual: readonly TitledSet[]
  readonly patterns: { readonly inside: TitledSet; readonly around: TitledSet; readonly guarantee: TitledSet }
  readonly handwritten: { readonly policies: readonly Policy[]; readonly set: ProbeSet }
}

export const lastDay = 20
/** `warm` is the next member of the group. No object and no flow has it. */
export const members = ['hot', 'cold', 'warm']

type Setting = { readonly platform: Platform; readonly clientNamespace?: string; readonly showsPlugin?: boolean }

function worldOf({ platform, clientNamespace = 'shop' }: Setting): World {
  const member = (name: string, subnet: number): Workload => {
    return { namespace: 'shop', name, kind: 'Deployment', subnet, selector: { app: name, role: 'search' }, port: 9200 }
  }
  return {
    platform,
    namespaces: { 'kube-system': {}, shop: {}, [clientNamespace]: {} },
    workloads: [
      clusterDns,
      { namespace: clientNamespace, name: 'web', kind: 'Deployment', subnet: 1, selector: { app: 'web' }, port: 8080 },
      { namespace: 'shop', name: 'db', kind: 'StatefulSet', subnet: 2, selector: { app: 'db' }, port: 5432 },
      member('hot', 3),
      member('cold', 4),
      { ...member('warm', 5), firstDay: lastDay + 1 },
    ],
    hosts: [],
    calls: [],
  }
}

function everyProbe(clients: readonly string[], servers: readonly string[], ports: readonly number[]): ProbeSet {
  return clients.flatMap((client) => servers.flatMap((server) => ports.map((port) => `${client} ${server} ${port}`)))
}

const daily = (probe: Probe): RecordedCall => [probe, 0, lastDay]

function policyOf(namespace: string, labels: object, direction: 'ingress' | 'egress', rule: object): Policy {
  const policyTypes = [direction === 'ingress' ? 'Ingress' : 'Egress']
  return {
    apiVersion: 'networking.k8s.io/v1',
    kind: 'NetworkPolicy',
    metadata: { namespace, name: `handwritten-${direction}` },
    spec: { podSelector: { matchLabels: labels }, policyTypes, [direction]: [rule] },
  }
}

const hotLabels = { app: 'hot', role: 'search' }

/** Returns the policies at both ends that let `web` call `hot`. */
function policiesBetween(clientNamespace: string, ports: readonly object[]): readonly Policy[] {
  const peerOf = (namespace: string, matchLabels: object): object => ({
    namespaceSelector: { matchLabels: { 'kubernetes.io/metadata.name': namespace } },
    podSelector: { matchLabels },
  })
  return [
    policyOf(clientNamespace, { app: 'web' }, 'egress', { to: [peerOf('shop', hotLabels)], ports }),
    policyOf('shop', hotLabels, 'ingress', { from: [peerOf(clientNamespace, { app: 'web' })], ports }),
  ]
}

/** Each member calls the database. The wide set is one connection too, so the inner one is that of the other member. */
function plainCalls(setting: Setting): SmallCluster {
  const probes = everyProbe([...members, 'web'], ['db'], [5432, 5433])
  const callOf = (name: string): TitledSet => ({ title: `shop/${name} → shop/db:5432`, set: [`${name} db 5432`] })
  const ports = [{ port: 5432 }, { port: 5433 }]
  const peerOf = (matchLabels: object): object[] => [{ podSelector: { matchLabels } }]
  return {
    name: 'plain calls',
    world: worldOf(setting),
    showsPlugin: true,
    probes,
    record: { calls: [daily('hot db 5432'), daily('cold db 5432')], wide: [callOf('hot'), callOf('cold')] },
    inner: callOf('cold'),
    usual: [callOf('hot'), callOf('cold')],
    patterns: {
      inside: { title: 'shop/hot -> shop/db:5432', set: ['hot db 5432'] },
      around: { title: 'shop/* -> shop/db:5432', set: everyProbe([...members, 'web'], ['db'], [5432]) },
      guarantee: { title: 'shop/hot -> shop/db', set: everyProbe(['hot'], ['db'], [5432, 5433]) },
    },
    handwritten: {
      policies: [
        policyOf('shop', hotLabels, 'egress', { to: peerOf({ app: 'db' }), ports }),
        policyOf('shop', { app: 'db' }, 'ingress', { from: peerOf(hotLabels), ports }),
      ],
      set: everyProbe(['hot'], ['db'], [5432, 5433]),
    },
  }
}

/** `web` calls both members on ports that the kernel has chosen. With `sharesPorts`, they have the same ones. */
function portRanges(name: string, setting: Setting, sharesPorts: boolean): SmallCluster {
  const { clientNamespace = 'shop' } = setting
  const ports = [31000, 32768, 34611, 34712, 39020, 41000, 50000, 60999, 61000]
  const between = (server: string, from: number, to: number): ProbeSet =>
    everyProbe(
      ['web'],
      [server],
      ports.filter((port) => from <= port && port <= to),
    )
  const rangeOf = (server: string): TitledSet => ({
    title: `${clientNamespace}/web → shop/${server}:32768-60999`,
    set: between(server, 32768, 60999),
  })
  const patternOf = (from: number, to: number): TitledSet => ({
    title: `${clientNamespace}/web -> shop/hot:${from}-${to}`,
    set: between('hot', from, to),
  })
  const ofCold = sharesPorts ? [34611, 39020] : [34712, 41000]
  return {
    name,
    world: worldOf(setting),
    showsPlugin: true,
    probes: everyProbe(['web'], members, ports),
    record: {
      calls: [...everyProbe(['web'], ['hot'], [34611, 39020]), ...everyProbe(['web'], ['cold'], ofCold)].map(daily),
      wide: [rangeOf('hot'), rangeOf('cold')],
    },
    inner: { title: `${clientNamespace}/web → shop/hot:34611`, set: ['web hot 34611'] },
    usual: [],
    patterns: { inside: patternOf(34000, 35000), around: patternOf(30000, 62000), guarantee: patternOf(49000, 51000) },
    handwritten: {
      policies: policiesBetween(clientNamespace, [{ port: 44000, endPort: 61500 }]),
      set: between('hot', 44000, 61500),
    },
  }
}

const inBlock = (addresses: readonly string[], cidr: string): readonly string[] =>
  addresses.filter((address) => isInside(address, cidr))

/** Both members call a pool of private addresses, which later outgrows its /28. */
function addressBlocks(name: string, setting: Setting): SmallCluster {
  const pool = ['10.30.0.3', '10.30.0.5', '10.30.0.9']
  const later = ['10.30.0.20', '10.30.0.25']
  const addresses = [...pool, ...later, '10.30.0.1', '10.30.0.13', '10.30.0.30', '10.30.7.1', '10.31.0.1']
  const blockOf = (client: string, cidr: string): ProbeSet => everyProbe([client], inBlock(addresses, cidr), [443])
  const recordOf = (called: readonly string[], cidr: string): SmallRecord => ({
    calls: everyProbe(['hot', 'cold'], called, [443]).map(daily),
    wide: ['hot', 'cold'].map((client) => ({ title: `shop/${client} → ${cidr}:443`, set: blockOf(client, cidr) })),
  })
  const patternOf = (cidr: string): TitledSet => ({ title: `shop/hot -> ${cidr}:443`, set: blockOf('hot', cidr) })
  const rule = { to: [{ ipBlock: { cidr: '10.30.0.0/15' } }], ports: [{ port: 443 }] }
  return {
    name,
    world: worldOf(setting),
    showsPlugin: true,
    probes: everyProbe(members, addresses, [443]),
    record: recordOf(pool, '10.30.0.0/28'),
    grown: recordOf([...pool, ...later], '10.30.0.0/27'),
    inner: { title: 'shop/hot → 10.30.0.3:443', set: ['hot 10.30.0.3 443'] },
    usual: [],
    patterns: {
      inside: patternOf('10.30.0.0/29'),
      around: patternOf('10.30.0.0/16'),
      guarantee: patternOf('10.30.0.12/30'),
    },
    handwritten: { policies: [policyOf('shop', hotLabels, 'egress', rule)], set: blockOf('hot', '10.30.0.0/15') },
  }
}

const scattered = Array.from({ length: 12 }, (_, at) => `${80 + at}.7.1.9`)
const publicProbes = [...scattered.slice(0, 2), '80.7.1.200', '95.1.1.1', '99.1.1.1']
const privateProbe = '172.20.0.9'

/** One public address follows another. With `ingress`, they are the clients, and the plugin is unknown. */
function publicPeers(direction: 'ingress' | 'egress', setting: Setting): SmallCluster {
  const isIngress = direction === 'ingress'
  const port = isIngress ? 9200 : 443
  const between = (workloads: readonly string[], addresses: readonly string[]): ProbeSet =>
    isIngress ? everyProbe(addresses, workloads, [port]) : everyProbe(workloads, addresses, [port])
  const titleOf = (workload: string, peer: string, arrow: string): string =>
    isIngress ? `${peer} ${arrow} shop/${workload}:${port}` : `shop/${workload} ${arrow} ${peer}:${port}`
  const addresses = [...publicProbes, privateProbe]
  const patternOf = (peer: string, own: readonly string[]): TitledSet => ({
    title: titleOf('hot', peer, '->'),
    set: between(['hot'], own),
  })
  const rule = { [isIngress ? 'from' : 'to']: [{ ipBlock: { cidr: '0.0.0.0/0' } }], ports: [{ port }] }
  return {
    name: isIngress ? 'public clients' : 'the internet',
    world: worldOf(setting),
    showsPlugin: setting.showsPlugin ?? true,
    probes: between(members, addresses),
    record: {
      calls: scattered.flatMap((address, at) =>
        between(['hot', 'cold'], [address]).map((probe): RecordedCall => [probe, at, at + 9]),
      ),
      wide: ['hot', 'cold'].map((workload) => ({
        title: titleOf(workload, isIngress ? 'public clients' : 'the internet', '→'),
        set: between([workload], publicProbes),
      })),
    },
    isUnexplained: true,
    inner: { title: titleOf('hot', scattered[0], '→'), set: between(['hot'], [scattered[0]]) },
    usual: [],
    patterns: {
      inside: patternOf('80.7.1.0/24', inBlock(addresses, '80.7.1.0/24')),
      around: patternOf('internet', publicProbes),
      guarantee: patternOf('95.0.0.0/8', ['95.1.1.1']),
    },
    handwritten: { policies: [policyOf('shop', hotLabels, direction, rule)], set: between(['hot'], addresses) },
  }
}

export const clustersOfPods: readonly SmallCluster[] = [
  plainCalls({ platform: 'calico' }),
  portRanges('port ranges', { platform: 'calico' }, true),
  portRanges('two namespaces', { platform: 'calico', clientNamespace: 'front' }, false),
]

export const clustersOfAddresses: readonly SmallCluster[] = [
  addressBlocks('address blocks', { platform: 'calico' }),
  addressBlocks('Cilium', { platform: 'cilium' }),
  publicPeers('egress', { platform: 'calico' }),
  publicPeers('ingress', { platform: 'calico', showsPlugin: false }),
]

export const smallClusters: readonly SmallCluster[] = [...clustersOfPods, ...clustersOfAddresses]
