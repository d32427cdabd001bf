/** Prepares the review in the live map, so that it asks what the terminal will ask, and its answers are kept for that. */

import { readdirSync, readFileSync } from 'node:fs'
import { undefinedOnError } from '#base/failure'
import type { RecordedFor } from '#broker/review/record-inbox'
import { isReviewFile } from '#policies/store/decisions'
import type { ClosingScope } from '#query/inbox/prove-session'
import { type AnswerStore, openAnswerStore } from '#sources/policies/saved-answers'
import { settingsFileName } from '#sources/repository/settings'
import { join } from '#system/paths'
import type { BrowserReview } from './local-broker'

export type ReviewScope = ClosingScope & { readonly namespace?: string | undefined }

export function prepareBrowserReview(directory: string, scope: ReviewScope): BrowserReview & { answers: AnswerStore } {
  const start = scope.namespace === undefined ? (scope.start ?? []) : [scope.namespace]
  return {
    answers: openAnswerStore(directory, scope),
    recordedFor: { directory, files: readPlainFiles(directory), start },
  }
}

/** A broker renders no chart and no kustomization. For those, its review starts from the applied policies. */
function readPlainFiles(directory: string): RecordedFor['files'] {
  const paths = listFiles(directory, '')
  const needsRendering = paths.some((path) => /(?:^|\/)(?:Chart\.yaml|[kK]ustomization(?:\.ya?ml)?)$/.test(path))
  const read = paths.filter((path) => /\.(?:ya?ml|json)$/i.test(path) || isReviewFile(path.split('/').at(-1) ?? ''))
  if (needsRendering) return undefined
  return undefinedOnError(() => read.map((path) => ({ path, text: readFileSync(join(directory, path), 'utf8') })))
}

/** A directory of policies has one subdirectory for each namespace. */
function listFiles(root: string, prefix: string): readonly string[] {
  const entries = undefinedOnError(() => readdirSync(join(root, prefix), { withFileTypes: true })) ?? []
  return entries.flatMap((entry) => {
    if (entry.name.startsWith('.') && prefix + entry.name !== settingsFileName) return []
    if (entry.isDirectory()) return prefix === '' ? listFiles(root, `${entry.name}/`) : []
    return entry.isFile() ? prefix + entry.name : []
  })
}
