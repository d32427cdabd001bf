/** The name of a workload in a sentence: `shop/db`, with the kind only if another workload has the same name. */

import { groupBy } from './group-by'

/** Returns a function that shortens an id `NAMESPACE/KIND/NAME` among these. It leaves any other text as it is. */
export function shortNamesAmong(ids: Iterable<string>): (id: string) => string {
  const kindsOf = groupBy([...new Set(ids)], withoutKind)
  return (id) => {
    const short = withoutKind(id)
    const isShared = (kindsOf.get(short) ?? []).some((other) => other !== id)
    return isShared
      ? id.replace(workloadId, (_, namespace, kind, name) => `${namespace}/${kind.toLowerCase()}/${name}`)
      : short
  }
}

const workloadId = /^([^/:\s]+)\/([A-Z]\w*)\/([^/\s]+)$/

export function withoutKind(id: string): string {
  return id.replace(workloadId, '$1/$3')
}
