/** The application API: parses the inputs once and answers queries with the JSON that the CLI prints. */

import type { Finding, Parsed } from '#base/finding'
import { runWithProgress } from '#base/progress-generator'
import type { CheckRequest, CheckResult } from '#diagnosis/checks/check-cluster'
import { type Context, createContext, type QueryOptions, type TextInput } from '#diagnosis/context/context'
import { type ReportedGap, reportGaps } from '#diagnosis/context/coverage/coverage'
import { lookUpOrReportGap } from '#diagnosis/context/coverage/object-gaps'
import { datapaths, type Environment } from '#diagnosis/context/environment/detect-environment'
import { policyEngineNames } from '#diagnosis/context/environment/policy-engines'
import { parseNodeDump } from '#diagnosis/context/node-dump'
import { badRequest, QueryError } from '#diagnosis/context/query-error'
import { serviceOfHost } from '#diagnosis/context/targets/other-names'
import { findService } from '#diagnosis/context/targets/service-name'
import { splitPort } from '#diagnosis/context/targets/target-syntax'
import type { QuestionRequest } from '#diagnosis/dependencies/parse-destination'
import { type PathRequest, type PathResult, queryPath } from '#diagnosis/path/path'
import { queryLint } from '#diagnosis/policy/lint'
import type { ExplainRequest } from '#diagnosis/service/explain'
import type { Answer } from '#diagnosis/verdict/answer'
import { prepareChange } from '#diagnosis/verdict/change/check-change'
import type { Directory } from '#flows/directory'
import { readFlowsFile } from '#flows/file/read-flows-file'
import { createHubbleJoin } from '#flows/join-hubble-events'
import type { ObservedFlow } from '#flows/observed-flow'
import { mapJson } from '#network/cilium/maps/dump/print-maps'
import type { ResolvConf } from '#network/dns/resolver/resolv-conf'
import { buildCluster } from '#objects/manifests/build-cluster'
import { manifestFinding } from '#objects/manifests/findings'
import { type ParsedText, parseManifestText } from '#objects/manifests/parse-text'
import { ciliumVersions } from '#objects/model/cilium-version'
import type { Cluster } from '#objects/model/cluster'
import type { FlowQuery } from '#policies/record/flow-query'
import { queryExplain, type ServiceResult, type UrlResult, type VerdictResult } from '#query/dependency/explain'
import { parseQuestion, type UrlRequest, urlQuestion } from '#query/dependency/parse-question'
import { verdictOfPath, withVerdict } from '#query/path/path-verdict'
import { queryCheck } from './check'
import { explainRequest, withoutLayers } from './dependency/explain'
import { type MapsRequest, queryMaps, queryMapsDiff } from './node/cilium-maps'
import {
  type IptablesRequest,
  type NftablesRequest,
  queryIptables,
  queryNftables,
  type RulesResult,
} from './node/proxy-rules'
import { type AuditResult, queryAudit } from './policy/audit'
import { type EvaluateRequest, type EvaluateResult, queryEvaluate } from './policy/evaluate'
import {
  type GenerateRequest,
  type GenerateResult,
  queryGenerate,
  rejectEmptySelection,
  targetChoiceOf,
} from './policy/generate'
import { type MatrixRequest, type MatrixResult, queryMatrix } from './policy/matrix'
import { replayFlows } from './policy/replay-change'
import { queryLibraryReview, type ReviewInputs, type ReviewOutput } from './review/library-review'
import { type DnsRequest, type DnsResult, queryDns } from './service/dns'
import { type EndpointsRequest, type EndpointsResult, queryEndpoints } from './service/endpoints'
import type { ResolverRequest } from './service/pod-resolver'
import { queryResolvConf } from './service/resolv-conf'
import {
  queryTrace,
  queryTraceAll,
  type TraceAllRequest,
  type TraceAllResult,
  type TraceRequest,
  type TraceResult,
} from './trace/trace'

export type Inputs = QueryOptions & {
  /** Kubernetes objects as YAML or JSON. Of two objects with the same name, the later one is used. */
  readonly manifests?: readonly TextInput[] | undefined
  /** A cluster that is already parsed, as an alternative to `manifests`. */
  readonly cluster?: Cluster | undefined
  /** The output of iptables-save, nft list ruleset or ipset save. */
  readonly rulesets?: readonly (TextInput & { readonly node?: string | undefined })[] | undefined
}

export type FlowInputs = {
  /** Files of broker or Hubble flows, or parsed flows. */
  readonly flows: readonly (TextInput | ObservedFlow)[]
  /** Pods and Services that a broker knows. */
  readonly directory?: Directory | undefined
}

export type ChangeInputs = Partial<FlowInputs> & {
  /** Manifests to apply in memory. The result then describes what they change. */
  readonly apply?: readonly TextInput[] | undefined
}

