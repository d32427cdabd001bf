/** The finding codes of Service analysis, with their meanings. */
import type { FindingTable, ObjectRef } from '#base/finding'
import type { ExplainFinding } from '#objects/model/explanation'
import { locationOf, type Meta } from '#objects/model/meta'

export const explainFindings = {
  'explain.name-without-answer': {
    severity: 'error',
    meaning: 'The Service name does not resolve, for example because a headless Service has no ready endpoints.',
    fix: 'Make a pod of the Service ready, or set publishNotReadyAddresses.',
  },
  'explain.name-answer-differs': {
    severity: 'error',
    meaning: 'The DNS records of a headless Service differ from the addresses of its ready pods.',
    fix: 'Run portolan endpoints --slices diff, and check kube-controller-manager.',
  },
  'explain.name-answers-not-ready': {
    severity: 'info',
    meaning: 'publishNotReadyAddresses lets a name answer with pods that are not ready.',
    fix: 'Remove publishNotReadyAddresses if clients should reach only ready pods.',
  },
  'explain.external-name-is-address': {
    severity: 'error',
    meaning: 'An externalName is an IP address, so it does not resolve.',
    fix: 'Use a DNS name, or a Service without a selector and an EndpointSlice with the address.',
  },
  'explain.external-name-inside': {
    severity: 'info',
    meaning: 'An externalName is in the cluster domain, so cluster DNS resolves it.',
    fix: 'No action is needed.',
  },
  'explain.external-name-unknown': {
    severity: 'error',
    meaning: 'An externalName is in the cluster domain but does not exist.',
    fix: 'Correct externalName, or create the Service that it names.',
  },
  'explain.external-name-short': {
    severity: 'error',
    meaning: 'An externalName is a short Service name. Search domains do not apply to a CNAME, so it does not resolve.',
    fix: 'Write the full name, such as web.shop.svc.cluster.local.',
  },
  'explain.rules-incomplete': {
    severity: 'warning',
    meaning: 'A ruleset is truncated or omits set elements, so it is not compared.',
    fix: 'Save the complete rules with iptables-save or nft list ruleset.',
  },
  'explain.dns-without-endpoints': {
    severity: 'error',
    meaning: 'The DNS Service of the cluster has no ready endpoint, so no name of any Service is resolved.',
    fix: 'Find out why the DNS pods are not ready.',
  },
  'explain.affinity-pinning': {
    severity: 'info',
    meaning: 'With ClientIP affinity a client stays with one endpoint, even after new endpoints are added.',
    fix: 'Lower the affinity timeout, or remove sessionAffinity.',
  },
  'explain.affinity-per-port': {
    severity: 'info',
    meaning: 'Affinity is tracked per Service port: a client may reach different pods on two ports.',
    fix: 'Use one port if a client must always reach the same pod.',
  },
  'explain.no-shutdown-delay': {
    severity: 'info',
    meaning: 'The pods behind a route have no preStop hook, so they can stop before the proxy removes them.',
    fix: 'Add a preStop delay, unless the program delays its own shutdown.',
  },
  'explain.no-endpoints': {
    severity: 'error',
    meaning: 'The Service has no ready endpoint for a port.',
    fix: 'Correct the selector or the labels of the pods, or find out why the pods are not ready.',
  },
  'explain.only-terminating': {
    severity: 'warning',
    meaning: 'No endpoint is ready; terminating pods that still serve take the connections.',
    fix: 'Start ready replacement pods before the old ones stop.',
  },
  'explain.terminating-endpoints': {
    severity: 'info',
    meaning: 'Terminating pods get no new connections, but existing ones continue.',
    fix: 'No action is needed.',
  },
  'explain.slice-lacks-pod': {
    severity: 'error',
    meaning: 'A ready pod that the selector matches is in no EndpointSlice in the input.',
    fix: 'Check kube-controller-manager. Delete the slices to have them rebuilt.',
  },
  'explain.stale-slice': {
    severity: 'error',
    meaning:
      'An EndpointSlice routes to an address that the Service does not select. A warning if another controller manages the slice.',
    fix: 'Delete the slice, or repair the controller that manages it.',
  },
  'explain.slice-differs': {
    severity: 'warning',
    meaning: 'An EndpointSlice in the input does not match the pods.',
    fix: 'Check kube-controller-manager if the difference persists.',
  },
  'explain.empty-slice': {
    severity: 'error',
    meaning: 'A slice contains no endpoints or no ports although pods match, for example after a port was renamed.',
    fix: 'Make the port names of the Service and the pods agree. Delete the slice to have it rebuilt.',
  },
  'explain.hints-incomplete': {
    severity: 'warning',
    meaning: 'One ready endpoint without topology hints turns the hints of all of them off.',
    fix: 'Find out why the endpoint has no hint, for example because its node has no zone label.',
  },
  'explain.pod-not-ready': {
    severity: 'warning',
    meaning: 'Pods of the Service are not ready and get no traffic.',
    fix: 'Check the events of the pod, and its readiness probe if it runs.',
  },
  'explain.target-port-in-no-pod': {
    severity: 'error',
    meaning: 'No selected pod declares the named targetPort with the right protocol, so that port has no endpoints.',
    fix: 'Declare a container port with that name and protocol, or use the number as targetPort.',
  },
  'explain.target-port-in-some-pods': {
    severity: 'error',
    meaning: 'Some selected pods lack a named targetPort and get no traffic on it. A warning if none of them is ready.',
    fix: 'Declare the named port in every selected pod, or narrow the selector.',
  },
  'explain.target-port-undeclared': {
    severity: 'warning',
    meaning: 'No container declares the targetPort number, so probably nothing listens on it.',
    fix: 'Set targetPort to the port that the program listens on.',
  },
  'explain.no-rules': {
    severity: 'error',
    meaning: 'A node has no rule for an address of the Service.',
    fix: 'Read the log of kube-proxy on that node, and restart it if it does not sync.',
  },
  'explain.endpoint-missing-from-rules': {
    severity: 'error',
    meaning: 'A ready endpoint is not in the rules of a node: these are older than the slices.',
    fix: 'Read the log of kube-proxy on that node, and restart it if it does not sync.',
  },
  'explain.rule-to-no-endpoint': {
    severity: 'error',
    meaning: 'The rules of a node send to an address that no endpoint of the Service has.',
    fix: 'Read the log of kube-proxy on that node, and restart it if it does not sync.',
  },
  'explain.rule-to-foreign-pod': {
    severity: 'error',
    meaning: 'The rules of a node send to an address that a pod outside the Service has now.',
    fix: 'Read the log of kube-proxy on that node, and restart it if it does not sync.',
  },
  'explain.rule-to-unready-endpoint': {
    severity: 'error',
    meaning: 'The rules of a node send to an endpoint that takes no new connections.',
    fix: 'Read the log of kube-proxy on that node, and restart it if it does not sync.',
  },
  'explain.rule-to-other-endpoint': {
    severity: 'warning',
    meaning: 'The rules of a node send to a ready endpoint that its traffic policy or hints do not choose there.',
    fix: 'Read the log of kube-proxy on that node, and restart it if it does not sync.',
  },
  'explain.unequal-shares': {
    severity: 'error',
    meaning: 'The rules of a node do not spread connections evenly over the endpoints.',
    fix: 'Read the log of kube-proxy on that node, and restart it if it does not sync.',
  },
  'explain.cascade': {
    severity: 'info',
    meaning: 'Each probability in a chain applies to the remaining connections, so the shares are equal.',
    fix: 'No action is needed.',
  },
  'explain.rules-stop-packets': {
    severity: 'error',
    meaning: 'A firewall rule drops or rejects packets to a Service that has endpoints.',
    fix: 'Remove the rule, or accept the Service’s traffic before it.',
  },
  'explain.partly-untranslated': {
    severity: 'error',
    meaning: 'Some connections to the Service match no DNAT rule and time out.',
    fix: 'Read the log of kube-proxy on that node, and restart it if it does not sync.',
  },
  'explain.no-refusal': {
    severity: 'warning',
    meaning:
      'Packets to a Service without endpoints are not rejected on their path, so clients wait instead of failing.',
    fix: 'Give the Service an endpoint, and check that kube-proxy’s filter rules are on the packet’s path.',
  },
  'explain.affinity-differs': {
    severity: 'error',
    meaning: 'Session affinity in the rules of a node differs from the Service.',
    fix: 'Read the log of kube-proxy on that node, and restart it if it does not sync.',
  },
  'explain.nodes-disagree': {
    severity: 'error',
    meaning: 'Nodes that should have the same backends have different ones.',
    fix: 'Read the log of kube-proxy on the nodes that differ, and restart it if it does not sync.',
  },
  'explain.two-variants': {
    severity: 'warning',
    meaning: 'Both iptables variants of a node contain rules; the kernel runs both.',
    fix: 'Make kube-proxy and the network plugin use the same iptables backend, and flush the rules of the other.',
  },
  'explain.undecided': {
    severity: 'warning',
    meaning: 'What the rules of a node do depends on information that is not in the input.',
    fix: 'Run portolan trace with the same rules to see the condition that decides.',
  },
  'explain.conntrack-dead-endpoint': {
    severity: 'error',
    meaning: 'A tracked connection still goes to an address that no endpoint of the Service has.',
    fix: 'Delete the entry with conntrack -D, or restart the client.',
  },
  'explain.conntrack-foreign-pod': {
    severity: 'error',
    meaning: 'A tracked connection still goes to an address that a pod outside the Service has now.',
    fix: 'Delete the entry with conntrack -D, or restart the client.',
  },
  'explain.conntrack-untranslated': {
    severity: 'error',
    meaning: 'A connection to the Service is tracked without translation: it began before the rules existed.',
    fix: 'Delete the entry with conntrack -D, or restart the client.',
  },
  'explain.conntrack-unreplied': {
    severity: 'warning',
    meaning: 'Connections to an endpoint were translated and never got a reply.',
    fix: 'Check that the pod listens on the target port, and that nothing between the nodes drops its traffic.',
  },
  'explain.conntrack-bad-line': {
    severity: 'warning',
    meaning: 'A line of a connection tracking table cannot be read; it is skipped.',
    fix: 'Save the table again with conntrack -L.',
  },
  'explain.affinity-skew': {
    severity: 'warning',
    meaning: 'Affinity keeps most tracked clients on few of the endpoints.',
    fix: 'Lower the affinity timeout, or remove sessionAffinity.',
  },
  'explain.policy-denies-all': {
    severity: 'error',
    meaning: 'Network policy denies every client of a Service port.',
    fix: 'Allow the clients of the port in a policy that selects the backends.',
  },
  'explain.policy-backends-differ': {
    severity: 'warning',
    meaning:
      'Network policies let a client reach some backends of a Service and not others: part of its connections is dropped.',
    fix: 'Give all backends the same labels, or make the policies select all of them.',
  },
  'explain.policy-undecided': {
    severity: 'warning',
    meaning: 'Whether a client may reach a port of the Service depends on information that is not in the input.',
    fix: 'Run portolan policy eval for one connection to see which input is missing.',
  },
  'explain.no-local-endpoint': {
    severity: 'error',
    meaning: 'Traffic policy Local drops packets on nodes that have no endpoint of the Service.',
    fix: 'Run a ready endpoint on each node, or set the traffic policy to Cluster.',
  },
  'explain.local-nodes': {
    severity: 'info',
    meaning: 'Nodes without endpoint fail the health check of the load balancer, which then skips them.',
    fix: 'No action is needed.',
  },
  'explain.answers-differ-by-source': {
    severity: 'warning',
    meaning: 'Pods, the node and external clients get different verdicts for one address.',
    fix: 'Check that the traffic policies and loadBalancerSourceRanges are as intended.',
  },
  'explain.node-port-shadows-host': {
    severity: 'warning',
    meaning: 'A node port without endpoints rejects packets also where a program of the node listens on that port.',
    fix: 'Use another node port, or give the Service an endpoint.',
  },
  'explain.client-address-lost': {
    severity: 'info',
    meaning: 'With externalTrafficPolicy Cluster, pods see a node IP instead of the client IP.',
    fix: 'Set externalTrafficPolicy: Local if the pods need the client IP.',
  },
  'explain.masquerade-differs': {
    severity: 'error',
    meaning: 'The rules of a node translate the source where they should not, or do not where they should.',
    fix: 'Compare kube-proxy’s clusterCIDR and masqueradeAll with the pod CIDR.',
  },
  'explain.hairpin-not-masqueraded': {
    severity: 'error',
    meaning: 'A pod that reaches itself through its Service keeps its address, so the reply bypasses the node.',
    fix: 'Read the log of kube-proxy on that node, and restart it if it does not sync.',
  },
  'explain.stale-destination': {
    severity: 'error',
    meaning: 'A node still has rules for a Service, address or port that was removed.',
    fix: 'Read the log of kube-proxy on that node, and restart it if it does not sync.',
  },
  'explain.source-ranges-differ': {
    severity: 'error',
    meaning: 'The source ranges in the rules of a node differ from loadBalancerSourceRanges.',
    fix: 'Read the log of kube-proxy on that node, and restart it if it does not sync.',
  },
  'explain.service-deleting': {
    severity: 'warning',
    meaning: 'The Service is being deleted, so its EndpointSlices are no longer updated.',
    fix: 'Find out which finalizer blocks the deletion.',
  },
  'explain.unused-addresses': {
    severity: 'warning',
    meaning: 'An endpoint has several addresses, and kube-proxy uses only the first.',
    fix: 'List each address as its own endpoint.',
  },
  'explain.applied-port-missing': {
    severity: 'warning',
    meaning: 'A port in the last applied manifest is missing from the Service.',
    fix: 'Apply the Service with kubectl apply --server-side, or replace it.',
  },
  'route.backend-missing': {
    severity: 'error',
    meaning: 'An Ingress or Gateway API route references a Service that does not exist.',
    fix: 'Create the Service, or correct the backend name.',
  },
  'route.external-name': {
    severity: 'info',
    meaning: 'A Gateway API route has an ExternalName Service as a backend. Implementations should not support that.',
    fix: 'Use a Service with endpoints as the backend.',
  },
  'route.listener-missing': {
    severity: 'error',
    meaning: 'A Gateway API route names a listener that its Gateway does not have.',
    fix: 'Set sectionName to a listener of the Gateway, or omit it.',
  },
  'route.port-missing': {
    severity: 'error',
    meaning: 'An Ingress or Gateway API route references a port that its Service does not have.',
    fix: 'Set the backend port to a port of the Service.',
  },
  'route.reference-not-permitted': {
    severity: 'error',
    meaning: 'A route references a Service in another namespace, and no ReferenceGrant allows that.',
    fix: 'Create a ReferenceGrant in the namespace of the Service.',
  },
  'route.rejected': {
    severity: 'error',
    meaning: 'The status of a route has an Accepted or ResolvedRefs condition that is False.',
    fix: 'Compare parentRefs, hostnames and backendRefs with the Gateway and the reason in the status.',
  },
} as const satisfies FindingTable

export type FindingCode = keyof typeof explainFindings

export type FindingDetails = {
  readonly about: Meta | ObjectRef
  readonly message: string
  readonly path?: string
  readonly evidence: readonly string[]
  /** The suggested fix. */
  readonly hint: string
  readonly command?: string
  readonly title?: string
  readonly staleNode?: string
  readonly causeId?: string
}

/** Builds a finding about one object, with evidence and a fix. */
export function explainFinding(code: FindingCode, { about, ...told }: FindingDetails): ExplainFinding {
  const { severity } = explainFindings[code]
  if (!('labels' in about)) return { code, severity, object: about, ...told }
  return { code, severity, ...locationOf(about), ...told }
}
