/** The data between the steps of `--probe`: the question, the planned attempts, the controls and the results. */

import type { Context } from '#diagnosis/context/context'
import type { Resolution } from '#diagnosis/dependencies/dependency'
import type { Candidate, EntryPoint } from '#network/routes/entry-point'
import type { HttpRequest } from '#network/routes/http-request'
import type { Meta } from '#objects/model/meta'
import type { Pod } from '#objects/model/pod'
import type { Service, ServicePort } from '#objects/model/service'
import type { Connections } from '#objects/model/stage'
import type { Attempt, ClientAttempt, EntranceAttempt, PodTrial, ProbeRequest } from '#objects/reports/attempt'
import type { Logs } from '#objects/reports/container-log'
import type { Symptom } from '#objects/reports/symptom'

export type ProbeQuestion = {
  readonly resolutions: readonly Resolution[]
  /** Set if the user gave a URL that enters through a proxy. `clients` are the pods of the SOURCE. */
  readonly ingress?:
    | {
        readonly request: HttpRequest
        readonly entry: EntryPoint
        readonly rule: Candidate
        readonly clients?: readonly Pod[]
      }
    | undefined
  /** The name or address that the user typed. */
  readonly typedHost?: string | undefined
  readonly typedPort?: number | undefined
  /** Set if the question comes from pasted text. */
  readonly symptom?: Pick<Symptom, 'error' | 'client'> | undefined
  /** Controls may enter namespaces that are not on the path. */
  readonly usesAllNamespaces?: boolean | undefined
  /** The user named the client, so its pod may get an ephemeral container. */
  readonly hasSource: boolean
  /** The path is that of the user's URL. Otherwise Portolan chooses `/`. */
  readonly hasUrl: boolean
}

export type PodPlan = {
  readonly pod: Pod
  readonly port: number
  /** The part of the path that a route matches. */
  readonly prefix?: string | undefined
  /** Replaces a host name that Portolan guessed. */
  readonly host?: string | undefined
  /** The pod is ready because the kubelet reaches this port at its address. */
  readonly isReached?: boolean
}
export type ClientPlan = {
  readonly pod: Pod
  readonly host: string
  readonly request: ProbeRequest
  /** The objects already show why it fails, so it needs no control. */
  readonly isPredicted?: boolean
  /** Network policies deny it every backend, so its attempt tests whether they are enforced. */
  readonly isDenied?: boolean
}

/** One port of one destination. */
export type ProbePlan = {
  readonly service?: Service | undefined
  readonly servicePort?: ServicePort | undefined
  readonly request: ProbeRequest
  /** A client is known to use the request's protocol and host name. Otherwise they are Portolan's guess. */
  readonly isUsed: boolean
  /** The API server is a client, and no object stops it. */
  readonly isOfApiServer?: boolean
  /** How to make the proxy use the other scheme. */
  readonly schemeFix?: string | undefined
  readonly backends: readonly PodPlan[]
  readonly clients: readonly ClientPlan[]
  /** The number of ready backends, of which only some are tried. */
  readonly total: number
}

export type ProbePlans = Pick<ProbeQuestion, 'ingress' | 'hasSource' | 'hasUrl' | 'symptom' | 'usesAllNamespaces'> & {
  readonly entrance?: EntrancePlan | undefined
  readonly proxy?: ProxyPlan | undefined
  /** The user's method, if it can change data. At most one attempt has it. */
  readonly write?: string | undefined
  readonly destinations: readonly ProbePlan[]
  readonly notTried: readonly string[]
}

export type EntrancePlan = {
  readonly request: ProbeRequest
  /** The pod of the SOURCE. Without one, the client is the machine that runs Portolan. */
  readonly pod?: Pod | undefined
  /** Why nothing is sent. */
  readonly skipped?: string | undefined
  /** The addresses and host names that the cluster publishes for the entrance. */
  readonly published: readonly string[]
  /** Set if the host is the address of this node. */
  readonly node?: string | undefined
  readonly service?: Service | undefined
  readonly object: Meta
  readonly connections: Omit<Connections, 'stage'>
}

/** `isBehindTls` means that clients get the load balancer's certificate, and not the proxy's. */
export type ProxyPlan = PodPlan & { readonly request: ProbeRequest; readonly isBehindTls: boolean }

/** What a control changes. */
export type Variation =
  | 'the pod’s address'
  | 'another client'
  | 'a second client'
  | 'an allowed client'
  | 'the server’s node'
  | 'another node'
  | 'the reverse direction'
  | 'the host network'
  | 'from inside'
  | 'a trailing dot'
  | 'a search domain'
  | 'a cluster name'
  | 'cluster DNS'
  | 'the upstream server'

/** A connection without data, or with `name` a DNS query. `server` is the pod that has the address. */
export type Target = { readonly host: string; readonly port: number; readonly server?: Pod; readonly name?: string }

export type Varied = Target & {
  readonly varies: Variation
  /** The first that has a tool for it sends it. Without any, the user gets a command to run on `node`. */
  readonly pods: readonly Pod[]
  readonly node?: string | undefined
}

export type Control = Varied & { readonly of: ClientPlan | ProxyPlan | EntrancePlan | ProbePlan }
export type ControlRow = Control & { readonly pod: Pod | undefined; readonly attempt: Attempt }

/** The lists are in the order of the plans. */
export type ProbeResults = {
  readonly entrance?: EntranceAttempt | undefined
  readonly proxy?: Attempt | undefined
  /** If the proxy was tried both with and without a PROXY header, the attempt that does not count. */
  readonly otherHeader?: Attempt | undefined
  readonly controls?: readonly ControlRow[]
  readonly destinations: readonly {
    readonly backends: readonly PodTrial[]
    readonly clients: readonly ClientAttempt[]
  }[]
  /** The logs of the pods that failed a request, read afterward. `since` is when the attempts began. */
  readonly after?: (Pick<Logs, 'byPod'> & { readonly since: number }) | undefined
}

export type ProbeRun = { readonly context: Context; readonly plans: ProbePlans; readonly results: ProbeResults }
