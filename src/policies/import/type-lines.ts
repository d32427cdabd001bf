/** Types the lines of an import into the access files, as a person would. `policy compile` then does the rest. */

import { groupBy } from '#base/group-by'
import type { WrittenRule } from '#policies/reconcile/own-policies'
import { rulesOfPolicy } from '#policies/reconcile/own-policies'
import { accessFormat, keyOfHead } from '#policies/store/access-file'
import type { StoredFile } from '#policies/store/decision-store'
import { parseAccessOf } from '#policies/store/decision-store'
import { rowsOf } from '#policies/store/decisions-text'
import type { NamespaceLine } from '#policies/store/lines/namespace-line'
import { printNamespaceLine } from '#policies/store/lines/namespace-line'
import type { PlatformLine } from '#policies/store/lines/platform-line'
import { printPlatformLine } from '#policies/store/lines/platform-line'
import { printRow, workloadEndsOf } from '#policies/store/lines/row'
import type { WorkloadTable } from '#policies/store/lines/workload-line'
import { printWorkloadLines, workloadsAt } from '#policies/store/lines/workload-line'
import type { ImportedPolicy } from './found-policy'
import type { ImportedRow } from './join-rows'

export type TypedLines = {
  readonly platform: PlatformLine
  readonly namespaces: readonly NamespaceLine[]
  readonly rows: readonly ImportedRow[]
  readonly workloads: WorkloadTable
  /** The policies of these namespaces, whose comments the file gets. */
  readonly policies: readonly ImportedPolicy[]
}

export function typeLines(file: StoredFile, typed: TypedLines): StoredFile {
  const { format, hasPlatform, context } = parseAccessOf(file)
  const platform = hasPlatform ? context.platform : typed.platform
  const newline = file.access?.includes('\r\n') ? '\r\n' : '\n'
  const comments = placeComments(typed)
  const heads = new Map(
    typed.namespaces.map((line) => {
      const text = printNamespaceLine({ ...line, kind: line.kind === platform.kind ? undefined : line.kind })
      return [keyOfHead(text), [...(comments.get(line.name) ?? []), text].join(newline)]
    }),
  )
  // A namespace that has a line keeps its place, its comments and its remark.
  const kept = rowsOf(file.access ?? '').map((row) => {
    const key = keyOfHead(row.trim())
    const head = heads.get(key)
    heads.delete(key)
    return head === undefined ? row : `${head}${/\s+#.*/.exec(row)?.[0].trimEnd() ?? ''}${newline}`
  })
  const named = typed.rows.flatMap(workloadEndsOf).filter((end) => workloadsAt(context.workloads, end).length === 0)
  const workloads = [...new Set(named.flatMap((end) => workloadsAt(typed.workloads, end)))]
  const isAtHome = (namespace: string): boolean => typed.namespaces.some(({ name }) => name === namespace)
  const added = [
    ...(format === undefined ? [`format ${accessFormat}`] : []),
    ...(hasPlatform ? [] : [printPlatformLine(platform)]),
    ...heads.values(),
    ...typed.rows.flatMap((row) => [...(comments.get(row) ?? []), printRow(row)]),
    ...workloads.flatMap((line) =>
      printWorkloadLines({ ...line, ports: isAtHome(line.namespace) ? line.ports : undefined }),
    ),
  ]
  return { ...file, access: [kept.join(''), '', ...added, ''].join(newline).trimStart() }
}

/** A comment goes above the first line of its rule or its policy. If that has none, it goes above the line of its namespace. */
function placeComments({ rows, policies }: TypedLines): ReadonlyMap<ImportedRow | string, readonly string[]> {
  const rowsByRule = new Map<WrittenRule, ImportedRow>()
  for (const row of rows) for (const rule of row.sources) if (!rowsByRule.has(rule)) rowsByRule.set(rule, row)
  const placed = policies.flatMap(({ parsed, comments }) => {
    const firstRowOf = (rulePath: string | undefined): ImportedRow | undefined =>
      rulesOfPolicy(parsed)
        .filter(({ source }) => (rulePath ?? source.rulePath) === source.rulePath)
        .map((rule) => rowsByRule.get(rule))
        .find((row) => row !== undefined)
    return comments.map(({ text, rulePath }) => ({ text, target: firstRowOf(rulePath) ?? parsed.meta.namespace }))
  })
  return new Map(
    [...groupBy(placed, ({ target }) => target)].map(([target, own]) => [
      target,
      [...new Set(own.map(({ text }) => text))],
    ]),
  )
}
