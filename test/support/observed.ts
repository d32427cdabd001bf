/** Short builders for flows and directories in tests. */

import { load } from 'js-yaml'
import { createContext } from '#diagnosis/context/context'
import { type Directory, emptyDirectory, type KnownPod, type KnownService } from '#flows/directory'
import { type Instant, parseInstant } from '#flows/instant'
import type { ObservedFlow, ObservedPeer } from '#flows/observed-flow'
import { emptyCluster } from '#objects/model/cluster'
import { assumeProbes } from '#policies/assessment/assume-probes'
import { collectEvidence } from '#policies/assessment/collect-evidence'
import type { WorkloadFilter } from '#policies/generate/choose-targets'
import { type GenerateOptions, type GenerationResult, generatePolicies } from '#policies/generate/generate-policies'
import { buildNeeds } from '#policies/needs/build-needs'
import type { Need } from '#policies/needs/need'
import { withCilium } from '#policies/record/flow-engine'
import { addFlowsToCollector, createFlowCollector } from '#policies/record/gather-flows'
import type { PolicyKind } from '#policies/record/policy-name'
import { connectionFlowsOf } from '#policies/record/traffic-record'
import { proposedNeeds } from '#query/policy/proposed-needs'

export const at = (text: string): Instant => parseInstant(text) ?? Number.NaN

export type FlowWords = Partial<Omit<ObservedFlow, 'pod' | 'peer'>> & {
  readonly pod?: Partial<ObservedFlow['pod']>
  readonly peer?: Partial<ObservedPeer> | null
  readonly time?: string
  readonly port?: number
}

/** By default, a flow recorded at StatefulSet pod `shop/db-0` from Deployment pod `shop/web`. */
export function observed({ pod, peer, time = '2026-07-23T10:00:00', port, ...rest }: FlowWords = {}): ObservedFlow {
  const direction = rest.direction ?? 'INGRESS'
  return {
    firstSeen: at(time),
    lastSeen: at(time),
    hits: 1,
    direction,
    protocol: 'TCP',
    ownPort: direction === 'INGRESS' ? (port ?? 3306) : 0,
    peerAddress: '10.244.1.11',
    peerPort: direction === 'EGRESS' ? (port ?? 80) : 51_000,
    decision: 'ALLOW',
    outcome: peer === null ? { kind: 'never-held' } : { kind: 'resolved' },
    ...rest,
    pod: {
      namespace: 'shop',
      name: 'db-0',
      uid: 'uid-db-0',
      address: '10.244.1.30',
      workload: { kind: 'StatefulSet', name: 'db' },
      labels: { app: 'db' },
      ...pod,
    },
    peer: peer === null ? null : peerOf(peer),
  }
}

export function peerOf(words: Partial<ObservedPeer> = {}): ObservedPeer {
  return {
    kind: 'pod',
    namespace: 'shop',
    name: 'web-1',
    uid: 'uid-web-1',
    workload: words.kind === 'service' ? null : { kind: 'Deployment', name: 'web' },
    labels: words.kind === 'service' ? null : { app: 'web' },
    ...words,
  }
}

export function knownPod(words: Partial<KnownPod> = {}): KnownPod {
  return {
    namespace: 'shop',
    name: 'web-1',
    uid: 'uid-web-1',
    labels: { app: 'web' },
    hasAllLabels: true,
    addresses: ['10.244.1.11'],
    isHostNetwork: false,
    nodeName: null,
    workload: { kind: 'Deployment', name: 'web' },
    startedAt: at('2026-07-01T00:00:00'),
    lastSeen: at('2026-07-24T00:00:00'),
    isDead: false,
    diedAt: null,
    deathReason: null,
    ports: null,
    ...words,
  }
}

export function knownService(words: Partial<KnownService> = {}): KnownService {
  return {
    namespace: 'shop',
    name: 'web',
    uid: null,
    addresses: ['10.96.1.20'],
    selector: { app: 'web' },
    ports: [{ protocol: 'TCP', port: 80, targetPort: 8080, nodePort: 0 }],
    endpoints: [],
    createdAt: null,
    deletedAt: null,
    ...words,
  }
}

export function directory(words: Partial<Directory> = {}): Directory {
  return { ...emptyDirectory, ...words }
}

export type Asked = Partial<Omit<GenerateOptions, 'choice'>> & {
  readonly choice?: WorkloadFilter
  readonly known?: Directory
}

export function generate(
  flows: readonly ObservedFlow[],
  { known = emptyDirectory, ...options }: Asked = {},
): GenerationResult {
  const gathering = createFlowCollector(known)
  addFlowsToCollector(gathering, connectionFlowsOf(gathering.ends.index, flows))
  return generatePolicies(gathering, {
    kind: 'networkpolicy',
    choice: {},
    needs: needsOf(flows, known, options.kind),
    ...options,
  })
}

/** Returns the needs for which `generate` writes rules, in a cluster without objects. */
export function needsOf(flows: readonly ObservedFlow[], known: Directory, kind?: PolicyKind): readonly Need[] {
  const plain = createContext({ cluster: emptyCluster }, {})
  const context = kind === 'ciliumnetworkpolicy' ? withCilium(plain) : plain
  const collection = collectEvidence(context, {}, known)
  collection.add(flows)
  const evidence = assumeProbes(collection.finish([]))
  return proposedNeeds(context, evidence, buildNeeds(context, evidence), () => true)
}

type Document = {
  readonly metadata: { readonly name: string; readonly namespace: string }
  readonly spec: Readonly<Record<string, unknown>>
}

/** Returns the parsed document and comments of a workload's generated policy. */
export function policyOf(
  flows: readonly ObservedFlow[],
  asked: Asked & { readonly of?: string } = {},
): { readonly text: string; readonly spec: Readonly<Record<string, unknown>>; readonly comments: readonly string[] } {
  const generated = generate(flows, asked)
  const wanted = asked.of ?? 'db'
  const policy = generated.policies.find(({ target }) => target.name === wanted)
  if (policy === undefined) throw new RangeError(`no policy of ${wanted}: ${JSON.stringify(generated.findings)}`)
  if (generated.proof.faults.length > 0) throw new RangeError(generated.proof.faults.join('\n'))
  const { spec } = load(policy.text) as Document
  return { text: policy.text, spec, comments: commentsIn(policy.text) }
}

/** Leaves out the fixed comment on an empty Cilium rule, so that both policy kinds have the same comments. */
export function commentsIn(text: string): readonly string[] {
  return text
    .split('\n')
    .map((line) => line.trim())
    .filter((line) => line.startsWith('#') && !line.startsWith('# an empty rule'))
    .map((line) => line.slice(2))
}

export const both: readonly PolicyKind[] = ['networkpolicy', 'ciliumnetworkpolicy']
