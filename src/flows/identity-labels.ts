/** Reads a pod's namespace and labels from the labels of its Cilium identity. */
import { namespaceLabelPrefix } from '#objects/model/cilium-policy'
import type { Labels } from './ip-owner'

/** Omits the labels that Cilium adds: namespace, namespace labels, cluster and service account. */
export function podLabelsOfIdentity(identity: readonly string[]): Labels | null {
  const own = identity
    .filter((label) => label.startsWith('k8s:') && !/^k8s:io\.(cilium|kubernetes)\./.test(label))
    .map((label) => label.slice('k8s:'.length))
    .map((label): [string, string] => {
      const at = label.indexOf('=')
      return at < 0 ? [label, ''] : [label.slice(0, at), label.slice(at + 1)]
    })
  return identity.some((label) => label.startsWith('k8s:')) ? Object.fromEntries(own) : null
}

const namespacePrefix = `k8s:${namespaceLabelPrefix}`

/** Undefined if the identity has none. Every namespace has a label with its name, so they were then filtered out. */
export function namespaceLabelsOfIdentity(identity: readonly string[]): Labels | undefined {
  const entries = identity
    .filter((label) => label.startsWith(namespacePrefix))
    .map((label): [string, string] => {
      const [key = '', value = ''] = label.slice(namespacePrefix.length).split('=')
      return [key, value]
    })
  return entries.length > 0 ? Object.fromEntries(entries) : undefined
}

export function clusterOfIdentity(identity: readonly string[]): string | undefined {
  const prefix = 'k8s:io.cilium.k8s.policy.cluster='
  return identity.find((label) => label.startsWith(prefix))?.slice(prefix.length)
}

/** Cilium's L7 proxy can send from a node address with the client's identity. Hubble then records labels, but no pod name. */
export function podOfIdentity(
  identity: readonly string[],
): { readonly namespace: string; readonly labels: Labels } | undefined {
  const prefix = 'k8s:io.kubernetes.pod.namespace='
  const namespace = identity.find((label) => label.startsWith(prefix))?.slice(prefix.length)
  const labels = podLabelsOfIdentity(identity)
  return namespace === undefined || labels === null ? undefined : { namespace, labels }
}
