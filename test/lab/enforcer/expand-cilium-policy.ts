/** Turns a CiliumClusterwideNetworkPolicy into a NetworkPolicy for each namespace. It knows only allow rules between pods. */
import type { Json } from '../control-plane'

/** `selects` tests a label selector. A pod's namespace is the only label by which the policy may select it. */
export function expandCiliumPolicy(
  { spec }: Json,
  namespaces: readonly Json[],
  selects: (selector: Json, labels: Json) => boolean,
): Json[] {
  // Cilium isolates a direction only if it has a rule, and an empty rule allows nothing.
  const policyTypes = ['Ingress', 'Egress'].filter((type) => spec[type.toLowerCase()]?.length > 0)
  const rulesOf = (rules: readonly Json[] = []): Json[] =>
    rules.filter((rule) => Object.keys(rule).length > 0).map(expandRule)
  const expanded = { podSelector: {}, policyTypes, ingress: rulesOf(spec.ingress), egress: rulesOf(spec.egress) }
  return namespaces.flatMap(({ metadata: { name } }) =>
    selects(spec.endpointSelector, { [namespaceKey]: name }) ? { metadata: { namespace: name }, spec: expanded } : [],
  )
}

const namespaceKey = 'k8s:io.kubernetes.pod.namespace'

function expandRule({ toEndpoints, toPorts, ...others }: Json): Json {
  if (Object.keys(others).length > 0) throw new Error(`unsupported: ${JSON.stringify(others)}`)
  return {
    to: toEndpoints.map(({ matchLabels: { [namespaceKey]: namespace, ...labels } }: Json) => ({
      namespaceSelector: { matchLabels: { 'kubernetes.io/metadata.name': namespace } },
      podSelector: {
        matchLabels: Object.fromEntries(Object.entries(labels).map(([key, value]) => [key.replace('k8s:', ''), value])),
      },
    })),
    ports: toPorts
      .flatMap(({ ports }: Json) => ports)
      .map(({ port, protocol }: Json) => ({ port: Number(port), protocol })),
  }
}
