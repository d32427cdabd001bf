/** The title of each cause, in a few words. A code without a row is read as words. */
import type { ExplainFinding } from '#objects/model/explanation'

const titles: ReadonlyMap<string, string> = new Map(
  Object.entries({
    'No such Service': ['check.dependency-missing', 'route.backend-missing', 'explain.external-name-unknown'],
    'No such port': ['check.dependency-port-missing', 'route.port-missing', 'check.monitor-port-missing'],
    'The name does not resolve': [
      'check.dependency-unresolved',
      'explain.external-name-is-address',
      'explain.external-name-short',
      'flow.name-unresolved',
    ],
    'A policy blocks DNS': ['policy.dns-blocked'],
    'Cluster DNS is down': ['explain.dns-without-endpoints', 'platform.no-dns', 'node.dns-backend-failing'],
    'Denied by policy': [
      'check.dependency-blocked',
      'check.backend-blocked',
      'check.proxy-blocked',
      'explain.policy-denies-all',
      'route.request-denied',
    ],
    'Denied for some backends': ['explain.policy-backends-differ'],
    'Blocked by the mesh': ['check.mesh-egress-blocked'],
    'No ready pod': ['explain.no-endpoints', 'explain.name-without-answer'],
    'No pods': ['check.not-verified', 'endpointslices.no-pods'],
    'Scaled to zero': ['check.scaled-to-zero'],
    'Wrong selector': ['check.selector-typo', 'check.wrong-workload'],
    'Some pods are not ready': ['explain.pod-not-ready'],
    'Wrong targetPort': [
      'explain.target-port-in-no-pod',
      'explain.target-port-in-some-pods',
      'explain.target-port-undeclared',
      'check.port-name-conflict',
    ],
    'Wrong listen address': ['check.listen-port-differs', 'flow.not-listening'],
    'Wrong probe': ['check.probe-port-undeclared', 'check.probe-protocol'],
    'TLS on one side only': ['route.backend-protocol', 'check.dependency-protocol'],
    'Outdated EndpointSlices': [
      'explain.slice-lacks-pod',
      'explain.stale-slice',
      'explain.slice-differs',
      'explain.empty-slice',
      'explain.name-answer-differs',
    ],
    'No endpoint on some nodes': ['explain.no-local-endpoint'],
    'Blocked by a firewall rule': ['explain.rules-stop-packets', 'node.rule-blocks'],
    'No route matches': ['route.no-match', 'route.host-without-paths', 'route.redirected-away'],
    'The proxy rejects the route': ['route.rejected', 'check.route-not-accepted', 'route.listener-missing'],
    'The proxy drops the rule': ['route.rule-dropped'],
    'A redirect loop': ['route.sign-in-loop', 'route.redirect-loop'],
    'Only some addresses are allowed': ['route.source-restricted'],
    'No such Gateway': ['check.gateway-missing'],
    'No ReferenceGrant': ['route.reference-not-permitted'],
    'Another rule takes the request': ['route.shadowed', 'route.conflict'],
    'Wrong API server address': ['check.api-endpoint-unknown'],
    'The API server cannot reach its backend': [
      'platform.api-backend-unreachable',
      'check.api-unavailable',
      'check.webhook-call-failed',
    ],
    'Connections fail': [
      'flow.failing',
      'flow.prediction-differs',
      'check.observed-failure',
      'check.logged-error',
      'check.attempt-failed',
    ],
    'Connections are degraded': ['flow.degraded'],
    'Connections fail during rollouts': ['flow.rollout'],
    'The pods do not start': ['check.pods-not-started'],
    'The pods are not ready': ['check.pods-not-ready'],
    'A container keeps exiting': ['check.container-exits'],
    'Its controller reports a problem': ['check.reported-problem'],
    'A node failure': ['platform.node-condition'],
    'Missing input': ['coverage.gap', 'node.not-read', 'cluster.unread-kind', 'endpointslices.no-pods-read'],
  }).flatMap(([title, codes]) => codes.map((code) => [code, title] as const)),
)

export function titleOf({ code, staleNode, object, title: stated, severity, observation }: ExplainFinding): string {
  if (stated !== undefined) return stated
  if (observation !== undefined && severity === 'info') return 'An isolated or past failure'
  if (staleNode !== undefined) return `Stale Service rules on ${staleNode}`
  const words = code
    .slice(code.indexOf('.') + 1)
    .replaceAll('-', ' ')
    .replace(/\b(?:dns|mtu|bgp|tls|api|ip)\b/g, (word) => word.toUpperCase())
  const title = titles.get(code) ?? words.charAt(0).toUpperCase() + words.slice(1)
  return object?.kind === 'Node' ? `${title} on ${object.name}` : title
}

/** A title inside a sentence. */
export function inSentence(title: string): string {
  return /^[A-Z]{2}/.test(title) ? title : title.charAt(0).toLowerCase() + title.slice(1)
}
