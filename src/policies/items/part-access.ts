/** Converts between the parts of rules, which an edit removes, and the access that they allow. */

import { printRef } from '#base/finding'
import { groupBy } from '#base/group-by'
import type { RuleAccess } from '#policies/access/access-of'
import { accessOf } from '#policies/access/access-of'
import { containsEnd } from '#policies/access/beyond'
import type { Assessed } from '#policies/assessment/namespace-view'
import type { ClosedPath } from '#policies/handwritten/rule-paths'
import { accessOfPaths, pathsOfAccess } from '#policies/handwritten/rule-paths'
import type { Workspace } from '#policies/store/workspace'
import { parseInput, policiesInFiles } from '#policies/store/workspace'
import type { ClosedPart, RulePart } from './item'

export function accessOfParts(workspace: Workspace, parts: readonly RulePart[]): readonly RuleAccess[] {
  return [...groupBy(parts.map(pathOfPart), ({ policy }) => policy.namespace ?? '')].flatMap(([namespace, paths]) => {
    const input = workspace.get(namespace)
    return input === undefined ? [] : accessOfPaths({ namespace, parsed: parseInput(namespace, input) }, paths)
  })
}

/** Returns the DNS names whose rules stop working without these parts. Cilium learns the addresses of a name only from its DNS proxy. */
export function namesThatNeed(workspace: Workspace, parts: readonly RulePart[]): readonly string[] {
  const proxied = accessOfParts(workspace, parts).filter(({ lookups }) => lookups !== undefined)
  const names = proxied.flatMap(({ client: pods, policy }) =>
    accessOf(policiesInFiles(workspace, policy.namespace ?? '')).flatMap(({ client, server }) =>
      server.kind === 'name' && (containsEnd(pods, client) || containsEnd(client, pods)) ? server.name : [],
    ),
  )
  return [...new Set(names)]
}

export function pathOfPart({ policy, path, except, isOpenRule }: ClosedPart): ClosedPath {
  return { policy: policy.source.object, path, except, isOpenRule }
}

/** Returns the peers and the ports of a namespace's rules that allow nothing but this access, which must be that of its files. */
export function partsOfAccess(
  view: Pick<Assessed, 'parsed' | 'namespace' | 'policies'>,
  access: readonly RuleAccess[],
): readonly RulePart[] {
  return pathsOfAccess(view, access).flatMap(({ path, ...own }) => {
    const policy = view.policies.find(
      ({ source, direction }) =>
        direction === own.direction && printRef(source.object) === printRef(own.policy) && path.startsWith(source.path),
    )
    return policy === undefined ? [] : { policy, path }
  })
}
