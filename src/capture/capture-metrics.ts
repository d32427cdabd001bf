/** The Prometheus series of flow capture. */
import type { AgentState } from '#wire/agent-report'

type Family = readonly [
  name: string,
  type: 'counter' | 'gauge',
  help: string,
  samples: Readonly<Record<string, number>>,
]

export function printCaptureMetrics(state: AgentState, sentFlows: number): string {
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
  return families
    .flatMap(([suffix, type, help, samples]) => {
      const name = `portolan_capture_${suffix}`
      const lines = Object.entries(samples).map(([labels, value]) => `${name}${labels} ${value}\n`)
      return [`# HELP ${name} ${help}\n# TYPE ${name} ${type}\n`, ...lines]
    })
    .join('')
}
