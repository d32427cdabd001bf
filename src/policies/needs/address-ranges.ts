/** The ranges that stand for addresses which keep changing. */

import { type Ip, ipFromBigint, ipToBigint, parseIp, printIp } from '#base/ip'
import { addressBitsOf, containsIp, type Prefix, parsePrefix, prefixOf, printPrefix } from '#base/prefix'
import { classifyAddress } from '#flows/address'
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

const prefixes = (...texts: string[]): readonly Prefix[] => texts.flatMap((text) => parsePrefix(text)?.prefix ?? [])
const privateRanges = prefixes(
  '10.0.0.0/8',
  '100.64.0.0/10',
  '169.254.0.0/16',
  '172.16.0.0/12',
  '192.168.0.0/16',
  'fc00::/7',
  'fe80::/10',
)

export const theInternet: Widening = {
  text: 'the internet',
  peer: {
    kind: 'ranges',
    blocks: prefixes('0.0.0.0/0', '::/0').map((cidr) => ({
      kind: 'ipBlock',
      path: '',
      cidr,
      except: privateRanges.filter(({ ip }) => ip.family === cidr.ip.family),
    })),
  },
}

export const everyPublicClient: Widening = {
  text: 'every public client',
  peer: { kind: 'world', isPublicOnly: true, except: [] },
}
