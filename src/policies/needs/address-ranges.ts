/** The ranges that stand for addresses which keep changing. */

import { getOrAdd } from '#base/get-or-add'
import { type Ip, ipFromBigint, ipToBigint, parseIp, printIp } from '#base/ip'
import { memoize } from '#base/memoize'
import { addressBitsOf, containsIp, type Prefix, parsePrefix, prefixOf, printPrefix } from '#base/prefix'
import { specialRanges } from '#base/special-ranges'
import { classifyAddress } from '#flows/address'
import type { DirectoryIndex } from '#flows/directory'
import { internetTitle } from '#policies/store/end-titles'
import { anyAddress, type Widening } from './need'

/** A small range that covers the addresses, or else the internet. `next` is an address in it that was not recorded. */
export function cover(
  addresses: readonly string[],
  spareBits = 8,
): { readonly widening: Widening; readonly next: string } | undefined {
  const ips = addresses.flatMap((address) => parseIp(address) ?? [])
  const [first] = ips
  if (first === undefined) return undefined
  const isPublic = addresses.every((address) => classifyAddress(address) === 'internet')
  const [usual, widest] = first.family === 'ipv4' ? [32 - spareBits, isPublic ? 22 : 16] : [64, 48]
  const covers = (length: number): boolean => ips.every((ip) => containsIp(prefixOf(first, length), ip))
  let length = addressBitsOf(first.family) - Math.ceil(Math.log2(ips.length + 2))
  while (length >= widest && !covers(length)) length--
  if (length < widest) return isPublic ? { widening: theInternet, next: anyAddress } : undefined
  const at = (offset: bigint): Ip => ipFromBigint(first.family, ipToBigint(prefixOf(first, length).ip) + offset)
  const known = new Set(addresses)
  let offset = 1n
  while (known.has(printIp(at(offset)))) offset++
  const cidr = prefixOf(first, Math.min(length, usual))
  const peer = { kind: 'ranges', blocks: [{ kind: 'ipBlock', path: '', cidr, except: [] }] } as const
  return { widening: { text: printPrefix(cidr), peer }, next: printIp(at(offset)) }
}

/** The largest network that a cloud gives to one VPC or site. */
export function networkOf(ip: Ip): Prefix {
  return prefixOf(ip, ip.family === 'ipv4' ? 16 : 48)
}

/** Its text says what else these networks contain. */
export function wideningToNetworks(index: DirectoryIndex, networks: readonly Prefix[]): Widening {
  const hasPods = networks.some((network) => containsPods(index, network))
  const others = hasPods ? 'the pods of the cluster and any other machine' : 'any other machine'
  return {
    text: `${networks.map(printPrefix).join(' and ')}, with ${others} in it`,
    peer: { kind: 'ranges', blocks: networks.map((cidr) => ({ kind: 'ipBlock', path: '', cidr, except: [] })) },
  }
}

const knownNetworks = memoize((_index: DirectoryIndex) => new Map<string, boolean>())

function containsPods(index: DirectoryIndex, network: Prefix): boolean {
  return getOrAdd(knownNetworks(index), printPrefix(network), () =>
    index.pods.some(({ isHostNetwork, addresses: [address = ''] }) => {
      const ip = isHostNetwork ? undefined : parseIp(address)
      return ip !== undefined && containsIp(network, ip)
    }),
  )
}

const prefixes = (...texts: string[]): readonly Prefix[] => texts.flatMap((text) => parsePrefix(text)?.prefix ?? [])

export const theInternet: Widening = {
  text: internetTitle,
  peer: {
    kind: 'ranges',
    blocks: prefixes('0.0.0.0/0', '::/0').map((cidr) => ({
      kind: 'ipBlock',
      path: '',
      cidr,
      except: specialRanges('private', 'link-local').filter(({ ip }) => ip.family === cidr.ip.family),
    })),
  },
}

export const everyPublicClient: Widening = {
  text: 'every public client',
  peer: { kind: 'world', isPublicOnly: true, except: [] },
}
