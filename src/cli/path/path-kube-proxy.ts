/** What `portolan path` is told of nodes that run kube-proxy: its settings, and real rules in place of computed ones. */
import { type Command, Option } from 'commander'
import { asCidrs, asText, collect } from '../options'

export function addJourneyOptions(command: Command): Command {
  return command
    .addOption(
      new Option(
        '-r, --ruleset <[node=]file>',
        'kube-proxy: rules of a node in place of the computed ones: iptables-save or nft list ruleset; may repeat',
      ).argParser(collect(asText)),
    )
    .option('--cluster-cidr <cidr[,cidr]>', 'kube-proxy: the range of pod addresses', asCidrs)
    .option('--service-cidr <cidr[,cidr]>', 'kube-proxy, nftables: the ranges of cluster IPs', asCidrs)
    .option('--masquerade-all', 'kube-proxy: masquerade all traffic to ClusterIPs')
    .addOption(
      new Option('--layout <version>', 'kube-proxy, nftables: as it writes rules since this version').choices([
        '1.31',
        '1.34',
        '1.36',
      ]),
    )
}
