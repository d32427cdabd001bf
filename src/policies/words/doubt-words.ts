/** Says why a pattern cannot be evaluated, and what would settle it. */

import type { UnknownCause } from '#policies/reach/explain-undecided'
import type { Doubt } from '#policies/reach/find-possible'

type DoubtWords = { readonly why: string; readonly fix: string; readonly fixWithoutFlags?: string }

export const doubtWords: Readonly<Record<Doubt | 'unread-input', DoubtWords>> = {
  'undecided-rule': {
    why: 'the input does not show whether a rule matches this connection',
    fix: 'portolan policy eval names that rule, and what it lacks',
  },
  'opaque-selector': {
    why: 'a Calico selector can match future pods in ways that Portolan cannot list',
    fix: 'name the workloads in the pattern, in place of * or a label',
  },
  'too-many-labels': {
    why: 'the selectors allow too many combinations of labels to try them all',
    fix: 'name the workloads in the pattern, in place of * or a label',
  },
  'no-addresses': {
    why: 'the input does not show the addresses of the nodes or of the API server',
    fix: 'add the cluster with --context or --from, or write their subnet in the pattern',
    fixWithoutFlags: "start the review with the cluster's objects, or write their subnet in the pattern",
  },
  'name-without-address': {
    why: 'a rule allows an address, which the name can have',
    fix: 'write the addresses of that name in the pattern, or internet',
  },
  'rule-for-unknown-name': {
    why: 'a rule allows a name, and the input does not show whether its address is in the range',
    fix: 'review with -A and a record that has this name, or pass its connection to --except',
    fixWithoutFlags: 'review all namespaces with a record that has this name, or make its connection an exception',
  },
  'service-address': {
    why: "a rule allows the address of a Service in the server's namespace, and this plugin evaluates egress at that address",
    fix: 'close the ingress of the server to this client too',
  },
  mesh: {
    why: 'a service mesh may carry this connection, and the input does not show whether it does',
    fix: 'add the Namespaces and pods with --context or --from, or remove every rule between these two ends',
    fixWithoutFlags: 'start the review with the Namespaces and pods, or remove every rule between these two ends',
  },
  forwarded: {
    why: 'a node may forward this connection from a load balancer or a node port, and the input does not show its datapath',
    fix: 'add the objects of kube-proxy or of the network plugin, or set externalTrafficPolicy: Local in the Service',
  },
  'unread-input': {
    why: 'some policies or pods of the input were not read',
    fix: 'resolve the warnings about the input',
  },
}

export const unknownCauseWords: Readonly<Record<UnknownCause, string>> = {
  'pod-address': "the input does not show the pod's address, which can be in the range of the rule",
  'name-address': 'the input does not show the addresses of the names in the rule',
  condition: 'the rule has a condition that only a real packet can meet, such as a source port',
  peer: 'the input does not show whether the rule selects this peer',
  mesh: 'the input does not show whether a service mesh carries this connection',
  plugin: 'the input does not show what the network plugin does here, and portolan policy eval has the details',
}
