/** Finds the user's decision against a connection, and the time since which it has existed. */

import type { Closure } from '#diagnosis/policy/find-passages'
import type { Instant } from '#flows/instant'
import { parseInstant } from '#flows/instant'
import type { Meta } from '#objects/model/meta'
import { denialsOf, isDeniedByUser } from '#policies/decisions/decided-needs'
import type { Stating } from '#policies/decisions/stated-patterns'
import { guaranteeAgainst } from '#policies/decisions/stated-patterns'
import type { Deciding } from '#policies/decisions/stored-ends'
import { linesWithId, ownersAt } from '#policies/decisions/stored-ends'
import type { End, Need, Side } from '#policies/needs/need'
import { keyOfNeed, namedEnd, namespacesOf, workloadEnd } from '#policies/needs/need'
import { dayMicros } from '#policies/record/traffic'
import { acceptancesOfDenial, type DeniedKeys } from '#policies/store/admissions'
import { copiesOf } from '#policies/store/copied-decisions'
import type { Denial, StoredDecision } from '#policies/store/decisions'
import { titleOfDecision } from '#policies/store/decisions'
import { isSet, namespacesInSubject, parseTitledEnd } from '#policies/store/titled-ends'
import type { ClusterAssessment } from './assess-cluster'

export type Prohibition = {
  readonly by: NonNullable<Closure['forbiddenBy']>
  /** Since when no rule may admit the connection, if that is known. */
  readonly since: Instant | undefined
  /** Set if that is the day of a denial in the files. Only a blocked attempt then shows that it was applied. */
  readonly isDatedByFiles?: boolean
}

/** The decision of the review's files. The stored access dates a denial, and so does the last write of an applied copy. */
export function statedProhibitionOf(assessment: ClusterAssessment, need: Need): Prohibition | undefined {
  const by = forbiddingDecisionOf(assessment, need)
  if (by === undefined) return undefined
  const { decisions } = assessment
  const copied = copiedProhibitionOf(assessment, need, ({ latestWrite }) => parseInstant(latestWrite?.time ?? ''))
  const dates = bindingDenialsOf(assessment, need)
    .flatMap(({ id }) => linesWithId(decisions, id))
    .flatMap(({ verb, date }) => (verb === 'deny' && date ? (parseInstant(`${date}T00:00:00Z`) ?? []) : []))
  const since = earliestOf([copied?.since, ...dates.map((date) => date + dayMicros)])
  return { by, since, isDatedByFiles: since !== copied?.since }
}

/** Only the copies at the ends of a connection can forbid it. `appliedAt` says since when the cluster has a copy as it is now. */
export function copiedProhibitionOf(
  { inventory, unlisted, today: { policyIndex } }: ClusterAssessment,
  need: Need,
  appliedAt: (carrier: Meta) => Instant | undefined = () => undefined,
): Prohibition | undefined {
  const found = namespacesOf(need)
    .flatMap((name) => copiesOf(policyIndex.cluster).get(name) ?? [])
    .flatMap(({ decisions, carrier }) => {
      const deciding = { inventory, unlisted, policyIndex, decisions }
      const by = forbiddingDecisionOf(deciding, need)
      if (by === undefined) return []
      const isBinding = by === 'guarantee' || bindingDenialsOf(deciding, need).length > 0
      return { by, since: isBinding ? appliedAt(carrier) : undefined }
    })
  return found[0] && { by: found[0].by, since: earliestOf(found.map(({ since }) => since)) }
}

function forbiddingDecisionOf(deciding: Deciding & Stating, need: Need): Closure['forbiddenBy'] {
  if (guaranteeAgainst(deciding, need) !== undefined) return 'guarantee'
  return isDeniedByUser(deciding, need) ? 'denial' : undefined
}

function bindingDenialsOf(deciding: Deciding, need: Need): readonly Denial[] {
  return denialsOf(deciding, need).filter((denial) => !isAdmissionAccepted(deciding, denial))
}

/** The user can accept that a wider rule admits a denied connection. */
export function isAdmissionAccepted(deciding: Deciding, denial: Denial): boolean {
  return admissionsOf(deciding, denial).length > 0
}

export function admissionsOf(deciding: Deciding, denial: Denial): readonly StoredDecision[] {
  const titled = { id: denial.id, title: titleOfDecision({ subject: denial }) }
  return acceptancesOfDenial(deciding.decisions, titled, () => keysOfDenial(deciding, denial))
}

function keysOfDenial(deciding: Deciding, denial: Denial): DeniedKeys {
  const endsAt = (side: Side): readonly End[] => [
    ...ownersAt(deciding, denial, side).map(workloadEnd),
    namedEnd(denial[side], parseTitledEnd(denial[side])?.kind === 'name' ? 'name' : 'fixed'),
  ]
  const keys = endsAt('source').flatMap((source) =>
    endsAt('target').map((target) => keyOfNeed({ ...denial, source, target })),
  )
  return { homes: namespacesInSubject(denial), keys, isSet: isSet(denial) }
}

function earliestOf(times: readonly (Instant | undefined)[]): Instant | undefined {
  const known = times.flatMap((time) => time ?? [])
  return known.length === 0 ? undefined : Math.min(...known)
}
