/** The smallest policies that allow one denied connection. They are offered only if evaluation confirms it. */

import { printRef } from '#base/finding'
import { groupBy } from '#base/group-by'
import { joinWithLimit } from '#base/text'
import type { Context } from '#diagnosis/context/context'
import { contextWithMesh } from '#diagnosis/context/mesh'
import { needsNoRule } from '#diagnosis/context/platform/address-rules'
import { policySupportOf } from '#diagnosis/context/platform/plugin-view'
import { evaluateConnection, preparedPoliciesOf } from '#diagnosis/context/policies'
import { declaredConnectionsOf } from '#diagnosis/dependencies/declared-connections'
import type { Resolution } from '#diagnosis/dependencies/dependency'
import { podOfSet } from '#diagnosis/dependencies/pod-sets'
import { resolveDependency } from '#diagnosis/dependencies/resolve-dependency'
import { servingBackends } from '#diagnosis/dependencies/stages/policy'
import type { Answer, AnswerCause } from '#diagnosis/verdict/answer'
import { prepareChange } from '#diagnosis/verdict/change/check-change'
import type { Question } from '#diagnosis/verdict/question'
import { classOf } from '#network/policy/evaluate/classify'
import type { EndpointConnection } from '#network/policy/evaluate/endpoint'
import { policiesSelecting } from '#network/policy/evaluate/select-rules'
import { parseManifestText } from '#objects/manifests/parse-text'
import { describeClosedByDefault, isOnlyClusterDefault, printClosingCommand } from '#objects/model/cluster-default'
import { refOf } from '#objects/model/meta'
import { directions } from '#policies/access/access'
import { blockFinderOf, type IntendedBlock } from '#policies/assessment/find-block'
import { type AllowingPolicy, allowingPolicies } from '#policies/generate/allowing-policies'
import { defaultDenyLabel } from '#policies/reconcile/own-policies'
import { type EvaluateRequest, queryEvaluate } from '../policy/evaluate'
import { mayBeIntended, unknownIntent, wordBlock } from '../policy/intended-block'

/** `yaml` is absent if the connection is not denied, or if no new policy can allow it. */
export type AllowRule = { readonly isDenied: boolean; readonly yaml?: string; readonly note: string }

export function queryAllowRule(context: Context, request: EvaluateRequest): AllowRule {
  const denied = queryEvaluate(context, request).answers.filter(({ answer }) => answer.allowed === false)
  if (denied.length === 0) return { isDenied: false, note: 'No policy denies this connection.' }
  const connections = denied.map(({ route }) => route.connection)
  const block = findBlock(context, connections)
  if (block !== undefined) return { isDenied: true, note: `${wordBlock(block)}.` }
  const caution = mayBeIntended(context, connections) ? `Note that ${unknownIntent}. ` : ''
  const { yaml, after } = withPolicies(context, allowingPolicies(contextWithMesh(context), connections))
  if (yaml !== '' && queryEvaluate(after, request).answers.every(({ answer }) => needsNoRule(answer)))
    return {
      isDenied: true,
      yaml,
      note: `${caution}With this added, the connection is allowed. The existing policies stay as they are.`,
    }
  const advice = denied
    .flatMap(({ answer }) => [answer.egress, answer.ingress])
    .find(({ decision }) => decision === 'denied')
  const [change] = advice?.changes ?? []
  return { isDenied: true, note: `A new NetworkPolicy does not allow this connection${change ? `: ${change}` : ''}.` }
}

function findBlock(context: Context, connections: readonly EndpointConnection[]): IntendedBlock | undefined {
  return connections.map((connection) => blockFinderOf(context)?.ofConnection(connection)).find(Boolean)
}

function deniedConnectionsOf({ results = [] }: Resolution): readonly EndpointConnection[] {
  return servingBackends(results).flatMap(
    ({ access }) =>
      (access?.kind === 'denied' && !access.mesh && !access.isOfRequest && !access.isOfAutopath && access.connection) ||
      [],
  )
}

function withPolicies(context: Context, policies: readonly AllowingPolicy[]): { yaml: string; after: Context } {
  const yaml = policies.map((one) => one.yaml).join('---\n')
  return { yaml, after: contextWithMesh(prepareChange(context, parseManifestText(yaml, 'the new rule')).after) }
}

/** Makes the rules that the asked connection lacks the fix of its first denial. */
export function withAllowRule(given: Context, { asked, url }: Question, answer: Answer): Answer {
  const isDenial = ({ finding, role, status }: AnswerCause): boolean =>
    finding.isDenial === true && role === undefined && status !== 'unknown'
  const lead = answer.causes.find(isDenial)
  const calls = [url?.outbound?.external ?? [], asked].flat()
  // A denial that only may explain an error text must not be lifted either.
  const mayBeDenial = ({ role, ...cause }: AnswerCause): boolean =>
    (role === undefined || role === 'candidate') && isDenial(cause)
  const block = answer.causes.some(mayBeDenial) ? findBlock(given, calls.flatMap(deniedConnectionsOf)) : undefined
  if (block !== undefined)
    return { ...answer, causes: answer.causes.map((cause) => (mayBeDenial(cause) ? asIntended(cause, block) : cause)) }
  const [fix] = (lead ? calls : []).flatMap(
    (call) => fixOfClusterDefault(given, call) ?? fixOf(contextWithMesh(given), call) ?? [],
  )
  if (fix === undefined) return { ...answer, causes: answer.causes.map((cause) => withIntentOfSetting(given, cause)) }
  const causes = answer.causes.map((cause) => {
    if (!isDenial(cause)) return cause
    return {
      ...cause,
      finding: { ...cause.finding, ...(cause === lead ? fix : { hint: 'the first fix allows this too' }) },
    }
  })
  return { ...answer, causes }
}

