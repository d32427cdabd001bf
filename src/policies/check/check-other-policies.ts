/** Comparing selectors shows what rules that only allow add up to. A policy with an order or a denial needs the policy engine. */

import { getOrAdd } from '#base/get-or-add'
import { matchesGlob } from '#base/glob'
import { recordOf } from '#base/json'
import { memoize } from '#base/memoize'
import type { RawObject } from '#objects/manifests/text/raw-object'
import { enforcesGuarantee, isClusterWide, keyOfObject, namespaceOf } from '#policies/files/policy-manifest'
import type { Pattern } from '#policies/patterns/pattern'
import { podEndsOf } from '#policies/patterns/pattern'
import type { Workspace } from '#policies/store/workspace'
import { listInput } from '#policies/store/workspace'
import type { CheckedFiles } from './known-ends'
import type { LineDoubt } from './verdict'
import { typedConnectionOf } from './verdict'

export function doubtsOfOtherPolicies({ workspace, objects }: CheckedFiles, pattern: Pattern): readonly LineDoubt[] {
  const policies = otherPoliciesOf(workspace, pattern)
  if (policies.length === 0 || objects?.knowsEnds(pattern)) return []
  return [{ kind: 'unevaluated', connection: typedConnectionOf(pattern), policies }]
}

/** Returns the names of such policies that can apply to an end of a pattern. */
export function otherPoliciesOf(workspace: Workspace, pattern: Pattern): readonly string[] {
  const ends = [...workspace.keys()].filter((name) =>
    podEndsOf(pattern).some(({ namespace }) => matchesGlob(namespace, name)),
  )
  return [...new Set(ends.flatMap((namespace) => policiesIn(workspace)(namespace)))]
}

const policiesIn = memoize((workspace: Workspace) => {
  const known = new Map<string, readonly string[]>()
  return (namespace: string): readonly string[] =>
    getOrAdd(known, namespace, () => {
      const input = workspace.get(namespace)
      return (input === undefined ? [] : listInput(namespace, input).policies)
        .map(({ object }) => object)
        .filter((object) => (isClusterWide(object) || namespaceOf(object) === namespace) && needsEngine(object))
        .map(keyOfObject)
    })
})

/** The policy of a guarantee denies only that guarantee, which the check tests by itself. */
function needsEngine(object: RawObject): boolean {
  const { kind, apiVersion, value } = object
  if (!kind.endsWith('NetworkPolicy') || enforcesGuarantee(object)) return false
  const specs = [value.spec, value.specs].flat().map(recordOf)
  const hasDenyRules = specs.some((spec) => 'ingressDeny' in spec || 'egressDeny' in spec)
  return isClusterWide(object) || apiVersion.includes('projectcalico.org/') || hasDenyRules
}