/** Each method throws `QueryError` for a request that it cannot answer. */
export type Analysis = {
  readonly environment: Environment
  /** Problems found while parsing the inputs. */
  readonly findings: readonly Finding[]
  /** Everything that could not be read or is not modeled. A result lists only the gaps that could change it. */
  readonly gaps: readonly ReportedGap[]
  readonly check: (request?: CheckRequest & ChangeInputs) => CheckResult
  readonly evaluate: (request: EvaluateRequest) => EvaluateResult
  readonly matrix: (request?: MatrixRequest) => MatrixResult
  readonly lint: () => readonly Finding[]
  readonly path: (request: PathRequest) => PathResult & { readonly verdict?: Answer }
  readonly trace: (request: TraceRequest) => TraceResult
  readonly traceAll: (request?: TraceAllRequest) => TraceAllResult
  readonly explain: (request: ExplainRequest) => ServiceResult
  readonly explainUrl: (request: UrlRequest) => UrlResult
  /** Takes any target, with or without a source, as `portolan explain` does. */
  readonly explainConnection: (request: QuestionRequest) => VerdictResult
  readonly dns: (request: DnsRequest) => DnsResult
  readonly resolvConf: (request?: ResolverRequest) => ResolvConf
  readonly endpoints: (request?: EndpointsRequest) => EndpointsResult
  readonly iptables: (request?: IptablesRequest) => RulesResult
  readonly nftables: (request?: NftablesRequest) => RulesResult
  /** The entries of each map, by its name. */
  readonly maps: (request: MapsRequest) => Readonly<Record<string, unknown>>
  readonly mapsDiff: (request: MapsRequest & { readonly dumps: readonly TextInput[] }) => readonly Finding[]
  readonly audit: (request: FlowInputs) => AuditResult
  readonly generate: (request: GenerateRequest & FlowInputs) => GenerateResult
  /** Reviews policy files in memory, and applies decisions to them. */
  readonly review: (request: ReviewInputs & FlowInputs) => ReviewOutput
}

export function analyze(inputs: Inputs): Analysis {
  const context = parseInputs(inputs)
  return {
    environment: context.environment,
    findings: [context, ...context.rules].flatMap((part) => part.findings),
    gaps: reportGaps([...context.cluster.gaps.values(), ...context.rules.flatMap((dump) => dump.gaps)]),
    check: (request = {}) => check(context, request),
    evaluate: (request) => queryEvaluate(context, withStrings(request, 'source', 'to')).result,
    matrix: (request) => queryMatrix(context, request).result,
    lint: () => queryLint(context).result,
    path: (request) =>
      withVerdict(queryPath(context, withStrings(request, 'source', 'to')), verdictOfPath(context, request)).result,
    trace: (request) => queryTrace(context, withStrings(request, 'to')).result,
    traceAll: (request) => queryTraceAll(context, request).result,
    explain: (request) => explainService(context, withStrings(request, 'service')),
    explainUrl: (request) => explainUrl(context, withStrings(request, 'url')),
    explainConnection: (request) => withoutLayers(explainRequest(context, withStrings(request, 'to')).result),
    dns: (request) => queryDns(context, withStrings(request, 'name')).result,
    resolvConf: (request = {}) => queryResolvConf(context, request).result,
    endpoints: (request = {}) => queryEndpoints(context, request).result,
    iptables: (request = {}) => {
      checkChoice('format', request.format, ['save', 'restore', 'restore-full'])
      return queryIptables(context, request).result
    },
    nftables: (request = {}) => {
      checkChoice('format', request.format, ['list', 'json', 'script'])
      return queryNftables(context, request).result
    },
    maps: (request) => {
      const maps = queryMaps(context, withStrings(request, 'node')).select()
      return Object.fromEntries(maps.map((map) => [map.layout.name, mapJson(map)]))
    },
    mapsDiff: (request) => {
      const dumps = (withStrings(request, 'node').dumps ?? []).map(({ name, text }) => ({ file: name, text }))
      if (dumps.length === 0) throw badRequest('dumps is required')
      return queryMapsDiff(context, { ...request, dumps }).result
    },
    audit: (request) => runOnFlows(queryAudit(context, request.directory), request).result,
    review: (request) => runOnFlows(queryLibraryReview(context, request, request.directory), request),
    generate: (request) => {
      checkChoice('kind', withStrings(request, 'kind').kind, ['networkpolicy', 'ciliumnetworkpolicy'])
      const { result, generated } = runOnFlows(queryGenerate(context, request, request.directory), request)
      rejectEmptySelection(targetChoiceOf(request), generated)
      return result
    },
  }
}

function explainService(context: Context, { service: target, ...options }: ExplainRequest): ServiceResult {
  const { meta } = lookUpOrReportGap(context, [target], () => findService(context, target))
  const question = parseQuestion(context, { to: `${meta.namespace}/svc/${meta.name}`, port: splitPort(target).port })
  return queryExplain(context, question, options).result as ServiceResult
}

