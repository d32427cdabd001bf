/** Parses the generated policies again, and evaluates them for the recorded flows and for the next revisions. */

import { type Finding, printRef } from '#base/finding'
import { groupBy } from '#base/group-by'
import { compareText, joinWithLimit, pluralize } from '#base/text'
import type { DirectoryIndex } from '#flows/directory'
import { ciliumSemantics } from '#network/cilium/policy/semantics'
import type { EndpointPair } from '#network/policy/audit/denials'
import {
  createFlowEvaluator,
  endpointPairsOfConnection,
  evaluateEndpointPair,
  evaluateFlowEndpoints,
  type FlowEvaluator,
} from '#network/policy/audit/evaluate-flow'
import { type AuditEndpoint, localAuditEndpoint, nameOfWorkload } from '#network/policy/audit/flow-endpoints'
import { kubernetesSemantics } from '#network/policy/evaluate/kubernetes-semantics'
import type { PolicyIndex } from '#network/policy/evaluate/policy-index'
import { preparePolicies } from '#network/policy/evaluate/prepare-policies'
import { policiesSelecting } from '#network/policy/evaluate/select-rules'
import type { Direction } from '#network/policy/rules/policy-rule'
import { buildCluster } from '#objects/manifests/build-cluster'
import { parseManifestText } from '#objects/manifests/parse-text'
import { type Cluster, emptyCluster } from '#objects/model/cluster'
import type { EndpointsSubset } from '#objects/model/endpoint-slice'
import { matchesSelector } from '#objects/model/selector'
import { generateFinding } from '#policies/findings/generate-findings'
import { collectedConnections, type FlowCollector, type ObservedConnection } from '#policies/record/gather-flows'
import { ownerOfPod, type PodOwner, printOwner } from '#policies/record/pod-owners'
import { policyName } from '#policies/record/policy-name'
import { createRevisions, passingKeys, type Revisions } from '#policies/record/revisions'
import { type PodInventory, selectionOf } from '#policies/record/select-pods'
import { serviceWithoutBackends } from '#policies/rules/peer-rules'
import { portText } from '#policies/rules/rule-draft'
import { judgeRecorded } from '#policies/standing/judge-flows'

export type PolicyVerification = {
  /** The number of successful connections that the generated policies apply to. Each pod, peer, direction and port counts once. */
  readonly connections: number
  readonly allowed: number
  /** Connections that no rule of this policy kind can allow under the engine. */
  readonly denied: number
  readonly unknown: number
  /** Parser errors and other denied flows. Any entry indicates a bug in the generator. */
  readonly faults: readonly string[]
}

export type VerifiedPolicies = {
  readonly proof: PolicyVerification
  /** `namespace/name` of the policies that select at least one recorded pod of their workload. */
  readonly held: ReadonlySet<string>
  /** The denied connections whose peer the engine does not match by address. */
  readonly unmatched: readonly string[]
  readonly findings: readonly Finding[]
  readonly policyIndex: PolicyIndex
}

/** Compiles a cluster that has only the drafts. `findings` are the engine's reasons to reject one. */
export type DraftEngine = (drafts: Cluster) => {
  readonly policyIndex: PolicyIndex
  readonly findings: readonly Finding[]
}

const maxFaults = 20

export type PolicyVerificationInput = {
  readonly collector: FlowCollector
  readonly inventory: PodInventory
  /** Defaults to the engine that defines the policy kind. */
  readonly engine?: DraftEngine | undefined
}

