/** Decides whether a Service or port that a tree no longer has was retired, or was lost while it still had clients. */
import { routesByService } from '#analysis/service/check-routes'
import { selectedPods } from '#analysis/service/cluster-index'
import type { Finding } from '#base/finding'
import type { Context } from '#context/context'
import type { Cluster } from '#model/cluster'
import { keyOf } from '#model/meta'
import { platformObjectsOf } from '#model/platform-object'
import { describePod } from '#model/pod'
import type { Service } from '#model/service'
import { backendAt } from './adjust-for-absence'
import { dependenciesOf, dependencyCauseKey } from './dependencies'
import { asProblem, type Found } from './find-problems'
import { missingServiceCause } from './missing-services'

type Sides = { readonly before: Context; readonly after: Context }

/** Returns the removals and the other new findings. Those that follow from a removal share its cause. */
export function explainRemovals(sides: Sides, removals: readonly Finding[], added: readonly Found[]): readonly Found[] {
  const { before, after } = sides
  const causes = new Map<string, string>()
  const explained = removals.map((finding): Found => {
    const key = `${finding.object?.namespace}/${finding.object?.name}`
    const old = before.cluster.services.get(key)
    if (old === undefined) return { problem: asProblem(finding) }
    const causeId = `removal ${key}`
    const successor = after.cluster.services.has(key) ? undefined : successorOf(sides, old)
    const isMoved = successor !== undefined && successor.meta.namespace !== old.meta.namespace
    for (const id of [
      key,
      dependencyCauseKey('check.dependency-missing', old.meta),
      dependencyCauseKey('check.dependency-port-missing', old.meta),
    ])
      causes.set(id, causeId)
    const pod = remainingPod(after.cluster, old)
    if (pod !== undefined) causes.set(missingServiceCause(pod), causeId)
    if (isMoved && pod !== undefined) {
      causes.set(`Service ${keyOf(successor.meta)}`, causeId)
      const message = `the Service moves to namespace ${successor.meta.namespace}, but ${pod} stays, so neither name reaches it`
      const hint = `set metadata.namespace of the Service to ${old.meta.namespace}`
      return {
        problem: {
          ...asProblem({ ...finding, severity: 'error', origin: successor.meta.origin, message, hint }),
          causeId,
        },
      }
    }
    const problem = { ...asProblem(finding), causeId }
    if (finding.path === 'spec.clusterIP') {
      causes.set(dependencyCauseKey('check.dependency-unresolved', old.meta), causeId)
      return { problem: pod === undefined ? problem : { ...problem, severity: 'error' } }
    }
    // Other checks cover the clients that the input shows. If it shows none, the clients have the address in their code.
    if (pod === undefined || hasKnownClients(before, key) || !losesAddress(after.cluster, old)) return { problem }
    const change =
      successor === undefined
        ? finding.message
        : `the Service is renamed to ${successor.meta.name}, so its old name no longer resolves`
    const evidence = [`${pod} still runs, and the change updates no client`]
    return {
      problem: {
        ...problem,
        severity: 'error',
        message: change,
        evidence,
        origin: successor?.meta.origin ?? problem.origin ?? old.meta.origin,
      },
    }
  })
  const withCause = (found: Found): Found => {
    const { problem, service } = found
    const { backend } = problem.code.startsWith('route.') ? backendAt(after.cluster, problem) : {}
    const causeId = [problem.causeId, backend && keyOf(backend), service && `Service ${keyOf(service)}`].flatMap(
      (id) => causes.get(id ?? '') ?? [],
    )[0]
    return causeId === undefined ? found : { ...found, problem: { ...problem, causeId } }
  }
  return [...added.map(withCause), ...explained]
}

/** Finds a new Service with the same name in another namespace, or with the same selector in the same namespace. */
function successorOf({ before, after }: Sides, { meta, selector }: Service): Service | undefined {
  return [...after.cluster.services.values()].find(
    (one) =>
      !before.cluster.services.has(keyOf(one.meta)) &&
      (one.meta.name === meta.name ||
        (one.meta.namespace === meta.namespace && JSON.stringify(one.selector) === JSON.stringify(selector))),
  )
}

function remainingPod(after: Cluster, old: Service): string | undefined {
  const [pod] = selectedPods(after, old)
  return pod && describePod(pod)
}

function hasKnownClients(before: Context, key: string): boolean {
  return (
    routesByService(before.cluster).has(key) ||
    dependenciesOf(before).some((one) => keyOf(one) === key) ||
    platformObjectsOf(before.cluster, 'api-extension').some(({ calls }) => calls.some((call) => keyOf(call) === key))
  )
}

/** Whether the Service is gone, or the same container port is now behind another Service port. */
function losesAddress(after: Cluster, old: Service): boolean {
  const service = after.services.get(keyOf(old.meta))
  return (
    service === undefined ||
    old.ports.some(
      ({ port, targetPort }) =>
        service.ports.every((one) => one.port !== port) &&
        service.ports.some((one) => one.targetPort === targetPort && old.ports.every((was) => was.port !== one.port)),
    )
  )
}
