/** The facts that items of several codes state. They are plain data: times are in RFC 3339, and days are UTC dates. */

import { printDay, printInstant } from '#flows/instant'
import type { Direction } from '#network/policy/rules/policy-rule'
import type { AppliedDifference } from '#policies/assessment/denied-today'
import { countUse } from '#policies/needs/count-use'
import type { Need } from '#policies/needs/need'
import type { Irregularity } from '#policies/needs/routine'
import { dayMicros } from '#policies/record/traffic'

/** `count` includes the `failed` attempts. */
export type RecordedTraffic = {
  readonly count: number
  readonly firstSeen: string
  readonly lastSeen: string
  readonly failed: number
  readonly bytes: number
  readonly days: readonly string[]
  /** Set if the record last shows connections that were already open when the agent started. */
  readonly wasOpen?: true
}

export type Fact =
  | ({ readonly kind: 'traffic' } & RecordedTraffic)
  | { readonly kind: 'not-recorded' }
  /** `declarations` name the fields of objects, such as a variable of a Deployment. */
  | { readonly kind: 'declared'; readonly declarations: readonly string[] }
  | { readonly kind: 'undeclared' }
  /** Other workloads read the same setting, and the record shows these calling the server. */
  | { readonly kind: 'shared-setting'; readonly callers: readonly string[] }
  /** `quietDays` counts the days on which its client had traffic before it began. */
  | {
      readonly kind: 'unusual'
      readonly quietDays?: number
      readonly why: Exclude<Irregularity['code'], 'only-declared' | 'inherited'>
    }
  /** Only this connection was recorded, before one of its ends was replaced. */
  | { readonly kind: 'inherited'; readonly from: string }
  /** `servers` has the open ports first. */
  | { readonly kind: 'scan'; readonly openPorts: number; readonly servers: readonly string[] }
  /** The connection is unexplained, and began at the time of a scan by its client. */
  | { readonly kind: 'began-with-scan' }
  /** Its server is the metadata address of a cloud. */
  | { readonly kind: 'metadata-server' }
  /** A route leads to its server, and neither the objects nor the record show the proxy of that route. */
  | { readonly kind: 'proxy-absent' }
  | AddressesFact
  /** Why several peers or ports are one decision. */
  | { readonly kind: 'grouped'; readonly reason: string }
  | BlockedFact
  | OtherClusterFact
  | Caution
  | { readonly kind: 'lookup-refused'; readonly name: string }
  | ({ readonly kind: 'applied-policy' } & AppliedDifference)
  /** Portolan does not edit Calico's policies. `rule` is JSON, and belongs before `place`. */
  | { readonly kind: 'calico-rule'; readonly rule: string; readonly place: string }
  /** The rule admits the pods that match `selector`, whatever their names. */
  | { readonly kind: 'selected-by'; readonly workload: string; readonly selector: string }
  | { readonly kind: 'workload-gone'; readonly workload: string }
  /** The policies are at an end that this review cannot edit. */
  | { readonly kind: 'denied-elsewhere'; readonly policies: readonly string[]; readonly namespaces: readonly string[] }
  /** These select the connection's pod in that direction. `file` is absent for one that is only applied. */
  | {
      readonly kind: 'denied-by'
      readonly direction: Direction
      readonly policies: readonly { readonly policy: string; readonly file?: string; readonly line?: number }[]
    }
  | { readonly kind: 'rule-has-service-port'; readonly servicePort: number; readonly targetPort: number }
  /** One end is not in the input. `namespace` is the one in which the rules admit it, if they name one. */
  | { readonly kind: 'peer-absent'; readonly namespace: string | null }
  | { readonly kind: 'ping-unsupported' }
  /** No kind of policy in this cluster can allow the server by its name. */
  | { readonly kind: 'no-name-rules' }
  | { readonly kind: 'only-through-trial' }
  /** Only another recording can show its calls. */
  | { readonly kind: 'record-again' }
  /** The cluster has no policy, so a run of the workload is recorded without a trial. */
  | { readonly kind: 'needs-no-trial' }
  /** The user has denied a set that includes the connection, so only its own id allows it. */
  | { readonly kind: 'inside-denial'; readonly denial: string }
  /** `exception` is the narrower pattern that would allow the connection. */
  | { readonly kind: 'against-guarantee'; readonly guarantee: string; readonly exception: string | null }
  | { readonly kind: 'trial-against-guarantee' | 'offer-against-guarantee'; readonly guarantee: string }
  /** The wider rule that a choice writes, in the form that the user can edit. */
  | { readonly kind: 'offered-pattern'; readonly pattern: string }
  /** A choice is not offered, because its rule would let this client reach this server. */
  | {
      readonly kind: 'rule-against-guarantee'
      readonly guarantee: string
      readonly client: string
      readonly server: string
      readonly ports: string
    }
  /** A choice is not offered, because its rule would admit a part of this denial. */
  | { readonly kind: 'rule-against-denial'; readonly denial: string }
  /** No choice blocks it, because the line at `place` would still admit it. `command` removes that line. */
  | { readonly kind: 'admitted-by-line'; readonly place: string; readonly command: string | null }
  /** These wanted connections have the same labels at both ends, so no rule can block the item alone. */
  | { readonly kind: 'needs-own-label'; readonly connections: readonly string[] }
  | { readonly kind: 'command'; readonly purpose: 'start-trial' | 'delete-policy'; readonly command: string }

