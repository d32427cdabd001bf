/**
 * Finds the owners of any kind that are one end of a connection: they share labels and peers, and appear one after another.
 * Their kind and their names play no part. Each member gets the access of all, so a likeness alone is not enough.
 */

import { groupBy } from '#base/group-by'
import { memoize } from '#base/memoize'
import { compareText } from '#base/text'
import type { Labels } from '#flows/ip-owner'
import { commonLabels, withoutNumbers } from './compare-labels'
import { isCommonKey } from './label-meanings'
import type { Behavior, Contact } from './owner-behavior'
import { hasTemplateKind, isUuid, ownerOfPod, type PodOwner, type PodOwners } from './pod-owners'
import { dayMicros } from './traffic'

/** `labels` are those of all its pods. `behavior` is undefined if it has no flow. */
type Candidate = { readonly owner: PodOwner; readonly labels: Labels; readonly behavior: Behavior | undefined }
type Recorded = Candidate & { readonly behavior: Behavior }
type Family = readonly [PodOwner, ...PodOwner[]]

/** The members of a family without numbers must have appeared on this many days. */
const minArrivalDays = 3
const minRegularDays = 3

/** The newest member of each family comes last. */
export function findBehaviorFamilies(
  owners: PodOwners,
  ungrouped: readonly PodOwner[],
  behaviors: ReadonlyMap<PodOwner, Behavior>,
): readonly Family[] {
  const candidates = ungrouped.map(
    (owner): Candidate => ({
      owner,
      labels: commonLabels([...owner.labelSets.values()]),
      behavior: behaviors.get(owner),
    }),
  )
  const shapeOf = ({ owner, labels }: Candidate): string =>
    JSON.stringify([owner.namespace, owner.kind, Object.keys(labels).sort()])
  const families: Family[] = []
  for (const alike of groupBy(candidates, shapeOf).values()) {
    if (alike.length < 2) continue
    const taken = new Set<Candidate>()
    const take = (members: readonly Candidate[]): void => {
      const [first, ...others] = inOrderOfArrival(members)
      if (first !== undefined) families.push([first, ...others])
      for (const member of members) taken.add(member)
    }
    const withOneLabel = setsWithOneLabel(alike)
    const versions = [...groupBy(alike, labelsWithoutNumbers).values()].filter((set) => areVersions(owners, set))
    const instances = withOneLabel.filter(
      (set) => areInstances(owners, set) && !withOneLabel.some((part) => hasOwnPeer(part, set)),
    )
    // Some random suffixes look like numbers, so the versions among generated owners can be only a part of their family.
    for (const members of hasTemplateKind(alike[0].owner) ? [...versions, ...instances] : [...instances, ...versions])
      if (!members.some((member) => taken.has(member))) take(members)
  }
  return families
}

/** A generated suffix can lack a digit. */
const lettersOfSuffix = /\b[bcdfghjklmnpqrstvwxz]{5}\b/g

function labelsWithoutNumbers({ labels }: Candidate): string {
  return JSON.stringify(
    Object.entries(labels).map(([key, value]) => [
      key,
      isUuid(value) ? '#' : withoutNumbers(value).replaceAll(lettersOfSuffix, '#'),
    ]),
  )
}

/** The candidates that have each label, with the largest set first. */
function setsWithOneLabel(candidates: readonly Candidate[]): readonly (readonly Candidate[])[] {
  const keys = Object.keys(candidates[0]?.labels ?? {})
  return keys
    .flatMap((key) => [...groupBy(candidates, ({ labels }) => labels[key]).values()])
    .filter(({ length }) => length >= minArrivalDays)
    .sort((a, b) => b.length - a.length)
}

/** Releases whose labels differ only in numbers. One has replaced another with mostly the same peers, and two at most run now. */
function areVersions(owners: PodOwners, members: readonly Candidate[]): boolean {
  const shared = Object.keys(commonLabels(members.map(({ labels }) => labels)))
  const keys = Object.keys(members[0]?.labels ?? {})
  const canBeSelected = shared.length > 0 || (members.length >= minArrivalDays && !keys.every(isCommonKey))
  if (!canBeSelected || shared.length === keys.length) return false
  const recorded = members.filter(isRecorded).sort((a, b) => a.behavior.from - b.behavior.from)
  const ended = endedAmong(owners, recorded)
  const contactsOf = contactsWithin(members)
  const isReplacedBy = (former: Recorded, next: Recorded): boolean => {
    const [before, after] = [contactsOf(former), contactsOf(next)]
    const common = [...before.keys()].filter((key) => after.has(key)).length
    const isLater = next.behavior.from > (former.behavior.from + former.behavior.until) / 2
    return isLater && common > 0 && common * 2 >= before.size + after.size - common
  }
  const hasSuccessor = (former: Recorded): boolean => recorded.some((next) => isReplacedBy(former, next))
  return ended.length > 0 && recorded.length - ended.length <= 2 && ended.filter(hasSuccessor).length * 2 > ended.length
}

