/** Warns if the review writes policies into a chart's templates. */

import type { Finding } from '#base/finding'
import { joinWithLimit } from '#base/text'
import type { Assessed } from '#policies/assessment/namespace-view'
import { deletedFile } from '#policies/files/policy-manifest'
import { reviewFinding } from '#policies/findings/review-findings'
import type { Edited } from '#policies/reconcile/edit-workspace'

/** Such a file has the name of the namespace and the labels of the recorded pods, and nothing that Helm fills in. */
export function chartTemplateNote(
  { paths, workspace }: Edited,
  { namespace, parsed }: Pick<Assessed, 'namespace' | 'parsed'>,
): readonly Finding[] {
  const { directory, isInChart } = parsed.homes.workloads
  const files = workspace.get(namespace)?.files
  const written = [...(paths.get(namespace) ?? [])].filter(
    (path) => path.startsWith(directory) && path.endsWith('.yaml') && files?.get(path) !== deletedFile,
  )
  if (!isInChart || written.length === 0) return []
  const names = joinWithLimit(written.map((path) => path.slice(directory.length)).sort(), 2)
  return [
    reviewFinding('review.fixed-template', {
      message: `the policies in ${directory} fit only this release and the namespace ${namespace}: ${names}`,
      hint: `any other release of this chart would also put them into ${namespace}, and get none for its own pods. If you publish the chart or install it twice, review a directory outside it`,
    }),
  ]
}
