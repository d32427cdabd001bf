/** The finding codes of policy generation, with their meanings. */
import { type FindingTable, findingFactory } from '#base/finding'

export const generateFindings = {
  'generate.no-labels': {
    severity: 'warning',
    meaning: 'The workload’s pods share no stable label, so no policy can select them.',
    fix: 'Add a label to the pod template.',
  },
  'generate.bad-name': {
    severity: 'warning',
    meaning: 'The workload’s name, namespace or labels are invalid in Kubernetes, so it gets no policy.',
    fix: 'Correct the name or labels in the flow file.',
  },
  'generate.selects-nobody': {
    severity: 'warning',
    meaning: 'The policy selects none of the recorded pods, because their labels have changed.',
    fix: 'Record new flows.',
  },
  'generate.blocked-on-purpose': {
    severity: 'warning',
    meaning:
      'A deny line in portolan-access.txt or a never line in portolan-decisions.txt forbids a connection, so the draft has no rule for it.',
    fix: 'If the connection is needed, change that decision.',
  },
  'generate.allows-blocked': {
    severity: 'warning',
    meaning: 'A rule of the draft allows a connection that a denial or a guarantee forbids.',
    fix: 'Narrow the rule, or use portolan policy review.',
  },
  'generate.lets-others': {
    severity: 'warning',
    meaning: 'A rule also allows another workload with the same labels as the peer.',
    fix: 'Add a label that distinguishes the two workloads.',
  },
  'generate.service-untold': {
    severity: 'warning',
    meaning: 'A Service’s backends or target port are unknown, so the rule may miss some or all backends.',
    fix: 'Add the Service and its pods with --from.',
  },
  'generate.selects-others': {
    severity: 'warning',
    meaning: 'The policy also selects another workload with the same labels.',
    fix: 'Add a label that distinguishes the two workloads.',
  },
  'generate.only-peers-told': {
    severity: 'warning',
    meaning: 'The workload’s own pods recorded no flows, so its policy uses only the flows of its peers.',
    fix: 'Capture the workload’s own pods, and generate again.',
  },
  'generate.peer-contradicted': {
    severity: 'warning',
    meaning:
      'The IP history names a different pod or Service than the peer stored with a flow, so a rule may allow the wrong workload.',
    fix: 'Run portolan who for the IP at the time of the flow, and correct the rule.',
  },
  'generate.unattributed-peer': {
    severity: 'warning',
    meaning: 'A rule allows a reusable IP, because its owner or the owner’s labels are unknown.',
    fix: 'Replace the rule with a selector, or remove it.',
  },
  'generate.nothing-seen': {
    severity: 'warning',
    meaning: 'The workload has no successful flows, so its policy denies everything.',
    fix: 'Record while the workload is in use, before you apply the policy.',
  },
  'generate.capture-incomplete': {
    severity: 'warning',
    meaning: 'The workload has no recorded flows and its capture is incomplete, so it gets no policy.',
    fix: 'Run portolan status, fix the capture, and record again.',
  },
  'generate.public-clients': {
    severity: 'warning',
    meaning: 'A rule allows all external clients on a port, because many were recorded or a node hid their addresses.',
    fix: 'Replace the rule with the CIDRs of your clients if the port is not public.',
  },
  'generate.public-client-by-ip': {
    severity: 'warning',
    meaning: 'A rule allows a public client by its IP. Other visitors of that port are denied.',
    fix: 'Replace the rule with an ipBlock for 0.0.0.0/0 if the port is public.',
  },
  'generate.merged-rules': {
    severity: 'warning',
    meaning:
      'Merged rules allow every pod of a namespace or of the cluster on a port, including pods that were not recorded.',
    fix: 'Generate without --merge if only the recorded peers may connect.',
  },
  'generate.recycled-ip': {
    severity: 'warning',
    meaning: 'Flows with an unknown peer got no rule, because a later pod has that IP and the rule would allow it.',
    fix: 'Add a rule with the peer’s labels if it needs access.',
  },
  'generate.host-network': {
    severity: 'warning',
    meaning: 'The workload uses the host network, where pod policies do not apply.',
    fix: 'Use a host firewall policy for this workload.',
  },
  'generate.flows-left-out': {
    severity: 'info',
    meaning: 'Some flows cannot become rules: they have no port or address, or stay within a pod or node.',
    fix: 'No action is needed.',
  },
  'generate.may-block-recorded': {
    severity: 'warning',
    meaning:
      'The policies can block recorded traffic that got no rule: pings, or flows of a pod that was not verified.',
    fix: 'Add rules for this traffic by hand, or generate a CiliumNetworkPolicy for pings.',
  },
  'generate.declared-only': {
    severity: 'warning',
    meaning:
      'The policies come from declared dependencies, which leave out addresses in code and calls to the Kubernetes API.',
    fix: 'Add rules for those connections, or record flows and pass them too.',
  },
  'generate.declared-without-rule': {
    severity: 'warning',
    meaning:
      'A declared address gets no rule, because it has no port, is only a URL in a file, names a Service that its namespace lacks, or has a port that current policies allow only to other clients.',
    fix: 'Add a rule if the workload connects to it.',
  },
  'generate.declared-wide-rule': {
    severity: 'warning',
    meaning:
      'A rule allows more than one peer on a port, because a NetworkPolicy cannot match DNS names or the peer is not in the input.',
    fix: 'Add the peer with --from, narrow the rule, or generate a ciliumnetworkpolicy for DNS names.',
  },
  'generate.declared-but-denied': {
    severity: 'warning',
    meaning: 'A rule allows a declared dependency that current policies deny.',
    fix: 'Remove the rule and the setting if the denial is intended.',
  },
  'generate.no-declared-client': {
    severity: 'warning',
    meaning:
      'Nothing declares a client of a Service port, so the draft allows every pod of its namespace on that port.',
    fix: 'Narrow the rule to the real clients, or record flows and pass them too.',
  },
  'generate.denies-declared': {
    severity: 'warning',
    meaning: 'The draft denies a declared dependency.',
    fix: 'Add a rule for it, or remove the setting.',
  },
  'generate.next-revision': {
    severity: 'warning',
    meaning: 'The draft selects a workload by a label that its next revision probably changes.',
    fix: 'Add the workload with --from or --context, so that the draft uses its selector.',
  },
  'generate.doubtful-labels': {
    severity: 'warning',
    meaning: 'A workload has no known selector and one recorded revision, so the draft cannot tell which labels last.',
    fix: 'Add the workload with --from or --context, record another release, or remove the labels that change.',
  },
  'generate.cuts-off': {
    severity: 'warning',
    meaning:
      'A workload has no recorded flows, such as a job that did not run, and the draft denies connections from it.',
    fix: 'Record until it has run, or add rules for it.',
  },
  'generate.applied-rule': {
    severity: 'warning',
    meaning: 'The draft replaces an applied policy, and no connection needs one of its rules.',
    fix: 'Keep the rule unless you know that nothing needs it.',
  },
  'generate.unexplained': {
    severity: 'error',
    meaning: 'A recorded connection is new, rare or mostly fails, and nothing explains it. It gets no rule.',
    fix: 'If it is wanted, add its rule to the draft, or decide it with portolan policy review.',
  },
  'generate.unusual-connection': {
    severity: 'warning',
    meaning: 'The drafts allow connections that have stopped, or that began with a new workload.',
    fix: 'Delete the rule of each unwanted one, or decide them with portolan policy review.',
  },
  'generate.needs-wider-rule': {
    severity: 'warning',
    meaning: 'The address, port or peer of a connection keeps changing, and the drafts allow only the known ones.',
    fix: 'Choose a wider rule with portolan policy review.',
  },
  'generate.one-direction': {
    severity: 'warning',
    meaning: 'All flows have the same direction, so the rules for the other direction are probably incomplete.',
    fix: 'Export the flows without a filter on the direction or on the event type.',
  },
  'generate.name-by-address': {
    severity: 'warning',
    meaning: 'A rule allows the recorded addresses of a DNS name that had several.',
    fix: 'Allow the provider’s CIDRs, or generate a CiliumNetworkPolicy.',
  },
  'generate.not-recorded': {
    severity: 'info',
    meaning: 'A workload without recorded flows gets a policy only if you name it.',
    fix: 'Name the workload if it should get a deny-all policy.',
  },
} as const satisfies FindingTable

export type GenerateCode = keyof typeof generateFindings

export const generateFinding = findingFactory(generateFindings)
