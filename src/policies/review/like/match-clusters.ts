/** Finds the names that the workloads and namespaces of this cluster have in another. The result only proposes answers. */

import { groupBy } from '#base/group-by'
import type { Labels } from '#objects/model/meta'

/** `source` is the file or the template that defines it. `labels` are those of its pods. */
export type SourcedWorkload = {
  readonly namespace: string
  readonly kind: string
  readonly name: string
  readonly source: string
  readonly labels: Labels
}

export type ClusterContents = {
  readonly namespaces: readonly string[]
  readonly workloads: readonly SourcedWorkload[]
}

export type ClusterMatch = {
  /** By the `NAMESPACE/KIND/NAME` of a workload of this cluster. */
  readonly workloads: ReadonlyMap<string, SourcedWorkload>
  /** Returns the name of a namespace in the other cluster. */
  readonly namespaceOf: (own: string) => string
  /** Removes the words that only tell the clusters apart, such as `staging`. */
  readonly withoutClusterWords: (text: string) => string
}

export function matchClusters(own: ClusterContents, other: ClusterContents): ClusterMatch {
  const clusterWords = new Set([...exclusiveWordsOf(own, other), ...exclusiveWordsOf(other, own)])
  const common = (text: string): string =>
    wordsOf(text)
      .filter((word) => !clusterWords.has(word))
      .join('-')
  const workloads = pairByKeys(own.workloads, other.workloads, [
    ({ source, kind, namespace, name }) => [source, kind, namespace, name],
    ({ source, kind, namespace, name }) => [source, kind, common(namespace), common(name)],
    ({ source, kind, name }) => [source, kind, common(name)],
    ({ source, kind }) => [source, kind],
    ({ kind, namespace, name }) => [kind, namespace, name],
    ({ kind, namespace, name }) => (common(namespace) === '' ? undefined : [kind, common(namespace), common(name)]),
  ])
  const byName = pairByKeys(own.namespaces, other.namespaces, [
    (name) => [name],
    (name) => (common(name) === '' ? undefined : [common(name)]),
  ])
  const byWorkloads = namespacesOfPairs(workloads)
  return {
    workloads: new Map(
      [...workloads].map(([{ namespace, kind, name }, counterpart]) => [`${namespace}/${kind}/${name}`, counterpart]),
    ),
    namespaceOf: (name) => byWorkloads.get(name) ?? byName.get(name) ?? name,
    withoutClusterWords: common,
  }
}

const wordsOf = (text: string): readonly string[] => text.split(/[-.]/)

/** Returns the words that the other cluster lacks, and that are in the names of several workloads or namespaces, or of all. */
function exclusiveWordsOf(cluster: ClusterContents, other: ClusterContents): readonly string[] {
  const namesOf = ({ namespaces, workloads }: ClusterContents): readonly string[] => [
    ...namespaces,
    ...workloads.map(({ name }) => name),
  ]
  const ofOther = new Set(namesOf(other).flatMap(wordsOf))
  const words = namesOf(cluster).flatMap((name) => [...new Set(wordsOf(name))])
  const isInEveryNamespace = (word: string): boolean => cluster.namespaces.every((name) => wordsOf(name).includes(word))
  return [...groupBy(words, (word) => word)].flatMap(([word, uses]) =>
    !ofOther.has(word) && (uses.length > 1 || isInEveryNamespace(word)) ? word : [],
  )
}

type KeyOf<Value> = (value: Value) => readonly string[] | undefined

/** Pairs the values that are alone with their key on each side. An earlier kind of key outranks a later one. */
function pairByKeys<Value>(
  own: readonly Value[],
  other: readonly Value[],
  kindsOfKey: readonly KeyOf<Value>[],
): ReadonlyMap<Value, Value> {
  const pairs = new Map<Value, Value>()
  const taken = new Set<Value>()
  for (const keyOf of kindsOfKey) {
    const textOf = (value: Value): string | undefined => keyOf(value)?.join('\n')
    const candidates = groupBy(other, textOf)
    for (const [key, [value, rival]] of groupBy(own, textOf)) {
      const [counterpart, second] = candidates.get(key) ?? []
      if (key === undefined || counterpart === undefined || rival !== undefined || second !== undefined) continue
      if (pairs.has(value) || taken.has(counterpart)) continue
      pairs.set(value, counterpart)
      taken.add(counterpart)
    }
  }
  return pairs
}

/** Maps each namespace whose paired workloads are all in one namespace of the other cluster. */
function namespacesOfPairs(pairs: ReadonlyMap<SourcedWorkload, SourcedWorkload>): ReadonlyMap<string, string> {
  const entries = [...groupBy(pairs, ([own]) => own.namespace)].flatMap(([namespace, same]) => {
    const [only, second] = new Set(same.map(([, counterpart]) => counterpart.namespace))
    return only !== undefined && second === undefined ? [[namespace, only] as const] : []
  })
  return new Map(entries)
}
