/** `record-foreign`: the record and the objects are not from the same cluster. */

import { distinctValues } from '#base/distinct-values'
import { parseInstant } from '#flows/instant'
import { workloadOfPod } from '#flows/pod-workload'
import { foreignPodsOf, type RecordOrigin } from '#flows/record-origin'
import { keyOf } from '#objects/model/meta'
import { isFromManifest, type Pod } from '#objects/model/pod'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import { itemId } from '#policies/store/item-id'
import { acceptance } from '../choices'
import type { ListedItem } from '../item'

export type RecordForeign = {
  readonly kind: 'record-foreign'
  readonly source: RecordOrigin['kind'] | 'flows'
  /** The broker's URL or Service, or the directory of a saved record. It is empty for plain flows. */
  readonly name: string
  /** The number of the record's running pods, of which the cluster has none. */
  readonly podCount: number
  readonly examples: readonly string[]
}

const maxExamples = 3

/** An acceptance lasts only while one of those pods runs, because the same URL can lead to any broker tomorrow. */
export function foreignRecordItems(
  assessment: Pick<ClusterAssessment, 'context' | 'decisions' | 'ends' | 'lastRecorded' | 'origin'>,
  namespaces: readonly string[],
): readonly ListedItem<RecordForeign>[] {
  const { origin, decisions } = assessment
  const { cluster } = assessment.context
  const [namespace] = namespaces
  if (namespace === undefined) return []
  const pods =
    origin === undefined
      ? foreignPodsOfFlows(assessment)
      : foreignPodsOf(origin, {
          pods: [...cluster.pods.values()].map(({ meta }) => meta),
          services: [...cluster.services.values()].map(({ meta }) => meta),
        })
  const ids = pods.map(({ uid }) => itemId('unseen', '', `foreign record ${uid}`)).sort()
  const [id] = ids
  if (id === undefined || ids.some((one) => decisions.byId.has(one))) return []
  const names = pods.map((pod) => `${pod.namespace}/${pod.name}`).sort()
  const title =
    origin === undefined
      ? 'the flows are from another cluster'
      : `the record of ${origin.kind === 'broker' ? 'the broker ' : ''}${origin.name} is from another cluster`
  return [
    {
      id,
      aliases: ids,
      namespace,
      namespaces,
      kind: 'unseen',
      section: 'unseen',
      title,
      situation: {
        kind: 'record-foreign',
        source: origin?.kind ?? 'flows',
        name: origin?.name ?? '',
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

/**
 * Plain flows have no UIDs. They are foreign if they share no pod and no address with the cluster, although one of
 * their workloads had a pod in that cluster before its flows end. An older record of the same cluster lacks such a pod.
 */
function foreignPodsOfFlows({
  context: { cluster },
  ends,
  lastRecorded,
}: Pick<ClusterAssessment, 'context' | 'ends' | 'lastRecorded'>): RecordOrigin['pods'] {
  const running = [...cluster.pods.values()].filter((pod) => !isFromManifest(pod) && !pod.hostNetwork)
  const recorded = [...ends.own.values()].flat().flatMap(({ end }) => (end.isHostNetwork ? [] : end))
  const known = new Set(running.flatMap(({ meta, podIPs }) => [keyOf(meta), ...podIPs]))
  if (recorded.some(({ namespace, name, address }) => known.has(`${namespace}/${name}`) || known.has(address ?? '')))
    return []
  const lastFlows = new Map([...lastRecorded].map(([{ namespace, name }, time]) => [`${namespace}/${name}`, time]))
  const hasRunMeanwhile = ({ meta, startTime = '' }: Pod): boolean => {
    const until = lastFlows.get(`${meta.namespace}/${workloadOfPod(meta)?.name ?? ''}`)
    return until !== undefined && (parseInstant(startTime) ?? until) < until
  }
  if (!running.some(hasRunMeanwhile)) return []
  const pods = recorded.flatMap(({ namespace, name }) =>
    namespace === null ? [] : { namespace, name, uid: `${namespace}/${name}`, isDead: false },
  )
  return distinctValues(pods)
}