export function verifyPolicies(
  texts: readonly string[],
  { collector, inventory, engine = ownEngine }: PolicyVerificationInput,
): VerifiedPolicies {
  const { cluster, faults } = readBack(texts, inventory.index)
  const { policyIndex, findings: refusals } = engine(cluster)
  const evaluator = createFlowEvaluator(policyIndex, inventory.index, collector.ends)
  const revisions = createRevisions(inventory, policyIndex)
  const counts = { connections: 0, allowed: 0, denied: 0, unknown: 0 }
  const [denied, unmatched] = [[] as string[], new Set<string>()]
  const fragile = new Map<PodOwner, AuditEndpoint>()
  for (const [fact, pairs] of connectionsToVerify(evaluator, collector)) {
    counts.connections++
    const verdict = judgeRecorded({ evaluator, revisions }, evaluateFlowEndpoints(evaluator, fact), pairs)
    if (verdict.kind !== 'denied') {
      const isKnown = serviceWithoutBackends(inventory, fact.peer.identity, fact) === undefined
      counts[isKnown ? verdict.kind : 'unknown']++
      for (const pair of verdict.kind === 'allowed' ? pairs : []) noteFragileEnds(evaluator, revisions, pair, fragile)
      continue
    }
    const ends = pairs.flatMap(({ source, target }) => [source, target])
    const selectors = ends.map((end) => matchOfSelector(inventory, revisions.ownerOf(end), end))
    const isUnmatched = inventory.kind === 'networkpolicy' && ends.some((end) => isEntity(policyIndex, end))
    if (isUnmatched) unmatched.add(describeFact(fact, verdict.peer))
    if (isUnmatched || selectors.includes('none')) counts.denied++
    else if (selectors.includes('relabeled')) counts.unknown++
    else if (denied.length < maxFaults) {
      const by = verdict.denials.flatMap(({ policies }) => policies.map(printRef)).join(' and ')
      denied.push(
        `${by || 'a policy'} would deny ${describeFact(fact, verdict.peer)}, which succeeded when it was recorded`,
      )
    }
  }
  return {
    proof: { ...counts, faults: [...faults, ...refusals.map(({ message }) => message), ...denied].slice(0, maxFaults) },
    held: heldPolicies(policyIndex, inventory, collector),
    unmatched: [...unmatched].sort(compareText),
    findings: reportFragile(inventory, fragile),
    policyIndex,
  }
}

function ownEngine(drafts: Cluster): ReturnType<DraftEngine> {
  const cilium = drafts.ciliumPolicies.size > 0 ? ciliumSemantics(drafts) : undefined
  const policyIndex = preparePolicies(drafts, { semantics: cilium ?? kubernetesSemantics })
  return { policyIndex, findings: cilium?.findings ?? [] }
}

/** Under Cilium, an ipBlock matches no node, no pod and no proxy. */
function isEntity({ semantics }: PolicyIndex, { of }: AuditEndpoint): boolean {
  return semantics.hasEntities && of.kind !== 'pod'
}

function matchOfSelector(
  inventory: PodInventory,
  owner: PodOwner | undefined,
  { of }: AuditEndpoint,
): 'matches' | 'relabeled' | 'none' {
  if (owner === undefined) return 'matches'
  const selection = selectionOf(inventory, owner)
  return selection === undefined ? 'none' : matchesSelector(selection.selector, of.labels) ? 'matches' : 'relabeled'
}

function isSelected(policyIndex: PolicyIndex, direction: Direction, { of }: AuditEndpoint): boolean {
  return policiesSelecting(policyIndex, direction, of).policies.length > 0
}

/** Yields the successful connections whose source or destination a policy selects, or might select if its labels were known. */
function* connectionsToVerify(
  evaluator: FlowEvaluator,
  collector: FlowCollector,
): Generator<readonly [ObservedConnection, readonly EndpointPair[]]> {
  const { policyIndex } = evaluator
  const namespaces = new Set(policyIndex.policies.map(({ source }) => source.object.namespace))
  for (const fact of collectedConnections(collector)) {
    if (!fact.isAllowed) continue
    const { identity } = fact.peer
    const pairs = endpointPairsOfConnection(evaluator, fact)
    const applies =
      pairs.length === 0
        ? namespaces.has(fact.own.namespace ?? '') || ('namespace' in identity && namespaces.has(identity.namespace))
        : pairs.some(
            ({ source, target }) =>
              isSelected(policyIndex, 'egress', source) || isSelected(policyIndex, 'ingress', target),
          )
    if (applies) yield [fact, pairs]
  }
}

/** Notes each end whose next revision loses this connection, or escapes its policy. */
function noteFragileEnds(
  evaluator: FlowEvaluator,
  { next, ownerOf }: Revisions,
  pair: EndpointPair,
  fragile: Map<PodOwner, AuditEndpoint>,
): void {
  for (const side of ['source', 'target'] as const) {
    const [end, later, owner] = [pair[side], next(pair[side]), ownerOf(pair[side])]
    if (later === end || owner === undefined || fragile.has(owner)) continue
    const escapes =
      isSelected(evaluator.policyIndex, 'ingress', end) && !isSelected(evaluator.policyIndex, 'ingress', later)
    if (escapes || evaluateEndpointPair(evaluator, { ...pair, [side]: later })?.kind === 'denied')
      fragile.set(owner, end)
  }
}

