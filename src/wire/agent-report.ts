/** The report that an agent posts every one to three seconds, and the agent status that the broker serves. */
import Type, { type Static } from 'typebox'
import { openConnectionsStates, uncapturedReasons } from '#flows/agent-coverage'
import { flowFailures } from '#flows/flow-detail'
import { SignalsRecord } from './health-record'
import { NodeStateRequest } from './node-state-record'
import { enumSchema } from './schema-parts'
import { patternOf } from './text-patterns'

const text = (description: string): Type.TString =>
  Type.String({ maxLength: 1024, pattern: patternOf('line'), description })
const name = (description: string): Type.TString =>
  Type.String({ minLength: 1, maxLength: 253, pattern: patternOf('word'), description })
const count = (description: string): Type.TInteger =>
  Type.Integer({ minimum: 0, maximum: Number.MAX_SAFE_INTEGER, description })
const time = (description: string): Type.TInteger =>
  Type.Integer({ minimum: 0, maximum: 4e15, description: `${description}, in Unix microseconds on the agent's clock` })
const port = Type.Integer({ minimum: 0, maximum: 65_535 })
const address = name('An IP address')

const ReportedPod = Type.Object({
  namespace: name('Namespace'),
  name: name('Pod name'),
  uid: name('Pod UID'),
  addresses: Type.Array(address, { description: 'Empty for a host-network pod: its addresses belong to the node' }),
  hostNetwork: Type.Boolean(),
  labels: Type.Record(Type.String(), Type.String()),
  workload: Type.Optional(Type.Object({ kind: name('Kind'), name: name('Name') })),
  startedAt: time('When the pod started, and never before the previous owner released its address'),
  endedAt: Type.Optional(time('When the pod released its addresses')),
})

export const RemotePodRecord = Type.Object(
  {
    cluster: name('Cluster name'),
    namespace: name('Namespace'),
    name: name('Pod name'),
    workload: Type.Optional(Type.Object({ kind: name('Kind'), name: name('Name') })),
    labels: Type.Record(Type.String(), Type.String(), { description: 'Labels that survive a rollout' }),
  },
  { description: 'The peer, if it is a pod of another cluster in a Cilium cluster mesh' },
)

export const IsApiServer = Type.Boolean({
  description: 'Cilium knew the address of the peer as that of the API server',
})

export const WasOpen = Type.Boolean({
  description: 'The connections were already open when the agent started, so no policy has admitted them since',
})

const ReportedFlow = Type.Object({
  pod: Type.Object({
    namespace: name('Namespace'),
    name: name('Pod name'),
    uid: Type.Optional(name('Pod UID')),
    address,
  }),
  direction: enumSchema(['INGRESS', 'EGRESS'], 'EGRESS if the pod opened the connection'),
  protocol: name('TCP, UDP, SCTP, ICMP or ICMPV6'),
  peer: address,
  port: Type.Optional(port),
  decision: enumSchema(['ALLOW', 'DROP', 'AUDIT'], 'DROP for every failed connection'),
  failure: Type.Optional(enumSchema(flowFailures, 'Why the connection failed')),
  rule: Type.Optional(text('The policy rule that denied the connection')),
  service: Type.Optional(
    Type.Partial(Type.Object({ address, port, namespace: name('Namespace'), name: name('Service name') })),
  ),
  backend: Type.Optional(Type.Object({ address, port })),
  dnsName: Type.Optional(name('The name that the pod resolved to the peer')),
  remotePod: Type.Optional(RemotePodRecord),
  isApiServer: Type.Optional(IsApiServer),
  wasOpen: Type.Optional(WasOpen),
  idleSince: Type.Optional(
    time('For connections that were read from conntrack: a peer that got its address after this time is not theirs'),
  ),
  lookup: Type.Optional(name('A name that the pod failed to resolve')),
  time: time('When the flow was observed'),
  starts: Type.Array(Type.Integer({ minimum: -1e11, maximum: 1e11 }), {
    description: 'One entry per connection to count: its start in microseconds after `time`',
  }),
  openedAt: Type.Optional(time('For further traffic on reported connections, when the newest of them started')),
  packets: Type.Optional(count('Packets in both directions')),
  bytes: Type.Optional(count('IP bytes in both directions')),
  signals: Type.Optional(SignalsRecord),
})

