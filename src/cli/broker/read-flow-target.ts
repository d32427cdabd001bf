/** Asks the broker what a name in `top` or `flows` means. */
import { didYouMean } from '#base/closest-name'
import { Failure } from '#base/failure'
import { FlowTarget } from '#wire/flow-target-record'
import { TargetList } from '#wire/map-record'
import { type BrokerClient, unlessOld } from './broker-client'

/** An older broker knows only workloads. */
export async function readFlowTarget(client: BrokerClient, name: string): Promise<FlowTarget> {
  const path = `/api/v1/targets/filter?${new URLSearchParams({ name })}`
  return (
    (await unlessOld(client.getJson(path, FlowTarget))) ?? { filter: 'workload', values: [name], workloads: [name] }
  )
}

/** For an empty result: fails if a name in the query belongs to nothing, so that a typo does not read as "no traffic". */
export async function requireKnownNames(
  client: BrokerClient,
  targets: readonly FlowTarget[],
  namespaces: readonly string[],
): Promise<void> {
  const [error] = targets.flatMap((one) => one.error ?? [])
  if (error !== undefined) throw new Failure('usage.not-found', error)
  const list = namespaces.length === 0 ? undefined : await unlessOld(client.getJson('/api/v1/targets', TargetList))
  const known = new Set([...(list?.workloads ?? []), ...(list?.services ?? [])].map((id) => id.split('/')[0] ?? ''))
  const unknown = namespaces.find((one) => known.size > 0 && !known.has(one))
  if (unknown !== undefined)
    throw new Failure(
      'usage.not-found',
      `the broker knows no pod in namespace ${unknown}${didYouMean(unknown, known) ?? ''}`,
    )
}
