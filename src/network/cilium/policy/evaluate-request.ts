/** Evaluates one request under the rules of Cilium's proxy. Mirrors GetHTTPRule in pkg/envoy, Cilium 1.16 to 1.19. */
import { compileGoRegexp } from '#base/go-regexp'
import { hostHeaderOf } from '#base/host-header'
import { joinWithLimit } from '#base/text'
import { describePolicy, describeRule } from '#network/policy/evaluate/describe-policy'
import type { SentRequest } from '#network/policy/evaluate/endpoint'
import type { DirectionRules, ExplainedDecision, RuleAtPort } from '#network/policy/evaluate/semantics'
import type { HttpRule } from '#objects/model/cilium-policy'
import { ciliumRuleDetailOf } from './compile/rule'
import type { CiliumSettings } from './options'

/** `unknown` has the reason. */
type RequestMatch = 'yes' | 'no' | { readonly unknown: string }

/** The proxy passes a request that any rule for the connection allows. A rule without request rules allows every request. */
export function evaluateRequest(
  { isAudit }: CiliumSettings,
  { policies }: DirectionRules,
  rules: readonly RuleAtPort[],
  allowed: ExplainedDecision,
  request: SentRequest,
): ExplainedDecision | undefined {
  if (!allowed.because.some(({ code }) => code === 'cilium.redirected')) return undefined
  const results = rules
    .filter(({ rule }) => rule.action === 'allow')
    .map((own) => ({ ...own, match: matchRule(own, request) }))
  const [first] = results
  if (first === undefined || results.some(({ match }) => match === 'yes')) return undefined
  const open = results.find(({ match }) => match !== 'no')
  const { policy, rule, match } = open ?? first
  const name = `${describePolicy(policy)} ${describeRule(rule)}`
  const place = { object: policy.source.object, origin: policy.source.origin, path: rule.path }
  const line = `${request.method} ${request.path}`
  const doubt =
    typeof match === 'object'
      ? match.unknown
      : isAudit || !policies.some(({ isolates }) => isolates)
        ? 'it does not match, and default deny is not enforced, where releases of Cilium differ'
        : undefined
  if (doubt !== undefined) {
    const sentence = `${name} cannot be evaluated for ${line}: ${doubt}`
    const changes = ['send the request with --probe']
    return {
      ...allowed,
      decision: 'unknown',
      because: [{ code: 'cilium.request-unknown', sentence, ...place }],
      changes,
    }
  }
  const listed = results
    .flatMap((own) => ciliumRuleDetailOf(own.rule).portRule?.rules?.httpRules ?? [])
    .map(printHttpRule)
  const whole = queryOf(request) === '' ? 'the whole path' : 'the whole path with its query'
  const sentence = `no HTTP rule matches ${line}, so Cilium’s proxy responds with 403. ${name} allows only ${joinWithLimit([...new Set(listed)], 5)}, and a rule must match ${whole}`
  return {
    decision: 'denied',
    because: [{ code: 'cilium.request-denied', sentence, ...place }],
    deciding: new Set(),
    tiers: '[Cilium] HTTP proxy denies',
    changes: [`in ${name}, add an HTTP rule that matches ${line}`],
  }
}

function printHttpRule({ method, urlPath, host }: HttpRule): string {
  return `${method || 'any method for'} ${urlPath || 'any path'}${host ? ` of ${host}` : ''}`
}

function matchRule({ rule, isCertain }: RuleAtPort, request: SentRequest): RequestMatch {
  const { portRule } = ciliumRuleDetailOf(rule)
  const own = isCertain ? 'yes' : { unknown: 'the input does not show whether it applies to this peer' }
  if (portRule === undefined) return own
  const {
    rules: { httpRules = [], kafka = 0, l7proto = '' } = {},
    serverNames = [],
    listener,
    terminatesTls,
  } = portRule
  if (listener !== undefined) return { unknown: `the listener ${listener.name} decides` }
  if (kafka > 0 || l7proto !== '') return { unknown: 'its rules are for another protocol than HTTP' }
  const isNamed = serverNames.length === 0 || (request.isTls === true && serverNames.includes(request.host))
  if (!isNamed) return { unknown: `its serverNames do not list ${request.host}, or the request is not in TLS` }
  if (httpRules.length === 0) return own
  if (request.isTls === true && !terminatesTls)
    return { unknown: 'the request is encrypted, and the rule has no terminatingTLS' }
  return allOf([own, anyOf(httpRules.map((one) => matchHttpRule(one, request)))])
}

function anyOf(matches: readonly RequestMatch[]): RequestMatch {
  return matches.includes('yes') ? 'yes' : (matches.find((one) => one !== 'no') ?? 'no')
}

function allOf(matches: readonly RequestMatch[]): RequestMatch {
  return matches.includes('no') ? 'no' : (matches.find((one) => one !== 'yes') ?? 'yes')
}

function matchHttpRule(rule: HttpRule, request: SentRequest): RequestMatch {
  return allOf([
    matchWhole(rule.method, request.method),
    matchPath(rule.urlPath, request),
    matchHost(rule.host, request),
    rule.hasHeaderConditions ? { unknown: 'it has conditions on headers' } : 'yes',
  ])
}

function matchWhole(pattern: string | undefined, text: string): RequestMatch {
  if (!pattern) return 'yes'
  const regexp = compileGoRegexp(pattern) && compileGoRegexp(`^(?:${pattern})$`)
  if (regexp === undefined) return { unknown: `${pattern} is not a regular expression` }
  return regexp.test(text) ? 'yes' : 'no'
}

/** Envoy's `:path` includes the query. */
function matchPath(pattern: string | undefined, request: SentRequest): RequestMatch {
  if (!pattern) return 'yes'
  if (request.isRewritten) return { unknown: 'a proxy rewrites the path' }
  if (/\/\/|\/\.\.?(?:\/|$)|%/.test(request.path)) return { unknown: 'the proxy can normalize the path first' }
  const query = queryOf(request)
  const match = matchWhole(pattern, request.path + query)
  const isAboutQuery = query !== '' && /\\\?|\[\?/.test(pattern)
  return match === 'no' && isAboutQuery ? { unknown: 'it depends on the exact text of the query' } : match
}

function queryOf({ query = new Map<string, string>() }: SentRequest): string {
  const pairs = [...query].reverse().flatMap(([name, value]) => (name === '' ? [] : `${name}=${value}`))
  return pairs.length === 0 ? '' : `?${pairs.join('&')}`
}

function matchHost(
  pattern: string | undefined,
  { host, port = 80, isTls = false, headers }: SentRequest,
): RequestMatch {
  const match = matchWhole(pattern, headers?.get('host') ?? hostHeaderOf({ host, port, isTls }))
  const isOfOtherForm = match === 'no' && [host, `${host}:${port}`].some((one) => matchWhole(pattern, one) === 'yes')
  return isOfOtherForm ? { unknown: 'it depends on whether the Host header has the port' } : match
}
