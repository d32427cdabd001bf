/** Warns of an allowed pattern with none of the ports that its server declares. A pod can listen on others, so it is no error. */

import type { Finding } from '#base/finding'
import { matchesGlob } from '#base/glob'
import { shellCommand } from '#base/shell-command'
import { joinWithLimit } from '#base/text'
import type { Assessed } from '#policies/assessment/namespace-view'
import { reviewFinding } from '#policies/findings/review-findings'
import { isPods, podEndsOf, printEnd } from '#policies/patterns/pattern'
import { ownersOfEnd } from '#policies/patterns/pattern-scope'
import { type Member, type PopulationSources, populationOf } from '#policies/reach/population'
import type { StatedPattern } from '#policies/store/pattern-decisions'

export function undeclaredPortNotes(
  assessed: PopulationSources & Pick<Assessed, 'namespace'>,
  allowed: readonly StatedPattern[],
): readonly Finding[] {
  return allowed.flatMap(({ pattern, text }) => {
    const { server, ports } = pattern
    if (!podEndsOf(pattern).some(({ namespace }) => matchesGlob(namespace, assessed.namespace))) return []
    if (!isPods(server) || (server.kind === 'labels' && Object.keys(server.labels).length === 0)) return []
    if (ports === undefined || ports.ranges === 'any' || ports.ranges.some(({ from, to }) => from !== to)) return []
    const pods = ownersOfEnd(assessed.inventory, server).flatMap(populationOf(assessed).podsOf)
    const declared = [...new Set(pods.flatMap(declaredPortsOf))]
    if (declared.length === 0 || ports.ranges.some(({ from }) => declared.includes(printPort(from, ports.protocol))))
      return []
    return reviewFinding('review.port-undeclared', {
      message: `${text} has no port that ${printEnd(server)} declares (${joinWithLimit(declared, 8)})`,
      hint: `if that is a mistake, undo it with ${shellCommand`--remove ${text}`}`,
    })
  })
}

function declaredPortsOf({ endpoint }: Member): readonly string[] {
  const containers = endpoint.kind === 'pod' ? endpoint.pod.containers : []
  return containers.flatMap(({ ports }) =>
    ports.map(({ containerPort, protocol }) => printPort(containerPort, protocol)),
  )
}

function printPort(port: number, protocol = 'TCP'): string {
  return protocol === 'TCP' ? `${port}` : `${port}/${protocol}`
}
