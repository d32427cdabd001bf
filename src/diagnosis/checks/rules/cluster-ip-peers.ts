/** Reports an egress rule for the ClusterIP of a Service that its pods still cannot call. Most plugins see only the backend. */

import { printRef } from '#base/finding'
import { type Prefix, printPrefix } from '#base/prefix'
import type { Context } from '#diagnosis/context/context'
import { preparedPoliciesOf } from '#diagnosis/context/policies'
import { hasServicePort, servicesInRangeOf } from '#diagnosis/dependencies/cluster-ip-rule'
import { askedBy } from '#diagnosis/dependencies/parse-client'
import { describeWorkloadOf, podSetOfPod } from '#diagnosis/dependencies/pod-sets'
import { resolveDependency } from '#diagnosis/dependencies/resolve-dependency'
import { dnsPort } from '#flows/identify-peer'
import { lintContextOf } from '#network/policy/lint/lint-context'
import type { CompiledPolicy, PolicyRule } from '#network/policy/rules/policy-rule'
import { keyOf } from '#objects/model/meta'
import type { Service, ServicePort } from '#objects/model/service'
import type { Fault } from '../fault'
import { defineRule } from '../rule'

const code = 'check.cluster-ip-peer'

export const clusterIpPeersRule = defineRule({
  codes: {
    [code]: {
      severity: 'warning',
      meaning:
        'An egress rule has the ClusterIP of a Service, and the policies see the address and the port of its backend.',
      fix: 'Select the pods of the Service, or allow the addresses of its endpoints.',
    },
  },
  kinds: [],
  *run({ context, focus }, earlier) {
    const { policyIndex } = preparedPoliciesOf(context)
    // A question evaluates its own call.
    if (focus !== undefined || policyIndex.semantics.view?.seesClusterIps) return
    const denied = new Set(
      earlier.flatMap(({ breaks }) =>
        breaks.flatMap(({ stage, service }) => (stage === 'policy' && service ? keyOf(service) : [])),
      ),
    )
    for (const policy of policyIndex.policies.filter(({ direction }) => direction === 'egress'))
      for (const rule of policy.rules.filter(({ action }) => action === 'allow'))
        for (const range of policyIndex.semantics.rangesOf([{ ...policy, rules: [rule] }])) {
          const calls = callsInRange(context, range, rule)
          if (!calls.some(({ service }) => denied.has(keyOf(service.meta))))
            yield* faultOfRange(context, policy, rule, range, calls)
        }
  },
})

type ServiceCall = { readonly service: Service; readonly port: ServicePort }

const maxCalls = 5

/** The rule for DNS has its own finding. */
function callsInRange(context: Context, range: Prefix, rule: PolicyRule): readonly ServiceCall[] {
  return servicesInRangeOf(context)(range)
    .flatMap((service) =>
      service.ports
        .filter((port) => port.port !== dnsPort && hasServicePort(rule, port))
        .map((port) => ({ service, port })),
    )
    .slice(0, maxCalls)
}

/** Many policies list the backends beside the ClusterIP, and then the call works. */
function faultOfRange(
  context: Context,
  policy: CompiledPolicy,
  rule: PolicyRule,
  range: Prefix,
  calls: readonly ServiceCall[],
): readonly Fault<typeof code>[] {
  const [first] = calls
  const pod = first && lintContextOf(preparedPoliciesOf(context).policyIndex).subjectsOf(policy)[0]?.pods[0]
  const workload = pod && podSetOfPod(context.cluster, pod)
  if (first === undefined || pod === undefined || workload === undefined) return []
  const from = askedBy(context, { kind: 'workload', workload })
  const denials = calls.flatMap(({ service, port: { port, protocol } }) => {
    const { outcome } = resolveDependency(context, { ...from, target: service.meta, port, protocol })
    return outcome.kind === 'denied' && outcome.direction === 'egress' && !outcome.mesh ? outcome : []
  })
  if (denials.length < calls.length) return []
  const { object, origin } = policy.source
  return [
    {
      code,
      object,
      origin,
      path: rule.path,
      message: `${printPrefix(range)} has the ClusterIP of Service ${keyOf(first.service.meta)}, but the policies see its backends, so ${describeWorkloadOf(pod.meta)} cannot call port ${first.port.port}`,
      hint: denials[0]?.fix ?? 'select the pods of the Service, or allow the addresses of its endpoints',
      proof: 'likely',
      cause: { kind: 'other', id: `${printRef(object)} ${rule.path}` },
      breaks: [],
    },
  ]
}
