/** The rules that leave a workload as open as it was before the default deny, until its first run shows what it needs. */
import { printRef } from '#base/finding'
import { recordOf } from '#base/json'
import { policiesSelecting } from '#network/policy/evaluate/select-rules'
import type { Direction } from '#network/policy/rules/policy-rule'
import { type Assessed, directions, hasDefaultDeny } from '#policies/assessment/assess-files'
import type { Item } from '#policies/items/item'
import { namedEnd, workloadEnd } from '#policies/needs/need'
import type { PodOwner } from '#policies/record/pod-owners'
import { rulePeerOfOwner } from '#policies/rules/peer-rules'
import type { RulePeer } from '#policies/rules/rule-draft'
import type { ChosenRules } from './check-plan'
import { selectTarget } from './write-rules'

export function leaveOpen(assessed: Assessed, item: Item, owner: PodOwner): readonly ChosenRules[] {
  const { policyIndex, endpointOf, newcomer, parsed } = assessed
  // A policy that the user wrote for a workload keeps its effect.
  const isUnrestricted = (one: PodOwner, direction: Direction): boolean =>
    hasDefaultDeny(assessed, direction) &&
    policiesSelecting(policyIndex, direction, endpointOf(one).of).policies.every(
      ({ subject, source }) =>
        policyIndex.semantics.matchSubject(subject, newcomer.of) ||
        recordOf(recordOf(parsed.manifests.get(printRef(source.object))?.value.metadata).labels)[
          'app.kubernetes.io/managed-by'
        ] === 'portolan',
    )
  const closed = directions.filter((direction) => isUnrestricted(owner, direction))
  const comments = [`${owner.name} is left open until its first run [review ${item.id}]`]
  const ports = ['TCP', 'UDP'].map((protocol) => ({ protocol, port: 1, endPort: 65_535 }))
  const rulesFor = (peer: RulePeer | undefined): Pick<ChosenRules, 'rules' | 'item' | 'needsCilium'> => ({
    rules: () => (peer === undefined ? [] : [{ peer, ports, comments, time: 0, isOwn: true }]),
    item,
    needsCilium: false,
  })
  selectTarget(assessed, owner)
  const servers = [...assessed.needs.values()].flatMap(({ target }) =>
    target.owner?.namespace === owner.namespace &&
    target.owner.running.size > 0 &&
    isUnrestricted(target.owner, 'ingress')
      ? target.owner
      : [],
  )
  const other = namedEnd('everyone', 'guess')
  return [
    ...closed.map((direction) => ({ ...rulesFor({ kind: 'anywhere', entities: ['all'] }), owner, direction, other })),
    ...[...new Set(servers)].map((server) => ({
      ...rulesFor(rulePeerOfOwner(assessed.inventory, owner)?.peer),
      owner: server,
      direction: 'ingress' as const,
      other: workloadEnd(owner),
    })),
  ]
}
