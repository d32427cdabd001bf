/** The review of a broker's record, which runs in the analysis worker. */

import type { Finding } from '#base/finding'
import { shellCommand } from '#base/shell-command'
import type { Context } from '#diagnosis/context/context'
import type { Directory } from '#flows/directory'
import type { Instant } from '#flows/instant'
import type { ObservedFlow } from '#flows/observed-flow'
import type { PolicyFiles } from '#policies/files/parse-policies'
import { queryReviewer } from '#policies/review/review-cluster'
import { appliedInput } from '#policies/store/workspace'
import { decideApplied } from '#query/inbox/applied-answers'
import type { Decide } from '#query/inbox/prove-session'
import { inputFindings } from '#query/review/review-files'
import { policiesInMemory } from '#sources/policies/policies-in-memory'
import { parseSettingsText, settingsFileName } from '#sources/repository/settings'
import { type Inbox, openInbox } from './open-inbox'

export type ClusterRecord = {
  readonly flows: readonly ObservedFlow[]
  readonly directory: Directory
  readonly captureGaps?: readonly Finding[] | undefined
  /** Absent for a server that records nothing. */
  readonly now: Instant | undefined
  /** The flags with which a command reads the same record. */
  readonly inputFlags: string
  readonly recordedFor?: RecordedFor | undefined
}

/** The directory whose review follows `portolan record`. `files` is undefined if they need rendering. */
export type RecordedFor = {
  readonly directory: string
  readonly files: readonly { readonly path: string; readonly text: string }[] | undefined
  /** The namespaces to close, unless the user chooses others. */
  readonly start: readonly string[]
}

/** Only the review of the latest read is kept. */
let kept: { readonly id: string; readonly inbox: Inbox } | undefined

/** Returns undefined if `given` is absent and the read with this `id` is not kept. */
export function findInbox(context: Context, id: string, given?: ClusterRecord): Inbox | undefined {
  if (kept?.id !== id && given !== undefined) kept = { id, inbox: openRecord(context, given) }
  return kept?.id === id ? kept.inbox : undefined
}

/** Without files, a cluster that has begun to close is reviewed as it is, and any other starts with an empty directory. */
function openRecord(context: Context, record: ClusterRecord): Inbox {
  const files = record.recordedFor?.files
  if (files !== undefined) return openFiles(context, record, new Map(files.map(({ path, text }) => [path, text])))
  const applied = openFiles(context, record, undefined)
  const isClosing = applied.review({ start: [], rounds: [] }).reports.some(({ isStarted }) => isStarted)
  return isClosing ? applied : openFiles(context, record, new Map())
}

function openFiles(context: Context, record: ClusterRecord, texts: PolicyFiles | undefined): Inbox {
  const { flows, captureGaps = [], now, inputFlags, recordedFor } = record
  const directory = recordedFor?.directory ?? 'policies'
  const { ownerLabel } = parseSettingsText(texts?.get(settingsFileName) ?? '', `${directory}/${settingsFileName}`)
  const store = texts && policiesInMemory(directory, new Map([...texts].filter(([path]) => path !== settingsFileName)))
  // No page shows the items of a namespace that stays open.
  const request = { inputOf: store?.filesOf ?? appliedInput, now, clock: now, ownerLabel, skipsPreviews: true }
  const query = queryReviewer(context, request, record.directory)
  query.add(flows)
  const reviewer = query.finish(captureGaps)
  const decide: Decide = (choices, earlier) =>
    store === undefined
      ? decideApplied(choices, earlier ?? [reviewer({})])
      : [reviewer(choices, earlier?.[0].workspace)]
  return openInbox({
    decide,
    scope: store === undefined ? {} : { start: recordedFor?.start },
    cluster: context.cluster,
    files: store && { store, directory },
    flags: {},
    command: `${shellCommand`portolan policy review ${directory}`} -A ${inputFlags}`,
    findings: inputFindings(context, captureGaps),
  })
}
