/** What the record lacks, as at most one `unseen` item of each kind. An acceptance is stored for each kind and workload. */

import { groupBy } from '#base/group-by'
import { shellCommand } from '#base/shell-command'
import { joinWithLimit, pluralize } from '#base/text'
import { clusterDomainOf } from '#diagnosis/dependencies/look-up'
import { dnsPort } from '#flows/identify-peer'
import { microsPerSecond, parseInstant } from '#flows/instant'
import { lookupsOfSubject } from '#network/policy/evaluate/select-rules'
import { platformObjectsOf } from '#objects/model/platform-object'
import type { Assessed } from '#policies/assessment/assess-files'
import { workloadsOf } from '#policies/needs/deployed-objects'
import { type PodOwner, printOwner } from '#policies/record/pod-owners'
import { type Item, itemId } from './item'
import { isGone } from './wanted'

/** `subject` is a workload or a Certificate. `details` are its reasons or its likely connections. */
type Lack = {
  readonly subject: string
  readonly name: string
  readonly details: readonly string[]
  readonly owner?: PodOwner
}

const kindNames = ['gap', 'traffic', 'start', 'operator', 'release', 'renewal', 'deployed', 'search'] as const

type Kind = {
  /** Part of the ids, so it must never change. */
  readonly kind: (typeof kindNames)[number]
  readonly title: (names: string) => string
  readonly lacks: readonly Lack[]
  readonly advice: (lacks: readonly Lack[]) => string
}

/** `silent` are the workloads that have an item of their own, because nothing of them was recorded. */
export function unseenItems(assessed: Assessed, silent: ReadonlyMap<PodOwner, string>): readonly Item[] {
  const { namespace, decisions, coverage, lastRecorded, since } = assessed
  const present = [...coverage.workloads].filter(
    ([owner]) => owner.running.size > 0 || ((lastRecorded.get(owner) ?? -1) >= since && !isGone(assessed, owner)),
  )
  const lasting = present.flatMap(([owner]) =>
    owner.isScheduled || owner.kind === 'Pod' || silent.has(owner) ? [] : owner,
  )
  const unstarted = lasting.filter((owner) => !coverage.workloads.get(owner)?.hasStart)
  const restart = (lacks: readonly Lack[]): string => restartCommand(namespace, lacks)
  const kinds: readonly Kind[] = [
    {
      kind: 'gap',
      title: (names) => `a gap in the record of ${names}`,
      lacks: present.flatMap(([owner, { gaps }]) =>
        gaps.length > 0
          ? lackOf(
              owner,
              gaps.map(({ reason }) => reason),
            )
          : [],
      ),
      advice: (lacks) =>
        `any connection of that time can be missing; ${coverage.exported ? 'accept that if the export is only sampled or filtered, or else ' : ''}fix the capture, and record a new start${restart(lacks)}`,
    },
    {
      kind: 'traffic',
      title: (names) => `no successful connection of ${names} besides DNS`,
      lacks: isFiltered(assessed) ? present.map(([owner]) => lackOf(owner, [])) : [],
      advice: () =>
        'the export looks filtered, and the files cut off all that it lacks; export all verdicts and protocols',
    },
    {
      kind: 'start',
      title: (names) => `no recorded pod start of ${names}`,
      lacks: unstarted
        .filter(({ kind }) => builtIn.test(kind))
        .map((owner) => lackOf(owner, likelyCalls(assessed, owner))),
      advice: (lacks) =>
        `what a pod calls only at its start is unknown, so the next one can hang; record a start${restart(lacks)}`,
    },
    {
      kind: 'operator',
      title: (names) => `no pod that the operator created for ${names}`,
      lacks: unstarted.filter(({ kind }) => !builtIn.test(kind)).map((owner) => lackOf(owner, operatorPods(owner))),
      advice: () =>
        'its jobs that join, back up or restore can have other labels, and call the instances and the API server; record one, such as by adding a replica',
    },
    {
      kind: 'release',
      title: (names) => `no recorded Helm release of ${names}`,
      lacks: unreleased(assessed, lasting, [...silent.keys()]),
      advice: () =>
        'any hooks of its chart are cut off, and they often call the API server and these workloads; record an upgrade that replaces a pod, or accept this if it has no hooks',
    },
    {
      kind: 'renewal',
      title: (names) => `no recorded renewal of Certificate ${names}`,
      lacks: renewals(assessed),
      advice: ([first]) =>
        `the ingress proxy calls a new HTTP-01 solver pod on port 8089, and --allow leaves that cut off; write a rule for the label ${solverLabel}=true, or record it: ${shellCommand`cmctl renew -n ${namespace} ${first?.name ?? ''}`}`,
    },
    {
      kind: 'deployed',
      title: (names) => `no recorded pod of ${names} as the repository deploys it`,
      lacks: unrecorded(assessed),
      advice: () =>
        'it is new, renamed or leaves the host network, so the files can cut it off; write its rules by hand',
    },
    {
      kind: 'search',
      title: (names) => `the C library of ${names} is unknown`,
      lacks: refusedSearches(assessed),
      advice: () =>
        'with musl, as in Alpine, the lookup then fails; allow these queries, or set tofqdns-dns-reject-response-code to nameError and accept this',
    },
  ]
  return kinds.flatMap(({ kind, title, lacks: all, advice }) => {
    const idOf = ({ subject }: Lack): string => itemId('unseen', namespace, `${kind} ${subject}`)
    const lacks = all.filter((lack) => !decisions.byId.has(idOf(lack)))
    if (lacks.length === 0) return []
    const details = [...new Set(lacks.flatMap((lack) => lack.details))]
    return {
      id: itemId('unseen', namespace, `record ${kind}`),
      kind: 'unseen',
      title: title(joinWithLimit(lacks.map(({ name }) => `${namespace}/${name}`).sort(), 8)),
      evidence: [
        ...details.slice(0, maxDetails),
        ...(details.length > maxDetails ? [`and ${details.length - maxDetails} more`] : []),
        advice(lacks),
      ],
      connections: [],
      parts: [],
      verbs: ['allow'],
      accepts: lacks.map((lack) => ({ id: idOf(lack), title: title(lack.subject) })),
    }
  })
}

