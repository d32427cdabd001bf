/** Recognizes the containers of kube-proxy, the Cilium agent and NodeLocal DNSCache. */
import type { Container, NetworkComponent } from '#model/pod'
import type { RawRecord } from '../text/raw-object'

const components: ReadonlyMap<unknown, NetworkComponent> = new Map([
  ['kube-proxy', 'kube-proxy'],
  ['cilium-agent', 'cilium'],
  ['node-cache', 'node-local-dns'],
])

export function parseComponent({ name: container, image, command, args }: RawRecord): Container['component'] {
  if (typeof image !== 'string') return undefined
  const name = components.get(container) ?? (image.includes('dns-node-cache') ? 'node-local-dns' : undefined)
  if (name === undefined) return undefined
  return { name, image, args: [command, args].flat().filter((word) => typeof word === 'string') }
}
