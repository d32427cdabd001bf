/** Finds the agent that enforces policies, and the deviations from the Kubernetes API that apply to it. */

import type { Semantics } from '#network/policy/evaluate/semantics'
import { withDeviations } from '#network/policy/evaluate/with-deviations'
import type { Cluster } from '#objects/model/cluster'
import type { PolicyAgentRow, PolicyDeviations } from '#objects/model/policy-agents'
import type { Context } from '../context'
import { agentsOf, flagValueOf } from './agents'
import { platformOf } from './detect-platform'

/** Undefined if several agents run, because the strictest one then decides. */
export function policyAgentOf(cluster: Cluster): PolicyAgentRow | undefined {
  const { enforcement } = platformOf(cluster)
  return enforcement.kind === 'enforced' && enforcement.agents.length === 1 ? enforcement.agents[0] : undefined
}

export function deviationsOf(cluster: Cluster): PolicyDeviations {
  const row = policyAgentOf(cluster)
  const opensNodePorts = row && nodePortsOf(cluster, row)
  return { ...row?.deviations, ...(opensNodePorts && { opensNodePorts }), ...modeOf(cluster)?.deviations }
}

/** Returns the mode of the agent, if every one of its pods has it. */
export function modeOf(cluster: Cluster): PolicyAgentRow['mode'] {
  const { mode } = policyAgentOf(cluster) ?? {}
  if (mode === undefined) return undefined
  const agents = agentsOf(cluster, mode.agent)
  return agents.length > 0 && agents.every(({ args }) => flagValueOf(args, mode.flag) === mode.value) ? mode : undefined
}

/** A distribution that embeds the agent passes the range of its own flag with the same name. */
function nodePortsOf(cluster: Cluster, { agent, deviations }: PolicyAgentRow): PolicyDeviations['opensNodePorts'] {
  const usual = deviations?.opensNodePorts
  if (usual === undefined) return undefined
  const args = agentsOf(cluster, agent)[0]?.args ?? platformOf(cluster).serverArgs ?? []
  const [, from, to] = /^(\d+)[-:](\d+)$/.exec(flagValueOf(args, usual.flag) ?? '') ?? []
  return from === undefined ? usual : { ...usual, range: { from: Number(from), to: Number(to) } }
}

/** With `--semantics`, policies apply as that engine defines them. */
export function withPluginDeviations({ cluster, options }: Context, semantics: Semantics): Semantics {
  const agent = options.semantics === undefined ? policyAgentOf(cluster) : undefined
  return agent === undefined ? semantics : withDeviations(semantics, agent.title, deviationsOf(cluster), cluster)
}
