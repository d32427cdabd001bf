/** The Prometheus series of flow capture. */
import { latencyBoundsMs, type WorkloadDns } from '#objects/model/dns-counts'
import type { AgentState } from '#wire/agent-report'

type Family = readonly [
  name: string,
  type: 'counter' | 'gauge',
  help: string,
  samples: Readonly<Record<string, number>>,
]

type Counts = Pick<AgentState, 'lost' | 'queuedReports' | 'interfaces' | 'uncaptured' | 'pods' | 'problems'>

export function printCaptureMetrics(state: Counts, sentFlows: number): string {
  const lost = Object.fromEntries(Object.entries(state.lost).map(([reason, count]) => [`{reason="${reason}"}`, count]))
  const families: readonly Family[] = [
    ['lost_total', 'counter', 'Packets, connections or flows that capture lost, by reason.', lost],
    ['flows_sent_total', 'counter', 'Flows that the broker acknowledged.', { '': sentFlows }],
    ['queued_reports', 'gauge', 'Reports waiting to be sent to the broker.', { '': state.queuedReports }],
    ['interfaces', 'gauge', 'Pod interfaces under capture.', { '': state.interfaces }],
    ['uncaptured_pods', 'gauge', 'Running pods whose traffic is not recorded.', { '': state.uncaptured?.length ?? 0 }],
    ['pods', 'gauge', 'Running pods on this node.', { '': state.pods }],
    [
      'problems',
      'gauge',
      'Conditions that make capture incomplete; portolan status lists them.',
      { '': state.problems.length },
    ],
  ]
  return printFamilies(families)
}

export function printDnsMetrics(workloads: readonly WorkloadDns[]): string {
  const labels = ({ namespace, kind, name }: WorkloadDns): string =>
    `source_namespace=${JSON.stringify(namespace)},source_workload=${JSON.stringify(`${kind}/${name}`)}`
  const responses = workloads.flatMap((one) =>
    Object.entries(one.codes).map(([code, count]) => [`{${labels(one)},code="${code}"}`, count]),
  )
  const latencies = workloads.flatMap((one) =>
    one.latency.map((count, bucket) => [`{${labels(one)},max_ms="${latencyBoundsMs[bucket] ?? '+Inf'}"}`, count]),
  )
  return printFamilies([
    [
      'dns_responses_total',
      'counter',
      'DNS responses that pods received, by code. TIMEOUT counts queries without a response.',
      Object.fromEntries(responses),
    ],
    [
      'dns_lookups_total',
      'counter',
      'DNS lookups by the latency of their first response. The buckets are not cumulative.',
      Object.fromEntries(latencies),
    ],
  ])
}

function printFamilies(families: readonly Family[]): string {
  return families
    .flatMap(([suffix, type, help, samples]) => {
      const name = `portolan_capture_${suffix}`
      const lines = Object.entries(samples).map(([labels, value]) => `${name}${labels} ${value}\n`)
      return [`# HELP ${name} ${help}\n# TYPE ${name} ${type}\n`, ...lines]
    })
    .join('')
}