function explainUrl(context: Context, request: UrlRequest): UrlResult {
  const question = urlQuestion(context, request)
  const { match, request: http } = question.url ?? {}
  if (
    http !== undefined &&
    !match?.winner?.host &&
    (serviceOfHost(context, http.host) !== undefined || /\.svc(?:\.|$)/.test(http.host))
  )
    throw badRequest(`${http.host} is a Service, which no route handles; use explainConnection`)
  return queryExplain(context, question).result as UrlResult
}

function check(context: Context, { apply, flows, directory, ...request }: CheckRequest & ChangeInputs): CheckResult {
  checkChoice('completeness', request.completeness, ['complete', 'partial'])
  checkChoice('failOn', request.failOn, ['error', 'warning'])
  if (apply === undefined) {
    if (flows !== undefined) throw badRequest('flows requires apply; use audit() for the current policies')
    return runWithProgress(queryCheck({ context }, request))
  }
  const change = prepareChange(
    context,
    parseTexts(apply.map((text) => withStrings(text, 'name', 'text'))),
    request.namespace,
  )
  const replay = flows && runOnFlows(replayFlows(change, directory), { flows })
  return runWithProgress(queryCheck({ change, replay }, request))
}

/** Parses the inputs into a query context, for callers that run the queries directly to get their status and diagnostics. */
export function parseInputs({ manifests, cluster, rulesets = [], ...options }: Inputs): Context {
  if (manifests !== undefined && cluster !== undefined)
    throw badRequest('specify either manifests or cluster, not both')
  checkChoice('datapath', options.datapath, datapaths)
  checkChoice('semantics', options.semantics, policyEngineNames)
  checkChoice('cilium', options.cilium, ciliumVersions)
  checkChoice('slices', options.slices, ['computed', 'input'])
  checkChoice('layout', options.layout, ['1.31', '1.34', '1.36'])
  checkChoice('enforcement', options.enforcement, ['default', 'always', 'never'])
  for (const [field, texts = []] of Object.entries({ manifests, rulesets })) {
    if (!Array.isArray(texts)) throw badRequest(`${field} must be an array of { name, text }`)
    for (const text of texts) withStrings(text, 'name', 'text')
  }
  const parsed = manifests && parseManifests(manifests)
  const rules = [...new Set(rulesets.map(({ node }) => node))].map((node) =>
    parseNodeDump(
      rulesets.filter((one) => one.node === node),
      { node, ignoreUnsupported: options.ignoreUnsupported },
    ),
  )
  return createContext({ cluster: parsed?.value ?? cluster, findings: parsed?.findings, rules }, options)
}

/**
 * Parses texts as the files of a directory are parsed. An unusable text is only a finding, unless it is truncated or all texts are
 * unusable.
 */
function parseTexts(manifests: readonly TextInput[]): ParsedText {
  const texts = manifests.map(({ name, text }) => ({ name, ...parseManifestText(text, name) }))
  const fatal = texts.every(({ refusal }) => refusal !== undefined)
    ? texts[0]
    : texts.find(({ refusal }) => refusal?.reason === 'cut-short')
  if (fatal !== undefined)
    throw new QueryError('input.not-objects', `${fatal.name} cannot be used: ${fatal.refusal?.message}`)
  const findings = texts.flatMap(({ name, refusal, findings: own }) =>
    refusal === undefined
      ? own
      : [manifestFinding('manifest.unreadable-text', { message: refusal.message, origin: { file: name } })],
  )
  return { value: texts.flatMap(({ value }) => value), findings, gaps: texts.flatMap(({ gaps = [] }) => gaps) }
}

function parseManifests(manifests: readonly TextInput[]): Parsed<Cluster> {
  const { value, findings, gaps = [] } = parseTexts(manifests)
  const built = buildCluster(value, { gaps })
  return { value: built.value, findings: [...findings, ...built.findings] }
}

function runOnFlows<Outcome>(query: FlowQuery<Outcome>, { flows }: FlowInputs): Outcome {
  if (flows === undefined) throw badRequest('flows is required')
  const join = createHubbleJoin()
  const files = flows.filter((one) => 'text' in one).map(({ name, text }) => readFlowsFile(text, name, join))
  for (const { value } of files) query.add(value)
  query.add(join.take())
  query.add(flows.filter((one): one is ObservedFlow => !('text' in one)))
  return query.finish(files.flatMap(({ findings }) => findings))
}

/** Checks at run time that the given fields are strings, because JavaScript callers have no type checker. */
function withStrings<T>(value: T, ...fields: readonly (keyof T & string)[]): T {
  const missing = fields.find((field) => typeof value?.[field] !== 'string')
  if (missing !== undefined) throw badRequest(`${missing} is required and must be a string`)
  return value
}

function checkChoice(field: string, value: string | undefined, choices: readonly string[]): void {
  if (value !== undefined && !choices.includes(value))
    throw badRequest(`${field} must be one of ${choices.join(', ')}, not "${value}"`)
}
