/** Evaluates the policies for a call to an address that a node translates, with the ends that they see. */
import { groupBy } from '#base/group-by'
import { printEndpoint, printIp } from '#base/ip'
import { capitalize } from '#base/text'
import { classOf } from '#network/policy/evaluate/classify'
import { combineDirectionDecisions } from '#network/policy/evaluate/connection-set'
import { describeEndpoint } from '#network/policy/evaluate/describe-policy'
import type { Endpoint, EndpointConnection, Entrance } from '#network/policy/evaluate/endpoint'
import { isOnHost, isSamePod, nodeNameOf } from '#network/policy/evaluate/endpoint-facts'
import type { DirectionResult, PolicyResult } from '#network/policy/evaluate/result'
import type { Direction } from '#network/policy/rules/policy-rule'
import { keyOf } from '#objects/model/meta'
import type { Protocol } from '#objects/model/service'
import type { Context } from '../context'
import { preparedPoliciesOf } from '../prepared-policies'
import { type EntranceCall, type SeenEnds, seenEndsOf } from './seen-ends'
import { describeFailingEntries } from './trace-entrance'

type Call = EndpointConnection & { readonly entrance: Entrance }
type Evaluate = (connection: EndpointConnection) => PolicyResult
type Evaluated = { readonly ends: SeenEnds; readonly result: PolicyResult }

/** The call is denied if it is for any entry node, or for any backend that is like `call.target`. */
export function evaluateThroughEntrance(context: Context, call: Call, evaluate: Evaluate): PolicyResult {
  const all = seenEndsOf(context, { ...call, protocol: call.protocol as Protocol })
  const evaluated = evaluateEachRoute(context, call, evaluate)
  const [first, second] = [...groupBy(evaluated, ({ ends }) => ends.datapath).values()].map((own) =>
    withMasqueradeDoubt(context, own, all),
  )
  if (first === undefined || second === undefined) return first ?? evaluate(call)
  if (first.allowed === second.allowed) return first.allowed === false ? withAssumedDatapath(first, second) : first
  const sentence = `the policies see other addresses under kube-proxy than under Cilium when a client calls ${printEntrance(call.entrance)}, and the input shows neither`
  const worse = first.allowed === true ? second : first
  return withUnknown(worse, worse.egress.decision === 'allowed' ? 'ingress' : 'egress', sentence)
}

/** Both datapaths deny the call, but the source that the policies see and the failing nodes can differ. */
function withAssumedDatapath(ofKubeProxy: PolicyResult, ofCilium: PolicyResult): PolicyResult {
  const direction = ofKubeProxy.egress.decision === 'denied' ? 'egress' : 'ingress'
  const denial = ofKubeProxy[direction]
  if (denial.because[0].sentence === ofCilium[direction].because[0].sentence) return ofKubeProxy
  const assumption =
    'that assumes kube-proxy, because the input does not show the datapath. The call also fails under Cilium, which portolan path assumes'
  return { ...ofKubeProxy, [direction]: withSentence(denial, assumption) }
}

/** Returns one result for each datapath, entry node and backend that is like `call.target`. */
export function evaluateEachRoute(context: Context, call: Call, evaluate: Evaluate): readonly Evaluated[] {
  return seenEndsOf(context, { ...call, protocol: call.protocol as Protocol })
    .filter(
      (ends) =>
        ends.kind === 'unknown' || (ends.kind === 'delivered' && isAlike(context, ends.backend.endpoint, call.target)),
    )
    .map((ends) => ({ ends, result: evaluateEnds(call, ends, evaluate) }))
}

/** The result is unknown if it differs with and without masquerading, which the input does not show. */
function withMasqueradeDoubt(
  context: Context,
  evaluated: readonly [Evaluated, ...Evaluated[]],
  all: readonly SeenEnds[],
): PolicyResult {
  const worst = worstOf(context, evaluated)
  const { assumed, datapath } = evaluated[0].ends
  if (assumed === undefined || worst.egress.decision === 'denied') return worst
  const failsWith = (isMasqueraded: boolean): boolean => {
    const isOwn = (ends: SeenEnds): boolean =>
      ends.datapath === datapath && ends.assumed?.isMasqueraded === isMasqueraded
    return (
      all.filter(isOwn).every(({ kind }) => kind === 'stopped') ||
      evaluated.some(({ ends, result }) => isOwn(ends) && result.allowed === false)
    )
  }
  return failsWith(true) === failsWith(false) ? worst : withUnknown(worst, 'ingress', assumed.doubt)
}

/** Whether some of the calls arrive at a backend like this one, as far as the input shows. */
export function mayReachBackend(context: Context, call: EntranceCall, backend: Endpoint): boolean {
  return seenEndsOf(context, call).some(
    (ends) =>
      ends.kind === 'unknown' || (ends.kind === 'delivered' && isAlike(context, ends.backend.endpoint, backend)),
  )
}

/** Why the nodes do not forward the call to any backend, whatever the policies are. */
export function whyNotForwarded(context: Context, call: EntranceCall): string | undefined {
  const all = seenEndsOf(context, call)
  const reasons = all.flatMap((ends) => (ends.kind === 'stopped' ? ends.reason : []))
  return reasons.length === all.length ? reasons[0] : undefined
}

export function printEntrance({ ip, port }: Entrance): string {
  return printEndpoint(printIp(ip), port)
}

function isAlike(context: Context, reached: Endpoint, target: Endpoint): boolean {
  const { base } = preparedPoliciesOf(context)
  // The address of a host-network pod is that of its node.
  return isOnHost(reached) ? isOnHost(target) : classOf(base, reached).id === classOf(base, target).id
}