/** Accepting such an item again changes nothing. */
export function isUnseenItemId(namespace: string, id: string): boolean {
  return kindNames.some((kind) => itemId('unseen', namespace, `record ${kind}`) === id)
}

/** A workload that the cluster's objects have gets an item of its own. */
function unrecorded({ parsed, inventory, namespace }: Assessed): readonly Lack[] {
  // Hubble can omit the StatefulSet of a pod.
  const known = new Set(
    inventory.byLabel.get(namespace)?.map(({ kind, name }) => (kind === 'Pod' ? name.replace(/-\d+$/, '') : name)),
  )
  return workloadsOf(parsed.deployed)
    .filter((one) => one.namespace === namespace && !one.isHostNetwork && !known.has(one.name))
    .map((one) => ({ subject: printOwner(one), name: one.name, details: [] }))
}

/** A pod first tries a name with each search domain, and only glibc continues after a refusal. */
function refusedSearches({ needs, policyIndex, endpointOf, namespace }: Assessed): readonly Lack[] {
  return [...groupBy(needs.values(), ({ source }) => source.owner)].flatMap(([owner, own]) => {
    const proxy = owner?.namespace === namespace ? lookupsOfSubject(policyIndex, endpointOf(owner).of) : undefined
    if (!owner || !proxy?.limitedBy) return []
    const [query] = own
      .filter(({ lookups, target }) => [...(lookups ?? [target.title])].every(proxy.isSeen))
      .flatMap(({ hosts, target }) => [...(hosts ?? (target.kind === 'name' ? [target.title] : []))])
      .filter((name) => !name.endsWith('.'))
      .map((name) => `${name}.${namespace}.svc.${clusterDomainOf(policyIndex).domain}`)
      .filter((name) => !proxy.isSeen(name))
    return query ? lackOf(owner, [`the DNS proxy refuses queries of the search list, such as ${query}`]) : []
  })
}

const maxDetails = 6
const builtIn =
  /^(?:Deployment|StatefulSet|DaemonSet|ReplicaSet|ReplicationController|Rollout|DeploymentConfig|CloneSet)$/

function lackOf(owner: PodOwner, details: readonly string[]): Lack {
  return { subject: `${owner.namespace}/${owner.name} (${owner.kind})`, name: owner.name, details, owner }
}

