/** Names of the chains and sets that kube-proxy makes for a Service port and its endpoints. */
import { sha256Base32 } from '#base/hash'
import type { Service, ServicePort } from '#objects/model/service'

export type NamedPort = {
  readonly service: Pick<Service, 'meta'>
  readonly servicePort: Pick<ServicePort, 'name'>
  /** Lowercase. */
  readonly protocol: string
}

export type ServiceChains = {
  readonly cluster: string
  readonly local: string
  readonly external: string
  readonly firewall: string
}

/** Prints a Service port as `namespace/name/protocol/port`. The last slash remains for an unnamed port. */
export function portText({ service, servicePort, protocol }: NamedPort): string {
  return `${service.meta.namespace}/${service.meta.name}/${protocol}/${servicePort.name}`
}

/** `text` is the result of `portText`. */
export function serviceChains(text: string): ServiceChains {
  const base = withHash(text)
  return {
    cluster: `service-${base}`,
    local: `local-${base}`,
    external: `external-${base}`,
    firewall: `firewall-${base}`,
  }
}

const endpointPrefix = 'endpoint-'

/** Chain names cannot contain colons, so IPv6 addresses use dots. */
export function endpointChain(text: string, { ip, port }: EndpointAddress): string {
  const address = ip.includes(':') ? ip.replaceAll(':', '.') : ip
  return endpointPrefix + withHash(`${text}__${address}/${port}`)
}

/** The name of an endpoint's session affinity set, derived from its chain name. */
export function affinitySetName(chain: string): string {
  return `affinity-${chain.slice(endpointPrefix.length)}`
}

type EndpointAddress = { readonly ip: string; readonly port: number }

const longest = 240
const cutMark = '...'
const hashLength = 8

/** Mirrors hashAndTruncate in pkg/proxy/nftables/proxier.go (1.34). The hash keeps truncated names unique. */
function withHash(text: string): string {
  const name = `${sha256Base32(text, hashLength)}-${text}`
  return name.length > longest ? name.slice(0, longest - cutMark.length) + cutMark : name
}
