/** Finds the lines without their rules, and the rules of Portolan's policies without their lines. */

import { beyond } from '#policies/access/beyond'
import { isPods } from '#policies/patterns/pattern'
import { lineOfRule } from '#policies/reconcile/refuse-edits'
import type { CompiledNamespace } from '#policies/reconcile/target-of-files'
import { convertedNamespaceOf } from '#policies/reconcile/target-of-files'
import type { StoredRow } from '#policies/store/access-file'
import { parseAccessOf } from '#policies/store/decision-store'
import type { EndWord } from '#policies/store/lines/end-word'
import { unresolvedWordsOf } from '#policies/store/lines/expand-row'
import type { LineContext } from '#policies/store/lines/resolve-word'
import { isStatedRow } from '#policies/store/lines/row'
import { workloadsOfStore } from '#policies/store/relate-ends'
import type { Workspace } from '#policies/store/workspace'
import { storeOf } from '#policies/store/workspace'
import type { ComparedNamespace } from './compare-source'
import { describeDifferences } from './compare-source'
import type { RulesDiffer } from './verdict'
import { hasDifferences } from './verdict'

/** Rules that only have another form admit what the lines say, and are no conflict. */
export function conflictsOfRules(
  workspace: Workspace,
  namespaces: readonly ComparedNamespace[],
): readonly RulesDiffer[] {
  const table = workloadsOfStore(storeOf(workspace))
  return namespaces.flatMap((compared) => {
    const namespace = compared.line.name
    const { opened, closed, defaultDenies } = describeDifferences(workspace, [withoutEndedWaits(workspace, compared)])
    const conflict: RulesDiffer = {
      kind: 'rules-differ',
      namespace,
      opened,
      closed,
      defaultDenies,
      undefinedLines: undefinedLinesOf(compared),
      unlisted: [...new Set(compared.comparison.unlisted.map((rule) => lineOfRule(table, rule)))],
    }
    return hasDifferences(conflict) ? conflict : []
  })
}

/** A team answers a wait only in the client's file. The server's rule then admits nothing, and follows at its next write. */
function withoutEndedWaits(workspace: Workspace, compared: ComparedNamespace): ComparedNamespace {
  const { comparison, line } = compared
  const storedLines = convertedNamespaceOf(workspace, line.name).lines
  const waiting = storedLines.permits.filter(({ facts, direction }) => facts.verb === 'wait' && direction === 'ingress')
  const stale = comparison.stale.filter(({ rule }) => beyond([rule], waiting).length > 0)
  return { ...compared, comparison: { ...comparison, stale } }
}

function undefinedLinesOf({ file, line }: CompiledNamespace): readonly string[] {
  const { rows, context } = parseAccessOf(file)
  // Namespaces can share a file, and its first one reports it.
  if ([...context.namespaces.keys()][0] !== line.name) return []
  // A denial without a date is typed, and nothing has tested it against the rules yet.
  return rows
    .filter(({ row }) => row.verb !== 'deny' || !row.fields.has('date'))
    .filter((row) => undefinedWordsOf(context, row).length > 0)
    .map(({ text }) => text)
}

export function undefinedWordsOf(context: LineContext, { row }: StoredRow): readonly EndWord[] {
  if (isStatedRow(row) && row.fields.get('only') === 'none') return []
  // The addresses of the nodes are a matter of each directory with rules.
  return unresolvedWordsOf(context, row).filter(
    ({ pattern }) => context.namespaces.size > 0 || (pattern !== undefined && isPods(pattern)),
  )
}
