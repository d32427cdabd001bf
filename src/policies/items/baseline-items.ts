/** The rules that the review offers for every pod of the closed namespaces. They never block, and `usual` never takes them. */

import { getOrAdd } from '#base/get-or-add'
import { groupBy } from '#base/group-by'
import { joinWithLimit, pluralize } from '#base/text'
import { policySupportOf } from '#diagnosis/context/platform/plugin-view'
import { hasPortNumbers } from '#network/policy/audit/evaluate-flow'
import { lookupsOfSubject } from '#network/policy/evaluate/select-rules'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import {
  allowsBaseline,
  type Baseline,
  connectionOfBaseline,
  idOfBaseline,
  oppositeOf,
} from '#policies/assessment/baselines'
import { closedToday } from '#policies/assessment/denied-today'
import { type Assessed, hasDefaultDeny } from '#policies/assessment/namespace-view'
import { titleOfDecision } from '#policies/decisions/decisions'
import { itemId } from '#policies/decisions/ids'
import type { ClusterNeeds } from '#policies/needs/build-needs'
import { countUse } from '#policies/needs/count-use'
import { type End, hasPassed, type Need, ownersOf, subjectOf, workloadEnd } from '#policies/needs/need'
import { isGone } from '#policies/needs/obsolete-needs'
import type { PodOwner } from '#policies/record/pod-owners'
import { selectionOf } from '#policies/record/select-pods'
import { directions } from '#policies/standing/judge-need'
import type { ListedItem } from './item'

const minNamespaces = 3
const maxNames = 5

/** `views` are the namespaces that are being closed. */
export function baselineItems(assessment: ClusterAssessment, views: readonly Assessed[]): readonly ListedItem[] {
  return sharedPeers(assessment).flatMap(({ baseline, users }): readonly ListedItem[] => {
    const id = idOfBaseline(baseline)
    const lacking = views.filter((view) => !allowsBaseline(view, baseline, view.newcomer, baseline.direction))
    const [first] = lacking
    if (first === undefined || assessment.decisions.byId.get(id)?.verb === 'deny') return []
    const gaining = lacking
      .flatMap(({ inventory, namespace }) => inventory.byLabel.get(namespace) ?? [])
      .filter((owner) => !users.has(owner) && owner !== baseline.peer && !isGone(assessment, owner))
      .map((owner) => workloadEnd(owner).title)
    const namespaces = new Set([...users].map(({ namespace }) => namespace))
    return [
      {
        id,
        namespace: first.namespace,
        kind: 'fragile',
        title: titleOfDecision({ subject: connectionOfBaseline(baseline) }),
        evidence: [
          `${pluralize(users.size, 'workload')} in ${namespaces.size} namespaces have this connection`,
          `every future pod gains it${gaining.length === 0 ? '' : `, and so ${gaining.length === 1 ? 'does' : 'do'} ${joinWithLimit(gaining.sort(), maxNames)}`}`,
          `${baseline.peer.name} gets a rule for the pods of all namespaces, also of the open ones`,
        ],
        connections: [],
        parts: [],
        verbs: ['allow', 'deny'],
        offer: baseline,
      },
    ]
  })
}

type SharedPeer = { readonly baseline: Baseline; readonly users: ReadonlySet<PodOwner> }

const knownPeers = new WeakMap<ClusterNeeds, readonly SharedPeer[]>()

/** Only established connections count, so that a scan of the cluster makes no baseline. */
function sharedPeers({ clusterNeeds, namespaces, inventory }: ClusterAssessment): readonly SharedPeer[] {
  const isEstablished = (need: Need): boolean =>
    need.reasons.size > 0 || (hasPassed(need) && (countUse([need])?.days.size ?? 0) > 2)
  return getOrAdd(knownPeers, clusterNeeds, () => {
    if (namespaces.size < minNamespaces) return []
    const needs = [...clusterNeeds.all.values()].filter(
      (need) => ownersOf(need).length === 2 && !need.obsolete && !need.group?.isStandard && isEstablished(need),
    )
    return directions.flatMap((direction) => {
      const peerOf = (need: Need): End => subjectOf(need, oppositeOf(direction))
      const byPeer = groupBy(needs, (need) => `${peerOf(need).key} ${need.port}/${need.protocol}`)
      return [...byPeer.values()].flatMap((same): readonly SharedPeer[] => {
        const [{ port, protocol }] = same
        const peer = peerOf(same[0]).owner
        const users = new Set(same.flatMap((need) => subjectOf(need, direction).owner ?? []))
        const count = new Set([...users].map(({ namespace }) => namespace)).size
        if (count < minNamespaces || count * 2 <= namespaces.size || !hasPortNumbers(protocol)) return []
        return peer && peer.kind !== 'Pod' && selectionOf(inventory, peer)
          ? [{ baseline: { direction, peer, port, protocol }, users }]
          : []
      })
    })
  })
}

/** Hubble names a blocked call only if its lookup passed the DNS proxy. `views` are those whose egress is being closed. */
export function dnsProxyItems(views: readonly Assessed[]): readonly ListedItem[] {
  const id = itemId('fragile', '', 'dns proxy')
  const first = views.find((view) => lacksDnsProxy(view) && !closedToday(view).includes('egress'))
  if (first === undefined || first.decisions.byId.has(id)) return []
  const evidence = [
    'a blocked call then has a name, and not only an address',
    "the lookups of these pods fail while Cilium's agent on their node restarts",
  ]
  const title = "every pod → cluster DNS, through Cilium's DNS proxy"
  return [
    {
      id,
      namespace: first.namespace,
      kind: 'fragile',
      title,
      evidence,
      connections: [],
      parts: [],
      verbs: ['allow', 'deny'],
      offer: 'dns-proxy',
    },
  ]
}

export function lacksDnsProxy(view: Assessed): boolean {
  const lookups = lookupsOfSubject(view.policyIndex, view.newcomer.of)
  if (lookups === undefined || lookups.limitedBy !== undefined || lookups.isSeen('any.invalid')) return false
  return policySupportOf(view.context).hasNameRules && hasDefaultDeny(view, 'egress')
}
