/** Finding codes for Cilium paths. */
import { type FindingTable, findingFactory } from '#base/finding'

export const pathFindings = {
  'path.native-range': {
    severity: 'error',
    meaning: 'Cilium routes natively and masquerades without a native routing CIDR, so its agent does not start.',
    fix: 'Set ipv4-native-routing-cidr in cilium-config.',
  },
  'path.dsr-mode': {
    severity: 'error',
    meaning: 'The DSR dispatch mode is incompatible with the tunnel protocol, so the Cilium agent does not start.',
    fix: 'Use Geneve for both the tunnel and DSR dispatch, or use native routing.',
  },
  'path.egress-masquerade': {
    severity: 'error',
    meaning:
      'The egress gateway needs BPF masquerading and kube-proxy replacement, or the Cilium agent does not start.',
    fix: 'Enable BPF masquerading and kube-proxy replacement.',
  },
  'path.state-foreign': {
    severity: 'error',
    meaning: 'No entry of a state file has a format of Cilium’s.',
    fix: 'Dump the entries with cilium-dbg. For the output of conntrack -L, add --datapath iptables.',
  },
  'path.state-unread': {
    severity: 'warning',
    meaning: 'Some entries in a --state file could not be read and were skipped.',
    fix: 'Dump the entries again with cilium-dbg and -o json.',
  },
  'path.state-node': {
    severity: 'warning',
    meaning: 'A --state file names no node, so the source’s node is assumed.',
    fix: 'Pass the file as --state NODE=FILE.',
  },
} as const satisfies FindingTable

export const pathFinding = findingFactory(pathFindings)