function evaluateEnds(call: Call, ends: SeenEnds, evaluate: Evaluate): PolicyResult {
  const { entrance, service: _service, ...plain } = call
  const backend = ends.kind === 'delivered' ? ends.backend : { endpoint: call.target, port: call.port ?? 0 }
  const { endpoint: target, port } = ends.destination ?? backend
  const leaving = evaluate({ ...plain, target, port })
  const isTargetHidden = !isSameEnd(target, backend.endpoint) || port !== backend.port
  const hiddenTarget = `the client’s policies apply before a node translates ${printEntrance(entrance)}, so they do not see the backend`
  const egress = isTargetHidden ? withFact(leaving.egress, hiddenTarget, call) : leaving.egress
  if (ends.kind !== 'delivered') {
    const checked =
      ends.destination === undefined ? withUnknown(leaving, 'egress', ends.reason, ends.fix) : { ...leaving, egress }
    return withUnknown(checked, 'ingress', ends.reason, ends.fix)
  }
  const arriving = evaluate({ ...plain, source: ends.source, target: backend.endpoint, port: backend.port })
  const isSourceHidden = ends.source !== call.source && !isSameEnd(ends.source, call.source)
  const hiddenSource = `a node replaces the source of a call to ${printEntrance(entrance)}, so the server’s policies see ${describeEndpoint(ends.source)} and not the client`
  const ingress = isSourceHidden ? withFact(arriving.ingress, hiddenSource, call) : arriving.ingress
  const notes = [
    ...(isTargetHidden ? [hiddenTarget] : []),
    ...(isSourceHidden ? [hiddenSource] : []),
    ...arriving.notes,
  ]
  return resultOf(egress, ingress, notes)
}

function isSameEnd(a: Endpoint, b: Endpoint): boolean {
  if (a.kind === 'address' && b.kind === 'address') return printIp(a.ip) === printIp(b.ip)
  return isSamePod(a, b) || (isOnHost(a) && isOnHost(b) && nodeNameOf(a) === nodeNameOf(b))
}

/** Adds why the policies see another end than the user expects, and the fix that makes them see the real one. */
function withFact(side: DirectionResult, fact: string, call: Call): DirectionResult {
  if (side.decision !== 'denied' || side.because[0].code === 'cilium.request-denied') return side
  const { closestRule: _closestRule, ...denial } = withSentence(side, fact)
  return { ...denial, changes: [...fixOfHiddenEnd(call), ...side.changes] }
}

function fixOfHiddenEnd({ source, service, entrance }: Call): readonly string[] {
  if (service === undefined) return []
  const { meta, clusterIPs, externalTrafficPolicy } = service
  if (source.kind !== 'address')
    return [`call the Service by its name, ${meta.name}.${meta.namespace}.svc, so that the policies see both pods`]
  if (clusterIPs.includes(printIp(entrance.ip)))
    return [
      'call a load balancer or a node port with externalTrafficPolicy: Local, which keeps the client’s address, or allow the nodes',
    ]
  if (externalTrafficPolicy === 'Local') return []
  return [
    `set externalTrafficPolicy: Local in Service ${keyOf(meta)}, which keeps the client’s address, or allow the nodes`,
  ]
}

/** Says why the policies see another server than the client calls. */
export function withRedirect({ egress, ingress, notes }: PolicyResult, sentence: string): PolicyResult {
  const explained = (side: DirectionResult): DirectionResult =>
    side.decision === 'denied' ? withSentence(side, sentence) : side
  return resultOf(explained(egress), explained(ingress), [sentence, ...notes])
}

function withSentence(side: DirectionResult, addition: string): DirectionResult {
  const [first, ...rest] = side.because
  return { ...side, because: [{ ...first, sentence: `${first.sentence}. ${capitalize(addition)}` }, ...rest] }
}

function withUnknown(result: PolicyResult, direction: Direction, sentence: string, fix?: string): PolicyResult {
  const because = [{ code: 'policy.ends-unknown', sentence }] as const
  const unknown: DirectionResult = {
    decision: 'unknown',
    because,
    rules: [],
    tiers: '',
    others: [],
    changes: fix ? [fix] : [],
  }
  const { egress, ingress, notes } = result
  return direction === 'egress' ? resultOf(unknown, ingress, notes) : resultOf(egress, unknown, notes)
}

function resultOf(egress: DirectionResult, ingress: DirectionResult, notes: readonly string[]): PolicyResult {
  const decision = combineDirectionDecisions(ingress.decision, egress.decision)
  return { allowed: decision === 'unknown' ? null : decision === 'allowed', egress, ingress, notes }
}

function worstOf(context: Context, evaluated: readonly [Evaluated, ...Evaluated[]]): PolicyResult {
  const denied = evaluated.find(({ result }) => result.allowed === false)?.result
  if (denied === undefined) return (evaluated.find(({ result }) => result.allowed === null) ?? evaluated[0]).result
  const judged = evaluated.map(({ ends, result }) => ({
    entryNode: ends.entryNode,
    hasFailed: result.allowed !== true,
  }))
  const share =
    describeFailingEntries(context, judged) ??
    (judged.some(({ hasFailed }) => !hasFailed) ? 'the calls that go to some other backends work' : undefined)
  const direction = denied.egress.decision === 'denied' ? 'egress' : 'ingress'
  return share === undefined ? denied : { ...denied, [direction]: withSentence(denied[direction], share) }
}
