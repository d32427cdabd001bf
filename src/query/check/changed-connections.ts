/** The connections that a change opens or closes. Only the workloads that it can affect are compared. */

import { type Finding, type ObjectRef, printRef } from '#base/finding'
import { groupBy } from '#base/group-by'
import { countOf, listOf } from '#base/text'
import { keyOf } from '#model/meta'
import type { ContainerPort } from '#model/pod'
import type { PortRanges } from '#trace/policy/decide'
import { judgeDirection } from '#trace/policy/judge-direction'
import { policiesFor } from '#trace/policy/lane'
import type { Party } from '#trace/policy/party'
import { nearnessOf } from '#trace/policy/party-facts'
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
  const losses = connections.flatMap((change) => lostAccess(change, old, next) ?? [])
  const objects = indexObjects(after.cluster)
  const closed = [...groupBy(losses, ({ cause }) => printRef(cause))].map(([key, own]): Finding => {
    const names = (some: readonly Loss[], end: 'src' | 'dst'): string =>
      listOf([...new Set(some.map((loss) => loss[end]))], 3)
    const origin = objects.get(key)?.origin
    const finding = queryFinding('change.connection-closed', {
      object: own[0].cause,
      ...(origin && { origin }),
      message: `${countOf(own.length, 'connection')} would be denied, from ${names(own, 'src')} to ${names(own, 'dst')}`,
      hint: 'allow the clients that need access; add --flows or --broker to see which ones use it',
    })
    const dns = own.filter(({ isDns }) => isDns)
    if (dns.length === 0) return finding
    const message = `${names(dns, 'src')} would lose access to cluster DNS`
    return { ...finding, severity: 'error', message, hint: `allow DNS over UDP and TCP to ${names(dns, 'dst')}` }
  })
  return { connections, closed }
}

/** `cause` is the policy that denies the connection, or else the destination workload. */
type Loss = { readonly src: string; readonly dst: string; readonly cause: ObjectRef; readonly isDns: boolean }

/** Closing a port that no container declares is the purpose of most policies, so it is not a loss. */
function lostAccess({ src, dst, change }: MatrixChange, old: Side, next: Side): Loss | undefined {
  const [was, is] = [old, next].map(({ context, workloads }) => {
    const [source, target] = [src, dst].map((name) => workloads.get(name)?.members[0])
    return source && target && { source, target, ...betweenParties(policiesOf(context).world, source, target) }
  })
  if (was === undefined || is?.target.kind !== 'pod') return undefined
  const declared = declaredPorts(is.target)
  const lost = declared.filter(
    (port) => contains(was.allowed, port) && !contains(is.allowed, port) && !contains(is.unknown, port),
  )
  if (declared.length === 0 ? change !== 'removed' : lost.length === 0) return undefined
  const { cluster, environment } = next.context
  const { pod } = is.target
  // With NodeLocal DNSCache, pods do not connect to the DNS pods.
  const servesDns = pod.meta.labels['k8s-app'] === 'kube-dns' && environment.nodeLocalDns.value.length === 0
  const dnsPort = servesDns ? lost.find(({ protocol }) => protocol === 'UDP') : undefined
  const cause = denyingPolicy(next.context, is, dnsPort ?? lost[0] ?? anyPort) ?? ownerOf(cluster, pod)
  return { src, dst, cause, isDns: dnsPort !== undefined }
}

const anyPort: ContainerPort = { protocol: 'TCP', containerPort: 80 }

function denyingPolicy(
  context: Context,
  { source, target }: Readonly<Record<'source' | 'target', Party>>,
  { protocol, containerPort: port }: ContainerPort,
): ObjectRef | undefined {
  const { world } = policiesOf(context)
  for (const [direction, subject, peer] of [
    ['egress', source, target],
    ['ingress', target, source],
  ] as const) {
    const ends = { subject: classOf(world, subject), peer: classOf(world, peer), nearness: nearnessOf(source, target) }
    const { decision, because } = judgeDirection(world, direction, { ends, at: { protocol, port } }).judgement
    if (decision === 'denied') return because.findLast(({ object }) => object !== undefined)?.object
  }
  return undefined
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