/** Replaces the fix of a denial by the decision behind it. */
function asIntended(cause: AnswerCause, block: IntendedBlock): AnswerCause {
  const { command: _command, policy: _policy, ...finding } = cause.finding
  return { ...cause, finding: { ...finding, hint: `none: ${wordBlock(block)}` } }
}

/** The same for a denial that concerns the settings of workloads, if the user has blocked each connection of those. */
function withIntentOfSetting(context: Context, cause: AnswerCause): AnswerCause {
  if (cause.stage !== 'policy' || blockFinderOf(context) === undefined) return cause
  const settings = new Set(
    [cause.finding, ...cause.finding.related].map(({ object, path }) => object && `${printRef(object)} ${path}`),
  )
  const blocks = declaredConnectionsOf(context)
    .filter(({ resolution: { dependency } }) => settings.has(`${printRef(refOf(dependency.from))} ${dependency.path}`))
    .map(({ resolution }) => findBlock(context, deniedConnectionsOf(resolution)))
  return blocks[0] !== undefined && blocks.every(Boolean) ? asIntended(cause, blocks[0]) : cause
}

/** A namespace that only `namespace *` closes needs all of its rules, and not just one. */
function fixOfClusterDefault(context: Context, resolution: Resolution): { hint: string; command: string } | undefined {
  const { base } = preparedPoliciesOf(context)
  const [namespace] = deniedConnectionsOf(resolution).flatMap(({ source, target }) =>
    directions.toReversed().flatMap((direction) => {
      const subject = classOf(base, direction === 'egress' ? source : target)
      const policies = policiesSelecting(base, direction, subject).policies.map((policy) => policy.source.object)
      return isOnlyClusterDefault(context.cluster, policies) ? (subject.namespace ?? []) : []
    }),
  )
  if (namespace === undefined) return undefined
  return {
    hint: `${describeClosedByDefault(namespace)}. In the repository of the cluster's policies, give it lines for the calls that it declares, and add others with policy allow:`,
    command: printClosingCommand(namespace),
  }
}

function fixOf(
  context: Context,
  resolution: Resolution,
): { hint: string; policy: string; command: string } | undefined {
  const { dependency, blockedQuery } = resolution
  const { client, direct } = dependency
  const denied = deniedConnectionsOf(resolution)
  const asker =
    client.kind === 'workload' && blockedQuery ? ({ kind: 'pod', pod: podOfSet(client.workload) } as const) : undefined
  // An address only stands for an unknown one, unless the question has it.
  const isUnwritable =
    denied.some(({ target }) => target.kind === 'address' && target.dnsName && !direct) &&
    !policySupportOf(context).hasNameRules
  // A failed lookup does not show which port the client wants.
  const isPortOpen =
    asker !== undefined && dependency.port === undefined && new Set(denied.map(({ port }) => port)).size > 1
  const connections = isUnwritable || isPortOpen ? [] : denied
  if (connections.length === 0 && asker === undefined) return undefined
  const policies = allowingPolicies(
    context,
    connections,
    asker,
    blockedQuery?.refusedName,
    client.kind === 'api-server',
  )
  const { yaml, after } = withPolicies(context, policies)
  const isFixed =
    connections.every((one) => needsNoRule(evaluateConnection(after, one).answer)) &&
    (asker === undefined || resolveDependency(after, dependency).blockedQuery === undefined)
  if (policies[0] === undefined || !isFixed) return undefined
  const lacking = [...groupBy(policies, ({ owner }) => `${owner.namespace}/${owner.name}`)].map(
    ([name, own]) => `${joinWithLimit(own.flatMap(({ allows }) => allows))} for ${name}`,
  )
  const rest = isUnwritable
    ? `. Also allow egress to the addresses of ${dependency.target}`
    : isPortOpen
      ? `. Also allow the port that it calls on ${dependency.target}`
      : ''
  const caution = mayBeIntended(context, connections) ? `${unknownIntent}. If it is not, ` : ''
  const corrections = servingBackends(resolution.results ?? []).flatMap(
    ({ access }) => (access?.kind === 'denied' && access.closestRule?.fix) || [],
  )
  const correction = corrections[0] === undefined || asker !== undefined ? '' : `${corrections[0]}. Or `
  return {
    hint: `${caution}${correction}allow ${lacking.join(', and ')} with ${policies.length === 1 ? 'this policy' : 'these policies'}${rest}, then review the namespace:`,
    policy: yaml,
    command: commandFor(context, policies[0]),
  }
}

/** In a namespace that Portolan has closed, the access file is the source of the policies, so the rule belongs there. */
function commandFor({ cluster }: Context, { owner: { namespace }, calls: [call, other] }: AllowingPolicy): string {
  const isCompiled = [...cluster.networkPolicies.values(), ...cluster.ciliumPolicies.values()].some(
    ({ meta }) => meta.namespace === namespace && defaultDenyLabel in meta.labels,
  )
  return isCompiled && call !== undefined && other === undefined
    ? `portolan policy allow ${call} DIR`
    : `portolan policy review DIR -n ${namespace} --broker URL`
}
