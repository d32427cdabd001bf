/** The text that closes single connections. The compiler cuts a denied connection out of the other rows that can lose it. */

import { type AccessEnd, accessPort, namespaceOfEnd, peerSideOf, subjectSideOf } from '#policies/access/access'
import { type AccessLine, isNote } from '#policies/access/access-line'
import { containsEnd, containsPorts, isSameEnd } from '#policies/access/beyond'
import { isOneAddress } from '#policies/access/index-access'
import { sharesAddresses } from '#policies/access/overlap'
import { selectsPod } from '#policies/assessment/assessed-access'
import { groupsOfAccess } from '#policies/assessment/groups-of-ends'
import { type AccessAtEnd, accessAtEndsIn, linesOfView, rulesWithoutLine } from '#policies/assessment/lines-of-view'
import type { Assessed } from '#policies/assessment/namespace-view'
import { targetOfView } from '#policies/assessment/target-of-view'
import { selectorEndOf } from '#policies/assessment/workload-ends'
import { idOfInternetOffer, idOfNeed, idsOfNeed, needOfId } from '#policies/decisions/ids'
import { idsOfAccess, idsOfRange } from '#policies/decisions/range-lines'
import { addressesToLeaveOut, closableParts } from '#policies/items/closable-parts'
import type { ChosenItem, ClosedPart, Item } from '#policies/items/item'
import { accessOfParts } from '#policies/items/part-access'
import { isGone } from '#policies/needs/lifetime'
import { type End, type Need, ownersOf, portTitle } from '#policies/needs/need'
import { type ChangedRows, type ChoiceText, deleting, joinTexts, narrowing } from '#policies/source/choice-text'
import { internetTitle } from '#policies/store/end-titles'
import { decidedRow } from '#policies/store/lines/decided-row'
import type { EndWord } from '#policies/store/lines/end-word'
import { deletedWithNotes, isOfOneConnection, narrowedInside, withoutParts } from './close-rules'
import { rowsOfEnds, workloadOfOwner } from './row-of-ends'

/** `item` has the connections, and the rules of this namespace that admit them. */
export function closeConnections(view: Assessed, item: ChosenItem, isDenial: boolean): ChoiceText {
  const { id, widening, connections, chosenId = id } = item
  const { namespace, workspace } = view
  const lines = linesOfView(view)
  const idsOf = (need: Need): readonly string[] =>
    widening === undefined ? [...idsOfNeed(need), idOfInternetOffer(idOfNeed(need))] : idsOfAccess(view.decisions, need)
  const ofWait = lines.flatMap((line) => (line.waitId === id && !isNote(line) ? line.id : []))
  const ids = new Set([id, ...connections.flatMap(idsOf), ...ofWait])
  const closable = closableParts(view, item)
  const ofHandwritten = withoutParts(
    namespace,
    closable.filter((part) => isEditedAsText(view, part)),
  )
  // The id of a wider rule undoes only that, and the recorded addresses keep their own.
  if (!isDenial && widening !== undefined && needOfId(view, chosenId) === undefined) {
    const ofRanges = new Set(connections.flatMap((need) => idsOfRange(view.decisions, need)))
    const changed = lines.flatMap((line) => {
      if (ofRanges.has(line.id) && !isNote(line)) return deleting(namespace, line.id)
      const wide = ids.has(line.id) && line.lookups === undefined ? accessAtEndsIn(view, line).filter(hasWidePeer) : []
      return wide.length === 0 ? [] : narrowing(namespace, line.id, wide)
    })
    return { ...ofHandwritten, changed }
  }
  const others =
    connections.length + closable.length === 0
      ? []
      : lines.filter((line) => !ids.has(line.id) && !isNote(line) && isOfOneConnection(line))
  const exact = accessOfParts(
    workspace,
    closable.filter(({ except }) => except === undefined),
  )
  const unused = (exact.length === 0 ? [] : others).filter(
    (line) => mayAdmit(line, connections) && hasNoOtherUse(view, line),
  )
  const hasAddress =
    widening?.peer === undefined && connections.some((need) => addressesToLeaveOut(view, need).length > 0)
  const own = lines.filter((line) => ids.has(line.id))
  const ofAddress = (): readonly ChangedRows[] =>
    isDenial ? keptInternet(view, own, item) : connections.flatMap((need) => withoutAddresses(view, others, need))
  const changed = [
    ...(hasAddress ? ofAddress() : []),
    ...deletedWithNotes(namespace, lines, [...ids]),
    ...narrowedInside(view, unused, exact),
  ]
  return joinTexts([{ changed }, ...others.map((line) => withOwnBackend(view, line, connections)), ofHandwritten])
}

/** A rule that an earlier release has put into a handwritten policy ends with its line, and gets its exception there. */
function isEditedAsText(view: Assessed, part: ClosedPart): boolean {
  const rules = accessOfParts(view.workspace, [part])
  if (rules.length === 0 || rulesWithoutLine(view, rules).length > 0) return true
  return part.except !== undefined && rules.some(({ isHandwritten }) => isHandwritten)
}

function hasWidePeer(access: AccessAtEnd): boolean {
  const peer = access[peerSideOf(access)]
  return peer.kind !== 'name' && !isOneAddress(peer)
}

