/** What the record lacks, as at most one `unseen` item of each kind. An acceptance is stored for each kind and workload. */

import { shellCommand } from '#base/shell-command'
import { joinWithLimit, pluralize } from '#base/text'
import { hubbleAdviceOf } from '#diagnosis/context/platform/recording-advice'
import { bypassText } from '#flows/agent-coverage'
import type { Assessed } from '#policies/assessment/namespace-view'
import { itemId } from '#policies/decisions/ids'
import type { ListedItem } from './item'
import { idOfLack, type Lack, type LackKind, lackKinds, lacksOf, solverLabel } from './record-lacks'

type Found = Lack & { readonly view: Assessed }
type Wording = {
  readonly title: (names: string) => string
  readonly advice: (lacks: readonly [Found, ...Found[]]) => string
}

const wordings: Readonly<Record<LackKind, Wording>> = {
  length: {
    title: (names) => `less than a week recorded of ${names}`,
    advice: () =>
      'a nightly or weekly connection can be missing, and would be cut off; review again then, or accept that',
  },
  gap: {
    title: (names) => `a gap in the record of ${names}`,
    advice: gapAdvice,
  },
  traffic: {
    title: (names) => `no successful connection of ${names} besides DNS`,
    advice: () =>
      'the export looks filtered, and the files cut off all that it lacks; export all verdicts and protocols',
  },
  start: {
    title: (names) => `no recorded pod start of ${names}`,
    advice: (lacks) =>
      `what a pod calls only at its start is unknown, so the next one can hang; record a start${restartCommand(lacks)}`,
  },
  operator: {
    title: (names) => `no pod that the operator created for ${names}`,
    advice: () =>
      'its jobs that join, back up or restore can have other labels, and call the instances and the API server; record one, such as by adding a replica',
  },
  release: {
    title: (names) => `no recorded Helm release of ${names}`,
    advice: () =>
      'any hooks of its chart are cut off, and they often call the API server and these workloads; record an upgrade that replaces a pod, or accept this if it has no hooks',
  },
  renewal: {
    title: (names) => `no recorded renewal of Certificate ${names}`,
    advice: ([{ view, name = '' }]) =>
      `the ingress proxy calls a new HTTP-01 solver pod on port 8089, and --allow leaves that cut off; write a rule for the label ${solverLabel}=true, or record it: ${shellCommand`cmctl renew -n ${view.namespace} ${name}`}`,
  },
  deployed: {
    title: (names) => `no recorded pod of ${names} as the repository deploys it`,
    advice: () => 'it is new, renamed or leaves the host network, so the files can cut it off; write its rules by hand',
  },
  service: {
    title: (names) => `no client of Service ${names}`,
    advice: () =>
      'no other workload will reach it, so a rare call fails, such as that of Prometheus to Alertmanager; make that call while recording, write its rule, or accept this',
  },
  search: {
    title: (names) => `the C library of ${names} is unknown`,
    advice: () =>
      'with musl, as in Alpine, the lookup then fails; allow these queries, or set tofqdns-dns-reject-response-code to nameError and accept this',
  },
}

const maxDetails = 6
const maxNames = 8

/** A risk that several namespaces share is one item. */
export function unseenItems(views: readonly Assessed[]): readonly ListedItem[] {
  return lackKinds.flatMap((kind) => {
    const [first, ...others] = views.flatMap((view) => lacksOf(view, kind).map((lack) => ({ ...lack, view })))
    return first === undefined ? [] : unseenItem(kind, [first, ...others])
  })
}

export function unseenItem(kind: LackKind, lacks: readonly [Found, ...Found[]]): ListedItem {
  const { title, advice } = wordings[kind]
  const { namespace } = lacks[0].view
  const details = [...new Set(lacks.flatMap((lack) => lack.details))]
  const names = lacks.map(({ view, name }) => (name === undefined ? view.namespace : `${view.namespace}/${name}`))
  return {
    id: itemId('unseen', isOfOneNamespace(lacks) ? namespace : '', `record ${kind}`),
    namespace,
    kind: 'unseen',
    title: title(joinWithLimit(names.sort(), maxNames)),
    evidence: [
      ...details.slice(0, maxDetails),
      ...(details.length > maxDetails ? [`and ${details.length - maxDetails} more`] : []),
      advice(lacks),
    ],
    connections: [],
    parts: [],
    verbs: ['allow'],
    accepts: lacks.flatMap(({ view, subject, scopes = [{}] }) =>
      scopes.map((scope) => ({
        ...scope,
        namespace: view.namespace,
        id: idOfLack(view.namespace, kind, { subject }),
        subject: title(subject),
      })),
    ),
  }
}

function gapAdvice(lacks: readonly [Found, ...Found[]]): string {
  const { coverage, context } = lacks[0].view
  const hubble = hubbleAdviceOf(context.cluster)
  if (lacks.every(({ details }) => details.every((detail) => detail === bypassText)))
    return `all else is recorded; accept that if no pod receives UDP without replying${hubble ? `, or to record from Hubble, ${hubble}` : ''}`
  if (coverage.exported?.samples.size)
    return `any connection between the samples can be missing; accept that, or to record Hubble's whole stream, ${hubble ?? 'run portolan agent --hubble'}`
  const filtered = coverage.exported ? 'accept that if the export is only sampled or filtered, or else ' : ''
  return `any connection of that time can be missing; ${filtered}fix the capture, and record as long again with a new start${restartCommand(lacks)}`
}

function isOfOneNamespace(lacks: readonly Found[]): boolean {
  return lacks.every(({ view }) => view === lacks[0]?.view)
}

/** Accepting such an item again changes nothing. */
export function isUnseenItemId(namespace: string, id: string): boolean {
  return lackKinds.some((kind) => [namespace, ''].some((scope) => itemId('unseen', scope, `record ${kind}`) === id))
}

function restartCommand(lacks: readonly [Found, ...Found[]]): string {
  const targets = lacks.flatMap(({ owner }) =>
    owner && /^(?:Deployment|StatefulSet|DaemonSet)$/.test(owner.kind)
      ? shellCommand`${`${owner.kind.toLowerCase()}/${owner.name}`}`
      : [],
  )
  if (targets.length === 0) return ''
  return targets.length > maxNames || !isOfOneNamespace(lacks)
    ? ` of these ${pluralize(targets.length, 'workload')} with kubectl rollout restart`
    : `: ${shellCommand`kubectl -n ${lacks[0].view.namespace} rollout restart`} ${targets.sort().join(' ')}`
}
