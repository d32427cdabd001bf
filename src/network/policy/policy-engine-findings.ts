/** Reports the Cilium policies that the selected policy engine ignores. */
import type { Finding } from '#base/finding'
import { pluralize } from '#base/text'
import type { PolicyIndex } from '#network/policy/evaluate/policy-index'
import { locationOf } from '#objects/model/meta'
import { lintFinding } from './findings'

export function policyEngineFindings({ cluster, semantics }: PolicyIndex): readonly Finding[] {
  const { ciliumPolicies } = cluster
  const [first] = ciliumPolicies.values()
  if (semantics.ownPolicies(cluster) === ciliumPolicies || first === undefined) return []
  const count = pluralize(ciliumPolicies.size, 'Cilium policy does', 'Cilium policies do')
  const source = locationOf(first.meta)
  const message = `${count} not apply, because Kubernetes semantics ignore ${ciliumPolicies.size === 1 ? 'it' : 'them'}`
  return [lintFinding('policy.other-semantics', source, { message, hint: 'add --semantics cilium' })]
}
