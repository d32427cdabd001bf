/** Which flows should have a DNS name. */
import { classifyAddress } from './address'
import { dnsPort } from './identify-peer'
import type { ObservedFlow } from './observed-flow'

/** A resolver is called by its address, so it has no name in any record. */
export function isToInternet({ direction, peer, peerAddress, peerPort }: ObservedFlow): boolean {
  return direction === 'EGRESS' && peer === null && peerPort !== dnsPort && classifyAddress(peerAddress) === 'internet'
}
