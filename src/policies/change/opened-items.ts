/** What a change opens in one namespace, and no decision accepts. */

import { printRef } from '#base/finding'
import { groupBy } from '#base/group-by'
import { memoize } from '#base/memoize'
import { joinWithLimit } from '#base/text'
import { hasPortNumbers } from '#network/policy/audit/evaluate-flow'
import { describePeer } from '#network/policy/evaluate/describe-policy'
import { textOfPeer } from '#network/policy/evaluate/peer-text'
import { ownerOf } from '#network/policy/evaluate/pod-owner'
import type { PolicyIndex } from '#network/policy/evaluate/policy-index'
import { classOf } from '#network/policy/evaluate/prepare-policies'
import type { CompiledPolicy, Direction, PolicyRule } from '#network/policy/rules/policy-rule'
import { type Assessed, viewOf } from '#policies/assessment/namespace-view'
import { indexDecisions } from '#policies/decisions/decisions'
import { admittedItems } from '#policies/items/admitted-items'
import { bypassItems } from '#policies/items/default-deny-items'
import type { Item } from '#policies/items/item'
import { openItems, ruleTitle, selectorText, subjectTitle } from '#policies/items/rule-items'
import { keyOfPart, peerParts } from '#policies/items/rule-parts'
import { accessChanges } from '#policies/plans/access-difference'
import { type PodOwner, printOwner } from '#policies/record/pod-owners'
import { directions } from '#policies/standing/judge-need'
import type { Change } from './assess-change'
import { rolledOut } from './changed-access'
import { onlyIn } from './compare-sides'
import { closedDirections, isolatedDirections } from './isolation'
import { riskItem } from './risk-item'

export function openedItems(change: Change, namespace: string): readonly Item[] {
  const before = viewOf(change.before.lasting, namespace)
  const after = viewOf(change.after.lasting, namespace)
  const admitted = newlyAdmitted(before, viewOf((change.lingering ?? change.after).lasting, namespace))
  if (!change.touched.includes(namespace)) return admitted
  const closed = closedDirections(before).filter((direction) => closedDirections(after).includes(direction))
  const bypasses = onlyIn(bypassItems(after, closed), bypassItems(before, closed), ({ id }) => id)
  return [
    ...lostIsolation(change, before, after),
    ...bypasses.flatMap((item) => riskItem(after, { ...item, meaning: item.id, extent: item.parts.map(keyOfPart) })),
    ...admitted,
    ...newWideRules(change, before, after),
  ]
}

function newlyAdmitted(before: Assessed, after: Assessed): readonly Item[] {
  const items = admittedItems(after)
  if (items.length === 0) return []
  const known = new Set(admittedItems(before).flatMap(({ connections }) => connections.map(({ key }) => key)))
  return items.filter(({ connections }) => connections.some(({ key }) => !known.has(key)))
}

const podsByOwner = memoize(({ cluster }: PolicyIndex) =>
  groupBy(cluster.pods.values(), (pod) => printOwner(ownerOf(cluster, pod))),
)

/** With the labels that its pods have after the rollout. */
function isolationOf({ assessment, endpointOf }: Assessed, owner: PodOwner): readonly Direction[] {
  const index = rolledOut(assessment)
  const [pod] = podsByOwner(index).get(printOwner(owner)) ?? []
  return isolatedDirections(index, pod === undefined ? endpointOf(owner).endpoint : { kind: 'pod', pod })
}

