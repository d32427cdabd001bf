/** The result of `explain`: layers in packet order, each with facts and findings. */

import { type Finding, printRef, severityRank } from '#base/finding'

export const layerNames = [
  'name',
  'service',
  'slices',
  'pods',
  'rules',
  'conntrack',
  'policy',
  'traffic-policy',
  'recorded-failures',
] as const

export type LayerName = (typeof layerNames)[number]

export type LayerStatus = 'ok' | 'warning' | 'error' | 'skipped'

/** `evidence` lists addresses, rule lines and pods. The fix is in `hint`. */
export type ExplainFinding = Finding & {
  readonly evidence: readonly string[]
  /** The cause in a few words, if the code does not tell it. */
  readonly title?: string
  /** The workload to name in place of `object`, which is one of its pods. */
  readonly subject?: string
  /** A shell command for the next step. */
  readonly command?: string
  /** Set if the finding is that policies deny the asked connection or its lookup. */
  readonly isDenial?: true
  /** The YAML of the policies that `hint` refers to. */
  readonly policy?: string
  /** The node whose kube-proxy rules are out of date. */
  readonly staleNode?: string
  /** Findings with the same ID have one cause, even if they are about different Services. */
  readonly causeId?: string
  /** The workloads, routes and webhooks whose declared dependencies fail because of this. */
  readonly affects?: readonly string[]
  /** Set if the finding is the cause of one in an earlier layer. */
  readonly isRootCause?: boolean
  /** For a finding about recorded connections: one line that says what the agents saw. */
  readonly observation?: string
  /** For such a finding: the client pod or IP, the Service, DNS name or IP that it called, and the port. */
  readonly connection?: {
    /** The client as the message names it: a workload, if the counts are those of all its pods. */
    readonly client: string
    readonly source: string
    readonly target: string
    readonly port: number
    readonly protocol: string
    /** The parts of `observation` without its ends and its time. `details` is empty, or continues `counts`. */
    readonly counts: string
    readonly details: string
    /** Set if some of the connections work. */
    readonly isIntermittent?: true
  }
}

export type LayerTable = { readonly columns: readonly string[]; readonly rows: readonly (readonly string[])[] }

export type Layer = {
  readonly layer: LayerName
  readonly status: LayerStatus
  /** Statements that are shown whether or not the layer has a problem. */
  readonly facts: readonly string[]
  readonly table?: LayerTable
  readonly findings: readonly ExplainFinding[]
}

export type Explanation = {
  /** The Service, as `namespace/name`. */
  readonly service: string
  /** A one-sentence summary of the problem. */
  readonly sentence: string
  readonly layers: readonly Layer[]
  readonly findings: readonly ExplainFinding[]
  /** True when a trace is unknown or the dump does not implement Services, so the result is incomplete. */
  readonly isUndecided: boolean
}

export type ExplainLayerContent = Omit<Layer, 'layer' | 'status'>

/** Sorts the worst finding first and derives the layer's status from it. An `info` finding does not affect the status. */
export function buildExplainLayer(layer: LayerName, { facts, findings, table }: ExplainLayerContent): Layer {
  const has = (severity: Finding['severity']): boolean => findings.some((finding) => finding.severity === severity)
  const status = has('error') ? 'error' : has('warning') ? 'warning' : 'ok'
  return {
    layer,
    status,
    facts,
    ...(table !== undefined && table.rows.length > 0 && { table }),
    findings: findings.toSorted((a, b) => severityRank[a.severity] - severityRank[b.severity]),
  }
}

/** The message with its subject. That of a recorded failure names both ends, and its object is the client. */
export function sentenceOf({
  message,
  object,
  connection,
  subject: own,
}: Finding & Pick<ExplainFinding, 'connection' | 'subject'>): string {
  const subject = own ?? (object === undefined || connection !== undefined ? '' : printRef(object))
  if (object?.kind === 'Node' && message.startsWith(`${object.name}: `)) return `Node ${message}`
  return message.startsWith(subject) ? message : `${subject}: ${message}`
}
