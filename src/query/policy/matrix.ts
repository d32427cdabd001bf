/** The `matrix` query: the connections that policies allow between all workloads. */

import { parseIp } from '#base/ip'
import { compareText, listOf } from '#base/text'
import type { Gap } from '#model/gap'
import { canHide } from '#model/gap'
import { keyOf, selects } from '#model/meta'
import type { Party } from '#trace/policy/party'
import { buildMatrix } from '#verify/policy/build-matrix'
import type { Matrix, MatrixEnd, MatrixRow } from '#verify/policy/matrix'
import { betweenParties } from '#verify/policy/matrix-lanes'
import { ownerOf } from '#verify/policy/pod-owner'
import type { PlainRow } from '#verify/policy/print-matrix'
import { plainRows } from '#verify/policy/print-matrix'
import type { Context } from '../context'
import type { ReportedGap } from '../coverage/coverage'
import { gapFinding, reportGaps } from '../coverage/coverage'
import { hidesPods, lookUp } from '../coverage/object-gaps'
import { slicesOf } from '../environment/endpoint-slices'
import { QueryError } from '../query-error'
import type { Report } from '../report'
import { kindOf } from '../targets/kind-words'
import { parseEnd } from '../targets/resolve-target'
import { evaluateConnection, policiesOf, policyFindings } from './policies'

export type MatrixRequest = {
  readonly services?: boolean | undefined
  readonly ipv6?: boolean | undefined
  readonly exposure?: boolean | undefined
  /** A pod, workload or Service. */
  readonly focus?: string | undefined
}

/** A row has `gaps` if they make some of its ports unknown. */
export type MatrixResult = readonly (PlainRow & { readonly gaps?: readonly ReportedGap[] })[]

export function queryMatrix(
  context: Context,
  request: MatrixRequest = {},
): Report<MatrixResult> & { readonly matrix: Matrix } {
  const findings = policyFindings(context)
  const { world, base } = policiesOf(context)
  const { focus } = request
  const options = {
    ipv6: request.ipv6 === true,
    exposure: request.exposure === true,
    ...(request.services === true && { slices: slicesOf(context).value }),
  }
  const matrix = buildMatrix(world, options)
  const rows =
    focus === undefined ? matrix.rows : lookUp(context, [focus], () => focusOn(matrix, rowName(context, focus)))
  const gaps = new Set(
    context.gaps.filter((gap) => hidesPods(gap) || (request.services === true && canHide(gap, ['Service']))),
  )
  let result: MatrixResult = plainRows(rows)
  if (world !== base) {
    const key = ({ src, dst, conn }: MatrixRow): string => `${src.name} ${dst.name} ${conn}`
    const certain = new Set(buildMatrix(base, options).rows.map(key))
    result = rows.map((row) => {
      const own = certain.has(key(row)) ? [] : rowGaps(context, row)
      for (const gap of own) gaps.add(gap)
      return { src: row.src.name, dst: row.dst.name, conn: row.conn, ...(own.length > 0 && { gaps: reportGaps(own) }) }
    })
  }
  return {
    result,
    status: gaps.size > 0 ? 'unknown' : 'ok',
    findings: [...findings, ...[...gaps].map(gapFinding)],
    matrix: { ...matrix, rows },
  }
}

/** Explains one port of each unknown range. */
function rowGaps(context: Context, { src, dst }: MatrixRow): readonly Gap[] {
  const { world } = policiesOf(context)
  return partiesOf(context, src).flatMap((source) =>
    partiesOf(context, dst).flatMap((target) =>
      [...betweenParties(world, source, target).unknown].flatMap(([protocol, ranges]) =>
        ranges.flatMap(({ to: port }) => evaluateConnection(context, { source, target, protocol, port }).gaps),
      ),
    ),
  )
}

function partiesOf({ cluster }: Context, end: MatrixEnd): readonly Party[] {
  if (end.kind === 'workload') return [end.members[0]]
  if (end.kind !== 'service') return [end.example]
  const selector = cluster.services.get(end.name.replace('[Service]', ''))?.selector ?? {}
  return [...cluster.pods.values()]
    .filter(({ meta }) => meta.namespace === end.namespace && selects(selector, meta.labels))
    .map((pod) => ({ kind: 'pod', pod }))
}

/** Translates the target syntax to a name in the matrix. */
function rowName({ cluster, namespace }: Context, focus: string): string {
  const [first = '', , third] = focus.split('/')
  if (third === undefined && kindOf(first) === undefined && parseIp(focus) === undefined) return focus
  const end = parseEnd(focus, { cluster, namespace, semantics: 'k8s', flag: '--focus', isTarget: true })
  if (end.kind === 'service') return `${keyOf(end.service.meta)}[Service]`
  const [{ party }] = end.parties
  if (party.kind !== 'pod') return focus
  const owner = ownerOf(cluster, party.pod)
  return `${owner.namespace}/${owner.name}[${owner.kind}]`
}

/** `NS/NAME`, or the name with its kind: `NS/NAME[Deployment]`. */
function focusOn({ rows, workloads }: Matrix, wanted: string): readonly MatrixRow[] {
  const isMeant = (name: string): boolean => name === wanted || name.replace(/\[\w+\]$/, '') === wanted
  const isNamed = ({ name, kind }: MatrixEnd): boolean => (kind === 'workload' || kind === 'service') && isMeant(name)
  const found = rows.filter(({ src, dst }) => isNamed(src) || isNamed(dst))
  if (found.length > 0 || workloads.some(isNamed)) return found
  const names = workloads.map(({ name }) => name).sort(compareText)
  const known = names.length === 0 ? 'the input has no workload' : `there are ${listOf(names)}`
  throw new QueryError('usage.not-found', `--focus ${wanted}: there is no such workload: ${known}`)
}
