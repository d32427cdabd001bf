/** Suggests the workload whose pod has a name. People copy such a name from a log. */

/** The ordinal of a StatefulSet, or the random suffix of k8s.io/apimachinery/pkg/util/rand after an optional hash or time. */
const podSuffix = /^-(?:\d+|(?:[a-z\d]{1,10}-)?[bcdfghjklmnpqrstvwxz2456789]{5})$/

/** Returns `; if that is a pod, write its workload NAME`, or undefined if the name is not like a pod of these workloads. */
export function podNameHint(typed: string, workloads: Iterable<string>): string | undefined {
  const [longest] = [...workloads]
    .filter((name) => typed.startsWith(name) && podSuffix.test(typed.slice(name.length)))
    .sort((a, b) => b.length - a.length)
  return longest === undefined ? undefined : `; if that is a pod, write its workload ${longest}`
}