function reportFragile(inventory: PodInventory, fragile: ReadonlyMap<PodOwner, AuditEndpoint>): readonly Finding[] {
  const hint = 'add the workloads with --context NAME or --from PATH, or remove the labels that change from the draft'
  const cut = [...fragile]
    .sort(([a], [b]) => compareText(a.key, b.key))
    .map(([owner, { of }]) => {
      const { kind, namespace, name } = owner
      const used = selectionOf(inventory, owner)?.selector.matchLabels ?? {}
      const keys = passingKeys(owner, passingKeys(owner, used).length > 0 ? used : of.labels)
      const message = `the draft will not match its next revision if that changes the label ${joinWithLimit(keys)}`
      return generateFinding('generate.next-revision', { message, hint, object: { kind, namespace, name } })
    })
  const excluding = [...inventory.selections.values()].flatMap((one) => {
    if (one === undefined || one.fragileKeys.length === 0) return []
    const { kind, namespace, name } = one.owner
    return generateFinding('generate.next-revision', {
      message: `only the value of ${joinWithLimit(one.fragileKeys)} excludes another workload, so the draft denies its next revision if that takes the same value`,
      hint: 'give one of them a lasting label that the other lacks',
      object: { kind, namespace, name },
    })
  })
  const doubtful = [...inventory.selections.values()]
    .flatMap((one) => (one?.isDoubtful && !fragile.has(one.owner) ? printOwner(one.owner) : []))
    .sort(compareText)
  const message = `no selector is known for ${pluralize(doubtful.length, 'workload')} with one recorded revision, so the draft assumes that all of their labels last: ${joinWithLimit(doubtful)}`
  return [
    ...cut,
    ...excluding.sort((a, b) => compareText(JSON.stringify(a.object), JSON.stringify(b.object))),
    ...(doubtful.length === 0 ? [] : [generateFinding('generate.doubtful-labels', { message, hint })]),
  ]
}

function heldPolicies(policyIndex: PolicyIndex, inventory: PodInventory, { ends }: FlowCollector): ReadonlySet<string> {
  const held = new Set<string>()
  const all = [...ends.own.values()].flat().map(({ end }) => end)
  for (const [owner, pods] of groupBy(all, (end) =>
    ownerOfPod(inventory, { ...end, namespace: end.namespace ?? '' }),
  )) {
    const name = policyName(owner)
    const isHeld = pods.some((end) => {
      const endpoint = localAuditEndpoint(policyIndex, inventory.index, end)
      const policies = endpoint === undefined ? [] : policiesSelecting(policyIndex, 'ingress', endpoint.of).policies
      return policies.some(({ source: { object } }) => object.name === name && object.namespace === end.namespace)
    })
    if (isHeld) held.add(`${owner.namespace}/${name}`)
  }
  return held
}

function describeFact({ own, isEgress, port, protocol }: ObservedConnection, peer: string): string {
  const name = nameOfWorkload(own.namespace ?? '?', own.workload, own.name)
  return `${isEgress ? `${name} to ${peer}` : `${peer} to ${name}`} ${portText({ port, protocol })}`
}

/** Treats every parser finding as a fault, because an API server might reject the policy. */
function readBack(
  texts: readonly string[],
  index: DirectoryIndex,
): { readonly cluster: Cluster; readonly faults: readonly string[] } {
  if (texts.length === 0) return { cluster: emptyCluster, faults: [] }
  const parsed = parseManifestText(texts.map((text) => `---\n${text}`).join(''), 'generated')
  const built = buildCluster(parsed.value)
  // A rule that is kept from a current policy can select namespaces by label, and a draft has no Namespaces.
  const found = [...parsed.findings, ...built.findings].filter(
    ({ severity, code }) => severity !== 'info' && code !== 'policy.namespace-missing',
  )
  const { networkPolicies, ciliumPolicies } = built.value
  const count = networkPolicies.size + ciliumPolicies.size
  const lost = count === texts.length ? [] : [`of ${texts.length} policies ${count} are read back`]
  return {
    cluster: { ...emptyCluster, networkPolicies, ciliumPolicies, endpoints: apiServerEndpoints(index) },
    faults: [
      ...(parsed.refusal === undefined ? [] : [parsed.refusal.message]),
      ...lost,
      ...found.map(({ message }) => message),
    ],
  }
}

/** Cilium identifies the API server by these endpoints. */
function apiServerEndpoints({ apiServers }: DirectoryIndex): Cluster['endpoints'] {
  if (apiServers.size === 0) return new Map()
  const addresses = [...apiServers.keys()].map((ip) => ({ ip }))
  const subset: EndpointsSubset = { addresses, notReadyAddresses: [], ports: [] }
  const meta = {
    kind: 'Endpoints',
    name: 'kubernetes',
    namespace: 'default',
    labels: {},
    annotations: {},
    ownerReferences: [],
    origin: { file: 'flows' },
    assumed: [],
  }
  return new Map([['default/kubernetes', { meta, subsets: [subset] }]])
}
