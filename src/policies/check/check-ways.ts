/** Tests the ways around the rules between two ends: a load balancer, a node port and a host port. */

import { printIp } from '#base/ip'
import { classifyAddress } from '#flows/address'
import type { Pattern } from '#policies/patterns/pattern'
import type { CheckedFiles, ExampleCall } from './known-ends'
import type { CheckResults, StillWorks, TypedConnection, WayFails } from './verdict'
import { typedConnectionOf } from './verdict'

export function stillWorks(connection: TypedConnection, { example, way, policies }: ExampleCall): StillWorks {
  return { kind: 'still-works', connection, example, way, policies }
}

/**
 * A public client has no other way in, so a failure is a conflict. So is one at `address`, which the user has typed.
 * Any other client can call the pods or the ClusterIP.
 */
export function checkWaysOfAllowed(
  { objects }: CheckedFiles,
  pattern: Pattern,
  address?: string,
): Partial<CheckResults> {
  const { client } = pattern
  const isOutside = client.kind === 'internet' || client.kind === 'range'
  if (objects === undefined || !(isOutside || client.kind === 'workload')) return {}
  const isPublic =
    client.kind === 'internet' || (client.kind === 'range' && classifyAddress(printIp(client.prefix.ip)) === 'internet')
  const ways = objects.tryWays(pattern)
  const typed = ways.filter((way) => way.address === address)
  const balanced = ways.filter(({ isBalanced }) => isBalanced)
  const meant = [typed, balanced, isOutside ? ways : []].find(({ length }) => length > 0) ?? []
  const connection = typedConnectionOf(pattern)
  const failures = meant.flatMap(({ way, keepsSource, deniedAt: direction }): readonly WayFails[] =>
    direction === undefined ? [] : [{ kind: 'way-fails', connection, way, direction, isOutside, keepsSource }],
  )
  // A client needs only one of the node ports.
  const reported = meant === ways && failures.length < ways.length ? [] : failures.slice(0, 1)
  return isPublic || typed.length > 0 ? { conflicts: reported } : { notes: reported }
}
