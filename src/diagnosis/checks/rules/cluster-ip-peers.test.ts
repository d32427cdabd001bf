import { stock, till } from '../../../../test/support/cilium-shop'
import { entranceCluster, networkPolicy, type platforms, podsOf } from '../../../../test/support/entrance-cluster'
import { ruleTable } from '../../../../test/support/rule-table'
import { clusterIpPeersRule } from './cluster-ip-peers'

const calling = (platform: keyof typeof platforms, to: readonly object[], port = stock.port) => [
  ...entranceCluster({ platform }),
  networkPolicy(till, { policyTypes: ['Egress'], egress: [{ to, ports: [{ port }] }] }),
]
const block = (cidr: string) => ({ ipBlock: { cidr } })
const clusterIp = block('10.43.2.5/32')
const warning = ['warning check.cluster-ip-peer NetworkPolicy store/till']

ruleTable(clusterIpPeersRule, [
  ['only a ClusterIP under Calico', calling('Calico with iptables', [clusterIp]), warning],
  ['only a ClusterIP under Cilium', calling('Cilium with a tunnel', [clusterIp]), warning],
  ['a ClusterIP beside its backends', calling('Calico with iptables', [clusterIp, podsOf(stock)]), []],
  ['a ClusterIP where the policies see it', calling('the AWS VPC CNI', [clusterIp]), []],
  ['a port that the Service lacks', calling('Calico with iptables', [clusterIp], 443), []],
  ['a range with other addresses too', calling('Cilium with a tunnel', [block('10.0.0.0/8')]), []],
])
