/** A name can move while its clients in one namespace are idle. The calls of the other namespaces then show its new address. */

import type { ObservedFlow } from './observed-flow'

/** The names of the servers outside the cluster that these flows have reached. */
export function calledNamesOf(flows: readonly ObservedFlow[]): readonly string[] {
  return flows.flatMap(({ peer, decision, detail }) =>
    peer === null && decision !== 'DROP' ? (detail?.dnsName ?? []) : [],
  )
}

/** More names may not fit in a URL. */
const maxNamesInQuery = 30

/** The parameters of a flow query for the calls of other namespaces. With many names, it matches every outside server. */
export function queryOfCallsElsewhere(
  namespace: string,
  names: ReadonlySet<string>,
): Readonly<Record<string, readonly string[]>> {
  return {
    peer: ['none'],
    direction: ['egress'],
    'not.namespace': [namespace],
    name: names.size > maxNamesInQuery ? [] : [...names],
  }
}
