/** The `matrix` query: the connections that policies allow between all workloads. */

import { didYouMean } from '#base/closest-name'
import type { Finding } from '#base/finding'
import { parseIp } from '#base/ip'
import { compareText, joinWithLimit } from '#base/text'
import type { Context } from '#diagnosis/context/context'
import { gapFinding, type ReportedGap, reportGaps } from '#diagnosis/context/coverage/coverage'
import { gapMayHidePods, lookUpOrReportGap } from '#diagnosis/context/coverage/object-gaps'
import { slicesOf } from '#diagnosis/context/environment/endpoint-slices'
import { withEnforcementAssumed } from '#diagnosis/context/platform/enforcement'
import { evaluateConnection, policyFindings, preparedPoliciesOf } from '#diagnosis/context/policies'
import { QueryError } from '#diagnosis/context/query-error'
import type { Report } from '#diagnosis/context/report'
import { asWorkloadName } from '#diagnosis/context/targets/other-names'
import { parseTarget } from '#diagnosis/context/targets/resolve-target'
import { hostOfTarget } from '#diagnosis/context/targets/target-syntax'
import { assumedAddressFindings } from '#network/policy/assumed-address-findings'
import { hasUnknownPorts } from '#network/policy/connection-text'
import type { Endpoint } from '#network/policy/evaluate/endpoint'
import { ownerOf } from '#network/policy/evaluate/pod-owner'
import type { PolicyIndex } from '#network/policy/evaluate/policy-index'
import { lintFindings } from '#network/policy/findings'
import { type MatrixOptions, type MatrixStream, streamMatrix } from '#network/policy/matrix/build-matrix'
import { connectionsBetween } from '#network/policy/matrix/class-connections'
import type { ConnectivityMatrix, MatrixEndpoint, MatrixRow } from '#network/policy/matrix/matrix'
import type { MatrixTextRow } from '#network/policy/matrix/print-matrix'
import { type Gap, gapMayHideKinds } from '#objects/model/gap'
import { kindOfAlias } from '#objects/model/kind-aliases'
import { keyOf, labelsMatchSelector } from '#objects/model/meta'
import { routingKinds } from '#objects/model/route'

export type MatrixRequest = {
  readonly services?: boolean | undefined
  /** Adds Ingress and Gateway API routes as sources. */
  readonly ingress?: boolean | undefined
  readonly ipv6?: boolean | undefined
  readonly exposure?: boolean | undefined
  /** Limits the matrix to one pod, workload or Service. */
  readonly focus?: string | undefined
  /** Limits the matrix to connections from or to this namespace. */
  readonly namespace?: string | undefined
  /** Pods to list by their own name instead of by workload. */
  readonly separatePods?: ReadonlySet<string>
}

/** A row has `gaps` if they make some of its ports unknown. */
export type MatrixResult = readonly (MatrixTextRow & { readonly gaps?: readonly ReportedGap[] })[]

export function queryMatrix(
  context: Context,
  request: MatrixRequest = {},
): Report<MatrixResult> & { readonly matrix: ConnectivityMatrix } {
  const stream = openMatrix(context, request)
  const rows = [...stream.batches].flat()
  return { result: rows.map(plainRow), ...stream.finish(), matrix: { workloads: stream.workloads, rows } }
}

export type RowWithGaps = MatrixRow & { readonly gaps?: readonly ReportedGap[] }

export function plainRow({ src, dst, conn, gaps }: RowWithGaps): MatrixResult[number] {
  return { src: src.name, dst: dst.name, conn, ...(gaps !== undefined && { gaps }) }
}

type OpenMatrix = Pick<ConnectivityMatrix, 'workloads'> & {
  readonly batches: Iterable<readonly RowWithGaps[]>
  /** Call this after the last batch. */
  readonly finish: () => Omit<Report<unknown>, 'result'>
}

export function openMatrix(given: Context, request: MatrixRequest): OpenMatrix {
  const context = withEnforcementAssumed(given)
  const findings = policyFindings(context)
  const { policyIndex, base } = preparedPoliciesOf(context)
  const { namespace } = request
  const focus =
    namespace !== undefined && /^[^/.:]+$/.test(request.focus ?? '') ? `${namespace}/${request.focus}` : request.focus
  const isInScope = (end: MatrixEndpoint): boolean => 'namespace' in end && end.namespace === namespace
  const wanted = focus === undefined ? undefined : lookUpOrReportGap(context, [focus], () => rowName(context, focus))
  const options: MatrixOptions = {
    ipv6: request.ipv6 === true,
    exposure: request.exposure === true,
    ...(request.separatePods !== undefined && { separatePods: request.separatePods }),
    ...(request.services === true && { slices: slicesOf(context).value }),
    ...(request.ingress === true && { routeSlices: slicesOf(context).value }),
    ...(namespace !== undefined && { involving: isInScope }),
    ...(wanted !== undefined && { involving: (end) => isNamed(end, wanted) }),
  }
  const { workloads, batches } = streamMatrix(policyIndex, options)
  const kinds = [
    ...(request.services === true ? ['Service'] : []),
    ...(request.ingress === true ? ['Service', ...routingKinds] : []),
  ]
  const gaps = new Set(context.gaps.filter((gap) => gapMayHidePods(gap) || gapMayHideKinds(gap, kinds)))
  const cover = (row: MatrixRow): RowWithGaps => {
    const own = hasUnknownPorts(row.conn) ? rowGaps(context, row) : []
    for (const gap of own) gaps.add(gap)
    return own.length === 0 ? row : { ...row, gaps: reportGaps(own) }
  }
  const selected =
    wanted === undefined
      ? batches
      : [lookUpOrReportGap(context, [focus ?? ''], () => focusOn({ workloads, batches }, wanted))]
  function* covered(): Generator<readonly RowWithGaps[]> {
    for (const all of selected) {
      const rows = namespace === undefined ? all : all.filter(({ src, dst }) => isInScope(src) || isInScope(dst))
      yield policyIndex === base ? rows : rows.map(cover)
    }
  }
  return {
    workloads,
    batches: covered(),
    finish: () => ({
      status: gaps.size > 0 ? 'unknown' : 'ok',
      findings: [
        ...findings,
        ...assumedAddressFindings(base),
        ...beforeDnatFindings(base),
        ...[...gaps].map(gapFinding),
      ],
    }),
  }
}

