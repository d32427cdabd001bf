/** What the rule for a need would admit besides that need. */

import { getOrAdd } from '#base/get-or-add'
import { groupBy } from '#base/group-by'
import { parseIp } from '#base/ip'
import { memoize } from '#base/memoize'
import { hasPort } from '#base/port-range'
import { containsIp } from '#base/prefix'
import { tunnelPorts } from '#network/istio/membership'
import { isWaypoint } from '#network/istio/waypoints'
import { podsByAddress } from '#network/policy/audit/pod-range'
import type { GroupRules } from '#policies/assessment/group-rules'
import type { Assessed, EditScope } from '#policies/assessment/namespace-view'
import { isDeniedByUser } from '#policies/decisions/decided-needs'
import type { Deciding } from '#policies/decisions/stored-ends'
import { carriedPortsOf } from '#policies/needs/carried-ports'
import { statedCallOf } from '#policies/needs/group-calls'
import {
  type End,
  isGuessed,
  isRecorded,
  type Need,
  needTitle,
  outerSideOf,
  ownersOf,
  portTitle,
  rulesOfUse,
  type Side,
  sides,
  type Use,
  type Widening,
} from '#policies/needs/need'
import { printGroup } from '#policies/record/pod-groups'
import type { PodOwner } from '#policies/record/pod-owners'
import { type PodInventory, selectionOf } from '#policies/record/select-pods'
import type { Judging } from '#policies/standing/judging'
import type { Risk } from './choices'
import { irregularityOf } from './irregularity'
import { risksOfSelection } from './selector-risks'

type RuleSetting = Pick<Judging, 'policyIndex' | 'inventory'> & Pick<GroupRules, 'namedGroupsOf'>

/** Returns the ends of a need that its rules name by their own selector, and not by their group. */
export function selectedOwnersOf(
  { namedGroupsOf }: Pick<GroupRules, 'namedGroupsOf'>,
  need: Need,
): readonly PodOwner[] {
  const groups = namedGroupsOf(need)
  return sides.flatMap((side) => (groups[side] === undefined && need[side].owner) || [])
}

export function groupRisks({ namedGroupsOf }: RuleSetting, needs: readonly Need[]): readonly Risk[] {
  const groups = new Set(needs.flatMap((need) => Object.values(namedGroupsOf(need))).map(printGroup))
  return groups.size === 0 ? [] : [{ kind: 'admits-group', groups: [...groups] }]
}

/** What a denial of these needs takes from the other members of their groups. */
export function groupRisksOfDenial({ namedGroupsOf, verdictOf }: Assessed, needs: readonly Need[]): readonly Risk[] {
  const ruled = needs
    .flatMap((need) => statedCallOf(need)?.needs ?? [])
    .filter((one) => verdictOf(one).kind === 'allowed')
  const groups = new Set(ruled.flatMap((need) => Object.values(namedGroupsOf(need))).map(printGroup))
  return groups.size === 0 ? [] : [{ kind: 'narrows-group', groups: [...groups] }]
}

export function sideEffectsOf(setting: RuleSetting, need: Need): readonly Risk[] {
  const risks: Risk[] = [...sharedLabelRisks(setting.inventory, selectedOwnersOf(setting, need))]
  if (need.source.role === 'forwarded-clients') risks.push({ kind: 'admits-every-client' })
  if (isUnnamable(setting, need)) risks.push({ kind: 'admits-everyone-for-nodes' })
  if (isGuessed(need)) risks.push({ kind: 'admits-every-address', server: `${need.target.title}:${need.port}` })
  for (const end of [need.source, need.target])
    if (end.kind === 'guess' && !need.bundle?.isStandard) risks.push(riskOfGuessedEnd(setting, need, end))
  return risks
}

/** What a rule opens if the needs are on a mesh's tunnel port. No narrower rule exists, so that is no reason for a question. */
export function tunnelRisks(inventory: PodInventory, needs: readonly Need[]): readonly Risk[] {
  const uses = inventory.mesh === undefined ? [] : needs.flatMap((need) => need.uses)
  const isToWaypoint = ({
    pair: {
      target: { endpoint },
      port,
    },
  }: Use): boolean => port === tunnelPorts.Istio && endpoint.kind === 'pod' && isWaypoint(endpoint.pod)
  if (uses.some(isToWaypoint)) return [{ kind: 'opens-waypoint' }]
  const isWide = uses.some((use) => carriedPortsOf(inventory, use, 'possible').some(({ from, to }) => from < to))
  return isWide ? [{ kind: 'opens-tunnel' }] : []
}

/** The other pods, present or future, that the selectors of these owners match. */
export function sharedLabelRisks(inventory: PodInventory, owners: readonly PodOwner[]): readonly Risk[] {
  return owners.flatMap((owner) => {
    const selection = owner.labelSets.size > 0 ? selectionOf(inventory, owner) : undefined
    return selection === undefined ? [] : risksOfSelection(selection)
  })
}

