/** The connections that keep their rule while their owner is asked about them. */

import { groupBy } from '#base/group-by'
import { memoize } from '#base/memoize'
import type { PortRange } from '#base/port-range'
import { badRequest } from '#diagnosis/context/query-error'
import { type Instant, printDay } from '#flows/instant'
import { type AccessEnd, accessPort } from '#policies/access/access'
import type { AccessLine } from '#policies/access/access-line'
import { containsEnd, containsPorts } from '#policies/access/beyond'
import { addressesOf, type End, isDeclared, type Need, needTitle, type Side } from '#policies/needs/need'
import { dayMicros } from '#policies/record/traffic'
import type { Decisions, Wait } from '#policies/store/decisions'
import { titleOfDecision } from '#policies/store/decisions'
import { setOfLine } from './denied-sets'
import { idOfNeed } from './ids'
import { endsOfOwner } from './owner-ends'
import { idsOfRange } from './range-lines'
import { type Deciding, hasTakenOver, linesOfWait, linesWithId } from './stored-ends'

/** After this many days without an answer, a waiting connection fails the review. */
export const waitDays = 30

/** Returns the line under which a need waits, also after its workload was renamed, or its address has gained a name. */
export function waitOf(deciding: Deciding, need: Need): Wait | undefined {
  const { decisions } = deciding
  if (decisions.waits.length === 0) return undefined
  const { byTitle, byPort } = indexWaits(decisions)
  const named = byTitle.get(needTitle(need)) ?? []
  // A connection inside a waiting range can have been asked about alone.
  const own = named.length > 1 ? named.find(({ id }) => id === idOfNeed(need)) : undefined
  return own ?? named.at(-1) ?? byPort.get(need.port)?.find((wait) => hasSameEnds(deciding, wait, need))
}

function hasSameEnds(deciding: Deciding, { id, subject }: Wait, need: Need): boolean {
  if (typeof subject === 'string' || subject.protocol !== need.protocol) return false
  const isSame = (side: Side): boolean =>
    hasTakenOver(deciding, { ...subject, id }, side, need) || need[side].title === subject[side]
  if (!isSame('source')) return false
  if (isSame('target')) return true
  // Many names can share an address, so this excludes one that is declared or has a decision of its own.
  return (
    need.target.kind === 'name' &&
    addressesOf(need).join() === subject.target &&
    !isDeclared(need) &&
    linesWithId(deciding.decisions, idOfNeed(need)).length === 0
  )
}

const indexWaits = memoize(({ waits }: Decisions) => ({
  byTitle: groupBy(waits, (wait) => titleOfDecision(wait)),
  byPort: groupBy(waits, ({ subject }) => (typeof subject === 'string' ? undefined : subject.port)),
}))

/** Throws for a wait that would never be due, as after a mistyped year. One day allows for another time zone. */
export function rejectFutureWaits({ waits }: Decisions, clock: Instant | undefined): void {
  const future = waits.find(({ since }) => clock !== undefined && since > clock + dayMicros)
  if (future !== undefined)
    throw badRequest(
      `${future.place}: since=${printDay(future.since)} is in the future; write the date on which the team was asked`,
    )
}

/** The time by which a decision is dated. The end of the record counts only without a clock, because a flow can have a wrong time. */
export function presentTimeOf({ clock, now }: { readonly clock: Instant | undefined; readonly now: Instant }): Instant {
  return clock ?? now
}

/** Returns the id of the wait whose range has a need, also if the record has lost the addresses or ports that were asked about. */
export function waitIdOfRange({ decisions, inventory }: Deciding, need: Need): string | undefined {
  if (decisions.waits.length === 0) return undefined
  const { bundle, source, target, protocol, port } = need
  const hasOwner = (ends: readonly AccessEnd[], { owner }: End): boolean =>
    owner !== undefined && endsOfOwner(inventory, owner).some((own) => ends.some((end) => containsEnd(end, own)))
  const ofRange = idsOfRange(decisions, need).flatMap((id) => linesWithId(decisions, id))
  const isInside = ({ clients, servers, ports }: AccessLine): boolean =>
    containsPorts(ports, [accessPort(protocol, port)]) &&
    hasOwner(clients, source) &&
    hasOwner(servers, target) &&
    ![...ofRange, ...(bundle?.widening ? [] : linesWithId(decisions, idOfNeed(need)))].some(
      ({ verb }) => verb === 'allow',
    )
  const line =
    ofRange.find(({ verb }) => verb === 'wait') ??
    (isDeclared(need) ? undefined : waitingPortRanges(decisions).find(isInside))
  return line?.waitId ?? line?.id
}

const waitingPortRanges = memoize((decisions: Decisions): readonly AccessLine[] =>
  [...new Set(decisions.waits.map(({ id }) => id))]
    .flatMap((id) => linesOfWait(decisions, id))
    .filter((line) => !line.hasSharedLabels && portRangeOf([line]) !== undefined),
)

/** Returns the first range of ports that these lines have. */
export function portRangeOf(lines: readonly AccessLine[]): PortRange | undefined {
  return lines
    .flatMap(({ ports }) => ports)
    .filter((port) => port.kind === 'numbers')
    .find(({ from, to }) => from < to)
}

/** True if a wait is about a whole range, which can have the connection of another wait. */
export function isWaitOfRange(decisions: Decisions, id: string): boolean {
  return linesOfWait(decisions, id).some((line) => setOfLine(line) !== undefined)
}
