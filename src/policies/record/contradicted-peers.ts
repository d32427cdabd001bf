/** Finds flows whose stored peer is contradicted by the IP history that was reported afterwards. */
import type { Finding } from '#base/finding'
import { compareText } from '#base/text'
import { chooseIpOwner, rejectionReason } from '#flows/choose-ip-owner'
import type { DirectoryIndex } from '#flows/directory'
import type { LocalEndpoint } from '#flows/intern-endpoints'
import type { IpOwner } from '#flows/ip-owner'
import type { ObservedFlow } from '#flows/observed-flow'
import { generateFinding } from '#policies/findings/generate-findings'

/** The warnings about contradicted peer labels, keyed by the `namespace/name` of the affected workload. */
export type ContradictedPeerLabels = Map<string, Set<string>>

export function noteContradiction(
  found: ContradictedPeerLabels,
  index: DirectoryIndex,
  own: LocalEndpoint,
  { peer, peerAddress, lastSeen }: ObservedFlow,
): void {
  const owners = index.holdersByAddress.get(peerAddress ?? '')
  if (peer === null || peer.kind === 'node' || owners === undefined || owners.length < 2) return
  const answer = chooseIpOwner(owners, lastSeen)
  if (answer.kind !== 'resolved' || answer.holder.kind !== peer.kind) return
  const owner = { workload: null, ...answer.holder }
  // Several Services can share an external IP, so the history contradicts a stored Service only if it was deleted.
  const hasEnded = (one: IpOwner): boolean => one.uid === peer.uid && rejectionReason(one, lastSeen) === 'ended-before'
  if (peer.kind === 'service' && !owners.some(hasEnded)) return
  if (keyOf(owner) === keyOf(peer)) return
  const message = `a flow with ${peerAddress} is recorded for ${peer.namespace}/${peer.name}, but the IP history shows ${owner.namespace}/${owner.name} at that time`
  for (const key of (peer.kind === 'pod' ? [own, peer, owner] : [own]).map(keyOf))
    found.set(key, (found.get(key) ?? new Set<string>()).add(message))
}

export function contradictionFindings(
  found: ContradictedPeerLabels,
  { kind, namespace, name }: Readonly<Record<'kind' | 'namespace' | 'name', string>>,
): readonly Finding[] {
  const hint = 'review the rules for both owners; portolan who IP -o wide prints the history'
  return [...(found.get(`${namespace}/${name}`) ?? [])]
    .sort(compareText)
    .map((message) =>
      generateFinding('generate.peer-contradicted', { message, hint, object: { kind, namespace, name } }),
    )
}

function keyOf({ namespace, workload, name }: Pick<LocalEndpoint, 'namespace' | 'workload' | 'name'>): string {
  return `${namespace}/${workload?.name ?? name}`
}
