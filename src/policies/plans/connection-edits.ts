/** The edits that close single connections. The compiler cuts a denied connection out of the other lines that can lose it. */

import type { AccessEnd } from '#policies/access/access'
import { accessPort, namespaceOfEnd, peerSideOf, subjectSideOf } from '#policies/access/access'
import type { LineSide } from '#policies/access/access-line'
import { accessSides } from '#policies/access/access-line'
import { containsEnd, containsPorts, within } from '#policies/access/beyond'
import { isOneAddress } from '#policies/access/index-access'
import { sharesAddresses } from '#policies/access/overlap'
import { selectsPod } from '#policies/assessment/assessed-access'
import type { Assessed } from '#policies/assessment/namespace-view'
import { targetOfView } from '#policies/assessment/target-of-view'
import { idOfInternetOffer, idOfNeed, idsOfAccess, idsOfNeed, idsOfRange } from '#policies/decisions/ids'
import { addressesToLeaveOut, closableParts } from '#policies/items/closable-parts'
import type { ClosedPart, Item } from '#policies/items/item'
import { accessOfParts } from '#policies/items/part-access'
import { isGone } from '#policies/needs/lifetime'
import type { End, Need } from '#policies/needs/need'
import { ownersOf, portTitle } from '#policies/needs/need'
import { internetTitle } from '#policies/store/end-titles'
import type { Permit } from '#policies/store/permits'
import type { LineEdit } from '#policies/write/line-edit'
import { allowEdits, subtractEdits } from '#policies/write/line-edit'
import type { ChosenItem } from './find-item'
import { needOfId } from './find-item'
import { withGroupsOfEnds } from './line-groups'
import { isOfOneConnection, removeRuleEdits } from './rule-edits'
import { currentLinesOf, rulesWithoutLine } from './stored-lines'
import { nameOfWorkload, selectorEndOf } from './workload-ends'

/** `item` has the connections, and the rules of this namespace that admit them. */
export function editsOfConnections(view: Assessed, item: ChosenItem, isDenial: boolean): readonly LineEdit[] {
  const { id, widening, connections, chosenId = id } = item
  const { namespace, workspace } = view
  const { permits } = currentLinesOf(view)
  const idsOf = (need: Need): readonly string[] =>
    widening === undefined ? [...idsOfNeed(need), idOfInternetOffer(idOfNeed(need))] : idsOfAccess(need)
  const ofWait = permits.flatMap(({ facts }) => (facts.waitId === id ? facts.id : []))
  const ids = new Set([id, ...connections.flatMap(idsOf), ...ofWait])
  const own = permits.filter(({ facts }) => ids.has(facts.id))
  const closable = closableParts(view, item)
  const ofHandwritten = removeRuleEdits(
    namespace,
    closable.filter((part) => isEditedAsText(view, part)),
  )
  // The id of a wider rule undoes only that, and the recorded addresses keep their own.
  if (!isDenial && widening !== undefined && needOfId(view, chosenId) === undefined) {
    const ofRanges = new Set(connections.flatMap(idsOfRange))
    const wide = permits.filter(
      (permit) => ofRanges.has(permit.facts.id) || (ids.has(permit.facts.id) && hasWidePeer(permit)),
    )
    return [...subtractEdits(wide), ...ofHandwritten]
  }
  const others = permits.filter((permit) => !ids.has(permit.facts.id) && isOfOneConnection(permit))
  const exact = accessOfParts(
    workspace,
    closable.filter(({ except }) => except === undefined),
  )
  const hasAddress =
    widening?.peer === undefined && connections.some((need) => addressesToLeaveOut(view, need).length > 0)
  const ofAddress = isDenial
    ? internetEdits(own, item)
    : connections.flatMap((need) => addressEdits(view, others, need))
  return [
    ...[...ids].map((one): LineEdit => ({ kind: 'delete', namespace, id: one })),
    ...subtractEdits(
      within(others, exact).filter((permit) => mayAdmit(permit, connections) && hasNoOtherUse(view, permit)),
    ),
    ...others.flatMap((permit) => backendEdits(view, permit, connections)),
    ...(hasAddress ? ofAddress : []),
    ...ofHandwritten,
  ]
}

/** A rule that an earlier release has put into a handwritten policy ends with its line, and gets its exception there. */
function isEditedAsText(view: Assessed, part: ClosedPart): boolean {
  const rules = accessOfParts(view.workspace, [part])
  if (rules.length === 0 || rulesWithoutLine(view, rules).length > 0) return true
  return part.except !== undefined && rules.some(({ isHandwritten }) => isHandwritten)
}

