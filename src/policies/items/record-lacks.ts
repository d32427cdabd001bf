/** What the record lacks about one namespace, and has not been accepted to lack. */

import { groupBy } from '#base/group-by'
import type { Period } from '#flows/directory'
import { dnsPort } from '#flows/identify-peer'
import { microsPerSecond, parseInstant, printDay } from '#flows/instant'
import { lookupsOfSubject } from '#network/policy/evaluate/select-rules'
import type { Meta } from '#objects/model/meta'
import { platformObjectsOf } from '#objects/model/platform-object'
import { hasRealPods, isFromManifest } from '#objects/model/pod'
import { closedToday } from '#policies/assessment/denied-today'
import type { Assessed } from '#policies/assessment/namespace-view'
import type { CoverageGap } from '#policies/coverage/coverage-gap'
import { workloadsOf } from '#policies/files/deployed-objects'
import { periodOf } from '#policies/needs/keeps-changing'
import { isGone } from '#policies/needs/lifetime'
import { isRecorded, needTitle } from '#policies/needs/need'
import { withoutNumbers } from '#policies/record/compare-labels'
import { type PodOwner, printOwner } from '#policies/record/pod-owners'
import { dayMicros } from '#policies/record/traffic'
import { refusedSearchesOfNeed } from '#policies/standing/judge-lookups'
import type { Decision } from '#policies/store/decisions'
import { digestOf, itemId } from '#policies/store/item-id'
import { unseenOf } from './listing'
import { isOlderThanPolicies, wasReviewedBefore } from './second-record'
import { unreachedServices } from './unreached-services'

/** Part of the ids, so they must never change. */
export const lackKinds = [
  'length',
  'gap',
  'traffic',
  'start',
  'operator',
  'release',
  'renewal',
  'deployed',
  'search',
  'service',
] as const
export type LackKind = (typeof lackKinds)[number]

/** A reason for a lack, or a connection that it probably hides. */
export type LackDetail =
  | { readonly kind: 'week-complete'; readonly day: string }
  /** `reason` comes from the recorder. With `isUnansweredUdp`, only such datagrams are missing. */
  | { readonly kind: 'gap'; readonly reason: string; readonly isUnansweredUdp: boolean }
  /** `setting` is null if an init container names the host. */
  | { readonly kind: 'named-host'; readonly workload: string; readonly host: string; readonly setting: string | null }
  | { readonly kind: 'service-account'; readonly workload: string; readonly account: string }
  | { readonly kind: 'operator-label'; readonly label: string }
  | { readonly kind: 'hook'; readonly name: string }
  | { readonly kind: 'renewal-due'; readonly certificate: string; readonly day: string }
  | { readonly kind: 'refused-query'; readonly query: string }
  | { readonly kind: 'former-call'; readonly connection: string }
  | { readonly kind: 'backend'; readonly service: string; readonly server: string }

/** `subject` is a workload, a Certificate or the namespace. */
export type Lack = {
  readonly subject: string
  /** Absent for the namespace. */
  readonly name?: string
  readonly details: readonly LackDetail[]
  readonly owner?: PodOwner
  /** The periods or conditions that an acceptance covers. Without them, it lasts. */
  readonly scopes?: readonly Pick<Decision, 'period' | 'digest'>[]
}

export function idOfLack(namespace: string, kind: LackKind, { subject }: Pick<Lack, 'subject'>): string {
  return itemId('unseen', namespace, `${kind} ${subject}`)
}

export function lacksOf(assessed: Assessed, kind: LackKind): readonly Lack[] {
  return findLacks(assessed, kind).filter(
    (lack) => lack.scopes !== undefined || !assessed.decisions.byId.has(idOfLack(assessed.namespace, kind, lack)),
  )
}

