/** The finding codes for reading objects, with their severity and meaning. */
import { type FindingTable, findingFactory } from '#base/finding'

export const manifestFindings = {
  'manifest.broken-document': {
    severity: 'error',
    meaning: 'One YAML document of a file cannot be read; the others are used.',
    fix: 'Correct the YAML at the named line.',
  },
  'manifest.duplicate-key': {
    severity: 'warning',
    meaning:
      'A key appears twice in one YAML map. kubectl and Helm use the last value, and Kustomize rejects the file. It is a note unless the key is a network field.',
    fix: 'Merge the two values, or delete one.',
  },
  'manifest.unreadable-text': {
    severity: 'error',
    meaning: 'An input file cannot be used. The message gives the reason.',
    fix: 'Export the objects again with kubectl get -o yaml, or render the template first.',
  },
  'manifest.no-objects': {
    severity: 'warning',
    meaning: 'An input file is null or an empty list.',
    fix: 'Check the command that wrote the file.',
  },
  'manifest.not-an-object': {
    severity: 'warning',
    meaning: 'A value in the input is not a Kubernetes object; it is skipped.',
    fix: 'Remove the value, or move it to another file.',
  },
  'manifest.skipped-line': {
    severity: 'info',
    meaning: 'A kubectl warning or log line among the objects was skipped.',
    fix: 'Redirect only standard output when you export objects.',
  },
  'manifest.unknown-field': {
    severity: 'warning',
    meaning: 'A manifest has an unknown or misspelled field, which the API server drops or rejects.',
    fix: 'Correct the spelling or indentation of the field, or remove it.',
  },
  'manifest.no-kind': {
    severity: 'error',
    meaning: 'An object without a kind is skipped.',
    fix: 'Add kind, or check the indentation of the document.',
  },
  'manifest.no-name': {
    severity: 'error',
    meaning: 'An object without metadata.name is skipped.',
    fix: 'Add metadata.name, or check its indentation.',
  },
  'manifest.no-api-version': {
    severity: 'warning',
    meaning: 'An object has no apiVersion; it is read as the usual version of its kind.',
    fix: 'Add apiVersion.',
  },
  'manifest.nested-list': {
    severity: 'warning',
    meaning: 'A List is nested in a List; its items are read as top-level objects.',
    fix: 'Move the items to the outer List.',
  },
  'manifest.api-error': {
    severity: 'error',
    meaning: 'The input contains an API server error instead of objects.',
    fix: 'Fix the reported error, and export the objects again.',
  },
  'manifest.duplicate-object': {
    severity: 'warning',
    meaning:
      'The same object was read twice; the later one is used. In a kustomization it is an error, because the build fails.',
    fix: 'Remove one of the two definitions, or check them separately.',
  },
  'manifest.skipped-kinds': {
    severity: 'info',
    meaning: 'Objects of kinds that Portolan does not read were skipped.',
    fix: 'No action is needed.',
  },
  'manifest.wrong-type': {
    severity: 'error',
    meaning:
      'A field contains a value of the wrong type, which the API server would reject; the message says how it was read.',
    fix: 'Write a value of the type that the message names.',
  },
  'manifest.bad-value': {
    severity: 'error',
    meaning: 'A field contains a value that the API server would reject; the message says how it was read.',
    fix: 'Use one of the values that the message lists.',
  },
  'manifest.bad-address': {
    severity: 'error',
    meaning: 'A field is not a valid IP address; it is skipped.',
    fix: 'Write a valid IPv4 or IPv6 address.',
  },
  'manifest.bad-cidr': {
    severity: 'error',
    meaning: 'A field is not a valid CIDR; it is skipped.',
    fix: 'Write a CIDR such as 10.0.0.0/16.',
  },
  'manifest.host-bits': {
    severity: 'warning',
    meaning: 'A CIDR has host bits set; they are read as zero, as the kernel does.',
    fix: 'Write the network address of the CIDR.',
  },
  'manifest.bad-name': {
    severity: 'error',
    meaning: 'The API server would reject the name; the object is still used.',
    fix: 'Rename the object.',
  },
  'manifest.impossible-name': {
    severity: 'error',
    meaning:
      'A name contains control characters, spaces, quotes or slashes, which Kubernetes does not allow; the message says what is skipped.',
    fix: 'Remove the characters from the name.',
  },
  'manifest.bad-label': {
    severity: 'error',
    meaning: 'The API server would reject the label; the message says how it was read.',
    fix: 'Use at most 63 letters, digits, dashes, underscores and dots, and quote numbers.',
  },
  'service.target-port-digits': {
    severity: 'warning',
    meaning: 'A targetPort is a numeric string, which is read as that number.',
    fix: 'Remove the quotes around the number.',
  },
  'service.no-ports': {
    severity: 'error',
    meaning: 'A Service has no ports, so the API server would reject it.',
    fix: 'Add a port, or make the Service headless.',
  },
  'service.ports-alike': {
    severity: 'error',
    meaning:
      'Two ports of a Service share a name, or a number and protocol, or are unnamed; the API server would reject it.',
    fix: 'Give each port its own name and number.',
  },
  'service.family-mismatch': {
    severity: 'error',
    meaning: 'The ipFamilies and clusterIPs of a Service disagree; clusterIPs takes precedence.',
    fix: 'List ipFamilies in the order of clusterIPs, or omit one of the two.',
  },
  'service.cluster-ip-taken': {
    severity: 'error',
    meaning: 'Two Services use the same ClusterIP.',
    fix: 'Remove clusterIP from one of the Services.',
  },
  'service.node-port-taken': {
    severity: 'error',
    meaning: 'Two Service ports use the same node port and protocol.',
    fix: 'Change or remove nodePort in one of the Services.',
  },
  'service.assumed-cluster-ip': {
    severity: 'info',
    meaning: 'Services without a ClusterIP were assigned placeholder values.',
    fix: 'Export the Services from the cluster if their real addresses matter.',
  },
  'service.assumed-node-port': {
    severity: 'info',
    meaning: 'Services without node ports were assigned placeholder values.',
    fix: 'Export the Services from the cluster if their real node ports matter.',
  },
  'service.range-full': {
    severity: 'error',
    meaning: 'No address or port is left to assume for a Service.',
    fix: 'Use a larger Service CIDR, or set the values explicitly.',
  },
  'slice.family-mismatch': {
    severity: 'error',
    meaning: 'An address in an EndpointSlice is not of its addressType; it is skipped.',
    fix: 'Move the address to a slice of its own addressType.',
  },
  'slice.no-addresses': {
    severity: 'error',
    meaning: 'An endpoint in an EndpointSlice has no addresses, which the API server would reject; it is skipped.',
    fix: 'Add an address, or remove the endpoint.',
  },
  'pod.no-ready-condition': {
    severity: 'warning',
    meaning: 'A pod has an address but its status has no Ready condition, so it is treated as not ready.',
    fix: 'Export the pods with kubectl get pods -o yaml, with their status.',
  },
  'pod.assumed-status': {
    severity: 'info',
    meaning: 'Pods without a status are assumed to run and to be ready, with assumed addresses.',
    fix: 'Export the pods from the cluster if their real state matters.',
  },
  'pod.no-node-fits': {
    severity: 'warning',
    meaning: 'No node may run the pod, so it stays without node and address.',
    fix: 'Correct the pod’s nodeSelector, affinity or tolerations, or add a matching Node.',
  },
  'pod.no-address': {
    severity: 'error',
    meaning: 'No address is left to assume for a pod, so it is not ready.',
    fix: 'Use a larger pod CIDR, or fewer replicas.',
  },
  'workload.implied-pods': {
    severity: 'info',
    meaning: 'Workloads without pods in the input are assumed to run pods from their templates.',
    fix: 'Add the output of kubectl get pods -A -o yaml if the real pods matter.',
  },
  'workload.no-template': {
    severity: 'error',
    meaning: 'A workload has no pod template, which the API server would reject; no pods are assumed.',
    fix: 'Add spec.template, or check its indentation.',
  },
  'workload.too-many-pods': {
    severity: 'error',
    meaning: 'A workload requests more pods than a cluster supports; no pods are assumed.',
    fix: 'Lower replicas.',
  },
  'workload.name-too-long': {
    severity: 'error',
    meaning:
      'The pods of a workload could not be created, as a label made of its name is too long; no pods are assumed.',
    fix: 'Shorten the name of the workload.',
  },
  'policy.refused': {
    severity: 'error',
    meaning: 'The API server would reject a policy; it is skipped.',
    fix: 'Correct the named field of the policy.',
  },
  'policy.not-enforced': {
    severity: 'error',
    meaning: 'The API server accepts a policy, but the network plugin rejects it, so it has no effect.',
    fix: 'Correct the named field of the policy.',
  },
  'policy.unknown-field': {
    severity: 'warning',
    meaning: 'A policy has an unknown field; the API server drops it.',
    fix: 'Correct the spelling or indentation of the field, or remove it.',
  },
  'policy.unknown-peer': {
    severity: 'warning',
    meaning: 'A rule of a cluster-wide policy has a peer of a kind that Portolan does not know: the rule fails closed.',
    fix: 'Use a supported kind of peer, or check the rule by hand.',
  },
  'policy.sloppy-range': {
    severity: 'warning',
    meaning: 'A policy has a CIDR that the API server accepts with a warning; the message says how it is read.',
    fix: 'Write the CIDR in the form that the message gives.',
  },
  'policy.doubtful': {
    severity: 'warning',
    meaning:
      'The API server accepts a policy, but network plugins may interpret it differently; the message says how Portolan reads it.',
    fix: 'Rewrite the field in the unambiguous form that the message gives.',
  },
  'policy.namespace-missing': {
    severity: 'warning',
    meaning:
      'Policies select namespaces by labels, and the input lacks namespaces: these are assumed to have only the label kubernetes.io/metadata.name.',
    fix: 'Add the Namespace objects to the input.',
  },
  'traffic-policy.refused': {
    severity: 'error',
    meaning:
      'The API server would reject a TrafficPolicy or a related object; it is not enforced, and its interfaces keep their current policy or deny traffic.',
    fix: 'Correct the named field.',
  },
  'cluster.assumed-nodes': {
    severity: 'info',
    meaning: 'The input has no Node, so nodes are assumed.',
    fix: 'Add the output of kubectl get nodes -o yaml if pod placement matters.',
  },
} as const satisfies FindingTable

export type ManifestFindingCode = keyof typeof manifestFindings

export const manifestFinding = findingFactory(manifestFindings)
