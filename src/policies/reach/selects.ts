/** Tests whether the end of a line or of a rule includes a member of the population. */

import { matchesGlob } from '#base/glob'
import { containsIp } from '#base/prefix'
import { matchesSelector } from '#objects/model/selector'
import { type AccessEnd, blocksOf, namespaceNameLabel } from '#policies/access/access'
import type { Member } from './population'

export function selects(end: AccessEnd, { endpoint, of }: Member): boolean {
  switch (end.kind) {
    case 'everyone':
      return true
    case 'pods': {
      if (endpoint.kind !== 'pod') return false
      const { namespace, labels } = endpoint.pod.meta
      const namespaceLabels = { ...of.namespaceLabels, [namespaceNameLabel]: namespace }
      return matchesSelector(end.namespaces, namespaceLabels) && matchesSelector(end.pods, labels)
    }
    case 'name':
      return endpoint.kind === 'address' && matchesGlob(end.name, endpoint.dnsName ?? '')
    case 'entity':
      if (endpoint.kind === 'entity') return endpoint.name === end.name
      return end.name === 'world' ? endpoint.kind === 'address' : endpoint.kind === 'node' && end.name === 'remote-node'
    default: {
      const { ip } = of
      if (endpoint.kind === 'pod' || ip === undefined) return false
      const address = endpoint.kind === 'address' ? endpoint.ip : ip
      return blocksOf(end).some(
        ({ cidr, except }) => containsIp(cidr, address) && !except.some((range) => containsIp(range, address)),
      )
    }
  }
}