function hasWidePeer(permit: Permit): boolean {
  const peer = permit[peerSideOf(permit)]
  return permit.facts.lookups === undefined && peer.kind !== 'name' && !isOneAddress(peer)
}

/** Without a denial, the workload's lines for a range must leave out the address. Those of a group's other members stay. */
function addressEdits(view: Assessed, permits: readonly Permit[], need: Need): readonly LineEdit[] {
  const [owner] = ownersOf(need)
  const selector = owner && selectorEndOf(view, owner)
  if (owner === undefined || selector === undefined) return []
  const addresses = addressesToLeaveOut(view, need).map((cidr): AccessEnd => ({ kind: 'range', cidr, except: [] }))
  return permits.flatMap((permit): readonly LineEdit[] => {
    const [subject, peer] = [subjectSideOf(permit), peerSideOf(permit)]
    const workload = permit.facts.workloads?.[subject]
    const isOwn =
      workload === undefined ? containsEnd(permit[subject], selector) : workload === nameOfWorkload(view, owner)
    if (!isOwn || need[subject === 'client' ? 'source' : 'target'].owner === undefined) return []
    if (permit.facts.host !== undefined || !containsPorts([accessPort(need.protocol, need.port)], permit.ports))
      return []
    const holes = addresses
      .filter((address) => !isOneAddress(permit[peer]) && sharesAddresses(permit[peer], address))
      .map((address) => ({ ...permit, [peer]: address }))
    return holes.length === 0 ? [] : [{ kind: 'subtract', namespace: view.namespace, permit, holes }]
  })
}

/** The internet that was allowed for an address outlasts the denial of that address, as a decision of its own. */
function internetEdits(permits: readonly Permit[], { id, connections: [need] }: Item): readonly LineEdit[] {
  if (need === undefined) return []
  const name = { id: idOfInternetOffer(id), title: `${need.source.title} → ${internetTitle}${portTitle(need)}` }
  const toInternet = permits.filter(({ server }) => server.kind === 'internet')
  return allowEdits(toInternet.map((permit) => ({ ...permit, facts: { ...permit.facts, ...name, seen: undefined } })))
}

/** A line for a pod can lie inside the rule for another peer, such as the nodes, and is no part of that connection. */
function mayAdmit({ client, server }: Permit, connections: readonly Need[]): boolean {
  const fits = (end: AccessEnd, { owner }: End): boolean => end.kind !== 'pods' || owner !== undefined
  return (
    connections.length === 0 || connections.some(({ source, target }) => fits(client, source) && fits(server, target))
  )
}

/** True for a rule of an earlier release that names no decision, and for that of a workload which is gone or renamed. */
function hasNoOtherUse(view: Assessed, permit: Permit): boolean {
  const { id, by, title } = permit.facts
  const need = needOfId(view, id)
  if (need !== undefined) return need.obsolete !== undefined || ownersOf(need).some((owner) => isGone(view, owner))
  const isPresent = (side: LineSide): boolean => {
    const workload = permit.facts.workloads?.[side]
    const owner = workload && view.inventory.byKey.get(`${namespaceOfEnd(permit[side])}/${workload}`)
    return workload === undefined || (!!owner && !isGone(view, owner))
  }
  return (by === 'adopted' && title === undefined) || !accessSides.every(isPresent)
}

/** A line that names another backend by the selector of their Service gets the selector of that backend. */
function backendEdits(view: Assessed, permit: Permit, closed: readonly Need[]): readonly LineEdit[] {
  const { facts, server, direction } = permit
  const need = needOfId(view, facts.id)
  const backend = need?.target.owner
  if (need === undefined || backend === undefined || facts.workloads?.server !== undefined || facts.scope === 'group')
    return []
  // This plugin admits the address of a Service only through that selector.
  if (direction === 'egress' && targetOfView(view).platform.seesClusterIps) return []
  const admits = ({ source, target, protocol, port }: Need): boolean =>
    source.key === need.source.key &&
    protocol === need.protocol &&
    port === need.port &&
    target.owner !== undefined &&
    selectsPod(server, view.endpointOf(target.owner).of)
  if (!closed.some(admits)) return []
  const own = selectorEndOf(view, backend)
  const workloads = { ...facts.workloads, server: nameOfWorkload(view, backend) }
  const by = own && withGroupsOfEnds(view.assessment, { ...permit, server: own, facts: { ...facts, workloads } })
  return [{ kind: 'replace', namespace: view.namespace, permit, by: by === undefined ? [] : [by] }]
}
