/** Lists the connections whose verdict differs between two inputs. */

import { type Finding, printFinding } from '#base/finding'
import { type Context, withPolicyEngineOf } from '#diagnosis/context/context'
import type { Report } from '#diagnosis/context/report'
import { diffMatrices, type MatrixChange } from '#network/policy/matrix/diff-matrices'
import { podsListedSeparately } from '#network/policy/matrix/workload-endpoints'
import { reportEmptyDiffSide } from '#network/policy/note-empty-side'
import { type MatrixRequest, openMatrix, queryMatrix } from './matrix'

export type DiffSide = { readonly name: string; readonly context: Context }

export function queryDiff(before: DiffSide, after: DiffSide, request: MatrixRequest): Report<readonly MatrixChange[]> {
  const sides = [
    withPolicyEngineOf(before.context, after.context),
    withPolicyEngineOf(after.context, before.context),
  ] as const
  const separatePods = podsListedSeparately(sides.flatMap((side) => openMatrix(side, request).workloads))
  const old = queryMatrix(sides[0], { ...request, separatePods })
  const next = queryMatrix(sides[1], { ...request, separatePods })
  const result = diffMatrices(old.matrix, next.matrix)
  const empty = reportEmptyDiffSide(
    { file: before.name, matrix: old.matrix },
    { file: after.name, matrix: next.matrix },
  )
  const hasWorkloads = [old, next].some(({ matrix }) => matrix.workloads.length > 0)
  const isUnknown = !hasWorkloads || [old.status, next.status].includes('unknown')
  return {
    result,
    status: isUnknown ? 'unknown' : result.length > 0 ? 'failed' : 'ok',
    findings: withoutTwins([...old.findings, ...next.findings, ...empty]),
  }
}

/** Removes duplicate findings, so that a problem in both inputs is reported once. */
function withoutTwins(findings: readonly Finding[]): readonly Finding[] {
  return [...new Map(findings.map((finding) => [printFinding(finding), finding])).values()]
}
