/** Converts between the parts of rules, which an edit removes, and the access that they allow. */

import { printRef } from '#base/finding'
import { groupBy } from '#base/group-by'
import { refOf } from '#objects/model/meta'
import { accessOf, type RuleAccess } from '#policies/access/access-of'
import type { Assessed } from '#policies/assessment/namespace-view'
import type { Workspace } from '#policies/store/workspace'
import { policiesInFiles } from '#policies/store/workspace'
import type { RulePart } from './item'

export function accessOfParts(workspace: Workspace, parts: readonly RulePart[]): readonly RuleAccess[] {
  return [...groupBy(parts, ({ policy }) => printRef(policy.source.object))].flatMap(([name, own]) => {
    const { namespace = '' } = own[0].policy.source.object
    const paths = new Set(own.flatMap(({ path }) => enclosingItems(path).slice(-1)))
    const policies = policiesInFiles(workspace, namespace).filter(({ meta }) => printRef(refOf(meta)) === name)
    return accessOf(policies).filter(({ peerPath, portPath }) =>
      [peerPath, portPath].flatMap(enclosingItems).some((path) => paths.has(path)),
    )
  })
}

/** Returns the path of each list item that a field is in, from the outermost one. */
function enclosingItems(path: string): readonly string[] {
  return [...path.matchAll(/\]/g)].map(({ index }) => path.slice(0, index + 1))
}

/** Returns the peers and the ports of a namespace's rules that allow nothing but this access, which must be that of its files. */
export function partsOfAccess(
  view: Pick<Assessed, 'workspace' | 'namespace' | 'policies'>,
  access: readonly RuleAccess[],
): readonly RulePart[] {
  if (access.length === 0) return []
  const wanted = new Set(access)
  const all = accessOf(policiesInFiles(view.workspace, view.namespace))
  const wholeBy = (field: 'peerPath' | 'portPath') =>
    [...groupBy(all, (one) => `${printRef(one.policy)} ${one[field]}`).values()]
      .filter((same) => same.every((one) => wanted.has(one)))
      .map((same) => ({ same, path: same[0][field] }))
  const peers = wholeBy('peerPath')
  const taken = new Set(peers.flatMap(({ same }) => same))
  const ports = wholeBy('portPath').filter(({ same }) => same.some((one) => !taken.has(one)))
  return [...peers, ...ports].flatMap(({ same: [first], path }) => {
    const policy = view.policies.find(
      ({ source, direction }) =>
        direction === first.direction &&
        printRef(source.object) === printRef(first.policy) &&
        path.startsWith(source.path),
    )
    return policy === undefined ? [] : { policy, path }
  })
}