function findLacks(assessed: Assessed, kind: LackKind): readonly Lack[] {
  const { coverage, lastRecorded, since } = assessed
  // These have an item of their own, because nothing of them was recorded.
  const silent = unseenOf(assessed)
  const present = [...coverage.workloads.keys()].filter(
    (owner) => owner.running.size > 0 || ((lastRecorded.get(owner) ?? -1) >= since && !isGone(assessed, owner)),
  )
  const lasting = present.filter(
    (owner) => !owner.isScheduled && owner.kind !== 'Pod' && !silent.has(owner) && !wasReviewedBefore(assessed, owner),
  )
  // Without a broker, the evidence of a start goes away with the pods. Once the namespace is closed, that is no new risk.
  const isScaledDown = (owner: PodOwner): boolean =>
    coverage.workloads.get(owner)?.pods.every(isFromManifest) === true &&
    hasRealPods(assessed.context.cluster) &&
    closedToday(assessed).includes('egress')
  const unstarted = lasting.filter((owner) => !coverage.workloads.get(owner)?.hasStart && !isScaledDown(owner))
  switch (kind) {
    case 'length':
      return shortRecord(assessed)
    case 'gap':
      return present.flatMap((owner) => gapsOf(assessed, owner))
    case 'traffic':
      return isFiltered(assessed) ? present.map((owner) => lackOf(owner, [])) : []
    case 'start':
      return unstarted
        .filter((owner) => builtIn.test(owner.kind))
        .map((owner) => lackOf(owner, likelyCalls(assessed, owner)))
    case 'operator':
      return unstarted.filter((owner) => !builtIn.test(owner.kind)).map((owner) => lackOf(owner, operatorPods(owner)))
    case 'release':
      return unreleased(assessed, lasting, [...silent.keys()])
    case 'renewal':
      return renewals(assessed)
    case 'deployed':
      return unrecorded(assessed)
    case 'search':
      return refusedSearches(assessed)
    case 'service':
      return unreachedServices(assessed)
        .filter(({ name }) => !isOlderThanPolicies(assessed, serviceOf(assessed, name)))
        .map(({ name, servers, formerCalls }) => ({
          subject: `${assessed.namespace}/${name}`,
          name,
          details: [
            ...formerCalls.slice(0, 3).map((need) => ({ kind: 'former-call', connection: needTitle(need) }) as const),
            ...servers.map((server) => ({ kind: 'backend', service: name, server }) as const),
          ],
        }))
    default:
      return kind satisfies never
  }
}

function serviceOf({ context, namespace }: Assessed, name: string): Meta | undefined {
  return context.cluster.services.get(`${namespace}/${name}`)?.meta
}

export const weekMicros = 7 * dayMicros

/** Whether the record is shorter than a week, even if the user has accepted that. */
export function isShorterThanWeek({ from, until }: Period): boolean {
  return until - from < weekMicros
}

/**
 * Reports a record that is shorter than a week.
 * An acceptance covers any record that is nearly as long as the accepted one, or longer.
 * Less than a day has no nightly call either way, so accepting that covers any length.
 */
function shortRecord({
  period,
  namespace,
  decisions,
  origin,
}: Pick<Assessed, 'decisions' | 'namespace' | 'origin' | 'period'>): readonly Lack[] {
  const lengthOf = ({ from, until }: Period): number => until - from
  if (period === undefined || !isShorterThanWeek(period)) return []
  const accepted = decisions.acceptances.get(idOfLack(namespace, 'length', { subject: namespace })) ?? []
  const covers = ({ period: earlier }: Decision): boolean =>
    earlier === undefined || lengthOf(earlier) < dayMicros || lengthOf(period) >= 0.9 * lengthOf(earlier)
  if (accepted.some(covers)) return []
  const weekComplete = { kind: 'week-complete', day: printDay(period.from + weekMicros) } as const
  const details = origin?.kind === 'saved' ? [] : [weekComplete]
  return [{ subject: namespace, details, scopes: [{ period }] }]
}

/** The user needs some time to commit and apply the files after accepting a gap that is still open. */
const openGapMicros = 3600 * microsPerSecond

function gapsOf(
  { coverage, decisions, namespace, now }: Pick<Assessed, 'coverage' | 'decisions' | 'namespace' | 'now'>,
  owner: PodOwner,
): readonly Lack[] {
  const all = coverage.workloads.get(owner)?.gaps ?? []
  if (all.length === 0) return []
  const accepted = decisions.acceptances.get(idOfLack(namespace, 'gap', lackOf(owner, []))) ?? []
  // A condition stays the same on other pods and nodes.
  const conditionOf = ({ reason }: CoverageGap): string => digestOf([withoutNumbers(reason)])
  const covers = ({ period, digest }: Decision, gap: CoverageGap): boolean => {
    if (gap.isStanding) return digest === conditionOf(gap)
    if (period === undefined) return digest === undefined && gap.until !== undefined
    return gap.from <= period.until && (gap.until ?? now) <= period.until + openGapMicros
  }
  const gaps = all.filter((gap) => !accepted.some((acceptance) => covers(acceptance, gap)))
  const timed = gaps.filter(({ isStanding }) => !isStanding)
  const period = periodOf(timed.map(({ from, until = now }) => ({ firstSeen: from, lastSeen: Math.max(from, until) })))
  const scopes = [
    ...(timed.length === 0 ? [] : [{ period }]),
    ...gaps.flatMap((gap) => (gap.isStanding ? { digest: conditionOf(gap) } : [])),
  ]
  return gaps.length === 0
    ? []
    : [
        {
          ...lackOf(
            owner,
            gaps.map(({ reason, isUnansweredUdp = false }) => ({ kind: 'gap', reason, isUnansweredUdp })),
          ),
          scopes,
        },
      ]
}

