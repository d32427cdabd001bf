/** Completes the assessment of dependencies with what only the objects and other clients' flows show. */
import { groupBy } from '#base/group-by'
import { isIgnoredByAnnotation } from '#diagnosis/checks/suppression'
import { isScaledToZeroName, unresolvedNameCause } from '#diagnosis/node/unresolved-name'
import { isCurrent, minRepeats } from '#flows/assess-health'
import type { AssessedDependency, DependencyHealth } from '#flows/dependency-health'
import type { StoredFlow } from '#flows/flow'
import { dependencyKeyOf } from '#flows/group-dependencies'
import type { Cluster } from '#objects/model/cluster'
import { registrableDomainOf } from '#query/map/registrable-domain-of'
import type { Broker } from '../broker'
import { isRefusedByStandbys, readEarlierFlows, respondsToOthers } from './dependency-past'
import { hasOnlyHarmlessLeftovers } from './harmless-leftovers'

const usual = { severity: 'info', isUsual: true } as const

export async function gradeDependencies(
  broker: Broker,
  assessed: readonly AssessedDependency[],
): Promise<readonly AssessedDependency[]> {
  const cluster = broker.cluster?.()
  const changes = new Map<AssessedDependency, Partial<DependencyHealth>>()
  const unknownNames: AssessedDependency[] = []
  for (const one of assessed) {
    const { kind, basis, state, severity, signals } = one.health
    const { pod, detail, direction } = one.flow
    if (kind === 'timeout' && basis === 'change' && isCurrent(state) && direction === 'EGRESS') {
      // The server is not hung. Requests that the client gives up on are still a change, but one long wait is not.
      const hasTimeouts = (signals?.timeouts ?? 0) >= minRepeats
      if (await respondsToOthers(broker, one)) changes.set(one, hasTimeouts ? { severity: 'warning' } : usual)
    }
    const isRefused = kind === 'refused' && severity !== 'info'
    if (isRefused && (await isRefusedByStandbys(broker, cluster, one))) changes.set(one, usual)
    if (await hasOnlyHarmlessLeftovers(broker, one)) changes.set(one, usual)
    if (kind !== 'unresolved') continue
    const lookup = { name: detail?.lookup ?? '', pod: `${pod.namespace}/${pod.name}` }
    if (cluster !== undefined && isScaledToZeroName(cluster, lookup)) changes.set(one, usual)
    else if (cluster !== undefined && unresolvedNameCause({ cluster }, lookup).cause === 'unresolved') continue
    else if ((await readEarlierFlows(broker, one)).length > 0) changes.set(one, { basis: 'change' })
    else {
      // Programs look up optional names.
      if (severity === 'error') changes.set(one, { severity: 'warning' })
      if (!/\.svc(\.|$)|\.local$/.test(lookup.name)) unknownNames.push(one)
    }
  }
  // NXDOMAIN is the good answer of a blocklist, which a client asks about many names in one zone.
  for (const names of groupBy(unknownNames, ({ flow }) => zoneKeyOf(flow)).values())
    if (names.length >= minRepeats) for (const one of names) changes.set(one, usual)
  return assessed.map((one) => {
    const isIgnored = cluster !== undefined && isIgnoredIn(cluster, one)
    if (!isIgnored && !changes.has(one)) return one
    return { ...one, health: { ...one.health, ...changes.get(one), ...(isIgnored && { isIgnored }) } }
  })
}

function zoneKeyOf(flow: StoredFlow): string {
  return dependencyKeyOf({ ...flow, detail: { lookup: registrableDomainOf(flow.detail?.lookup ?? '') } })
}

/** The finding of `check` is about the client's pod, or about the server's if the client is not a pod. */
function isIgnoredIn(
  cluster: Cluster,
  { flow: { direction, pod, peer }, health: { kind } }: AssessedDependency,
): boolean {
  const { namespace, name } = direction === 'INGRESS' && peer?.kind === 'pod' ? peer : pod
  const code =
    kind === 'unresolved'
      ? 'flow.name-unresolved'
      : kind === 'slow' || kind === 'lossy'
        ? 'flow.degraded'
        : 'flow.failing'
  return isIgnoredByAnnotation(cluster, { namespace: namespace ?? '', name }, code)
}