/** The recorded addresses of a name, from all of its clients. `changedOn` is the last date with a new one, unless that is its first. */
export type AddressesFact = {
  readonly kind: 'server-addresses'
  readonly server: string
  readonly count: number
  readonly changedOn: string | null
}

/** The latest attempts have failed under the applied policies. */
export type BlockedFact = {
  readonly kind: 'blocked'
  readonly since: string
  readonly lastAttempt: string
  readonly lastSuccess: string | null
  readonly attempts: number
  readonly workedDays: number
  readonly policies: readonly string[]
}

/** `taken` and `declined` are the answers to an offer, such as a group. */
export type OtherAnswer = 'allowed' | 'denied' | 'waiting' | 'taken' | 'declined' | 'none'

/** What the cluster of `--like` has answered. With `isProposed`, the item's suggested choice follows from that. */
export type OtherClusterFact = {
  readonly kind: 'other-cluster'
  readonly cluster: string
  readonly answer: OtherAnswer
  readonly isDeclaredHere: boolean
  readonly isProposed: boolean
}

/** A reason why only its own id allows a connection. */
export type Caution =
  | { readonly kind: 'pod-without-owner'; readonly pod: string }
  | { readonly kind: 'no-label'; readonly workload: string; readonly advice: string }
  | { readonly kind: 'address-without-owner' }
  | { readonly kind: 'deny-rule'; readonly policies: readonly string[] }
  /** The applied policies deny it too, and the record does not show it failing. */
  | { readonly kind: 'denied-today' }
  /** The applied policies deny it, and it works only on a connection that was already open. */
  | { readonly kind: 'fails-on-reconnect' }

export function recordedTrafficOf(needs: readonly Need[]): RecordedTraffic | undefined {
  const use = countUse(needs)
  if (use === undefined) return undefined
  return {
    ...use,
    firstSeen: printInstant(use.firstSeen),
    lastSeen: printInstant(use.lastSeen),
    days: [...use.days].sort((a, b) => a - b).map((day) => printDay(day * dayMicros)),
    ...(needs.every(({ facts }) => facts.every(({ wasOpen }) => wasOpen)) && { wasOpen: true }),
  }
}

/** How the record and the settings show these needs. */
export function evidenceFacts(needs: readonly Need[]): readonly Fact[] {
  const traffic = recordedTrafficOf(needs)
  return [traffic === undefined ? { kind: 'not-recorded' } : { kind: 'traffic', ...traffic }, ...declaredFacts(needs)]
}

export function declaredFacts(needs: readonly Need[]): readonly Fact[] {
  const declarations = [...new Set(needs.flatMap(({ reasons }) => [...reasons]))]
  return declarations.length === 0 ? [] : [{ kind: 'declared', declarations }]
}
