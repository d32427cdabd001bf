/** Benchmarks `policy review` of a Hubble export with 40 namespaces: its CPU time against jq, and its memory against a longer export. */
import { spawnSync } from 'node:child_process'
import { appendFileSync, mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { row, run } from './bench-check'
import type { Row } from './print-rows'

const [namespaces, apps, replicas] = [40, 12, 2]
export const podCount = namespaces * apps * replicas

export async function benchHubble(lines: number, directory: string): Promise<readonly Row[]> {
  const [flows, objects, policies] = [join(directory, 'day.jsonl'), join(directory, 'day.json'), join(directory, 'day')]
  mkdirSync(policies, { recursive: true })
  writeFileSync(objects, JSON.stringify({ apiVersion: 'v1', kind: 'List', items: deployments() }))
  const review = (...scope: string[]): ReturnType<typeof run> =>
    run(['policy', 'review', policies, ...scope, '--flows', flows, '--from', objects], '.', [0, 1, 3])
  writeExport(flows, lines)
  const [one, all] = [await review('-n', 'team3'), await review('-A')]
  const timed = spawnSync('bash', ['-c', 'TIMEFORMAT="%U %S"; time jq -c .flow.verdict "$0" >/dev/null', flows])
  const cpuSeconds = `${timed.stderr}`.split(' ').reduce((sum, part) => sum + Number(part), 0)
  const jq = timed.status === 0 ? { seconds: cpuSeconds, cpuSeconds, megabytes: 0 } : undefined
  writeExport(flows, 5 * lines)
  const longer = await review('-n', 'team3')
  rmSync(flows)
  return [
    row(`policy review of one namespace in ${lines} Hubble lines, against jq`, '0.33', one, jq, 'cpuSeconds'),
    row('the same with -A', '1', all, jq, 'cpuSeconds'),
    row('its peak memory with five times the lines', '1.3', longer, one, 'megabytes'),
  ]
}

function deployments(): readonly object[] {
  return Array.from({ length: podCount / replicas }, (_, at) => {
    const { namespace, app } = podOf(at * replicas)
    const template = { metadata: { labels: { app } }, spec: { containers: [{ name: 'main', image: 'app' }] } }
    const spec = { selector: { matchLabels: { app } }, template }
    return { apiVersion: 'apps/v1', kind: 'Deployment', metadata: { namespace, name: app }, spec }
  })
}

export function podOf(number: number) {
  const workload = Math.floor(number / replicas)
  const [namespace, app] = [`team${Math.floor(workload / apps)}`, `app${workload % apps}`]
  const labels = [
    `k8s:app=${app}`,
    `k8s:io.cilium.k8s.namespace.labels.kubernetes.io/metadata.name=${namespace}`,
    'k8s:io.cilium.k8s.policy.cluster=default',
    'k8s:io.cilium.k8s.policy.serviceaccount=default',
    `k8s:io.kubernetes.pod.namespace=${namespace}`,
  ]
  const remote = {
    identity: 5000 + workload,
    namespace,
    labels,
    pod_name: `${app}-7c9d5b6f48-x2k${4 + (number % replicas)}q`,
  }
  const local = { ID: 100 + number, ...remote, workloads: [{ name: app, kind: 'Deployment' }] }
  const [ip, node] = [`10.64.${number >> 7}.${(number & 127) + 2}`, `node-${number % 23}`]
  return { namespace, app, ip, node, remote: JSON.stringify(remote), local: JSON.stringify(local) }
}

/** The events of one connection: the observing end, the sender, the TCP flags, and the point of a trace. */
export const events =
  `client client SYN, client client SYN TO_OVERLAY, server client SYN, server client SYN TO_ENDPOINT,
  server server SYN+ACK TO_OVERLAY, client server SYN+ACK TO_ENDPOINT, server client ACK TO_ENDPOINT,
  server client PSH+ACK TO_ENDPOINT, server client FIN+ACK TO_ENDPOINT, client server FIN+ACK TO_ENDPOINT`
    .split(/,\s+/)
    .map((text) => text.split(' '))

function writeExport(file: string, lines: number): void {
  const pods = Array.from({ length: podCount }, (_, number) => podOf(number))
  const connections = lines / events.length
  writeFileSync(file, '')
  for (let round = 0; round * podCount < connections; round++) {
    const time = new Date(Date.UTC(2026, 10, 1) + ((round * podCount) / connections) * 86_400_000).toISOString()
    const texts = pods.flatMap((client, number) => {
      const size = apps * replicas
      const server = pods[number - (number % size) + ((number + replicas + (round % 4)) % size)] ?? client
      return events.map(([at, sender, flags = '', point]) => {
        const [here, isReply, port] = [at === 'client' ? client : server, sender === 'server', 32_768 + round]
        const [from, to, ports] = isReply ? [server, client, [8080, port]] : [client, server, [port, 8080]]
        const endOf = (pod: typeof client): string => (pod === here ? pod.local : pod.remote)
        return `{"flow":{"time":"${time}","verdict":"FORWARDED","IP":{"source":"${from.ip}","destination":"${to.ip}","ipVersion":"IPv4"},"l4":{"TCP":{"source_port":${ports[0]},"destination_port":${ports[1]},"flags":{"${flags.replace('+', '":true,"')}":true}}},"source":${endOf(from)},"destination":${endOf(to)},"Type":"L3_L4","node_name":"${here.node}","event_type":${point ? `{"type":4},"trace_observation_point":"${point}"` : '{"type":5}'},"traffic_direction":"${at === 'client' ? 'EGRESS' : 'INGRESS'}","is_reply":${isReply},"Summary":"TCP Flags: ${flags}"},"node_name":"${here.node}","time":"${time}"}\n`
      })
    })
    appendFileSync(file, texts.join(''))
  }
}