/**
 * Reports the workloads that only the repository has.
 * A workload that the cluster's objects have gets an item of its own.
 */
function unrecorded({
  parsed,
  inventory,
  namespace,
}: Pick<Assessed, 'inventory' | 'namespace' | 'parsed'>): readonly Lack[] {
  // Hubble can omit the StatefulSet of a pod.
  const known = new Set(
    inventory.byLabel.get(namespace)?.map(({ kind, name }) => (kind === 'Pod' ? name.replace(/-\d+$/, '') : name)),
  )
  return workloadsOf(parsed.deployed)
    .filter((one) => one.namespace === namespace && !one.isHostNetwork && !known.has(one.name))
    .map((one) => ({ subject: printOwner(one), name: one.name, details: [] }))
}

/**
 * Reports the workloads for which the DNS proxy refuses a query with a search domain.
 * musl then gives up, while glibc still tries the name as typed. A lookup that fails with both is a blocked connection.
 */
function refusedSearches({
  needs,
  policyIndex,
  endpointOf,
  namespace,
}: Pick<Assessed, 'endpointOf' | 'namespace' | 'needs' | 'policyIndex'>): readonly Lack[] {
  return [...groupBy(needs, ({ source }) => source.owner)].flatMap(([owner, own]) => {
    const proxy = owner?.namespace === namespace ? lookupsOfSubject(policyIndex, endpointOf(owner).of) : undefined
    if (!owner || !proxy?.limitedBy) return []
    const [query] = own
      .filter(({ lookups, target }) => [...(lookups ?? [target.title])].every(proxy.isSeen))
      .filter((need) => refusedSearchesOfNeed(policyIndex, proxy, need, 'glibc').length === 0)
      .flatMap((need) => refusedSearchesOfNeed(policyIndex, proxy, need, 'musl'))
    return query ? lackOf(owner, [{ kind: 'refused-query', query }]) : []
  })
}

const builtIn =
  /^(?:Deployment|StatefulSet|DaemonSet|ReplicaSet|ReplicationController|Rollout|DeploymentConfig|CloneSet)$/

export function lackOf(owner: PodOwner, details: readonly LackDetail[] = []): Lack {
  return { subject: `${owner.namespace}/${owner.name} (${owner.kind})`, name: owner.name, details, owner }
}

function isFiltered({ coverage, needs }: Pick<Assessed, 'coverage' | 'needs'>): boolean {
  const hasTraffic = needs.some(({ port, facts }) => port !== dnsPort && facts.some(({ isAllowed }) => isAllowed))
  return coverage.exported !== undefined && !hasTraffic
}

/** What the settings name and no flow shows. A setting can also be an address that the program only passes on. */
function likelyCalls(
  { context, coverage, needs }: Pick<Assessed, 'context' | 'coverage' | 'needs'>,
  owner: PodOwner,
): readonly LackDetail[] {
  const [pod] = coverage.workloads.get(owner)?.pods ?? []
  const workload = context.cluster.workloads.get(printOwner(owner))
  const addresses = ((workload ?? pod)?.settings?.addresses ?? []).filter(
    ({ host, urlScheme = '', isInText, needs: doubt }) =>
      (isInText || doubt) && /^https?$/.test(urlScheme) && /^[\w-]+\.[\w.-]+$/.test(host),
  )
  const account = (workload?.template.spec ?? pod)?.serviceAccountName ?? 'default'
  if (addresses.length === 0 && account === 'default') return []
  const servers = needs.flatMap((need) => (need.source.owner === owner && isRecorded(need) ? need.target : []))
  const called = new Set(servers.map(({ title }) => title))
  const details = addresses.flatMap(({ host, setting, isOfInit }): readonly LackDetail[] => {
    const place = isOfInit ? null : setting.replace(`${host} in `, 'in ')
    return called.has(host) ? [] : [{ kind: 'named-host', workload: owner.name, host, setting: place }]
  })
  if (account === 'default' || servers.some(({ role }) => role === 'api-server')) return details
  return [...details, { kind: 'service-account', workload: owner.name, account }]
}

