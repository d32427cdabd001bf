/** What `portolan status` and the web UI say about the agents. */

import { pluralize } from '#base/text'
import { uncapturedReasonTexts } from '#flows/agent-coverage'
import type { AgentRecord } from '#wire/agent-report'

export type AgentStatus = { readonly isHealthy: boolean; readonly summary: string }

export function judgeAgents(agents: readonly AgentRecord[], nodesWithoutAgent: readonly string[]): AgentStatus {
  const healthy = agents.filter(({ health }) => health === 'ok').length
  const missing = nodesWithoutAgent.length
  const others = missing === 0 ? '' : `, and ${pluralize(missing, 'node')} without an agent`
  return {
    isHealthy: agents.length > 0 && healthy === agents.length && missing === 0,
    summary: `${healthy} of ${pluralize(agents.length, 'agent')} healthy${others}`,
  }
}

export const noAgentNote = "no agent, so its pods are not captured; check the DaemonSet's tolerations and node selector"

export function notesOfAgent({
  health,
  problems,
  lost,
  clockOffsetSeconds,
  uncaptured = [],
}: AgentRecord): readonly string[] {
  if (health === 'silent')
    return [
      "no recent report; check the agent's pod and log on this node. If the node was deleted, it stays listed for a day unless the broker runs with --watch-cluster",
    ]
  const losses = Object.entries(lost).flatMap(([reason, count]) => (count > 0 ? `${count} ${reason}` : []))
  const skew = Math.round(Math.abs(clockOffsetSeconds))
  return [
    ...problems,
    ...uncaptured.map(
      (pod) =>
        `${pod.namespace}/${pod.name} is ${pod.reason === 'secondary-interface' ? 'partly' : 'not'} captured: ${uncapturedReasonTexts[pod.reason]}`,
    ),
    ...(losses.length > 0 ? [`lost since the agent started: ${losses.join(', ')}`] : []),
    ...(skew > 1
      ? [
          `the clock is ${skew}s ${clockOffsetSeconds < 0 ? 'ahead of' : 'behind'} the broker's; flow times are corrected`,
        ]
      : []),
  ]
}
