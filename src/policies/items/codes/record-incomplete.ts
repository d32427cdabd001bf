/** `record-incomplete`: what the record lacks, as at most one item for each kind of lack. An acceptance is stored for each workload. */

import { distinctValues } from '#base/distinct-values'
import { joinWithLimit } from '#base/text'
import { hubbleAdviceOf } from '#diagnosis/context/platform/recording-advice'
import type { Assessed } from '#policies/assessment/namespace-view'
import { itemId } from '#policies/store/item-id'
import { acceptance } from '../choices'
import type { ListedItem } from '../item'
import { idOfLack, type Lack, type LackDetail, type LackKind, lackKinds, lacksOf } from '../record-lacks'

export type RecordIncomplete = {
  readonly kind: 'record-incomplete'
  readonly lack: LackKind
  /** `name` is null for a whole namespace, and `kind` for anything but a workload. */
  readonly subjects: readonly {
    readonly namespace: string
    readonly name: string | null
    readonly kind: string | null
  }[]
  readonly details: readonly LackDetail[]
  readonly recorder: 'agents' | 'export' | 'sampled-export'
  /** How to record from Hubble, if the cluster has it. */
  readonly hubbleAdvice: string | null
  /** The flags that selected the cluster, each after a space. Absent if the user gave none. */
  readonly clusterFlags?: string
}

type LackInView = Lack & { readonly view: Assessed }

const titles: Readonly<Record<LackKind, (names: string) => string>> = {
  length: (names) => `less than a week recorded of ${names}`,
  gap: (names) => `a gap in the record of ${names}`,
  traffic: (names) => `no successful connection of ${names} besides DNS`,
  start: (names) => `no recorded pod start of ${names}`,
  operator: (names) => `no recorded backup, join or restore job of ${names}`,
  release: (names) => `no recorded Helm release of ${names}`,
  renewal: (names) => `no recorded renewal of Certificate ${names}`,
  deployed: (names) => `no recorded pod of ${names} as the repository deploys it`,
  service: (names) => `no client of Service ${names}`,
  search: (names) => `the C library of ${names} is unknown`,
}

const maxNames = 8

/** Lists what the record lacks. A risk that several namespaces share is one item. */
export function incompleteRecordItems(views: readonly Assessed[]): readonly ListedItem<RecordIncomplete>[] {
  return lackKinds.flatMap((kind) => {
    const [first, ...others] = views.flatMap((view) => lacksOf(view, kind).map((lack) => ({ ...lack, view })))
    return first === undefined ? [] : incompleteRecordItem(kind, [first, ...others])
  })
}

export function incompleteRecordItem(
  lack: LackKind,
  all: readonly [LackInView, ...LackInView[]],
): ListedItem<RecordIncomplete> {
  const [{ view: first }] = all
  const { exported } = first.coverage
  const names = all.map(({ view, name }) => (name === undefined ? view.namespace : `${view.namespace}/${name}`))
  return {
    id: itemId('unseen', all.every(({ view }) => view === first) ? first.namespace : '', `record ${lack}`),
    namespace: first.namespace,
    kind: 'unseen',
    section: 'unseen',
    title: titles[lack](joinWithLimit(names.sort(), maxNames)),
    situation: {
      kind: 'record-incomplete',
      lack,
      subjects: all.map(({ view, name, owner }) => ({
        namespace: view.namespace,
        name: name ?? null,
        kind: owner?.kind ?? null,
      })),
      details: distinctValues(all.flatMap(({ details }) => details)),
      recorder: exported === undefined ? 'agents' : exported.samples.size > 0 ? 'sampled-export' : 'export',
      hubbleAdvice: hubbleAdviceOf(first.context.cluster) ?? null,
      ...(first.clusterFlags !== '' && { clusterFlags: first.clusterFlags }),
    },
    facts: [],
    choices: [acceptance],
    connections: [],
    parts: [],
    accepts: all.flatMap(({ view, subject, scopes = [{}] }) =>
      scopes.map((scope) => ({
        ...scope,
        namespace: view.namespace,
        id: idOfLack(view.namespace, lack, { subject }),
        subject: titles[lack](subject),
      })),
    ),
  }
}

/** True if the id is that of an item about what the record lacks. Accepting such an item again changes nothing. */
export function isUnseenItemId(namespace: string, id: string): boolean {
  return lackKinds.some((kind) => [namespace, ''].some((scope) => itemId('unseen', scope, `record ${kind}`) === id))
}
