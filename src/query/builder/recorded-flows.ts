/** Flows prepared once for many policy edits, and the key under which equivalent flows share one evaluation. */
import type { DirectoryIndex } from '#flows/directory'
import type { Ends } from '#flows/intern-ends'
import type { ObservedFlow } from '#flows/observed-flow'
import type { Context } from '#query/context'
import { policiesOf } from '#query/policy/policies'
import { findAtom } from '#trace/policy/address-atoms'
import { addressOf } from '#trace/policy/party-facts'
import type { PolicyWorld } from '#trace/policy/world'
import { newJudge, pairsOf } from '#verify/policy/audit-judge'
import type { AuditParty } from '#verify/policy/audit-parties'
import type { Pair } from '#verify/policy/audit-refusals'

export type FlowSummary = {
  readonly source: string
  readonly destination: string
  readonly port: string
  readonly connections: number
}

/** `pair` is set for a flow between pods of two workloads. */
export type Member = { readonly flow: ObservedFlow; readonly pair: Pair | undefined }

/** The flows with one source, destination and port. */
export type FlowGroup = {
  readonly summary: FlowSummary
  readonly wasDropped: boolean
  readonly members: readonly Member[]
}

export type RecordedFlows = {
  readonly flows: readonly ObservedFlow[]
  /** Busiest first. */
  readonly groups: readonly FlowGroup[]
  readonly directory: DirectoryIndex
  readonly ends: Ends
}

type Names = Omit<FlowSummary, 'connections'>

export function prepareFlows(
  context: Context,
  flows: readonly ObservedFlow[],
  directory: DirectoryIndex,
): RecordedFlows {
  const judge = newJudge(policiesOf(context).base, directory)
  const byNames = new Map<string, { readonly names: Names; readonly all: Member[] }>()
  for (const flow of flows) {
    const pairs = pairsOf(judge, flow)
    const names = namesOf(flow, pairs)
    const key = `${names.source} ${names.destination} ${names.port}`
    const group = byNames.get(key) ?? { names, all: [] }
    byNames.set(key, group)
    group.all.push({ flow, pair: pairs.length === 1 ? pairs.find(isBetweenWorkloads) : undefined })
  }
  const groups = [...byNames.values()].map(({ names, all }) => groupOf(names, all))
  return {
    flows,
    directory,
    ends: judge.ends,
    groups: groups.sort((a, b) => b.summary.connections - a.summary.connections),
  }
}

function isBetweenWorkloads({ source, target }: Pair): boolean {
  return source.of.kind === 'pod' && target.of.kind === 'pod' && source.name !== target.name
}

function namesOf(flow: ObservedFlow, pairs: readonly Pair[]): Names {
  const list = (nameOf: (pair: Pair) => string): string => [...new Set(pairs.map(nameOf))].join(', ')
  const [own, peer] = [flow.pod.name, flow.peer?.name ?? flow.peerAddress ?? 'unknown']
  return {
    source: list(({ source }) => source.name) || (flow.direction === 'EGRESS' ? own : peer),
    destination: list(({ target }) => target.name) || (flow.direction === 'EGRESS' ? peer : own),
    port: list(({ port, protocol }) => `${port}/${protocol}`) || flow.protocol,
  }
}

/** A sender cannot see that its datagram was denied, so for UDP the destination's record decides. */
function groupOf(names: Names, all: readonly Member[]): FlowGroup {
  const [received = [], sent = []] = ['INGRESS', 'EGRESS'].map((direction) =>
    all.filter(({ flow }) => flow.direction === direction),
  )
  const isDrop = ({ flow }: Member): boolean => flow.decision === 'DROP'
  const wasDropped = all.every(isDrop) || (received[0]?.flow.protocol === 'UDP' && received.every(isDrop))
  const counts = (member: Member): boolean => wasDropped || !isDrop(member)
  // Both ends can report the same connection, so the larger count applies.
  const connections = Math.max(
    ...[received, sent].map((side) => side.filter(counts).reduce((sum, { flow }) => sum + flow.hits, 0)),
  )
  return { summary: { ...names, connections }, wasDropped, members: all.filter(counts) }
}

/** A selector treats all label values that the policy does not mention alike. Pairs with the same key get the same verdict. */
export function equivalenceKey(world: PolicyWorld, manifest: unknown): (pair: Pair) => string {
  const mentioned = new Set(JSON.stringify(manifest).match(/[\w.-]+/g))
  const isUnmentioned = (value: string): boolean => !mentioned.has(value) && /^[\w.-]+$/.test(value)
  const bySignature = new Map<string, number>()
  const byParty = new Map<AuditParty, number>()
  const idOf = (end: AuditParty): number => {
    const known = byParty.get(end)
    if (known !== undefined) return known
    const ip = addressOf(world.cluster, end.party, undefined)
    const signature = JSON.stringify([
      end.namespace,
      end.hasAllLabels,
      end.hasPorts,
      end.of.ports,
      Object.entries(end.of.labels).map(([key, value]) => (isUnmentioned(value) ? key : [key, value])),
      ip && [ip.family, findAtom(world.atoms[ip.family], ip)?.id],
      world.semantics.distinguish(end.party, ip),
    ])
    const id = bySignature.get(signature) ?? bySignature.size
    bySignature.set(signature, id)
    byParty.set(end, id)
    return id
  }
  return ({ source, target, port, protocol }) => `${idOf(source)} ${idOf(target)} ${port} ${protocol}`
}