function riskOfGuessedEnd({ policyIndex, inventory }: RuleSetting, need: Need, { role, title }: End): Risk {
  const { hasEntities, view } = policyIndex.semantics
  // Only a Cilium policy can name all nodes.
  if (role === 'any-node' && (!hasEntities || view?.lacksEntityRules))
    return { kind: 'admits-peers', peers: 'everyone', includesPods: false }
  const peer = rulesOfUse(inventory, need.uses[0])[0]?.peer
  const includesPods =
    peer?.kind === 'ranges' &&
    podsByAddress(policyIndex, inventory.index).some(
      ({ ip }) => ip && peer.blocks.some(({ cidr }) => containsIp(cidr, ip)),
    )
  return { kind: 'admits-peers', peers: title, includesPods }
}

/**
 * True if the need has an end on a node that no rule can name.
 * Under Cilium without its own policies, as on GKE, no peer of a rule matches a node.
 */
export function isUnnamable({ policyIndex }: Pick<Judging, 'policyIndex'>, { uses }: Need): boolean {
  return (
    policyIndex.semantics.view?.lacksEntityRules === true &&
    uses.some(({ pair, fact }) => fact && (pair.source.isOnHost || pair.target.isOnHost))
  )
}

/** The risk of a rule for public clients under Cilium, which writes it with the entity `world`. */
export function privateClientRisks({ policyIndex }: Pick<Judging, 'policyIndex'>, { peer }: Widening): readonly Risk[] {
  const { hasEntities, view } = policyIndex.semantics
  if (peer?.kind !== 'world' || !hasEntities || view?.lacksEntityRules) return []
  return [{ kind: 'admits-peers', peers: 'private addresses outside the cluster too', includesPods: false }]
}

type UnusualSources = Deciding & EditScope & Pick<Assessed, 'needs' | 'period'>

/** A client can have thousands of unusual calls, and the offer of each would list all others. */
const maxListed = 10

/** The other unusual needs on the same ports that a rule for a range or the internet would admit. */
export function unusualAdmitted(
  assessed: UnusualSources,
  needs: readonly [Need, ...Need[]],
  widening: Widening,
): readonly Risk[] {
  const [first] = needs
  const { bundle } = first
  const admitted = [...new Set(needs.flatMap(ownersOf))].map((owner) =>
    getOrAdd(knownUnusual(assessed)(widening), `${owner.key} ${outerSideOf(first)}${portTitle(first)}`, () =>
      findUnusual(assessed, owner, first, widening),
    ),
  )
  const own = new Set([
    ...needs,
    ...(bundle === undefined ? [] : admitted.flatMap(({ byBundle }) => byBundle.get(bundle) ?? [])),
  ])
  const count = admitted.reduce((sum, { all }) => sum + all.size - [...own].filter((need) => all.has(need)).length, 0)
  const connections: string[] = []
  for (const { all } of admitted)
    for (const need of all) {
      if (connections.length === maxListed) break
      if (!own.has(need)) connections.push(needTitle(need))
    }
  return count === 0 ? [] : [{ kind: 'admits-unusual', connections, ...(count > maxListed && { count }) }]
}

type UnusualNeeds = { readonly all: ReadonlySet<Need>; readonly byBundle: ReadonlyMap<Need['bundle'], readonly Need[]> }

const knownUnusual = memoize((_assessed: UnusualSources) =>
  memoize((_widening: Widening) => new Map<string, UnusualNeeds>()),
)

/** Returns the unusual needs of a workload that the wide rule admits, in the direction and on the port of `example`. */
function findUnusual(assessed: UnusualSources, owner: PodOwner, example: Need, widening: Widening): UnusualNeeds {
  const { port, protocol } = example
  const far = outerSideOf(example)
  // A range on one port gets an exception for each denied address.
  const isLeftOut = (need: Need): boolean =>
    widening.ports === undefined && parseIp(need.target.key) !== undefined && isDeniedByUser(assessed, need)
  const all = assessed.needs.filter(
    (need) =>
      hasPort(widening.ports ?? { from: port, to: port }, need.port) &&
      need.protocol === protocol &&
      need[far === 'target' ? 'source' : 'target'].owner === owner &&
      isRecorded(need) &&
      isInWidening(widening, need, far) &&
      !isLeftOut(need) &&
      irregularityOf(assessed, need) !== undefined,
  )
  return { all: new Set(all), byBundle: groupBy(all, ({ bundle }) => bundle) }
}

export function isInWidening({ peer }: Widening, need: Need, side: Side): boolean {
  if (peer?.kind !== 'ranges') return peer?.kind === 'world' && need[side].kind === 'public'
  return need.uses.some(({ pair }) => {
    const { endpoint } = pair[side]
    return (
      endpoint.kind === 'address' &&
      peer.blocks.some(
        ({ cidr, except }) => containsIp(cidr, endpoint.ip) && !except.some((one) => containsIp(one, endpoint.ip)),
      )
    )
  })
}
