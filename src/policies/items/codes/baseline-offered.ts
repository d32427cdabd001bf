/** `baseline-offered`: most namespaces share a peer, so one rule for every pod could replace theirs. It never blocks READY. */

import { getOrAdd } from '#base/get-or-add'
import { groupBy } from '#base/group-by'
import { hasPortNumbers } from '#network/policy/audit/evaluate-flow'
import { directions } from '#policies/access/access'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import {
  allowsBaseline,
  type Baseline,
  connectionOfBaseline,
  idOfBaseline,
  oppositeOf,
} from '#policies/assessment/baselines'
import type { Assessed } from '#policies/assessment/namespace-view'
import { endOfOwner, portsOfNeed } from '#policies/decisions/pattern-of-need'
import { overlapsNeed, patternsWith } from '#policies/decisions/stated-patterns'
import { countUse } from '#policies/needs/count-use'
import { isGone } from '#policies/needs/lifetime'
import {
  type ClusterNeeds,
  type End,
  hasOnlyFailed,
  isDeclared,
  type Need,
  namespacesOf,
  ownersOf,
  subjectOf,
  workloadEnd,
} from '#policies/needs/need'
import { printPattern } from '#policies/patterns/pattern'
import type { PodOwner } from '#policies/record/pod-owners'
import { selectionOf } from '#policies/record/select-pods'
import { titleOfDecision } from '#policies/store/decisions'
import { choice } from '../choices'
import type { Fact } from '../facts'
import type { ListedItem } from '../item'

/** The counts are of those that have the connection. */
export type BaselineOffered = {
  readonly kind: 'baseline-offered'
  readonly workloads: number
  readonly namespaces: number
  /** A few of those workloads. */
  readonly examples: readonly string[]
}

/** A baseline is offered for a peer that this many namespaces use, if they are most of those being closed. */
const minNamespaces = 3

/**
 * Offers a baseline for each peer that most namespaces share.
 * `views` are the namespaces that are being closed.
 * A baseline is not offered if the `stated` patterns have all of its connections.
 */
export function baselineItems(
  assessment: ClusterAssessment,
  views: readonly Assessed[],
  stated = patternsWith(assessment, 'allow'),
): readonly ListedItem<BaselineOffered>[] {
  const closing = new Set(views.map(({ namespace }) => namespace))
  const isShared = ({ users }: SharedPeer): boolean => {
    const count = new Set([...users].map(({ namespace }) => namespace).filter((name) => closing.has(name))).size
    return count >= minNamespaces && count * 2 > closing.size
  }
  const isStated = (need: Need): boolean => stated.some(({ pattern }) => overlapsNeed(assessment, pattern, need))
  return sharedPeers(assessment)
    .filter((peer) => isShared(peer) && !peer.needs.every(isStated))
    .flatMap(({ baseline, users }): readonly ListedItem<BaselineOffered>[] => {
      const id = idOfBaseline(baseline)
      const lacking = views.filter((view) => !allowsBaseline(view, baseline, view.unlabeledPod, baseline.direction))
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
          section: 'baseline',
          title: titleOfDecision({ subject: connectionOfBaseline(baseline) }),
          situation: {
            kind: 'baseline-offered',
            workloads: users.size,
            namespaces: namespaces.size,
            examples: [...users]
              .map((owner) => workloadEnd(owner).title)
              .sort()
              .slice(0, 3),
          },
          facts: [patternFactOf(assessment, baseline)],
          choices: [
            choice('allow', { kind: 'share-rule' }, [
              { kind: 'admits-future-pods', workloads: gaining.sort() },
              {
                kind: 'admits-open-namespaces',
                peer: baseline.peer.name,
                peerIs: baseline.direction === 'ingress' ? 'client' : 'server',
              },
            ]),
            choice('deny', { kind: 'keep-separate-rules' }),
          ],
          connections: [],
          parts: [],
          offer: baseline,
        },
      ]
    })
}

function patternFactOf({ inventory }: Pick<ClusterAssessment, 'inventory'>, baseline: Baseline): Fact {
  const [everyPod, peer] = [
    { kind: 'labels', namespace: '*', labels: {} } as const,
    endOfOwner(inventory, baseline.peer),
  ]
  const [client, server] = baseline.direction === 'egress' ? [everyPod, peer] : [peer, everyPod]
  return { kind: 'offered-pattern', pattern: printPattern({ client, server, ports: portsOfNeed(baseline) }) }
}

type SharedPeer = {
  readonly baseline: Baseline
  readonly users: ReadonlySet<PodOwner>
  readonly needs: readonly Need[]
}

const knownPeers = new WeakMap<ClusterNeeds, readonly SharedPeer[]>()

/**
 * Lists each peer and port that several workloads have in common.
 * Only established connections count, so that a scan of the cluster makes no baseline.
 */
function sharedPeers({
  clusterNeeds,
  namespaces,
  inventory,
}: Pick<ClusterAssessment, 'clusterNeeds' | 'inventory' | 'namespaces'>): readonly SharedPeer[] {
  const isEstablished = (need: Need): boolean =>
    isDeclared(need) || (!hasOnlyFailed(need) && (countUse([need])?.days.size ?? 0) > 2)
  return getOrAdd(knownPeers, clusterNeeds, () => {
    if (namespaces.size < minNamespaces) return []
    const needs = [...clusterNeeds.all.values()].filter(
      (need) => ownersOf(need).length === 2 && !need.obsolete && !need.bundle?.isStandard && isEstablished(need),
    )
    const scrapers = scrapersAmong(needs)
    return directions.flatMap((direction) => {
      const peerOf = (need: Need): End => subjectOf(need, oppositeOf(direction))
      const byPeer = groupBy(needs, (need) => `${peerOf(need).key} ${need.port}/${need.protocol}`)
      return [...byPeer.values()].flatMap((same): readonly SharedPeer[] => {
        const [{ port, protocol }] = same
        const peer = peerOf(same[0]).owner
        // A server's own replicas and its scrapers call it whether or not anything uses it.
        const isUser = (owner: PodOwner): boolean => owner !== peer && (direction === 'ingress' || !scrapers.has(owner))
        const users = new Set(same.flatMap((need) => subjectOf(need, direction).owner ?? []).filter(isUser))
        if (users.size < minNamespaces || !hasPortNumbers(protocol)) return []
        return peer && peer.kind !== 'Pod' && selectionOf(inventory, peer)
          ? [{ baseline: { direction, peer, port, protocol }, users, needs: same }]
          : []
      })
    })
  })
}

/**
 * Returns the clients that are scrapers.
 * A scraper calls workloads in most namespaces, and most of its servers are not shared with other namespaces.
 */
function scrapersAmong(needs: readonly Need[]): ReadonlySet<PodOwner> {
  const across = needs.filter((need) => namespacesOf(need).length === 2)
  const namespaces = new Set(needs.flatMap(namespacesOf))
  const byServer = groupBy(across, ({ target, port }) => `${target.key} ${port}`)
  const hasOneOutsideClient = ({ target, port }: Need): boolean => byServer.get(`${target.key} ${port}`)?.length === 1
  const scrapers = [...groupBy(across, ({ source }) => source.owner)].flatMap(([client, own]) => {
    const reached = new Set(own.map(({ target }) => target.owner?.namespace)).size
    const isScraper =
      reached >= minNamespaces &&
      reached * 2 >= namespaces.size &&
      own.filter(hasOneOutsideClient).length * 2 >= own.length
    return client !== undefined && isScraper ? client : []
  })
  return new Set(scrapers)
}
