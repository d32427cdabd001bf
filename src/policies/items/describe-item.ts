/** Turns items and allowed needs into the plain values of a review's result. */

import { printRef } from '#base/finding'
import { groupBy } from '#base/group-by'
import { memoize } from '#base/memoize'
import { pluralize } from '#base/text'
import { printDay, printInstant } from '#flows/instant'
import { type Assessed, viewOfPolicy } from '#policies/assessment/namespace-view'
import { type ItemKind, idOfNeed, itemId } from '#policies/decisions/ids'
import type { PolicyFiles } from '#policies/files/parse-policies'
import { findPolicyPlace, lineOfField } from '#policies/files/policy-files'
import { countUse } from '#policies/needs/count-use'
import { homeOf, needTitle } from '#policies/needs/need'
import { dayMicros } from '#policies/record/traffic'
import { type ChoiceVerb, type Item, verbsOf } from './item'

export type ReviewItem = {
  readonly id: string
  readonly kind: ItemKind
  readonly title: string
  readonly evidence: readonly string[]
  /** The decisions that it takes. */
  readonly decisions: readonly ChoiceVerb[]
  /** Whether `--allow all` takes it. */
  readonly isRoutine: boolean
  /** Whether `--allow usual` takes it. */
  readonly isUsual: boolean
  /** Whether its connections fail under the applied policies. */
  readonly isBlocked: boolean
  /** Whether it offers a rule for every pod of the closed namespaces. */
  readonly isBaseline: boolean
  /** The id that allows the internet on that port, in place of the recorded addresses. */
  readonly internetId?: string
  /** Set if they are blocked, and were usual or are declared. */
  readonly isExpected?: true
  /** Set if it concerns a workload on trial. */
  readonly isOnTrial?: true
  /** A command that is the way forward. */
  readonly command?: string
  /** `source` and `destination` are `NAMESPACE/KIND/NAME` for a workload. */
  readonly connections: readonly {
    /** Decides this connection alone. */
    readonly id: string
    readonly source: string
    readonly destination: string
    readonly port: number
    readonly protocol: string
  }[]
  readonly recorded?: {
    readonly count: number
    readonly firstSeen: string
    readonly lastSeen: string
    readonly failed: number
    readonly bytes: number
    readonly days: readonly string[]
  }
  /** `file` is absent for an applied policy that is not in the directory. */
  readonly rules: readonly {
    readonly policy: string
    readonly path: string
    readonly file?: string
    readonly line?: number
  }[]
}

const maxConnections = 500

export function describeItem(assessed: Assessed, item: Item): ReviewItem {
  const { id, kind, title, evidence, connections, parts } = item
  const use = countUse(connections)
  const nameOf = ({ owner, title: own }: (typeof connections)[number]['source']): string => owner?.key ?? own
  return {
    id,
    kind,
    title,
    evidence,
    decisions: verbsOf(item),
    isRoutine: item.isRoutine === true,
    isUsual: item.isUsual === true,
    isBlocked: item.isBlocked === true,
    isBaseline: item.offer !== undefined,
    ...(item.alternative && { internetId: item.alternative.id }),
    ...(item.isExpected && { isExpected: true }),
    ...(item.trial && { isOnTrial: true }),
    ...(item.command !== undefined && { command: item.command }),
    connections: connections.slice(0, maxConnections).map((need) => ({
      id: idOfNeed(need),
      source: nameOf(need.source),
      destination: nameOf(need.target),
      port: need.port,
      protocol: need.protocol,
    })),
    ...(use && {
      recorded: {
        ...use,
        firstSeen: printInstant(use.firstSeen),
        lastSeen: printInstant(use.lastSeen),
        days: [...use.days].sort((a, b) => a - b).map((day) => printDay(day * dayMicros)),
      },
    }),
    rules: parts.map(({ policy, path }) => {
      const { object } = policy.source
      const { files, parsed, root } = viewOfPolicy(assessed, policy)
      const place = findPolicyPlace(files, parsed, object)
      return {
        policy: printRef(object),
        path,
        ...(place && { file: root + place.file, line: lineOfField(files, place, path) }),
      }
    }),
  }
}

/** A need that the files allow. `lastUsed` is absent if it was not recorded. */
export type Access = {
  readonly client: string
  readonly server: string
  readonly reasons: readonly string[]
  readonly lastUsed?: string
}

/** Follows the id in the comment of a rule that `--allow usual` or `--allow all` wrote. */
export const bulkNote = 'taken in bulk'

/** What the comment of each rule has after its id. */
const notesOf = memoize((files: PolicyFiles): ReadonlyMap<string | undefined, string | undefined> => {
  const comments = [...files.values()].flatMap((text) => [...text.matchAll(/\[review (\w{8})\] (.+)/g)])
  return new Map(comments.map(([, id, note]) => [id, note]))
})

export function describeAccess(assessed: Assessed): readonly Access[] {
  const allowed = assessed.needs.filter(
    (need) => assessed.verdictOf(need).kind === 'allowed' && !need.group?.isStandard,
  )
  return [
    ...groupBy(allowed, (need) =>
      need.group?.widening ? `${need.group.key} ${need.group.isStandard || need.source.owner?.key}` : need.key,
    ).values(),
  ].map((same) => {
    const [need] = same
    const [client = '', server = ''] = (need.group?.widening ? need.group.title : needTitle(need)).split(' → ')
    const use = countUse(same)
    const note = notesOf(assessed.files).get(
      itemId('denied', homeOf(need.standIn ?? need), need.group?.widening ? need.group.key : need.key),
    )
    const reasons = [
      ...(use ? [pluralize(use.count, 'connection')] : []),
      ...need.reasons,
      ...(note === undefined ? [] : [note]),
    ]
    return {
      client: client === 'workloads' ? need.source.title : client,
      server,
      reasons,
      ...(use && { lastUsed: printDay(use.lastSeen) }),
    }
  })
}
