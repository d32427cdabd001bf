/** The TrafficPolicies for `policy list`, which apply to a pod through the binding of its attachment. */

import { groupBy } from '#base/group-by'
import type { Direction } from '#network/policy/rules/policy-rule'
import type { Cluster } from '#objects/model/cluster'
import { keyOf } from '#objects/model/meta'
import type { Pod } from '#objects/model/pod'
import { attachmentAnnotation } from '#objects/model/traffic-policy/pod-attachment'
import type { TrafficPolicyBinding } from '#objects/model/traffic-policy/traffic-policy'
import { reservedPolicyName, type TrafficPolicySpec } from '#objects/model/traffic-policy/traffic-policy-schema'
import type { PolicyListRecord } from '#wire/policy-list-record'

type ListedRule = PolicyListRecord['policies'][number]['rules'][number]
type Listed = { readonly name: string; readonly namespace: string; readonly rules: ListedRule[] }
/** As with a network policy in a manifest, enforcement is assumed unless the status denies it. */
type Applied = { readonly name: string; readonly isEnforced: boolean }

const nameIn = ({ meta, spec }: TrafficPolicyBinding, direction: Direction): string =>
  `TrafficPolicy ${meta.namespace}/${spec?.[`${direction}PolicyRef`]?.name ?? reservedPolicyName}`

/** Returns the function that finds the policies of a pod in one direction. */
export function trafficPolicyFinder(cluster: Cluster): (pod: Pod, direction: Direction) => readonly Applied[] {
  const bindings = groupBy(
    cluster.trafficPolicyBindings.values(),
    ({ meta, spec }) => spec && `${meta.namespace}/${spec.vpcAttachmentRef.name}`,
  )
  return ({ meta, hostNetwork }, direction) =>
    (hostNetwork ? [] : (bindings.get(`${meta.namespace}/${meta.annotations[attachmentAnnotation]}`) ?? [])).map(
      (binding) => ({
        name: nameIn(binding, direction),
        isEnforced:
          binding.status?.conditions?.some(({ type, status }) => type === 'Enforcing' && status === 'False') !== true,
      }),
    )
}

/** The rules of a policy have the directions in which it is bound. Flows do not show which rule allowed them. */
export function listTrafficPolicies(cluster: Cluster): readonly Listed[] {
  const bound = new Set(
    [...cluster.trafficPolicyBindings.values()].flatMap((binding) =>
      (['ingress', 'egress'] as const).map((direction) => `${direction} ${nameIn(binding, direction)}`),
    ),
  )
  return [...cluster.trafficPolicies.values()].map(({ meta, spec }) => {
    const name = `TrafficPolicy ${keyOf(meta)}`
    const directions = (['ingress', 'egress'] as const).filter((direction) => bound.has(`${direction} ${name}`))
    const rules = directions.flatMap((direction) =>
      (spec?.rules ?? []).flatMap((rule, index) =>
        rule.action === 'Allow'
          ? {
              path: `spec.rules[${index}]`,
              direction,
              text: describe(rule.match, direction),
              usage: 'unknown' as const,
            }
          : [],
      ),
    )
    return { name, namespace: meta.namespace, rules }
  })
}

function describe(match: TrafficPolicySpec['rules'][number]['match'], direction: Direction): string {
  const { sources, destinations, protocols = [], destinationPorts = [], paths = [] } = match ?? {}
  const peers = (direction === 'ingress' ? sources : destinations)?.join('; ') || 'any peer'
  const ports = destinationPorts.map(({ from, to = from }) => (to === from ? `${from}` : `${from}-${to}`)).join(', ')
  const service = [ports, protocols.join(', ')].filter(Boolean).join('/') || 'all ports'
  return `${peers} on ${service}${paths.length > 0 ? ` (${paths.join(', ')})` : ''}`
}
