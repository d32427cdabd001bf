/** The review of a broker's record, with the policy files that a browser has loaded. It runs in the analysis worker. */

import { createHash } from 'node:crypto'
import type { Finding } from '#base/finding'
import { getOrAdd } from '#base/get-or-add'
import { shellCommand } from '#base/shell-command'
import type { Context } from '#diagnosis/context/context'
import { badRequest } from '#diagnosis/context/query-error'
import type { Directory } from '#flows/directory'
import type { Instant } from '#flows/instant'
import type { ObservedFlow } from '#flows/observed-flow'
import { choiceVerbs } from '#policies/items/choices'
import { queryReviewer } from '#policies/review/review-cluster'
import { appliedInput } from '#policies/store/workspace'
import type { ClosingScope, Decide } from '#query/inbox/prove-session'
import { inputFindings } from '#query/review/review-files'
import { policiesInMemory } from '#sources/policies/policies-in-memory'
import { parseSettingsText, settingsFileName } from '#sources/repository/settings'
import { type Inbox, type InboxSources, openInbox } from './open-inbox'

export type ClusterRecord = {
  readonly flows: readonly ObservedFlow[]
  readonly directory: Directory
  readonly captureGaps?: readonly Finding[] | undefined
  /** Absent for a server that records nothing. */
  readonly now: Instant | undefined
}

/** Without `files`, a cluster that has begun to close is reviewed as it is, and any other starts with an empty directory. */
export type Upload = {
  readonly directory: string
  readonly files: readonly { readonly path: string; readonly text: string }[] | undefined
  /** The namespaces to close, unless the user chooses others. */
  readonly start?: readonly string[]
}

type Kept = { readonly id: string; readonly record: ClusterRecord; readonly inboxes: Map<string, Inbox> }

/** Only the latest read is kept, with the reviews of a few uploads. */
let kept: Kept | undefined
const maxInboxes = 2

/** Returns the inbox for an upload, or undefined if `given` is absent and the read with this `id` is not kept. */
export function findInbox(context: Context, id: string, upload: Upload, given?: ClusterRecord): Inbox | undefined {
  if (kept?.id !== id && given !== undefined) kept = { id, record: given, inboxes: new Map() }
  if (kept?.id !== id) return undefined
  const { record, inboxes } = kept
  const inbox = getOrAdd(inboxes, digestOfUpload(upload), () => openUpload(context, record, upload))
  for (const old of [...inboxes.keys()].slice(0, -maxInboxes)) inboxes.delete(old)
  return inbox
}

function digestOfUpload(upload: Upload): string {
  return createHash('sha256').update(JSON.stringify(upload)).digest('hex')
}

function openUpload(context: Context, record: ClusterRecord, { directory, files, start }: Upload): Inbox {
  if (files === undefined) {
    const applied = openFiles(context, record, undefined)
    if (applied.review({ start: [], rounds: [] }).reports.some(({ isStarted }) => isStarted)) return applied
  }
  const texts = new Map(files?.map(({ path, text }) => [path, text]))
  const { ownerLabel } = parseSettingsText(texts.get(settingsFileName) ?? '', `${directory}/${settingsFileName}`)
  texts.delete(settingsFileName)
  return openFiles(context, record, { store: policiesInMemory(directory, texts), directory }, { start }, ownerLabel)
}

function openFiles(
  context: Context,
  record: ClusterRecord,
  files: InboxSources['files'],
  scope: ClosingScope = {},
  ownerLabel?: string,
): Inbox {
  const { flows, directory, captureGaps = [], now } = record
  const inputOf = files?.store.filesOf ?? appliedInput
  // No page shows the items of a namespace that stays open.
  const query = queryReviewer(context, { inputOf, now, clock: now, ownerLabel, skipsPreviews: true }, directory)
  query.add(flows)
  const reviewer = query.finish(captureGaps)
  const decide: Decide = (choices, earlier) => {
    if (files !== undefined) return [reviewer(choices, earlier?.[0].workspace)]
    if (choices.lines?.length || choiceVerbs.some((verb) => choices[verb]?.length))
      throw badRequest('a decision needs the policy files, so load their directory first')
    return [reviewer({})]
  }
  const source = now === undefined ? '--from PATH --flows FILE' : '--broker URL'
  return openInbox({
    decide,
    scope,
    cluster: context.cluster,
    files,
    flags: {},
    command: `${shellCommand`portolan policy review ${files?.directory ?? 'DIR'}`} -A ${source}`,
    findings: inputFindings(context, captureGaps),
  })
}
