/**
 * Reads the ends of a denial or a wait from the title in its line. Releases up to 0.10.0 stored them nowhere else,
 * and neither does a line that a person types, or the copy in a cluster. `stored-ends.ts` falls back on this.
 */

import { groupBy } from '#base/group-by'
import { memoize } from '#base/memoize'
import { parsePrefixOrIp } from '#base/prefix'
import { theInternet } from '#policies/needs/address-ranges'
import { publicClients, theApiServer, theNodes } from '#policies/needs/need'
import type { PatternEnd } from '#policies/patterns/pattern'
import type { PodOwner, PodOwners } from '#policies/record/pod-owners'
import type { Decision } from '#policies/store/decisions'
import { titleOfDecision } from '#policies/store/decisions'

export type TitledEnd = Exclude<PatternEnd, { readonly kind: 'labels' }>

const endsByTitle: ReadonlyMap<string, TitledEnd> = new Map([
  [theApiServer, { kind: 'api-server' }],
  [theNodes, { kind: 'nodes' }],
  [publicClients, { kind: 'internet' }],
  [theInternet.text, { kind: 'internet' }],
])

/** Returns undefined for a description, such as `any client`. */
export function parseTitledEnd(title: string): TitledEnd | undefined {
  const prefix = parsePrefixOrIp(title)
  if (prefix !== undefined) return { kind: 'range', prefix }
  if (title.includes(' ')) return endsByTitle.get(title)
  const [namespace = '', name] = title.split('/')
  return name === undefined ? { kind: 'name', name: title } : { kind: 'workload', namespace, name }
}

/** Returns the namespace of a title that starts with one, also if a remark follows the workload's name. */
export function namespaceInTitle(title: string): string | undefined {
  return /^([a-z\d-]+)\//.exec(title)?.[1]
}

/** Returns the namespaces of a line's ends, the client's first. A line for a range of ports has only its text. */
export function namespacesInSubject(subject: Decision['subject']): readonly string[] {
  return titleOfDecision({ subject })
    .split(' → ')
    .flatMap((title) => namespaceInTitle(title) ?? [])
}

/** Returns the workloads that have a title. Two of different kinds can share one. */
export function ownersWithTitle(inventory: PodOwners, title: string): readonly PodOwner[] {
  return ownersByTitle(inventory).get(title) ?? []
}

const ownersByTitle = memoize(
  ({ byKey }: PodOwners): ReadonlyMap<string, readonly PodOwner[]> =>
    groupBy(byKey.values(), ({ namespace, name }) => `${namespace}/${name}`),
)
