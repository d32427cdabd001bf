/** Access as a value: who may call whom on which ports, in terms of selectors. It knows no pod, flow or network plugin. */

import type { PortRange } from '#base/port-range'
import { type Prefix, parsePrefixOrIp } from '#base/prefix'
import { privateRanges, specialRanges } from '#base/special-ranges'
import { selectsAll } from '#network/policy/evaluate/describe-policy'
import type { Direction } from '#network/policy/rules/policy-rule'
import type { LabelSelector } from '#objects/model/selector'

export type Access = {
  readonly client: AccessEnd
  readonly server: AccessEnd
  readonly ports: readonly AccessPort[]
  /** Set if it holds only in the policies of one end. */
  readonly direction?: Direction | undefined
}

export type SelectedPods = { readonly kind: 'pods'; readonly namespaces: LabelSelector; readonly pods: LabelSelector }

export type AddressBlock = { readonly cidr: Prefix; readonly except: readonly Prefix[] }

export type AccessEnd =
  | SelectedPods
  | ({ readonly kind: 'range' } & AddressBlock)
  /** The addresses of both IP families, without the private and the link-local ranges. */
  | { readonly kind: 'internet' }
  /** A DNS name, which can have wildcards, or an entity of Cilium. */
  | { readonly kind: 'name' | 'entity'; readonly name: string }
  | { readonly kind: 'everyone' }
  /** A peer whose members depend on other objects, such as a group of CIDRs. It can only be compared with itself. */
  | { readonly kind: 'other'; readonly digest: string }

/** For ICMP, the numbers are types. */
export type AccessPort =
  | { readonly kind: 'all' }
  | ({ readonly kind: 'numbers'; readonly protocol: string } & PortRange)
  | { readonly kind: 'named'; readonly protocol: string; readonly name: string }

/** The access of each of some clients to each of some servers. */
export type AccessSet = Pick<Access, 'ports' | 'direction'> & {
  readonly clients: readonly AccessEnd[]
  readonly servers: readonly AccessEnd[]
}

export function accessIn({ clients, servers, ports, direction }: AccessSet): readonly Access[] {
  return clients.flatMap((client) => servers.map((server) => ({ client, server, ports, direction })))
}

/** The end that the policies of a direction select. */
export function subjectSideOf({ direction }: { readonly direction: Direction }): 'client' | 'server' {
  return direction === 'egress' ? 'client' : 'server'
}

/** The end that the rules of a direction name. */
export function peerSideOf({ direction }: { readonly direction: Direction }): 'client' | 'server' {
  return direction === 'egress' ? 'server' : 'client'
}

export const namespaceNameLabel = 'kubernetes.io/metadata.name'

export const selectAll: LabelSelector = { matchLabels: {}, matchExpressions: [] }

export const everyone: AccessEnd = { kind: 'everyone' }

export const allPorts: AccessPort = { kind: 'all' }

/** Returns the selected pods of a namespace. The namespace `*` stands for all. */
export function podsIn(namespace: string, pods: LabelSelector = selectAll): SelectedPods {
  const namespaces = namespace === '*' ? selectAll : { ...selectAll, matchLabels: { [namespaceNameLabel]: namespace } }
  return { kind: 'pods', namespaces, pods }
}

/** Returns the namespace of an end whose pods are all in one. */
export function namespaceOfEnd(end: AccessEnd): string | undefined {
  if (end.kind !== 'pods') return undefined
  const { matchLabels, matchExpressions } = end.namespaces
  const single = matchExpressions.find(
    ({ key, operator, values }) => key === namespaceNameLabel && operator === 'In' && values.length === 1,
  )
  return matchLabels[namespaceNameLabel] ?? single?.values[0]
}

export function isWholeNamespace(end: AccessEnd): boolean {
  return end.kind === 'pods' && selectsAll(end.pods)
}

/** Returns an end for each address or CIDR. Other strings have none. */
export function rangeEnds(texts: Iterable<string>): readonly AccessEnd[] {
  return [...new Set(texts)]
    .flatMap((text) => parsePrefixOrIp(text) ?? [])
    .map((cidr) => ({ kind: 'range', cidr, except: [] }))
}

export function entityEnd(name: string): AccessEnd {
  return name === 'all' ? everyone : { kind: 'entity', name }
}

/** The entities by which Cilium names the nodes. */
export const nodeEntities: readonly AccessEnd[] = ['host', 'remote-node'].map(entityEnd)

const wholeFamilies = ['0.0.0.0/0', '::/0'].flatMap((text) => parsePrefixOrIp(text) ?? [])

/** Returns a block for each IP family, which has all of its addresses except these. */
export function everyAddressExcept(ranges: readonly Prefix[]): readonly (AccessEnd & AddressBlock)[] {
  return wholeFamilies.map((cidr) => ({
    kind: 'range',
    cidr,
    except: ranges.filter(({ ip }) => ip.family === cidr.ip.family),
  }))
}

/** The clients on the internet. Cilium knows a client that another node has forwarded only as the world. */
export const publicClientEnds: readonly AccessEnd[] = [entityEnd('world'), ...everyAddressExcept(privateRanges)]

const internetBlocks = everyAddressExcept(specialRanges('private', 'link-local'))

/** Returns the addresses of an end that is defined by them. */
export function blocksOf(end: AccessEnd): readonly AddressBlock[] {
  if (end.kind === 'internet') return internetBlocks
  return end.kind === 'range' ? [end] : []
}

/** Returns the port with this number or name. */
export function accessPort(protocol: string, port: number | string): AccessPort {
  return typeof port === 'string'
    ? { kind: 'named', protocol, name: port }
    : { kind: 'numbers', protocol, from: port, to: port }
}

export const directions = ['ingress', 'egress'] as const

export const isPing = ({ protocol }: { readonly protocol: string }): boolean => protocol.startsWith('ICMP')

/** An end outside the cluster has no policies, so any other set has rules in one direction only. */
export function isBetweenPods({ clients, servers }: AccessSet): boolean {
  return [clients, servers].every((ends) => ends.some(({ kind }) => kind === 'pods'))
}
