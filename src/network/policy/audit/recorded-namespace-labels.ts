/** The labels that the record has for a namespace which the objects lack, such as a deleted one. */
import type { DirectoryIndex } from '#flows/directory'
import type { Labels } from '#flows/ip-owner'
import type { PolicyIndex } from '#network/policy/evaluate/policy-index'

/** Undefined if the objects define the namespace. One that is only assumed from its contents has no real labels. */
export function recordedNamespaceLabels(
  { cluster }: PolicyIndex,
  index: DirectoryIndex,
  namespace: string,
): Labels | undefined {
  const isDefined = cluster.namespaces.get(namespace)?.meta.assumed.includes('*') === false
  return isDefined ? undefined : index.namespacesByName.get(namespace)?.labels
}
