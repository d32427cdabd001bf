/** Finding codes of `check`. */
import type { Finding, FindingTable } from '#base/finding'

export const queryFindings = {
  'check.not-verified': {
    severity: 'info',
    meaning: 'A Service has no pods in the input for a known reason, so its backends are not checked.',
    fix: 'Run check against the cluster while the pods are running.',
  },
  'change.connection-closed': {
    severity: 'warning',
    meaning:
      'After the change, network policy denies connections to a workload that it allows now. An error if pods lose cluster DNS.',
    fix: 'Add a rule for the clients that still need access.',
  },
  'check.dependency-missing': {
    severity: 'info',
    meaning:
      'A variable, an argument, a mounted ConfigMap or serviceName names a Service that is not in the input. An error or a warning if the input suggests a rename or a typo.',
    fix: 'Correct the name, or add the Service. Nothing is needed if another repository supplies it.',
  },
  'check.dependency-port-missing': {
    severity: 'error',
    meaning:
      'A variable, an argument or a mounted ConfigMap of a workload names a port that the Service does not have.',
    fix: 'Use a port of the Service, or add this port to it.',
  },
  'check.listen-port-differs': {
    severity: 'warning',
    meaning:
      'A Service sends to a container port, but a variable or an argument makes the program listen on another port or only on the loopback address.',
    fix: 'Use the same port in the setting, containerPort and targetPort.',
  },
  'check.dependency-blocked': {
    severity: 'error',
    meaning: 'Network policy denies the connection to a Service that a workload names in a variable or an argument.',
    fix: 'Allow the connection in both directions’ policies, or remove the setting.',
  },
  'check.dependency-unresolved': {
    severity: 'error',
    meaning:
      'A workload names a Service that exists, but the name does not resolve as intended: the pods do not use cluster DNS, or a StatefulSet has the wrong serviceName or no headless Service.',
    fix: 'Correct dnsPolicy, serviceName or clusterIP.',
  },
  'check.probe-port-undeclared': {
    severity: 'info',
    meaning:
      'A probe uses a port that its container does not declare. An error for a port name, and a warning if the input suggests a wrong number.',
    fix: 'Probe a port that the program listens on, and declare it in the container.',
  },
  'check.monitor-port-missing': {
    severity: 'error',
    meaning: 'A ServiceMonitor or PodMonitor names a port that none of the selected Services or pods has.',
    fix: 'Use the name of a Service port in a ServiceMonitor, and of a container port in a PodMonitor.',
  },
  'check.monitor-selects-nothing': {
    severity: 'info',
    meaning:
      'A ServiceMonitor or PodMonitor selects nothing in the input. An error or a warning if the input suggests a mistake.',
    fix: 'Correct the selector or namespaceSelector. Nothing is needed if an operator or a chart creates the targets.',
  },
  'check.gateway-missing': {
    severity: 'info',
    meaning:
      'A route or VirtualService names a Gateway that is not in the input. An error or a warning if the input suggests a mistake.',
    fix: 'Correct the name and namespace. Nothing is needed if another repository supplies the Gateway.',
  },
  'check.route-not-accepted': {
    severity: 'error',
    meaning: 'No listener of a Gateway accepts the namespace or the host names of a route or VirtualService.',
    fix: 'Allow the namespace in the Gateway, and use a host name that it serves.',
  },
  'check.subset-missing': {
    severity: 'error',
    meaning:
      'A VirtualService names a subset that no DestinationRule defines. A note if the input has no subsets for the Service.',
    fix: 'Correct the name, or add the subset to the DestinationRule.',
  },
  'check.subset-empty': {
    severity: 'warning',
    meaning: 'A VirtualService sends requests to a subset whose labels match no pod of the Service.',
    fix: 'Correct the labels of the subset or of the pods.',
  },
  'check.wrong-workload': {
    severity: 'warning',
    meaning: 'A Service selects the pods of another Service, and no Service selects the workload that has its name.',
    fix: 'Correct the selector.',
  },
  'check.service-missing': {
    severity: 'warning',
    meaning: 'A database or message broker in manifests has no Service, so its clients have no stable address for it.',
    fix: 'Add a Service that selects its pods.',
  },
  'check.peer-mistake': {
    severity: 'warning',
    meaning:
      'A NetworkPolicy peer uses a wrong namespace label, or confuses one peer with two selectors and two peers.',
    fix: 'Select namespaces by kubernetes.io/metadata.name. Put both selectors in one peer if both must match.',
  },
  'check.backend-blocked': {
    severity: 'error',
    meaning: 'NetworkPolicy keeps the ingress controller from reaching the backend of a route.',
    fix: 'Allow ingress from the controller’s namespace on the target port of the backend.',
  },
  'check.selector-typo': {
    severity: 'error',
    meaning: 'A Service selects no pod, and its selector differs from the labels of a pod by one character.',
    fix: 'Correct the selector or the labels of the pods.',
  },
  'change.service-port-removed': {
    severity: 'warning',
    meaning:
      'The change removes a Service, a port or a node port, or turns a NodePort or LoadBalancer Service into a ClusterIP Service. With --base, an error if the pods remain and no client moves.',
    fix: 'Move the clients first, or keep the old name, ports and type.',
  },
  'change.not-verified': {
    severity: 'warning',
    meaning: 'The change alters the selector or a target port of a Service whose pods are not in the input.',
    fix: 'Compare the selector and target ports with the running pods, or run check --apply against the cluster.',
  },
  'change.traffic-denied': {
    severity: 'error',
    meaning: 'After the change, network policy would deny recorded traffic.',
    fix: 'Add a rule for this traffic. portolan generate can write it.',
  },
} as const satisfies FindingTable

export function queryFinding(code: keyof typeof queryFindings, rest: Omit<Finding, 'code' | 'severity'>): Finding {
  return { code, severity: queryFindings[code].severity, ...rest }
}
