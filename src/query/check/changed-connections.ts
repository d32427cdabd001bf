/** The connections that a change opens or closes. Only the workloads that it can affect are compared. */
import { type Finding, printRef } from '#base/finding'
import { groupBy } from '#base/group-by'
import { listOf } from '#base/text'
import { keyOf } from '#model/meta'
import type { ContainerPort } from '#model/pod'
import type { PortRanges } from '#trace/policy/decide'
import { policiesFor } from '#trace/policy/lane'
import type { Party } from '#trace/policy/party'
import { classOf } from '#trace/policy/world'
import { buildMatrix } from '#verify/policy/build-matrix'
import { diffMatrices, type MatrixChange } from '#verify/policy/diff-matrices'
import type { Matrix, WorkloadEnd } from '#verify/policy/matrix'
import { betweenParties } from '#verify/policy/matrix-lanes'
import { ownerOf } from '#verify/policy/pod-owner'
import type { Context } from '../context'
import { queryFinding } from '../findings'
import { policiesOf } from '../policy/policies'
import { indexObjects } from './suppression'

type Side = { readonly context: Context; readonly matrix: Matrix; readonly workloads: ReadonlyMap<string, WorkloadEnd> }

export function changedConnections(
  before: Context,
  after: Context,
): { readonly connections: readonly MatrixChange[]; readonly closed: readonly Finding[] } {
  const affected = affectedPods(before, after)
  const involving = ({ members }: WorkloadEnd): boolean =>
    members.some((party) => party.kind === 'pod' && affected.has(keyOf(party.pod.meta)))
  const sideOf = (context: Context): Side => {
    const matrix = buildMatrix(policiesOf(context).world, { involving })
    return { context, matrix, workloads: new Map(matrix.workloads.map((end) => [end.name, end])) }
  }
  const [old, next] = [sideOf(before), sideOf(after)]
  const connections = diffMatrices(old.matrix, next.matrix)
  const lost = connections.filter((change) => losesAccess(change, old, next))
  const closed = [...groupBy(lost, ({ dst }) => dst)].flatMap(([name, changes]) => {
    const target = next.workloads.get(name)?.members[0]
    if (target?.kind !== 'pod') return []
    return queryFinding('change.connection-closed', {
      object: ownerOf(after.cluster, target.pod),
      message: `network policy would deny connections from ${listOf(
        changes.map(({ src }) => src),
        4,
      )}`,
      hint: 'allow the clients that need access; add --flows or --broker to see which ones use it',
    })
  })
  return { connections, closed }
}

/** Closing a port that no container declares is the purpose of most policies. */
function losesAccess({ src, dst, change }: MatrixChange, old: Side, next: Side): boolean {
  const [was, is] = [old, next].map(({ context, workloads }) => {
    const [source, target] = [src, dst].map((name) => workloads.get(name)?.members[0])
    return (
      source && target && { ports: declaredPorts(target), ...betweenParties(policiesOf(context).world, source, target) }
    )
  })
  if (was === undefined || is === undefined) return false
  if (is.ports.length === 0) return change === 'removed'
  return is.ports.some(
    (port) => contains(was.allowed, port) && !contains(is.allowed, port) && !contains(is.unknown, port),
  )
}

function declaredPorts(party: Party): readonly ContainerPort[] {
  return party.kind === 'pod'
    ? [...party.pod.containers, ...party.pod.initContainers].flatMap(({ ports }) => ports)
    : []
}

function contains(ranges: PortRanges, { protocol, containerPort }: ContainerPort): boolean {
  return ranges.get(protocol)?.some(({ from, to }) => from <= containerPort && containerPort <= to) === true
}

/** Objects that can change what an unchanged policy matches. */
const sharedInput = /^(?:Node |CiliumCIDRGroup |ConfigMap .*\/cilium-config$)/

function affectedPods(before: Context, after: Context): ReadonlySet<string> {
  const [old, next] = [indexObjects(before.cluster), indexObjects(after.cluster)]
  const isChanged = (key: string): boolean => old.get(key) !== next.get(key)
  const affectsAll = [...next].some(([key, { origin }]) => sharedInput.test(key) && origin !== old.get(key)?.origin)
  const affected = new Set<string>()
  for (const context of [before, after]) {
    const { base } = policiesOf(context)
    // toServices and named egress ports make a Cilium policy depend on other objects.
    const dependsOnOthers = base.semantics.name === 'cilium'
    for (const [key, pod] of context.cluster.pods) {
      const subject = classOf(base, { kind: 'pod', pod })
      const policies = (['ingress', 'egress'] as const).flatMap(
        (direction) => policiesFor(base, direction, subject).policies,
      )
      const inputs = [
        `Pod ${key}`,
        `Namespace ${pod.meta.namespace}`,
        ...policies.map(({ source }) => printRef(source.object)),
      ]
      if (
        affectsAll ||
        inputs.some(isChanged) ||
        (dependsOnOthers && policies.some(({ direction }) => direction === 'egress'))
      )
        affected.add(key)
    }
  }
  return affected
}
