/** `record-foreign`: the record and the objects are not from the same cluster. */

import { foreignPodsOf, type RecordOrigin } from '#flows/record-origin'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import { itemId } from '#policies/store/item-id'
import { acceptance } from '../choices'
import type { ListedItem } from '../item'

export type RecordForeign = {
  readonly kind: 'record-foreign'
  readonly source: RecordOrigin['kind']
  /** The broker's URL or Service, or the directory of a saved record. */
  readonly name: string
  /** The number of the record's running pods, of which the cluster has none. */
  readonly podCount: number
  readonly examples: readonly string[]
}

const maxExamples = 3

/** An acceptance lasts only while one of those pods runs, because the same URL can lead to any broker tomorrow. */
export function foreignRecordItems(
  { origin, context: { cluster }, decisions }: Pick<ClusterAssessment, 'context' | 'decisions' | 'origin'>,
  namespaces: readonly string[],
): readonly ListedItem<RecordForeign>[] {
  const [namespace] = namespaces
  if (origin === undefined || namespace === undefined) return []
  const pods = foreignPodsOf(origin, {
    pods: [...cluster.pods.values()].map(({ meta }) => meta),
    services: [...cluster.services.values()].map(({ meta }) => meta),
  })
  const ids = pods.map(({ uid }) => itemId('unseen', '', `foreign record ${uid}`)).sort()
  const [id] = ids
  if (id === undefined || ids.some((one) => decisions.byId.has(one))) return []
  const names = pods.map((pod) => `${pod.namespace}/${pod.name}`).sort()
  const title = `the record of ${origin.kind === 'broker' ? 'the broker ' : ''}${origin.name} is from another cluster`
  return [
    {
      id,
      formerIds: ids,
      namespace,
      namespaces,
      kind: 'unseen',
      section: 'unseen',
      title,
      situation: {
        kind: 'record-foreign',
        source: origin.kind,
        name: origin.name,
        podCount: pods.length,
        examples: names.slice(0, maxExamples),
      },
      facts: [],
      choices: [acceptance],
      connections: [],
      parts: [],
      accepts: namespaces.map((name) => ({ id, namespace: name, subject: title })),
    },
  ]
}
