/** The shell commands of the incident lab. They enter its namespaces, and break or repair one hop. */
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { portolan } from '../chart'
import { hubIps } from '../control-plane'
import { type KubeletNode, nodeIp } from '../kubelet'
import type { Lab } from '../lab'

/** The hub has this address too. It stands for a server on the internet. */
export const outsideIp = '203.0.113.10'
const pods = '10.244.0.0/16'

export const breakUsage = `lab-break nodes             # drop pod traffic between the nodes
lab-break api-server [IP]   # drop the API server's packets to all pods and Services, or to one address
lab-break client IP         # drop the TCP packets of one pod, as a policy agent would
lab-break node-port PORT    # drop packets from outside the cluster to that port of the nodes
lab-break outside [NODE]    # drop the packets of pods to ${outsideIp}; the host network still reaches it
lab-break service IP [NODE] # drop packets to a ClusterIP, as if kube-proxy had no rule for it
lab-repair                  # undo all of them`

/** Returns the directory of the commands. Their rules are in the raw table, which nothing else in the lab uses. */
export function writeCommands(lab: Lab, nodes: readonly KubeletNode[]): string {
  const bin = join(lab.directory, 'bin')
  const names = nodes.map(({ name }) => name).join(' ')
  const resolver = join(lab.directory, 'resolv.conf')
  const commands = {
    'lab-on': `place=$1; shift
case $place in
  hub) exec ip netns exec ${lab.hub.netns} unshare --mount sh -ec 'mount --bind ${resolver} /etc/resolv.conf; exec "$@"' sh "$@" ;;
${nodes.map(({ name, pid }) => `  ${name}) exec nsenter --target=${pid} --net "$@" ;;`).join('\n')}
esac
echo "usage: lab-on PLACE COMMAND, where PLACE is one of: hub ${names}" >&2; exit 2`,
    'lab-break': `drop() { places=$1; shift; for place in $places; do lab-on "$place" iptables -w -t raw -A "$@" -j DROP; done; }
case $1 in
  nodes) drop '${names}' PREROUTING -i eth0 -s ${[pods, ...nodes.map(({ ip }) => ip)].join(',')} -d ${pods} ;;
  api-server) drop hub OUTPUT -p tcp --syn -d "\${2:-${pods},10.96.0.0/16}" ;;
  client) drop '${names}' PREROUTING -p tcp -s "\${2:?IP is required}" ;;
  node-port) drop hub OUTPUT -p tcp -d ${nodes.map(({ ip }) => ip).join(',')} --dport "\${2:?PORT is required}" ;;
  outside) drop "\${2:-${names}}" PREROUTING -s ${pods} -d ${outsideIp} ;;
  service) drop "\${3:-${names}}" PREROUTING -d "\${2:?IP is required}" ;;
  *) echo "${breakUsage}" >&2; exit 2 ;;
esac`,
    'lab-repair': `for place in hub ${names}; do lab-on $place iptables -w -t raw -F; done`,
    'lab-curl': `exec lab-on hub curl --noproxy '*' --connect-to ::${nodeIp}: "$@"`,
    // A probe also connects from the machine that runs Portolan, so that must be the hub, which has no route out.
    portolan: `unset http_proxy https_proxy HTTP_PROXY HTTPS_PROXY\nexec lab-on hub ${portolan.join(' ')} "$@"`,
  }
  mkdirSync(bin)
  writeFileSync(resolver, `nameserver ${hubIps[0]}\n`)
  for (const [name, text] of Object.entries(commands))
    writeFileSync(join(bin, name), `#!/bin/sh -e\nexport PATH='${bin}:${lab.binaries.path}'\n${text}\n`, {
      mode: 0o755,
    })
  return bin
}