function restartCommand(namespace: string, lacks: readonly Lack[]): string {
  const targets = lacks.flatMap(({ owner }) =>
    owner && /^(?:Deployment|StatefulSet|DaemonSet)$/.test(owner.kind)
      ? shellCommand`${`${owner.kind.toLowerCase()}/${owner.name}`}`
      : [],
  )
  if (targets.length === 0) return ''
  return targets.length > 8
    ? ` of these ${pluralize(targets.length, 'workload')} with kubectl rollout restart`
    : `: ${shellCommand`kubectl -n ${namespace} rollout restart`} ${targets.sort().join(' ')}`
}

function isFiltered({ coverage, needs }: Assessed): boolean {
  const hasTraffic = [...needs.values()].some(
    ({ port, facts }) => port !== dnsPort && facts.some(({ isAllowed }) => isAllowed),
  )
  return coverage.exported !== undefined && !hasTraffic
}

/** What the settings name and no flow shows. A setting can also be an address that the program only passes on. */
function likelyCalls({ context, coverage, needs }: Assessed, owner: PodOwner): readonly string[] {
  const [pod] = coverage.workloads.get(owner)?.pods ?? []
  const workload = context.cluster.workloads.get(printOwner(owner))
  const addresses = ((workload ?? pod)?.settings?.addresses ?? []).filter(
    ({ host, urlScheme = '', isInText, needs: doubt }) =>
      (isInText || doubt) && /^https?$/.test(urlScheme) && /^[\w-]+\.[\w.-]+$/.test(host),
  )
  const account = (workload?.template.spec ?? pod)?.serviceAccountName ?? 'default'
  const calls = [
    ...addresses.map(({ host, setting, isOfInit }) => ({
      host,
      why: isOfInit ? 'an init container names it' : setting.replace(`${host} in `, 'in '),
    })),
    ...(account === 'default' ? [] : [{ host: 'the API server', why: `it has the ServiceAccount ${account}` }]),
  ]
  const called =
    calls.length === 0
      ? []
      : [...needs.values()].filter(({ source, facts }) => source.owner === owner && facts.length > 0)
  return calls.flatMap(({ host, why }) =>
    called.some(({ target }) => target.title === host) ? [] : `${owner.name} may call ${host} (${why})`,
  )
}

function operatorPods({ name, running }: PodOwner): readonly string[] {
  const keys = Object.entries([...running.values()][0] ?? {}).flatMap(([key, value]) => (value === name ? key : []))
  const key = keys.find((one) => !one.startsWith('app.kubernetes.io/')) ?? keys[0]
  return key === undefined ? [] : [`a rule for the label ${key}=${name} would probably cover all its pods`]
}

const restartMicros = 1800 * microsPerSecond

/** A chart among the objects shows its hooks. `kubectl rollout restart` makes a new revision too, and runs none. */
function unreleased(
  { context: { cluster }, coverage, namespace, lastRecorded }: Assessed,
  owners: readonly PodOwner[],
  silent: readonly PodOwner[],
): readonly Lack[] {
  const hooks = [...cluster.workloads.values(), ...cluster.pods.values()].filter(
    ({ meta }) => meta.namespace === namespace && 'helm.sh/hook' in meta.annotations,
  )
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
  // A hook that finished before the record began has neither flows nor an item of its own.
  const reviewed = new Set([...silent, ...lastRecorded.keys()].map((one) => `${one.namespace}/${one.name}`))
  return [...byRelease].flatMap(([release, same]) => {
    if (release === undefined || same.some(isReleased)) return []
    const own = hooks.filter(({ meta }) => (meta.labels[instanceLabel] ?? release) === release)
    const missed = own.filter(({ meta }) => !reviewed.has(`${namespace}/${meta.name}`))
    const details = missed.map(({ meta }) => `no run of the hook ${meta.name} was recorded`)
    return own.length > 0 && missed.length === 0 ? [] : same.map((owner) => lackOf(owner, details))
  })
}

const instanceLabel = 'app.kubernetes.io/instance'
const solverLabel = 'acme.cert-manager.io/http01-solver'

/** Only ACME's HTTP-01 challenge starts a pod. If the issuer is not among the objects, the names show whether it is possible. */
function renewals({ context: { cluster }, namespace, inventory, lastRecorded }: Assessed): readonly Lack[] {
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
    const details = parseInstant(renewalTime ?? '') ? [`${meta.name} is due on ${renewalTime?.slice(0, 10)}`] : []
    return { subject: `${namespace}/${meta.name}`, name: meta.name, details }
  })
}
