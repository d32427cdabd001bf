/** Evaluates connections under the policies of a context, and reports what limits that evaluation. */

import type { Finding } from '#base/finding'
import type { EndpointConnection } from '#network/policy/evaluate/endpoint'
import type { PolicyResult } from '#network/policy/evaluate/result'
import { policyEngineFindings } from '#network/policy/policy-engine-findings'
import type { Gap } from '#objects/model/gap'
import type { Context } from './context'
import { evaluateThroughEntrance, withRedirect } from './entrances/evaluate-entrance'
import { redirectedCallOf } from './entrances/local-redirect'
import { policyEngines } from './environment/policy-engines'
import { applyMeshVerdict, connectionsOnWire, meshVerdictOf } from './mesh'
import { evaluateWithAddressRules } from './platform/address-rules'
import { unenforcedFindings } from './platform/enforcement'
import { evaluateFromRealSource } from './platform/real-source'
import { policyLimitFindings, skippedPolicyFindings } from './platform/skipped-policies'
import { preparedPoliciesOf } from './prepared-policies'
import { badRequest } from './query-error'

export { preparedPoliciesOf }

/** The diagnostics of a policy query. Findings about Services and pod readiness do not affect policies. */
export function policyFindings(context: Context): readonly Finding[] {
  const { environment, options, findings } = context
  const engine = policyEngines[environment.policyEngine.value]
  const given = { '--cilium': options.cilium, '--enforcement': options.enforcement, '--dns-cache': options.dnsCache }
  const [flag] = Object.entries(given).find(([, value]) => value !== undefined) ?? []
  if (!engine.usesCiliumSettings && flag !== undefined)
    throw badRequest(`${flag} applies only to Cilium; add --semantics cilium, or omit it`)
  return [
    ...findings.filter(({ code }) => !/^service\.|^pod\.no-ready-condition$/.test(code)),
    ...unenforcedFindings(context),
    ...skippedPolicyFindings(context),
    ...policyLimitFindings(context),
    ...policyEngineFindings(preparedPoliciesOf(context).base),
    ...preparedPoliciesOf(context).findings,
  ]
}

/** Evaluates a connection. If one direction is certainly denied, the coverage gaps of the other direction are omitted. */
export function evaluateConnection(
  context: Context,
  called: EndpointConnection,
): { readonly answer: PolicyResult; readonly gaps: readonly Gap[] } {
  const redirected = redirectedCallOf(context, called)
  const connection = redirected?.connection ?? called
  const { policyIndex, track } = preparedPoliciesOf(context)
  // The mesh first decides the port on the wire, which is the one that the plugin's policies see.
  const mesh = meshVerdictOf(context, connection)
  const evaluate = (seen: EndpointConnection): PolicyResult => evaluateFromRealSource(context, policyIndex, seen)
  // A tunnel of the mesh goes to the backend itself.
  const entrance = (mesh?.wirePort ?? mesh?.waypoint) === undefined ? connection.entrance : undefined
  const { value, gaps } = track(() =>
    entrance === undefined
      ? connectionsOnWire(context, connection, mesh)
          .map((leg) => evaluateWithAddressRules(context, leg, evaluate))
          .reduce(joinLegs)
      : evaluateThroughEntrance(context, { ...connection, entrance }, evaluate),
  )
  const answer = applyMeshVerdict(redirected ? withRedirect(value, redirected.sentence) : value, mesh)
  return { answer, gaps: answer.allowed === null ? gaps : [] }
}

/** Returns the result of the leg that fails or is unknown. If both pass, it has the client's egress and the server's ingress. */
function joinLegs(first: PolicyResult, second: PolicyResult): PolicyResult {
  const worst =
    [first, second].find(({ allowed }) => allowed === false) ?? [first, second].find(({ allowed }) => allowed === null)
  return worst ?? { ...second, egress: first.egress }
}
