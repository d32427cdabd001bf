/** The policy engine under which `generate`, `policy audit` and `policy review` evaluate flows. */
import { type Context, memoizePerContext } from '#diagnosis/context/context'
import { policyEngines } from '#diagnosis/context/environment/policy-engines'
import { withEnforcementAssumed } from '#diagnosis/context/platform/enforcement'
import type { ObservedFlow } from '#flows/observed-flow'
import type { Cluster } from '#objects/model/cluster'
import { emptyCluster } from '#objects/model/cluster'

/** Flows from Hubble show that the engine is Cilium, unless an option or the objects name one. */
export function withEngineOfFlows(context: Context, flows: readonly ObservedFlow[]): Context {
  const isOpen = context.environment.policyEngine.source === 'default'
  return isOpen && flows.some(({ isFromCilium }) => isFromCilium) ? withCilium(context) : context
}

export const withCilium = memoizePerContext((context): Context => {
  const { environment } = context
  if (environment.policyEngine.value === 'cilium') return context
  const policyEngine = { value: 'cilium', source: 'input', evidence: 'the flows' } as const
  return { ...context, environment: { ...environment, policyEngine } }
})

/** The same objects with only these policies. Policies that could not be read do not matter then. */
export function withOnlyPolicies(
  context: Context,
  { networkPolicies, ciliumPolicies, endpoints }: Pick<Cluster, 'networkPolicies' | 'ciliumPolicies' | 'endpoints'>,
): Context {
  const others = { tierPolicies: new Map(), namePolicies: new Map(), calicoPolicies: new Map(), gaps: new Map() }
  const cluster = {
    ...context.cluster,
    ...others,
    networkPolicies,
    ciliumPolicies,
    endpoints: new Map([...endpoints, ...context.cluster.endpoints]),
  }
  const plain = { ...withEnforcementAssumed(context), cluster, gaps: [] }
  const alone = ciliumPolicies.size > 0 ? withCilium(plain) : plain
  // With enable-policy: always, Cilium would also deny the pods that these policies do not select.
  if (!policyEngines[alone.environment.policyEngine.value].usesCiliumSettings) return alone
  return { ...alone, options: { ...alone.options, enforcement: 'default' } }
}

export const withoutPolicies = memoizePerContext((context) => withOnlyPolicies(context, emptyCluster))