function operatorPods({ name, running }: PodOwner): readonly LackDetail[] {
  const keys = Object.entries([...running.values()][0] ?? {}).flatMap(([key, value]) => (value === name ? key : []))
  const key = keys.find((one) => !one.startsWith('app.kubernetes.io/')) ?? keys[0]
  return key === undefined ? [] : [{ kind: 'operator-label', label: `${key}=${name}` }]
}

const restartMicros = 1800 * microsPerSecond

/**
 * Reports the workloads of Helm releases without a recorded upgrade, whose hooks may therefore be missing.
 * A chart among the objects shows its hooks. `kubectl rollout restart` makes a new revision too, and runs none.
 */
function unreleased(
  {
    context: { cluster },
    coverage,
    namespace,
    lastRecorded,
  }: Pick<Assessed, 'context' | 'coverage' | 'lastRecorded' | 'namespace'>,
  owners: readonly PodOwner[],
  silent: readonly PodOwner[],
): readonly Lack[] {
  const byRelease = groupBy(owners, (owner) => {
    const meta = cluster.workloads.get(printOwner(owner))?.meta
    const labels = { ...[...owner.labelSets.values()][0], ...meta?.labels }
    const isHelm =
      labels['app.kubernetes.io/managed-by'] === 'Helm' || 'helm.sh/chart' in labels || labels.heritage === 'Helm'
    return (
      meta?.annotations['meta.helm.sh/release-name'] ??
      (isHelm ? (labels[instanceLabel] ?? labels.release ?? '') : undefined)
    )
  })
  const isReleased = (owner: PodOwner): boolean => {
    const { rollouts = [], pods = [] } = coverage.workloads.get(owner) ?? {}
    const restarts = pods.flatMap(
      ({ meta }) => parseInstant(meta.annotations['kubectl.kubernetes.io/restartedAt'] ?? '') ?? [],
    )
    return rollouts.some((time) => restarts.every((restart) => Math.abs(time - restart) > restartMicros))
  }
  if ([...byRelease.keys()].every((release) => release === undefined)) return []
  const hooks = [...cluster.workloads.values(), ...cluster.pods.values()].filter(
    ({ meta }) => meta.namespace === namespace && 'helm.sh/hook' in meta.annotations,
  )
  // A hook that finished before the record began has neither flows nor an item of its own.
  const reviewed = new Set([...silent, ...lastRecorded.keys()].map((one) => `${one.namespace}/${one.name}`))
  return [...byRelease].flatMap(([release, same]) => {
    if (release === undefined || same.some(isReleased)) return []
    const own = hooks.filter(({ meta }) => (meta.labels[instanceLabel] ?? release) === release)
    const missed = own.filter(({ meta }) => !reviewed.has(`${namespace}/${meta.name}`))
    const details = missed.map(({ meta }): LackDetail => ({ kind: 'hook', name: meta.name }))
    return own.length > 0 && missed.length === 0 ? [] : same.map((owner) => lackOf(owner, details))
  })
}

const instanceLabel = 'app.kubernetes.io/instance'
export const solverLabel = 'acme.cert-manager.io/http01-solver'

/**
 * Reports the certificates whose renewal starts a pod that the record lacks.
 * Only ACME's HTTP-01 challenge starts a pod. If the issuer is not among the objects, the names show whether it is possible.
 */
function renewals({
  context: { cluster },
  namespace,
  inventory,
  lastRecorded,
}: Pick<Assessed, 'context' | 'inventory' | 'lastRecorded' | 'namespace'>): readonly Lack[] {
  if (
    inventory.byLabel.get(`${namespace} ${solverLabel}=true`)?.some((owner) => lastRecorded.has(owner) || owner.isPeer)
  )
    return []
  const issuers = platformObjectsOf(cluster, 'issuer')
  return platformObjectsOf(cluster, 'certificate').flatMap(({ meta, issuer, hasPublicName, renewalTime }) => {
    const known = issuers.find(
      (one) => `${one.meta.kind}/${one.meta.name}` === issuer && [namespace, ''].includes(one.meta.namespace),
    )
    if (meta.namespace !== namespace || !(known?.solvesHttp ?? hasPublicName)) return []
    const due = parseInstant(renewalTime ?? '')
    const details: readonly LackDetail[] = due
      ? [{ kind: 'renewal-due', certificate: meta.name, day: printDay(due) }]
      : []
    return { subject: `${namespace}/${meta.name}`, name: meta.name, details }
  })
}