const AgentState = Type.Object({
  version: name('Agent version'),
  source: enumSchema(['bpf', 'hubble', 'none'], 'Where flows come from; none if capture could not start'),
  mode: name('TrafficPolicy mode: enforce, audit, off, or disabled if the agent only observes'),
  pods: count('Running pods on the node'),
  interfaces: count('Pod interfaces under capture'),
  queuedReports: count('Reports waiting to be sent'),
  lost: Type.Record(Type.String(), count('Events'), { description: 'Events lost since the agent started, by reason' }),
  problems: Type.Array(text('A condition that makes capture incomplete'), { maxItems: 20 }),
  hook: Type.Optional(enumSchema(['tcx', 'clsact'], 'How the capture programs are attached')),
  startedAt: Type.Optional(time('When the agent started')),
  uncaptured: Type.Optional(
    Type.Array(
      Type.Object({
        namespace: name('Namespace'),
        name: name('Pod name'),
        reason: enumSchema(uncapturedReasons, 'Why the pod is not captured'),
      }),
      { maxItems: 1000, description: 'Running pods whose traffic is not recorded, or only in part' },
    ),
  ),
  interruptedSince: Type.Optional(time("While Hubble's stream is down: the time of the node's last event")),
  namespacesWithoutNames: Type.Optional(
    Type.Array(name('Namespace'), {
      maxItems: 100,
      description: 'Namespaces whose connections to the internet Hubble recorded without DNS names in the last day',
    }),
  ),
  signals: Type.Optional(Type.Boolean({ description: 'The agent records how connections go after the handshake' })),
  exchanges: Type.Optional(Type.Boolean({ description: 'The agent also follows later requests and zero windows' })),
  nodeState: Type.Optional(Type.Boolean({ description: 'The agent answers requests for node state' })),
  openConnections: Type.Optional(
    enumSchema(openConnectionsStates, 'Whether the agent has read the connections that were open at its start'),
  ),
  repliesBypassHook: Type.Optional(
    Type.Boolean({ description: 'The network plugin can deliver packets without passing the capture hook' }),
  ),
})

const NodeReport = Type.Object({
  stream: name('Identifies one run of the agent'),
  sequence: count('Increases within a stream. A repeated report is acknowledged and not stored again'),
  through: time('The report includes every change of IP ownership up to this time'),
  pendingAddresses: Type.Array(address, { description: 'Addresses in use whose pod is not known yet' }),
  node: Type.Optional(
    Type.Object({
      uid: name('Node UID'),
      createdAt: time('When the node was created'),
      addresses: Type.Array(address),
      podCidrs: Type.Array(name('A CIDR')),
    }),
  ),
  pods: Type.Array(ReportedPod),
  hasAllPods: Type.Boolean({ description: 'If true, pods of this node that are not listed have terminated' }),
  flows: Type.Array(ReportedFlow, { maxItems: 5000 }),
  gaps: Type.Optional(
    Type.Array(Type.Object({ from: time('Start'), until: time('End') }), {
      maxItems: 100,
      description: "Periods in which the node's flows are incomplete",
    }),
  ),
})

export const AgentReport = Type.Object({
  clockOffset: Type.Integer({ minimum: -4e15, maximum: 4e15, description: 'Broker minus agent time in microseconds' }),
  state: AgentState,
  report: Type.Optional(NodeReport),
})

export const AgentParams = Type.Object({ node: name('Node name') })

export const ReportReceipt = Type.Object({
  time: count("The broker's clock in Unix microseconds"),
  rejected: count('Flows that were not stored'),
  reason: Type.Optional(Type.String({ description: 'Why the first of them was rejected' })),
  requests: Type.Optional(Type.Array(NodeStateRequest, { description: 'Open requests for the state of this node' })),
  unverified: Type.Optional(count('Flows that were stored in the namespace _unverified, because their pod is unknown')),
})

export const AgentRecord = Type.Object({
  node: Type.String(),
  health: enumSchema(
    ['ok', 'degraded', 'silent'],
    'degraded: it reports a problem, or late; silent: no report for 30 seconds',
  ),
  lastReport: Type.String({ format: 'date-time' }),
  secondsSinceReport: Type.Number(),
  delaySeconds: Type.Optional(Type.Number({ description: 'The age of its last report on arrival' })),
  clockOffsetSeconds: Type.Number({ description: 'The correction applied to the times that the agent reports' }),
  ...AgentState.properties,
  lastOutage: Type.Optional(
    Type.Object(
      { from: count('Unix microseconds'), until: count('Unix microseconds') },
      { description: 'The last period of more than 30 seconds in which no agent ran on the node' },
    ),
  ),
})

const RecordingAdvice = Type.Object(
  {
    hubble: Type.Optional(Type.String({ description: 'How to record from Hubble, if the cluster runs Cilium' })),
    names: Type.String({ description: 'How to make Hubble record DNS names' }),
    dnsPolicy: Type.Optional(Type.Array(Type.String(), { description: 'The lines of the policy for that, in YAML' })),
  },
  { description: "What is possible on the cluster's platform. Only for clusters with Cilium" },
)

export const AgentList = Type.Object({
  items: Type.Array(AgentRecord),
  advice: Type.Optional(RecordingAdvice),
  nodesWithoutAgent: Type.Optional(
    Type.Array(Type.String(), { description: "Nodes that run pods, if the broker has the cluster's objects" }),
  ),
})

export type ReportedPod = Static<typeof ReportedPod>
export type ReportedFlow = Static<typeof ReportedFlow>
export type AgentState = Static<typeof AgentState>
export type NodeReport = Static<typeof NodeReport>
export type AgentReport = Static<typeof AgentReport>
export type ReportReceipt = Static<typeof ReportReceipt>
export type RecordingAdvice = Static<typeof RecordingAdvice>
export type AgentRecord = Static<typeof AgentRecord>
