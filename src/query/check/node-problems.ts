/** The part of `check` that uses node state and recorded failures. */

import type { FindingWithRelated } from '#analysis/service/group-by-cause'
import type { ProgressGenerator } from '#base/progress-generator'
import type { Context } from '#context/context'
import { checkNodes, dnsFindings } from '#diagnosis/node/check-nodes'
import { type CausedFinding, failureFinding } from '#diagnosis/node/failure-finding'
import { ipOfEndpoint } from '#diagnosis/node/failure-service'
import { nodeStateOf } from '#diagnosis/node/node-state'
import { unenforcedDenials } from '#diagnosis/node/unenforced-denials'
import type { Found } from './find-problems'

/** `ofObjects` are the problems that the objects show. A recorded failure joins the problem that causes it. */
export function* findNodeProblems(
  context: Context,
  namespace: string | undefined,
  ofObjects: readonly Found[],
): ProgressGenerator<readonly Found[]> {
  if (context.nodes === undefined && context.rules.length === 0) return []
  const isInScope = (own: string | undefined): boolean => namespace === undefined || (own ?? namespace) === namespace
  const services = [...context.cluster.services.values()].filter(({ meta }) => isInScope(meta.namespace))
  const found = (yield* checkNodes(context, services)).map((finding) => asFound({ finding, cause: undefined }))
  const causes = [...found, ...ofObjects].map(({ problem }) => problem)
  const failures = context.nodes?.failures?.filter(({ pod }) => isInScope(pod?.split('/')[0])) ?? []
  /** By the name of a DNS pod: a failed connection to it. */
  const failedLookups = new Map<string | undefined, FindingWithRelated>()
  for (const [index, failure] of failures.entries()) {
    yield `explaining recorded failure ${index + 1} of ${failures.length}`
    const one = asFound(failureFinding(context, failure, causes))
    found.push(one)
    const server = nodeStateOf(context).network.podsByIp.get(ipOfEndpoint(failure.backend ?? '') ?? failure.destination)
    if (failure.port === 53 && one.problem.severity === 'error') failedLookups.set(server?.name, one.problem)
  }
  for (const finding of dnsFindings(context)) {
    const { code, object } = finding
    const cause =
      code === 'node.dns-backend-failing' ? failedLookups.get(`${object?.namespace}/${object?.name}`) : undefined
    // A failing DNS server affects every namespace.
    if (code !== 'node.dns-search-waste' || isInScope(object?.namespace)) found.push(asFound({ finding, cause }))
  }
  return [...found, ...unenforcedDenials(context, context.nodes?.successes ?? [], causes).map(asFound)]
}

function asFound({ finding, cause }: CausedFinding<FindingWithRelated>): Found {
  return { problem: { ...finding, related: [] }, cause }
}
