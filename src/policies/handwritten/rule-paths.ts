/** Converts between the paths of rules, which an edit removes, and the access that they allow. */

import type { ObjectRef } from '#base/finding'
import { printRef } from '#base/finding'
import { groupBy } from '#base/group-by'
import type { Prefix } from '#base/prefix'
import { refOf } from '#objects/model/meta'
import type { RuleAccess } from '#policies/access/access-of'
import { accessOf } from '#policies/access/access-of'
import type { FileView } from '#policies/reconcile/own-policies'
import { policiesOfFolder } from '#policies/reconcile/target'

/** A rule, or one of its peers or ports. `path` is its field, such as `spec.ingress[0].from[1]`. */
export type RulePath = { readonly policy: ObjectRef; readonly path: string }

export type ClosedPath = RulePath & {
  /** Set if an address block only loses these ranges. */
  readonly except?: readonly Prefix[] | undefined
  /** Set for a rule that admits everyone. Its policy can go with it. */
  readonly isOpenRule?: boolean | undefined
}

export function accessOfPaths(view: FileView, paths: readonly RulePath[]): readonly RuleAccess[] {
  return [...groupBy(paths, ({ policy }) => printRef(policy))].flatMap(([name, own]) => {
    const items = new Set(own.map(({ path }) => listItemOf(path)))
    const policies = policiesOfFolder(view).filter(({ meta }) => printRef(refOf(meta)) === name)
    return accessOf(policies).filter(({ peerPath, portPath }) =>
      [peerPath, portPath].flatMap(enclosingItems).some((path) => items.has(path)),
    )
  })
}

/** Returns the path of the innermost list item that a field is in. */
export function listItemOf(path: string): string {
  return path.slice(0, path.lastIndexOf(']') + 1)
}

/** Returns the path of each list item that a field is in, from the outermost one. */
function enclosingItems(path: string): readonly string[] {
  return [...path.matchAll(/\]/g)].map(({ index }) => path.slice(0, index + 1))
}

/** Returns the peers and the ports of a namespace's rules that allow nothing but this access, which must be that of its files. */
export function pathsOfAccess(
  view: FileView,
  access: readonly RuleAccess[],
): readonly (RulePath & Pick<RuleAccess, 'direction'>)[] {
  if (access.length === 0) return []
  const wanted = new Set(access)
  const all = accessOf(policiesOfFolder(view))
  const wholeBy = (field: 'peerPath' | 'portPath') =>
    [...groupBy(all, (one) => `${printRef(one.policy)} ${one[field]}`).values()]
      .filter((same) => same.every((one) => wanted.has(one)))
      .map((same) => ({ same, path: same[0][field] }))
  const peers = wholeBy('peerPath')
  const taken = new Set(peers.flatMap(({ same }) => same))
  const ports = wholeBy('portPath').filter(({ same }) => same.some((one) => !taken.has(one)))
  return [...peers, ...ports].map(({ same: [{ policy, direction }], path }) => ({ policy, direction, path }))
}
