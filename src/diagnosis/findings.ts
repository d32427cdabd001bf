/** Finding codes for recorded connections and requests. */
import { type FindingTable, findingFactory } from '#base/finding'

export const diagnosisFindings = {
  'route.no-match': {
    severity: 'error',
    meaning: 'No rule of an Ingress or HTTPRoute matches the URL that explain was given.',
    fix: 'Correct the URL, or the host, path or parentRefs of the route.',
  },
  'route.request-denied': {
    severity: 'error',
    meaning: 'A policy of the mesh denies the method or path of the URL that explain was given.',
    fix: 'Allow the request in the AuthorizationPolicy.',
  },
  'flow.failing': {
    severity: 'error',
    meaning:
      'Agents recorded a connection that fails, and the finding names the cause. It did not open, got no response, was reset after a pause, stalled, or is not being read. A warning if a policy denies it, under 1% fail, or the server may only be busy with a long request. A note if it failed only once or twice, or has recovered.',
    fix: 'Fix the named cause: the policy, the node rule, the missing endpoints or the server.',
  },
  'flow.degraded': {
    severity: 'warning',
    meaning:
      'Connections work, but one backend is much slower than the others or gets nearly all traffic, or at least 2% of the segments are retransmitted. Packet loss is an error from 5%.',
    fix: 'Check the named pod, or the network between the named nodes.',
  },
  'flow.handshakes-only': {
    severity: 'info',
    meaning:
      'Some flows come from Hubble, or from a node whose network plugin bypasses the capture hook. They show only whether connections open.',
    fix: 'Use the metrics of the applications for the rest.',
  },
  'flow.late-reports': {
    severity: 'info',
    meaning:
      'The reports of a node reach the broker over 30 seconds late. Its flows are assessed at the time up to which it has reported.',
    fix: 'Give the broker or its database more CPU. portolan status shows the delay of each node.',
  },
  'flow.usual-pattern': {
    severity: 'info',
    meaning:
      'Requests get no response, an address refuses, or names do not resolve, but that was always so and no equal backend does better. Long polls, standbys and blocklists look like this.',
    fix: 'No action is needed unless the client reports errors.',
  },
  'flow.would-be-denied': {
    severity: 'warning',
    meaning:
      'Recorded traffic passed only because the policy that denies it is in audit mode, on a node or in the broker.',
    fix: 'Allow the wanted connections before you enforce the policy.',
  },
  'flow.not-listening': {
    severity: 'warning',
    meaning:
      'A ready endpoint has listening sockets, but none on the target port. An error if no sidecar can redirect it.',
    fix: 'Correct the targetPort, or the address and port that the program listens on.',
  },
  'flow.rollout': {
    severity: 'warning',
    meaning: 'Connections to a Service failed only at pods that were starting or terminating.',
    fix: 'Add a preStop delay for terminating pods, and a readiness probe for starting ones.',
  },
  'flow.name-unresolved': {
    severity: 'error',
    meaning: 'A pod keeps looking up a name that does not exist. A warning if no Service has a similar name.',
    fix: 'Correct the name in the configuration of the client. A Service in another namespace needs NAME.NAMESPACE.',
  },
  'flow.prediction-differs': {
    severity: 'error',
    meaning: 'The objects and the state of the nodes predict one outcome, and a recorded flow or a probe had another.',
    fix: 'Run portolan path --broker for this connection, and check firewalls and proxies outside the cluster’s objects.',
  },
} as const satisfies FindingTable

export const diagnosisFinding = findingFactory(diagnosisFindings)