/** A workload's last policy is its default deny. */
function lostIsolation({ states }: Change, before: Assessed, after: Assessed): readonly Item[] {
  const { namespace } = after
  const staying = (before.inventory.byLabel.get(namespace) ?? []).filter(
    (owner) => owner.running.size > 0 && !states.retired.has(printOwner(owner)),
  )
  if (staying.length === 0) return []
  return directions.flatMap((direction) => {
    const opened = staying
      .filter(
        (owner) => isolationOf(before, owner).includes(direction) && !isolationOf(after, owner).includes(direction),
      )
      .map(({ name }) => `${namespace}/${name}`)
    const isWhole = closedDirections(before).includes(direction) && !closedDirections(after).includes(direction)
    if (!isWhole && opened.length === 0) return []
    const subjects = isWhole ? [namespace] : opened
    return riskItem(after, {
      kind: 'open',
      meaning: `lost default deny ${direction}`,
      extent: subjects,
      title: `the default deny for ${direction} of ${joinWithLimit(subjects, 5)} is removed`,
      evidence: [
        `no policy then limits the ${direction} of ${joinWithLimit([...(isWhole ? ['a new pod'] : []), ...opened], 5)}`,
      ],
    })
  })
}

function newWideRules({ policies }: Change, before: Assessed, after: Assessed): readonly Item[] {
  const isChanged = (policy: CompiledPolicy): boolean => policies.has(printRef(policy.source.object))
  if (!after.policies.some(isChanged)) return []
  const keyOf = ({ id, accepts }: Item): string => `${id} ${accepts?.[0]?.digest}`
  const undecided = indexDecisions([])
  const old = wideRules({ ...before, decisions: undecided }, isChanged)
  const replaced = onlyIn(old, wideRules({ ...after, decisions: undecided }, isChanged), keyOf)
  const added = onlyIn(wideRules(after, isChanged), old, keyOf)
  if (replaced.length === 0) return added
  // A rule that renames or narrows a wide one opens nothing.
  const opened = [...accessChanges(before, after)].filter(({ isOpened }) => isOpened)
  const { policyIndex } = after
  return added.filter(({ parts }) =>
    parts.some(({ policy }) =>
      opened.some(
        ({ direction, subject }) =>
          direction === policy.direction &&
          policyIndex.semantics.matchSubject(policy.subject, classOf(policyIndex, subject.endpoint)),
      ),
    ),
  )
}

/** The rules for everyone or for every port that are not accepted. */
function wideRules(view: Assessed, isChanged: (policy: CompiledPolicy) => boolean): readonly Item[] {
  const forEveryone = openItems(view, directions).filter(({ parts }) => parts.some(({ policy }) => isChanged(policy)))
  const listed = new Set(forEveryone.flatMap(({ parts }) => parts.map(keyOfPart)))
  const isOurs = ({ source: { object } }: CompiledPolicy): boolean =>
    object.namespace === view.namespace || view.subjects.has(printRef(object))
  const forEveryPort = view.policies
    .filter((policy) => isChanged(policy) && isOurs(policy))
    .flatMap((policy) => policy.rules.filter(allowsEveryPort).flatMap((rule) => everyPortItem(view, policy, rule)))
    .filter(({ parts }) => !parts.every((part) => listed.has(keyOfPart(part))))
  return [...forEveryone.filter(({ isAccepted }) => !isAccepted), ...forEveryPort]
}

function allowsEveryPort({ action, ports }: PolicyRule): boolean {
  if (action !== 'allow') return false
  return (
    ports === 'any' ||
    ports.some(
      (port) =>
        port.kind === 'range' &&
        hasPortNumbers(port.protocol ?? 'TCP') &&
        port.range.from <= 1 &&
        port.range.to >= 65_535,
    )
  )
}

function everyPortItem(view: Assessed, policy: CompiledPolicy, rule: PolicyRule): readonly Item[] {
  const peers = rule.peers === 'any' ? [] : rule.peers.filter(({ kind }) => kind !== 'nobody')
  if (rule.peers !== 'any' && peers.length === 0) return []
  const names = peers.length === 0 ? 'everyone' : joinWithLimit([...new Set(peers.map(describePeer))], 3)
  return riskItem(view, {
    kind: 'open',
    meaning: `every port ${policy.direction} ${selectorText(view, policy)} ${peers.map(textOfPeer).sort()}`,
    title: ruleTitle(policy, subjectTitle(view, policy), names, 'any'),
    evidence: ['the rule names no particular port'],
    parts: peerParts(policy, rule, peers),
  })
}
