/** Warns of what the objects say will happen one day, although the record lacks it. Only the user knows whether it needs a rule. */

import type { Finding } from '#base/finding'
import { groupBy } from '#base/group-by'
import { memoize } from '#base/memoize'
import { shellCommand } from '#base/shell-command'
import { joinWithLimit } from '#base/text'
import type { KnownService } from '#flows/directory'
import { tunnelPorts } from '#network/istio/membership'
import type { Cluster } from '#objects/model/cluster'
import { labelsMatchSelector } from '#objects/model/meta'
import { resolvePort } from '#objects/model/pod'
import { isHeadless } from '#objects/model/service'
import { enforcedToday } from '#policies/assessment/denied-today'
import type { Assessed } from '#policies/assessment/namespace-view'
import { endOfOwner } from '#policies/decisions/pattern-of-need'
import { reviewFinding } from '#policies/findings/review-findings'
import { builtInKinds } from '#policies/needs/lifetime'
import { isCurrent, type Need } from '#policies/needs/need'
import { liveServicesOf } from '#policies/needs/service-needs'
import { printEnd } from '#policies/patterns/pattern'
import { hasWrittenTemplate } from '#policies/record/label-meanings'
import { controllerOf } from '#policies/record/offer-groups'
import { membersOfSet, type PodGroup, printGroup, statedGroupOf } from '#policies/record/pod-groups'
import { ownerOfPod, type PodOwner, printOwner } from '#policies/record/pod-owners'
import { judgeNeed } from '#policies/standing/judge-need'

export function unrecordedEventNotes(view: Assessed): readonly Finding[] {
  return [...idleReplicaPorts(view), ...unrecordedJobs(view), ...operatedWorkloads(view)]
}

/**
 * Warns of the workloads that an operator runs.
 * What an operator does next is in its code, and in no object or flow. The warning ends once the namespace is closed.
 */
function operatedWorkloads(view: Assessed): readonly Finding[] {
  const { context, inventory, namespace } = view
  const objects = membersOfSet(inventory, { namespace, labels: {} }).flatMap((owner) => {
    if (owner.running.size === 0) return []
    const isCustom = !builtInKinds.includes(owner.kind) && !hasWrittenTemplate(owner) && !owner.hasRuns
    const controller = isCustom ? owner : controllerOf(context, owner)
    return controller === undefined ? [] : `${controller.kind} ${namespace}/${controller.name}`
  })
  if (objects.length === 0 || enforcedToday(view).length > 0) return []
  return [
    reviewFinding('review.weak-evidence', {
      message: `start a trial before you upgrade or reshape ${joinWithLimit([...new Set(objects)], 3)}, because an operator can then start pods that the record lacks`,
    }),
  ]
}

/**
 * Warns of the unused ports of a headless Service that the files deny between replicas.
 * Replicas can have a port that they use only when one joins or recovers.
 */
function idleReplicaPorts(view: Assessed): readonly Finding[] {
  const { context, inventory, namespace, needs } = view
  const amongReplicas = needs.filter(
    (need) => need.source.key === need.target.key && isCurrent(need) && Boolean(need.target.owner?.running.size),
  )
  const applicationOf = ({ target: { owner } }: Need): PodGroup | PodOwner | undefined =>
    statedGroupOf(inventory, owner) ?? owner
  return [...groupBy(amongReplicas, applicationOf).values()].flatMap(([need]) => {
    const { owner } = need.target
    const [use] = view.usesOf(need)
    const server = use?.pair.target.endpoint
    if (use === undefined || server?.kind !== 'pod' || owner === undefined) return []
    const isHeadlessService = ({ name }: KnownService): boolean => {
      const service = context.cluster.services.get(`${namespace}/${name}`)
      return service !== undefined && isHeadless(service)
    }
    const ports = liveServicesOf(inventory.index, namespace)
      .filter(
        (service) => isHeadlessService(service) && labelsMatchSelector(service.selector ?? {}, server.pod.meta.labels),
      )
      .flatMap((service) => service.ports.filter(({ protocol }) => protocol === 'TCP'))
      .flatMap(({ targetPort }) => resolvePort(server.pod, targetPort) ?? [])
      .filter((port) => !needs.some((other) => other.target.owner === owner && other.port === port))
      .filter(
        (port) =>
          judgeNeed(view, { ...need, port }, [{ ...use, pair: { ...use.pair, protocol: 'TCP', port } }]).kind ===
          'denied',
      )
    // A tunnel carries every port.
    if (ports.length === 0 || Object.values(tunnelPorts).some((port) => port === need.port)) return []
    const group = statedGroupOf(inventory, owner)
    const pods = group ? printGroup(group) : printEnd(endOfOwner(inventory, owner))
    const list = [...new Set(ports)].join()
    return reviewFinding('review.weak-evidence', {
      message: `the replicas of ${group ? pods : need.target.title} cannot reach each other on ${list}, which their headless Service lists and they have not used`,
      hint: `if a replica needs that to join or to recover, allow the pattern ${shellCommand`${`${pods} -> ${pods}:${list}`}`}`,
    })
  })
}

/**
 * Warns of the Jobs without a recorded run.
 * A Job that ended before the record, such as a migration, can run again with the next release.
 */
function unrecordedJobs({ context, inventory, namespace }: Assessed): readonly Finding[] {
  const jobs = (jobsByNamespace(context.cluster).get(namespace) ?? [])
    .map(({ meta: { name } }) => ownerOfPod(inventory, { namespace, name, workload: { kind: 'Job', name } }))
    .filter(({ running, isRecorded, isPeer }) => running.size === 0 && !isRecorded && !isPeer)
  if (jobs.length === 0) return []
  return [
    reviewFinding('review.weak-evidence', {
      message: `the record has no run of ${joinWithLimit([...new Set(jobs.map(printOwner))], 3)}, so the calls of another run can fail`,
      hint: 'allow its calls with portolan policy allow, or start a trial of the namespace before it runs again',
    }),
  ]
}

/** Groups the Jobs by namespace. The runs of a CronJob are left out, because it has an item of its own. */
const jobsByNamespace = memoize(({ workloads }: Cluster) =>
  groupBy(
    [...workloads.values()].filter(
      ({ meta }) => meta.kind === 'Job' && !meta.ownerReferences.some(({ kind }) => kind === 'CronJob'),
    ),
    ({ meta }) => meta.namespace,
  ),
)
