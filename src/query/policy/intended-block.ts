/** What `explain`, `policy eval`, `generate` and the builder say about a connection that the user has blocked. */

import { escapeControlCharacters } from '#base/text'
import type { Context } from '#diagnosis/context/context'
import type { EndpointConnection } from '#network/policy/evaluate/endpoint'
import type { IntendedBlock } from '#policies/assessment/find-block'
import { copiesOf } from '#policies/store/copied-decisions'

/** Without `isEnforced`, the sentence states only the decision. */
export function wordBlock({ connection, guarantee, reason, place }: IntendedBlock, isEnforced = true): string {
  const decision = guarantee === null ? 'the denial' : `the guarantee '${guarantee}'`
  return escapeControlCharacters(
    `${connection} ${isEnforced ? 'is blocked on purpose' : 'should be blocked'}${reason === null ? '' : ` ("${reason}")`}, by ${decision} in ${place}`,
  )
}

export const unknownIntent =
  'the block may be intended, so first run portolan policy review with the directory of the policies'

/** Whether a review has written the policies of an end, while the input lacks the decisions of that review. */
export function mayBeIntended({ cluster, options }: Context, connections: readonly EndpointConnection[]): boolean {
  if (options.decisionFiles?.length) return false
  const ends = connections.flatMap(({ source, target }) => [source, target])
  const namespaces = new Set(ends.flatMap((end) => (end.kind === 'pod' ? end.pod.meta.namespace : [])))
  // A copy has every decision with an end in its namespace.
  if ([...copiesOf(cluster)].some(([name, { problem }]) => namespaces.has(name) && problem === undefined)) return false
  return [...cluster.networkPolicies.values(), ...cluster.ciliumPolicies.values()].some(
    ({ meta }) => namespaces.has(meta.namespace) && meta.labels['app.kubernetes.io/managed-by'] === 'portolan',
  )
}
