/** What one way of reading policies must tell the evaluator; Kubernetes' own is `k8s-semantics.ts`. */
import type { Ip } from '#base/ip'
import type { Prefix } from '#base/prefix'
import type { Cluster } from '#model/cluster'
import type { NamedPort } from '#model/pod'
import type {
  CompiledPolicy,
  Direction,
  Match,
  PeerMatch,
  PolicyProtocol,
  PolicyRule,
  PortMatch,
  SubjectMatch,
} from '#policy/rules/policy-rule'
import type { Endpoint, EndpointClass, Locality } from './endpoint'
import type { Decision, PolicyReason } from './result'

/** A rule of a policy that holds for the subject, and whose peers match the peer. */
export type MatchedRule = {
  readonly policy: CompiledPolicy
  readonly rule: PolicyRule
  /** Those that match, surely ones before others; empty for a rule that holds for any peer. */
  readonly peers: readonly PeerMatch[]
  readonly isCertain: boolean
}

/** One direction between two classes: everything about it but protocol and port. */
export type DirectionRules = {
  readonly direction: Direction
  readonly subject: EndpointClass
  readonly peer: EndpointClass
  readonly locality: Locality
  /** Those that hold for the subject in this direction, in the order that the semantics gave them. */
  readonly policies: readonly CompiledPolicy[]
  /** In the order of policies and of rules in them. */
  readonly matched: readonly MatchedRule[]
  /** What names of ports stand for in it. */
  readonly portNames: readonly NamedPort[]
}

/** A matched rule whose ports match as well, and which of them do; `ports` is empty for a rule of any port. */
export type RuleAtPort = MatchedRule & { readonly ports: readonly PortMatch[] }

export type ConnectionPoint = {
  readonly protocol: PolicyProtocol
  readonly port: number
  /** Absent when it is not known. */
  readonly icmpCode?: number
  /** A fragment without ports, of a datagram whose first fragment was not seen. */
  readonly isLostFragment?: boolean
  /** It stands for the ports of a stretch that are decided alike, and reasons name none of them. */
  readonly isStretch?: boolean
}

/** The decision with its reasons, as far as it is the semantics' own. */
export type ExplainedDecision = {
  readonly decision: Decision
  readonly because: readonly [PolicyReason, ...PolicyReason[]]
  /** Those among the rules at the port that decide. */
  readonly deciding: ReadonlySet<PolicyRule>
  readonly tiers: string
  readonly changes: readonly string[]
}

export type Semantics = {
  /** For messages. Code checks the capabilities below instead. */
  readonly name: string
  /** Completes "3 policies, as …". */
  readonly description: string
  /** The policies that apply in addition to NetworkPolicies. */
  readonly ownPolicies: (cluster: Cluster) => Cluster['tierPolicies'] | Cluster['ciliumPolicies']
  /** The first matching rule of the highest tier decides. Otherwise rules have no order, and a deny rule wins. */
  readonly hasTiers: boolean
  /** The API server is matched as an entity and not by its address. */
  readonly hasEntities: boolean
  /** Compiled policies select pods with Kubernetes label selectors, so they can be indexed by label. */
  readonly usesLabelSelectors: boolean
  /** A direction that no policy selects is always allowed, so the matrix can skip it. */
  readonly allowsUnselected: boolean
  /** A policy can depend on objects other than its pods, for example on a Service. */
  readonly dependsOnOtherObjects: boolean
  /** Every policy that counts, in the order in which it is met. */
  readonly compile: (cluster: Cluster) => readonly CompiledPolicy[]
  /** What tells parties apart beside namespace, labels and named ports: the class of two parties with one key is one. */
  readonly distinguish: (endpoint: Endpoint, ip: Ip | undefined) => string
  /** Whether ranges of addresses can match pods and nodes, so that classes must tell them apart by address. */
  readonly seesAddressOf: (kind: EndpointClass['kind']) => boolean
  readonly matchSubject: (subject: SubjectMatch, of: EndpointClass) => boolean
  /** Asked once for each class. */
  readonly matchPeer: (peer: PeerMatch, of: EndpointClass) => Match
  /** Every range of addresses that a match may ask for: addresses are cut by them. */
  readonly rangesOf: (policies: readonly CompiledPolicy[]) => readonly Prefix[]
  /**
   * What `decide` reads of a lane beside policies, rules, their open peers, nearness and the target's named ports: lanes
   * that agree in all decide alike. Absent when it reads nothing else.
   */
  readonly directionText?: (directionRules: DirectionRules) => string
  /** What names of ports stand for; the target's own without it, or where it is undefined. */
  readonly portNames?: (direction: Direction, target: EndpointClass) => readonly NamedPort[] | undefined
  /** Why a name stands for no port of that lane. */
  readonly explainName?: (name: string, direction: Direction) => string | undefined
  /** Ports that it treats apart from what rules say of them. */
  readonly ownPorts?: (protocol: PolicyProtocol) => readonly number[]
  /** The decision alone; `rules` are those of the lane that match the port as well. Must agree with `judge`. */
  readonly decide: (directionRules: DirectionRules, rules: readonly RuleAtPort[], at: ConnectionPoint) => Decision
  readonly evaluator: (
    directionRules: DirectionRules,
    rules: readonly RuleAtPort[],
    at: ConnectionPoint,
  ) => ExplainedDecision
  /** Why a policy does not hold for a subject. */
  readonly explainSubject: (policy: CompiledPolicy, of: EndpointClass) => string
  /** Why a peer of a rule does not match. */
  readonly explainPeer: (peer: PeerMatch, of: EndpointClass) => string
  readonly notes: (source: EndpointClass, target: EndpointClass, at: ConnectionPoint) => readonly string[]
}
