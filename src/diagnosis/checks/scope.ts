/** What a rule examines, and how much an absent object proves there. */

import { type ObjectRef, printRef } from '#base/finding'
import { groupBy } from '#base/group-by'
import { memoize } from '#base/memoize'
import { type Context, memoizePerContext } from '#diagnosis/context/context'
import { pluginIgnoresPolicies } from '#diagnosis/context/platform/enforcement'
import type { Resolution } from '#diagnosis/dependencies/dependency'
import { resolutionsWhere } from '#diagnosis/dependencies/resolve-dependency'
import type { ExplainRequest } from '#diagnosis/service/explain'
import { isAmong } from '#network/policy/lint/lint-policies'
import type { Cluster } from '#objects/model/cluster'
import { completenessOf } from '#objects/model/completeness'
import { refOf } from '#objects/model/meta'
import type { Service } from '#objects/model/service'
import type { Fault, Proof } from './fault'
import { indexObjects } from './suppression'

export type Scope = {
  readonly context: Context
  readonly namespace?: string | undefined
  /** The units of a repository, any of which may define an object that this one lacks. Empty for other input. */
  readonly units: readonly Context[]
  /** What the user states about the input. */
  readonly completeness?: 'complete' | 'partial' | undefined
  /** Set for a unit of a repository: whether something deploys the objects of a file together with the rest of the unit. */
  readonly isDeployed?: ((file: string | undefined) => boolean) | undefined
  /** The units that Flux and Argo CD leave out, where they deploy others. */
  readonly unreached?: ReadonlySet<Context> | undefined
  /** Set by a narrow command. The rules can then skip the other Services. */
  readonly focus?: Focus | undefined
  /** The cluster before a change. */
  readonly base?: Context | undefined
  /** Services that the change moves to another unit. */
  readonly moved?: ReadonlySet<string> | undefined
}

/** The Services that a question is about, and the options for their diagnosis. */
export type Focus = {
  readonly services: ReadonlySet<Service>
  /** The namespaces whose policies and clients can be a cause. Without it, any can. */
  readonly namespaces?: ReadonlySet<string> | undefined
  readonly options?: Omit<ExplainRequest, 'service'> | undefined
  /** The user has seen an error, so even a passing state can be its cause. */
  readonly isFailing?: boolean
}

export function servicesIn(scope: Scope): readonly Service[] {
  return [...(scope.focus?.services ?? scope.context.cluster.services.values())].filter(({ meta }) =>
    isInScope(scope, meta.namespace),
  )
}

/** The declared dependencies, resolved. A question needs only those of the clients in its namespaces. */
export function resolutionsIn({ context, focus }: Scope): readonly Resolution[] {
  return resolutionsWhere(context, ({ from }) => isAmong(focus?.namespaces, from.namespace))
}

export function isInScope({ namespace }: Scope, own: string | undefined): boolean {
  return namespace === undefined || (own ?? namespace) === namespace
}

const isCombined = memoize(({ findings }: Context) => findings.some(({ code }) => code === 'source.units-combined'))

/** Whether the input is a source tree, which shows only a part of what is deployed. */
export function isRepository({ context, isDeployed, completeness }: Scope): boolean {
  return completeness !== 'complete' && (isDeployed !== undefined || isCombined(context))
}

/** `assumed` is for files that the user named: an absence that breaks traffic counts, and any other does not. */
export function completenessIn(
  { context, units, completeness }: Scope,
  kind: string,
  namespace: string,
): 'complete' | 'assumed' | 'partial' {
  if (completeness !== undefined) return completeness
  const own = completenessOf(context.cluster, kind, namespace)
  // A live read is complete even for a namespace that has no such objects.
  if (own === 'complete' || (own === 'partial' && context.options.serverVersion !== undefined)) return 'complete'
  return units.length === 0 && !isCombined(context) ? 'assumed' : 'partial'
}

/** Applies `partialProof` to a fault that absent pods can cause, unless the input or the base rules those out. */
export function allowForAbsentPods(scope: Scope, fault: Fault, partialProof: () => Proof | undefined): Fault {
  const completeness = completenessIn(scope, 'Pod', fault.object?.namespace ?? 'default')
  const isProven = completeness === 'complete' || (completeness === 'assumed' && fault.proof === 'certain')
  return isProven || isInBase(scope, fault.object) ? fault : { ...fault, proof: partialProof() ?? fault.proof }
}

const objectsByName = memoize((cluster: Cluster) =>
  groupBy(indexObjects(cluster).values(), ({ kind, name }) => `${kind} ${name}`),
)

export function isInBase({ base }: Scope, object: ObjectRef | undefined): boolean {
  return base !== undefined && object !== undefined && indexObjects(base.cluster).has(printRef(object))
}

/** The object as the base has it. One that moves to another namespace is the same object, and leaves its targets behind. */
export function refInBase(scope: Scope, object: ObjectRef): ObjectRef | undefined {
  if (isInBase(scope, object)) return object
  const [old, ...others] = (scope.base && objectsByName(scope.base.cluster).get(`${object.kind} ${object.name}`)) ?? []
  const isMoved = old && others.length === 0 && !indexObjects(scope.context.cluster).has(printRef(refOf(old)))
  return isMoved ? refOf(old) : undefined
}

/** A denial is not certain if a policy that is not evaluated could allow the traffic, or if the plugin ignores policies. */
export const denialProof = memoizePerContext((context): { readonly proof: Proof } => ({
  proof: doubtOfDenials(context) === undefined ? 'certain' : 'likely',
}))

export function doubtOfDenials(context: Context): string | undefined {
  if (context.gaps.some((gap) => gap.policy !== undefined && gap.policy.isDenyOnly !== true))
    return 'a policy that was not evaluated could allow it'
  if (context.findings.some(({ code }) => code === 'source.unresolved-variable'))
    return 'the value of a variable in the input could allow it'
  return pluginIgnoresPolicies(context) ? 'the network plugin may not enforce policies' : undefined
}
