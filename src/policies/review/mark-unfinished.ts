/** Marks a namespace that a write closes before its review is READY, so that nobody deploys it by accident. */

import { hasOwnPolicies } from '#policies/assessment/namespace-view'
import type { Edited } from '#policies/reconcile/edit-workspace'
import { editedSince } from '#policies/reconcile/edited-since'
import { compiledNamespaceOf } from '#policies/reconcile/target-of-files'
import type { NamespaceLine } from '#policies/store/lines/namespace-line'
import { withNamespaceFields } from '#policies/store/namespace-fields'
import type { Workspace } from '#policies/store/workspace'
import type { Outcome } from './close-namespaces'
import type { NamespaceReport } from './report-namespace'

type DecidedReview = Edited & {
  readonly given: Workspace
  readonly reports: readonly NamespaceReport[]
  readonly outcome: Outcome
}

/** Removing a mark is the only thing that a review writes without a decision. */
export function markUnfinished<Review extends DecidedReview>(review: Review): Review {
  if (review.outcome.isUnrecorded) return review
  const marked = review.reports.flatMap((report) => markOf(review, report))
  if (marked.length === 0) return review
  const workspace = marked.reduce(
    (files, { namespace, isUnfinished }) => withNamespaceFields(files, namespace, { isUnfinished }),
    review.workspace,
  )
  const edited = editedSince(review.workspace, workspace)
  const paths = new Map(review.paths)
  for (const [namespace, own] of edited.paths) paths.set(namespace, new Set([...(paths.get(namespace) ?? []), ...own]))
  const withPaths = (report: NamespaceReport): NamespaceReport => {
    const added = [...(edited.paths.get(report.namespace) ?? [])].filter((path) => !report.written.includes(path))
    return { ...report, written: [...report.written, ...added] }
  }
  const outcome = { ...review.outcome, edited: { workspace, paths } }
  return { ...review, workspace, paths, outcome, reports: review.reports.map(withPaths) }
}

function markOf(
  { given, workspace, paths }: DecidedReview,
  { namespace, rollout, enforced }: NamespaceReport,
): readonly { readonly namespace: string; readonly isUnfinished: boolean }[] {
  const [input, line] = [given.get(namespace), compiledNamespaceOf(workspace, namespace)?.line]
  if (input === undefined || line === undefined) return []
  // Only files that are ready have a rollout.
  if (rollout !== undefined) return line.isUnfinished ? [{ namespace, isUnfinished: false }] : []
  const former = compiledNamespaceOf(given, namespace)?.line
  const wasClosed = former === undefined ? hasOwnPolicies(namespace, input) : isClosed(former)
  const isFirst = paths.has(namespace) && isClosed(line) && !wasClosed && enforced.length === 0
  return isFirst ? [{ namespace, isUnfinished: true }] : []
}

function isClosed({ ingress, egress }: NamespaceLine): boolean {
  return ingress === 'closed' || egress === 'closed'
}