/** Without a denial, the workload's rows for a range must leave out the address. Those of a group's other members stay. */
function withoutAddresses(view: Assessed, lines: readonly AccessLine[], need: Need): readonly ChangedRows[] {
  const [owner] = ownersOf(need)
  const selector = owner && selectorEndOf(view, owner)
  if (selector === undefined) return []
  const addresses = addressesToLeaveOut(view, need).map((cidr): AccessEnd => ({ kind: 'range', cidr, except: [] }))
  return lines.flatMap((line) => {
    const holes = (line.host === undefined ? accessAtEndsIn(view, line) : []).flatMap((access) => {
      const [subject, peer] = [subjectSideOf(access), peerSideOf(access)]
      const isOwn =
        line.workloads?.[subject] === undefined
          ? containsEnd(access[subject], selector)
          : isSameEnd(access[subject], selector)
      if (!isOwn || need[subject === 'client' ? 'source' : 'target'].owner === undefined) return []
      if (isOneAddress(access[peer]) || !containsPorts([accessPort(need.protocol, need.port)], access.ports)) return []
      const parts = addresses
        .filter((one) => sharesAddresses(access[peer], one))
        .map((one) => ({ ...access, [peer]: one }))
      return parts.length === 0 ? [] : { ...access, parts }
    })
    return holes.length === 0 ? [] : narrowing(view.namespace, line.id, holes)
  })
}

/** The internet that was allowed for an address outlasts the denial of that address, as a decision of its own. */
function keptInternet(
  { namespace }: Assessed,
  lines: readonly AccessLine[],
  { id, connections: [need] }: Item,
): readonly ChangedRows[] {
  if (need === undefined) return []
  const name = { id: idOfInternetOffer(id), title: `${need.source.title} → ${internetTitle}${portTitle(need)}` }
  const isInternet = ({ pattern }: EndWord): boolean => pattern?.kind === 'internet'
  const change: ChangedRows['change'] = (rows, context) =>
    rows.map(({ row, line }) =>
      isNote(line) || !row.servers.some(isInternet)
        ? { row, line }
        : decidedRow(
            context,
            { ...row, servers: row.servers.filter(isInternet) },
            { ...line, ...name, seen: undefined },
          ),
    )
  return lines.flatMap((line) =>
    line.servers.some(({ kind }) => kind === 'internet') ? { namespace, id: line.id, change } : [],
  )
}

/** A line for a pod can lie inside the rule for another peer, such as the nodes, and is no part of that connection. */
function mayAdmit({ clients, servers }: AccessLine, connections: readonly Need[]): boolean {
  const fits = (ends: readonly AccessEnd[], { owner }: End): boolean =>
    owner !== undefined || ends.some(({ kind }) => kind !== 'pods')
  return (
    connections.length === 0 || connections.some(({ source, target }) => fits(clients, source) && fits(servers, target))
  )
}

/** True for a rule of an earlier release that names no decision, and for that of a workload which is gone or renamed. */
function hasNoOtherUse(view: Assessed, { id, by, title, workloads, clients, servers }: AccessLine): boolean {
  const need = needOfId(view, id)
  if (need !== undefined) return need.obsolete !== undefined || ownersOf(need).some((owner) => isGone(view, owner))
  const isPresent = (workload: string | undefined, [end]: readonly AccessEnd[]): boolean => {
    if (workload === undefined || end === undefined) return true
    const owner = view.inventory.byKey.get(`${namespaceOfEnd(end)}/${workload}`)
    return owner !== undefined && !isGone(view, owner)
  }
  return (
    (by === 'adopted' && title === undefined) ||
    !isPresent(workloads?.client, clients) ||
    !isPresent(workloads?.server, servers)
  )
}

/** A row that names another backend by the selector of their Service gets the name of that backend. */
function withOwnBackend(view: Assessed, line: AccessLine, closed: readonly Need[]): ChoiceText {
  const need = line.workloads?.server === undefined && line.scope !== 'group' ? needOfId(view, line.id) : undefined
  const backend = need?.target.owner
  if (need === undefined || backend === undefined) return {}
  const admits =
    (server: AccessEnd) =>
    ({ source, target, protocol, port }: Need): boolean =>
      source.key === need.source.key &&
      protocol === need.protocol &&
      port === need.port &&
      target.owner !== undefined &&
      selectsPod(server, view.endpointOf(target.owner).of)
  // This plugin admits the address of a Service only through that selector.
  const isNeeded = ({ direction }: AccessAtEnd): boolean =>
    direction === 'egress' && targetOfView(view).platform.seesClusterIps === true
  const holes = accessAtEndsIn(view, line).filter((access) => !isNeeded(access) && closed.some(admits(access.server)))
  if (holes.length === 0) return {}
  const workloads = {
    client: need.source.owner && workloadOfOwner(view, need.source.owner),
    server: workloadOfOwner(view, backend),
  }
  const added = holes.flatMap(({ client, ports, direction }) =>
    (workloads.server?.selectors ?? []).flatMap((server) => {
      const memberOf = groupsOfAccess(view.assessment, { client, server, ports, direction }, line)
      return rowsOfEnds(view, { ...line, clients: [client], servers: [server], ports, direction, memberOf }, workloads)
    }),
  )
  return { added, changed: [narrowing(view.namespace, line.id, holes)] }
}
