/** Resolves named egress ports per identity, as Cilium 1.20 does. */
import { type NamedPort, namedPorts } from '#model/pod'
import { type CiliumIdentities, labelsOfPod } from '../peer-identities'
import { isInIpcache, keyOfName } from './named-ports'

const byIdentity = new WeakMap<CiliumIdentities, ReadonlyMap<string, readonly NamedPort[]>>()

/** The named ports of each identity's pods, keyed by its printed labels. */
export function identityPortNames(identities: CiliumIdentities): ReadonlyMap<string, readonly NamedPort[]> {
  const cached = byIdentity.get(identities)
  if (cached !== undefined) return cached
  const ports = new Map<string, readonly NamedPort[]>()
  for (const pod of [...identities.cluster.pods.values()].filter(isInIpcache)) {
    const { text } = labelsOfPod(identities, pod)
    const known = ports.get(text) ?? []
    const added = namedPorts(pod).filter(
      (one) => !known.some((old) => old.port === one.port && keyOfName(old) === keyOfName(one)),
    )
    if (added.length > 0) ports.set(text, [...known, ...added])
  }
  byIdentity.set(identities, ports)
  return ports
}
