/** Gives a pod the smallest requests and limits that its namespace admits. */

import { recordOf, recordsIn } from '#base/json'
import { type ClusterClient, httpStatusOf } from '../cluster/client'
import { type ApiObject, listObjects } from '../cluster/informer'
import { type Refusal, refusalOfError } from './refusal'

type Resource = 'cpu' | 'memory'
type Quantities = Readonly<Partial<Record<Resource, string>>>

/** The field `resources` of a container. */
export type PodResources = { readonly requests?: Quantities; readonly limits?: Quantities }

/** The limits with which the container works, in millicores and in bytes. */
export type WantedLimits = Readonly<Record<Resource, number>>

export type Admission<Created> =
  | { readonly kind: 'admitted'; readonly created: Created; readonly resources: PodResources }
  | { readonly kind: 'refused'; readonly refusal: Refusal }

export const mebibyte = 2 ** 20

/** Calls `create` with one set of resources after another, until the API server admits the object. */
export async function createAdmitted<Created>(
  client: ClusterClient,
  { namespace, wanted }: { readonly namespace: string; readonly wanted: WantedLimits },
  create: (resources: PodResources) => Promise<Created>,
): Promise<Admission<Created>> {
  const attempt = (resources: PodResources): Promise<Admission<Created>> =>
    create(resources).then(
      (created) => ({ kind: 'admitted', created, resources }),
      (error: unknown) => ({ kind: 'refused', refusal: refusalOfError(error) }),
    )
  const { withoutCpuLimit, complete } = fitResources(wanted, await listLimitRanges(client, namespace))
  const unthrottled = withoutCpuLimit && (await attempt(withoutCpuLimit))
  if (unthrottled?.kind === 'admitted') return unthrottled
  // A quota or a policy can demand every limit.
  const limited = await attempt(complete)
  // A LimitRange that the user may not list, or that is newer than the list, fills in its own defaults.
  return limited.kind === 'refused' && limited.refusal.kind === 'limit-range' ? attempt({}) : limited
}

async function listLimitRanges(client: ClusterClient, namespace: string): Promise<readonly ApiObject[]> {
  try {
    return (await listObjects(client, { path: `/api/v1/namespaces/${namespace}/limitranges` }))?.items ?? []
  } catch (error) {
    if (httpStatusOf(error) === 403) return []
    throw error
  }
}

/**
 * The requests are as small as possible, because the kubelet rejects a request that its node has no room for, and no scheduler has checked that.
 * `withoutCpuLimit` is absent if a LimitRange would add a CPU limit of its own.
 */
export function fitResources(
  wanted: WantedLimits,
  limitRanges: readonly Readonly<Record<string, unknown>>[],
): { readonly withoutCpuLimit: PodResources | undefined; readonly complete: PodResources } {
  // The pod has one container, so the bounds of both types apply to that container.
  const ranges = limitRanges
    .flatMap(({ spec }) => recordsIn(recordOf(spec).limits))
    .filter(({ type }) => type === 'Container' || type === 'Pod')
  const valuesOf = (field: string, resource: Resource): readonly number[] =>
    ranges.flatMap((range) => parseQuantity(recordOf(range[field])[resource]) ?? [])

  function chooseBounds(
    resource: Resource,
    unitsPerQuantity: number,
  ): { readonly request: number; readonly limit: number } {
    const toUnits = (value: number): number => Math.round(value * unitsPerQuantity)
    const min = Math.max(0, ...valuesOf('min', resource).map(toUnits))
    const limit = Math.min(Math.max(wanted[resource], min), ...valuesOf('max', resource).map(toUnits))
    const byRatio = valuesOf('maxLimitRequestRatio', resource).map((ratio) => Math.ceil(limit / ratio))
    return { request: Math.max(min, ...byRatio), limit }
  }

  const [cpu, memory] = [chooseBounds('cpu', 1000), chooseBounds('memory', 1)]
  const requests = { cpu: `${cpu.request}m`, memory: printBytes(memory.request) }
  const limits = { memory: printBytes(memory.limit) }
  const limitsCpu = ['default', 'max', 'maxLimitRequestRatio'].some((field) => valuesOf(field, 'cpu').length > 0)
  return {
    withoutCpuLimit: limitsCpu ? undefined : { requests, limits },
    complete: { requests, limits: { ...limits, cpu: `${cpu.limit}m` } },
  }
}

const suffixes: Readonly<Record<string, number>> = {
  ...{ n: 1e-9, u: 1e-6, m: 1e-3, k: 1e3, M: 1e6, G: 1e9, T: 1e12, P: 1e15, E: 1e18 },
  ...{ Ki: 2 ** 10, Mi: 2 ** 20, Gi: 2 ** 30, Ti: 2 ** 40, Pi: 2 ** 50, Ei: 2 ** 60 },
}

/** Parses a quantity of the Kubernetes API, such as `500m`, `16Mi` or `1e9`. */
function parseQuantity(value: unknown): number | undefined {
  const [, number, suffix = ''] = /^([\d.]+(?:[eE][+-]?\d+)?)([A-Za-z]*)$/.exec(String(value)) ?? []
  return number === undefined ? undefined : Number(number) * (suffixes[suffix] ?? 1)
}

function printBytes(bytes: number): string {
  return bytes > 0 && bytes % mebibyte === 0 ? `${bytes / mebibyte}Mi` : String(bytes)
}