/** Instances that come and go, such as the cluster of a job or the notebook of a user. All have one peer in common. */
function areInstances(owners: PodOwners, members: readonly Candidate[]): boolean {
  const recorded = members.filter(isRecorded)
  const arrivals = new Set(recorded.map(({ behavior }) => Math.floor(behavior.from / dayMicros)))
  if (arrivals.size < minArrivalDays || endedAmong(owners, recorded).length < 2) return false
  const contacts = recorded.map(contactsWithin(members))
  const users = groupBy(
    contacts.flatMap((own) => [...own.keys()]),
    (key) => key,
  )
  const isUniversal = (key: string): boolean => users.get(key)?.length === recorded.length
  if (![...users.keys()].some(isUniversal)) return false
  // The services of one application share a label and a scraper too, so those that people deploy must all do the same.
  if (members.some(({ owner }) => hasTemplateKind(owner)))
    return recorded.length === members.length && [...users.keys()].every(isUniversal)
  // A client that only one member has, as each database of an operator does, shows that they are not interchangeable.
  const ownClients = contacts
    .map((own) => [...own].filter(([key, { isEgress }]) => !isEgress && users.get(key)?.length === 1))
    .filter(({ length }) => length > 0)
  return ownClients.length * 2 < recorded.length && ownClients.flat().every(([, { days }]) => days < minRegularDays)
}

/** Whether a part of a set, which a label selects, has a peer that the rest lacks. That part is a family of its own. */
function hasOwnPeer(part: readonly Candidate[], whole: readonly Candidate[]): boolean {
  const [inPart, inWhole] = [new Set(part), new Set(whole)]
  if (!part.every((member) => inWhole.has(member))) return false
  const contactsOf = contactsWithin(whole)
  const [inside, outside] = [part, whole.filter((member) => !inPart.has(member))].map((members) =>
    members.filter(isRecorded).map(contactsOf),
  )
  if (!inside?.[0] || !outside?.length) return false
  return [...inside[0].keys()].some(
    (key) => inside.every((own) => own.has(key)) && !outside.some((own) => own.has(key)),
  )
}

const isRecorded = (candidate: Candidate): candidate is Recorded => candidate.behavior !== undefined

/** Returns the distinct contacts of a member. Those with any of `members` are equal. */
function contactsWithin(members: readonly Candidate[]): (member: Recorded) => ReadonlyMap<string, Contact> {
  const own = new Set<Contact['peer']>(members.map(({ owner }) => owner))
  const keyOf = ({ isEgress, peer, role, port }: Contact): string =>
    `${isEgress} ${port} ${own.has(peer) ? '' : typeof peer === 'string' ? peer : (role ?? peer.key)}`
  return memoize(
    ({ behavior }: Recorded) =>
      new Map(behavior.contacts.toSorted((a, b) => a.days - b.days).map((contact) => [keyOf(contact), contact])),
  )
}

/** The members without a pod whose traffic stopped while that of another went on. */
function endedAmong(owners: PodOwners, members: readonly Recorded[]): readonly Recorded[] {
  const end = members.reduce((time, { behavior }) => Math.max(time, behavior.until), 0)
  return members.filter(({ owner, behavior }) => behavior.until < end && !ownersWithPods(owners).has(owner))
}

/** The placeholder for a workload without replicas has no address. */
const ownersWithPods = memoize(
  (owners: PodOwners): ReadonlySet<PodOwner> =>
    new Set(
      owners.index.pods.flatMap((pod) => (pod.isDead || pod.addresses.length === 0 ? [] : ownerOfPod(owners, pod))),
    ),
)

/** A member without flows is either about to start or long retired, which only the numbers in its name can show. */
function inOrderOfArrival(members: readonly Candidate[]): readonly PodOwner[] {
  const padded = ({ owner }: Candidate): string => owner.name.replaceAll(/\d+/g, (digits) => digits.padStart(20, '0'))
  const recorded = members.filter(isRecorded).sort((a, b) => a.behavior.from - b.behavior.from)
  const silent = members.filter((member) => !isRecorded(member)).sort((a, b) => compareText(padded(a), padded(b)))
  const isUpcoming = (member: Candidate): boolean => recorded.every((other) => padded(member) > padded(other))
  return [...silent.filter((member) => !isUpcoming(member)), ...recorded, ...silent.filter(isUpcoming)].map(
    ({ owner }) => owner,
  )
}
