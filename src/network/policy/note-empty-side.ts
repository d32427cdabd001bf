/** Warns when one input of a comparison contains only policies. */
import type { Finding } from '#base/finding'
import { lintFindings } from './findings'
import type { ConnectivityMatrix } from './matrix/matrix'

/** The name and matrix of one input. */
export type DiffSide = { readonly file: string; readonly matrix: ConnectivityMatrix }

/** An input without workloads has no connections, so every connection of the other input would appear as a change. */
export function reportEmptyDiffSide(before: DiffSide, after: DiffSide): readonly Finding[] {
  const empty = [before, after].filter(({ matrix }) => matrix.workloads.length === 0)
  const [side] = empty
  if (side === undefined) return []
  if (empty.length === 2)
    return [
      {
        code: 'policy.no-workloads',
        severity: lintFindings['policy.no-workloads'].severity,
        origin: { file: side.file },
        message: 'neither input has pods or workloads, so no connection was compared',
        hint: 'add the workloads to both inputs',
      },
    ]
  const other = side === after ? before : after
  return [
    {
      code: 'policy.no-workloads',
      severity: lintFindings['policy.no-workloads'].severity,
      origin: { file: side.file },
      message: `this input has no pods or workloads, so every connection of ${other.file} counts as ${side === after ? 'removed' : 'added'}`,
      hint: `add the workloads to both inputs, or use portolan check --apply`,
    },
  ]
}
