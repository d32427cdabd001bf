/** The finding codes of `policy review`, with their meanings. */
import { type FindingTable, findingFactory } from '#base/finding'

export const reviewFindings = {
  'review.not-evaluated': {
    severity: 'warning',
    meaning: 'A policy file or a connection cannot be evaluated, so the namespace is not known to be ready.',
    fix: 'Review the rendered policies, or add the missing objects.',
  },
  'review.not-read': {
    severity: 'warning',
    meaning: 'A source was not read, or a policy was taken from the cluster, so a change there is not checked.',
    fix: 'Add --download or --charts, or review the output of your own pipeline.',
  },
  'review.wider-rule': {
    severity: 'warning',
    meaning: 'A rule for everyone already admits the client of a newly allowed pattern, and stays.',
    fix: 'To admit only that client, delete the rule, and allow the pattern again.',
  },
  'review.opens-widely': {
    severity: 'warning',
    meaning:
      'A change adds an open namespace, or a permissive rule in one without an access file. Without a record, it passes.',
    fix: 'Narrow the rule. To fail such changes, state a guarantee with --never PATTERN.',
  },
  'review.misnamed-decisions': {
    severity: 'warning',
    meaning:
      'A file has nearly the name of the decisions file, and is not read, so the namespace is not known to be ready.',
    fix: 'Rename it to portolan-decisions.txt, or move its lines there.',
  },
  'review.opposite-answers': {
    severity: 'warning',
    meaning: 'A connection is stored as both allowed and denied, as after a merge of two branches. The denial counts.',
    fix: 'Agree on one answer. Then delete the line of the other one.',
  },
  'review.owner-label-unused': {
    severity: 'warning',
    meaning: 'No workload or namespace has the label that ownerLabel names, so each namespace is its own team.',
    fix: 'Correct ownerLabel in .portolan.yaml, or add the label.',
  },
  'review.objects-incomplete': {
    severity: 'warning',
    meaning: 'You may not read some or all of the cluster’s objects, or the broker’s copy of them is old.',
    fix: 'Use a token or a role that can read them, or add --context.',
  },
  'review.namespace-absent': {
    severity: 'warning',
    meaning: 'The files close a namespace that the record and the objects lack, so the review did not check it.',
    fix: 'Check that the input is complete, or delete the files of a namespace that no longer exists.',
  },
  'review.clock-behind': {
    severity: 'warning',
    meaning: 'The record ends more than a day after the present time, so decisions get a wrong date.',
    fix: 'Correct the clock of this machine, or of the nodes that made the record.',
  },
  'review.cluster-differs': {
    severity: 'warning',
    meaning: 'The cluster lacks a policy as the base of a change has it, or will keep one that the change deletes.',
    fix: 'Deploy the base first, or delete the policy from the cluster after the merge.',
  },
  'review.needs-trial': {
    severity: 'warning',
    meaning: 'After a change, only a trial allows a connection.',
    fix: 'Add its rule before the trial ends.',
  },
  'review.lines-differ': {
    severity: 'warning',
    meaning: 'The files contradicted each other before a change, or the two text files of an earlier format disagree.',
    fix: 'Run portolan policy compile, which makes the policies follow the lines.',
  },
  'review.denial-spares': {
    severity: 'warning',
    meaning: 'A change adds a wide denial, and a narrower line inside it keeps its connection open.',
    fix: 'If that connection must stop too, delete its line, and run portolan policy compile.',
  },
  'review.format-converted': {
    severity: 'warning',
    meaning: 'A write has converted a directory to format 3, which an earlier release can refuse.',
    fix: 'Upgrade Portolan in CI before you merge, and let CODEOWNERS name portolan-*.txt.',
  },
  'review.comments-dropped': {
    severity: 'warning',
    meaning:
      "A write has printed one of Portolan's policies anew, without the comments that a person had put in its spec.",
    fix: 'Put such a comment above the policy, or beside its line in portolan-access.txt.',
  },
  'review.rule-stays': {
    severity: 'warning',
    meaning: 'A change deletes a line of the stored access, and a rule still admits that connection.',
    fix: 'To withdraw the access, restore the line, and run the review with --remove and its id.',
  },
  'review.workload-removed': {
    severity: 'warning',
    meaning: 'A change no longer deploys a workload, so the review does not protect its connections.',
    fix: 'Check that the removal is intended, and is not the result of a wrong path or a missing resource.',
  },
  'review.weak-evidence': {
    severity: 'warning',
    meaning: 'The record is short, or lacks the objects, a direction or a kind of traffic.',
    fix: 'Record for longer, and add --context or --from.',
  },
  'review.names-missing': {
    severity: 'warning',
    meaning: 'Hubble recorded connections to the internet without their DNS names, so no rule can allow them by name.',
    fix: 'Apply the printed DNS rule, and keep recording.',
  },
  'review.denied-elsewhere': {
    severity: 'warning',
    meaning: 'A policy of another namespace denies a connection, and the directory does not have that namespace.',
    fix: 'Review that namespace too.',
  },
  'review.still-blocked': {
    severity: 'warning',
    meaning: 'The files allow a connection that fails under the applied policies.',
    fix: 'Apply the files.',
  },
  'review.allowed-failing': {
    severity: 'warning',
    meaning:
      'The applied policies allow a connection that has stopped working. Its server or the network plugin can be at fault.',
    fix: 'Run portolan explain with its client and its server.',
  },
  'review.deleted-client': {
    severity: 'warning',
    meaning: 'A client that no longer exists tried a connection that never worked. It can have been an intruder.',
    fix: 'Find out who ran it. --deny ID ends the warning, and --allow ID adds its rule.',
  },
  'review.left-out': {
    severity: 'warning',
    meaning: '--allow usual or --allow all left an item out, because its rule would change other access too.',
    fix: 'Decide the other connection first, or edit the policy.',
  },
  'review.unusual-allowed': {
    severity: 'warning',
    meaning: '--allow all added rules for connections that are new or rare, which an intruder can have made.',
    fix: 'Read them, and undo one with --deny ID.',
  },
  'review.not-tested': {
    severity: 'warning',
    meaning:
      'The run of --allow tested did not cover a workload, a declared name or a rule. That does not affect the status.',
    fix: 'Add a test that makes the call. To delete a rule that no test needs, pass the id in its line to --remove.',
  },
  'review.tested-allowed': {
    severity: 'warning',
    meaning:
      '--allow tested allowed every recorded client and the declared entrances, and accepted a short record, its missing pod starts and the Services that no test called.',
    fix: 'Use it only for a test cluster. Undo one connection with --deny ID.',
  },
  'review.port-undeclared': {
    severity: 'warning',
    meaning: 'The server of an allowed pattern declares ports, and the pattern has none of them.',
    fix: 'If the port is a mistake, undo the pattern with --remove, and allow it with a port of the pod.',
  },
  'review.address-will-change': {
    severity: 'warning',
    meaning: 'A call is allowed only to the recorded addresses of a server that keeps getting new ones.',
    fix: 'Allow a pattern with the address range of its provider.',
  },
  'review.open-accepted': {
    severity: 'warning',
    meaning: 'A rule that names no particular peer was accepted, so default deny does not limit its traffic.',
    fix: 'To review it again, delete its accept line in portolan-decisions.txt.',
  },
  'review.enforcement-would-cut': {
    severity: 'warning',
    meaning:
      'Cilium is in audit mode or enforces nothing, and a connection would fail once it enforces the applied policies.',
    fix: 'Allow the connection and apply the files, before you turn on enforcement.',
  },
  'review.enforcement-safe': {
    severity: 'info',
    meaning:
      'Cilium is in audit mode or enforces nothing, and the applied policies allow every known connection of the namespace.',
    fix: 'Turn on enforcement once every namespace has this note.',
  },
  'review.denial-lifted': {
    severity: 'warning',
    meaning: 'An allowed pattern has the ends of a denial, so the review has deleted that denial.',
    fix: 'If the connection must stay closed, block it again.',
  },
  'review.dns-unchecked': {
    severity: 'warning',
    meaning:
      'A handwritten default deny has no rule for DNS, and the input does not show the DNS server of the cluster.',
    fix: "Add the cluster's objects, so that the review can write the rule for cluster DNS.",
  },
  'review.early-call': {
    severity: 'warning',
    meaning:
      'A job makes its only call to a closed server in its first second, when the plugin may still refuse its pod.',
    fix: 'Retry the call, or wait a few seconds before the first one.',
  },
  'review.plugin-behavior': {
    severity: 'warning',
    meaning: 'The plugin has request rules, or ignores a list of lookups.',
    fix: 'Test those connections after the apply.',
  },
  'review.default-deny-assumed': {
    severity: 'warning',
    meaning: 'The directory has no default deny with DNS yet, so the review assumes one.',
    fix: 'Make any decision, such as --allow all, to write it.',
  },
} as const satisfies FindingTable

export const reviewFinding = findingFactory(reviewFindings)