function beforeDnatFindings({ semantics, policies }: PolicyIndex): readonly Finding[] {
  if (!semantics.view?.seesClusterIps || !policies.some(({ direction }) => direction === 'egress')) return []
  const code = 'policy.before-dnat'
  const message =
    'Connections between workloads are those to a pod IP. This plugin evaluates egress at the ClusterIP, so it can deny the same call through a Service'
  return [
    {
      code,
      severity: lintFindings[code].severity,
      message,
      hint: 'portolan policy matrix --services evaluates those calls',
    },
  ]
}

/** Finds the unread input that makes a matrix row unknown, by evaluating one port of each unknown range. */
function rowGaps(context: Context, { src, dst }: MatrixRow): readonly Gap[] {
  const { policyIndex } = preparedPoliciesOf(context)
  return endpointsOf(context, src).flatMap((source) =>
    endpointsOf(context, dst).flatMap((target) =>
      [...connectionsBetween(policyIndex, source, target).unknown].flatMap(([protocol, ranges]) =>
        ranges.flatMap(({ to: port }) => evaluateConnection(context, { source, target, protocol, port }).gaps),
      ),
    ),
  )
}

function endpointsOf({ cluster }: Context, end: MatrixEndpoint): readonly Endpoint[] {
  if (end.kind === 'workload') return [end.members[0]]
  if (end.kind === 'route') return []
  if (end.kind !== 'service') return [end.example]
  const selector = cluster.services.get(end.name.replace('[Service]', ''))?.selector ?? {}
  return [...cluster.pods.values()]
    .filter(({ meta }) => meta.namespace === end.namespace && labelsMatchSelector(selector, meta.labels))
    .map((pod) => ({ kind: 'pod', pod }))
}

/** Translates the target syntax to a name in the matrix. */
function rowName(context: Context, given: string): string {
  const { cluster, namespace } = context
  const isOwnedPod = !cluster.services.has(given) && (cluster.pods.get(given)?.meta.ownerReferences.length ?? 0) > 0
  const isOtherName =
    hostOfTarget(given) !== undefined || (/[: ]/.test(given) && parseIp(given) === undefined) || isOwnedPod
  const focus = isOtherName ? asWorkloadName(context, given) : given
  const [first = '', , third] = focus.split('/')
  if (third === undefined && kindOfAlias(first) === undefined && parseIp(focus) === undefined) return focus
  const end = parseTarget(focus, { cluster, namespace, semantics: 'k8s', flag: '--focus', isTarget: true })
  if (end.kind === 'service') return `${keyOf(end.service.meta)}[Service]`
  const [{ endpoint }] = end.endpoints
  if (endpoint.kind !== 'pod') return focus
  const owner = ownerOf(cluster, endpoint.pod)
  return `${owner.namespace}/${owner.name}[${owner.kind}]`
}

/** Matches `NS/NAME` or `NS/NAME[Deployment]`. */
function isNamed({ name, kind }: MatrixEndpoint, wanted: string): boolean {
  return kind !== 'outside' && kind !== 'imagined' && (name === wanted || name.startsWith(`${wanted}[`))
}

function focusOn({ batches, workloads }: MatrixStream, wanted: string): readonly MatrixRow[] {
  const found = Array.from(batches, (rows) =>
    rows.filter(({ src, dst }) => isNamed(src, wanted) || isNamed(dst, wanted)),
  ).flat()
  if (found.length > 0 || workloads.some((end) => isNamed(end, wanted))) return found
  const names = workloads.map(({ name }) => name).sort(compareText)
  // The matrix has the kind in brackets, which --focus needs only if two workloads share a name.
  const bare = names.map((name) => name.replace(/\[.*/, ''))
  const shown = bare.map((name, at) => (bare.indexOf(name) === bare.lastIndexOf(name) ? name : (names[at] ?? name)))
  const known = names.length === 0 ? 'the input has no workload' : `there are ${joinWithLimit(shown)}`
  throw new QueryError(
    'usage.not-found',
    `--focus ${wanted}: there is no such workload${didYouMean(wanted, bare) ?? `: ${known}`}`,
  )
}
