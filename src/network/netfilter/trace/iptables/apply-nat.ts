/** The DNAT, REDIRECT, NETMAP, TPROXY, SNAT and MASQUERADE targets. */
import { compareIp, type Ip, printEndpoint, printIp } from '#base/ip'
import { maskWords, parsePrefixOrIp } from '#base/prefix'
import type { Rule } from '#network/netfilter/iptables/rule'
import { addressesInNatRange, choosePortInRange, destinationText, parseNatRange, printTarget } from '../hooks/nat-range'
import { redirectTo } from '../hooks/redirect'
import {
  createHop,
  endBranch,
  endUnknown,
  optionValue,
  type TargetContext,
  type TargetEffect,
} from '../hooks/rule-site'
import { parseMark } from '../matches/mark'
import type { HopEvent, PacketFields, TraceBranch } from '../trace-branch'

/** Applies a DNAT target. An address range splits the trace into one branch per address, each with its share of the connections. */
export function applyDnat(place: TargetContext, path: TraceBranch): TargetEffect {
  const text = optionValue(place.rule.action?.options ?? [], '--to-destination') ?? ''
  const range = parseNatRange(text)
  const addresses = range === undefined ? undefined : addressesInNatRange(range)
  if (range === undefined || addresses === undefined) {
    return endUnknown(path, createHop(place, `sent to ${text}`), `"${text}" is not a destination that can be listed`)
  }
  const { fields } = path
  const ports = range.ports
  const port =
    ports === undefined ? fields.destinationPort : choosePortInRange(ports, fields.destinationPort, isRandom(place))
  const choices = addresses.length === 0 ? [fields.destination] : addresses
  const paths = choices.flatMap((ip) => {
    const proxy = ports !== undefined && port === undefined ? printTarget(ip, ports) : undefined
    const sent = { ...fields, destination: ip, destinationPort: port, isDnat: true, proxy }
    const did = `sent to ${proxy ?? printTarget(ip, port)}`
    return endBranch({ ...path, share: path.share / choices.length, fields: sent }, 'accept', {
      ...translated(place, fields, { did, after: sent }),
      action: 'dnat',
    }).paths
  })
  return { kind: 'end', paths }
}

function translated(
  place: TargetContext,
  before: PacketFields,
  step: { readonly did: string; readonly after: PacketFields },
): HopEvent {
  return { ...createHop(place, step.did), before: destinationText(before), after: destinationText(step.after) }
}

export function applyRedirect(place: TargetContext, path: TraceBranch): TargetEffect {
  const { fields } = path
  const ports = optionValue(place.rule.action?.options ?? [], '--to-ports', '--to-port')
  const port =
    ports === undefined ? fields.destinationPort : choosePortInRange(ports, fields.destinationPort, isRandom(place))
  const { sent, shown } = redirectTo(place.facts, fields, { port, ports })
  return endBranch(
    { ...path, fields: sent },
    'accept',
    translated(place, fields, { did: `redirected to ${shown}`, after: sent }),
  )
}

export function applyNetmap(place: TargetContext, path: TraceBranch): TargetEffect {
  const text = optionValue(place.rule.action?.options ?? [], '--to') ?? ''
  const prefix = parsePrefixOrIp(text)
  if (prefix === undefined) return endUnknown(path, createHop(place, `mapped to ${text}`), `"${text}" is not a network`)
  const mask = maskWords(prefix.ip.family, prefix.length)
  const map = (ip: Ip): Ip => ({
    family: ip.family,
    words: ip.words.map(
      (word, index) => (((prefix.ip.words[index] ?? 0) & (mask[index] ?? 0)) | (word & ~(mask[index] ?? 0))) >>> 0,
    ),
  })
  const { fields } = path
  if (place.hook === 'POSTROUTING' || place.hook === 'INPUT') {
    const source = fields.source === undefined ? undefined : map(fields.source)
    const sourceNat = { conditions: place.conditions, rule: place.rule, to: text }
    return endBranch({ ...path, fields: { ...fields, source, isSnat: true }, sourceNat }, 'accept', {
      ...createHop(place, `source mapped to ${text}`),
      action: 'snat',
    })
  }
  const sent = { ...fields, destination: map(fields.destination), isDnat: true }
  return endBranch(
    { ...path, fields: sent },
    'accept',
    translated(place, fields, { did: `mapped to ${printIp(sent.destination)}`, after: sent }),
  )
}

/** TPROXY keeps the destination. The packet reaches the proxy only if the node routes marked packets locally. */
export function applyTproxy(place: TargetContext, path: TraceBranch): TargetEffect {
  const options = place.rule.action?.options ?? []
  const port = optionValue(options, '--on-port') ?? '0'
  const ip = optionValue(options, '--on-ip')
  const mark = parseMark(optionValue(options, '--tproxy-mark') ?? '0x0/0x0')
  const { fields } = path
  const proxyPort = port === '0' ? String(fields.destinationPort ?? '') : port
  const isAny = ip === undefined || ip === '0.0.0.0' || ip === '::'
  const proxy = isAny ? `this node:${proxyPort}` : printEndpoint(ip, proxyPort)
  const next =
    fields.mark === undefined || mark === undefined ? undefined : ((fields.mark & ~mark.mask) ^ mark.value) >>> 0
  const sent = { ...fields, mark: next, isRedirected: true, proxy }
  return endBranch({ ...path, fields: sent }, 'accept', createHop(place, `handed to the transparent proxy at ${proxy}`))
}

/** If a mark triggers the masquerade, the rule that set the mark is reported as the cause. */
export function applySourceNat(place: TargetContext, path: TraceBranch): TargetEffect {
  const { rule } = place
  const to = optionValue(rule.action?.options ?? [], '--to-source')
  const range = to === undefined ? undefined : parseNatRange(to)
  const isOne = range?.from !== undefined && range.to !== undefined && compareIp(range.from, range.to) === 0
  const keepsPort = range?.ports === undefined && !changesPort(rule)
  const cause = place.hasMarkGate ? path.markCause : undefined
  const conditions = [...new Set([...(cause?.conditions ?? []), ...place.conditions])]
  const sourceNat = { conditions, rule: cause?.rule ?? rule, to }
  const isPortOnly = range !== undefined && range.from === undefined
  const source = isOne ? range.from : isPortOnly ? path.fields.source : undefined
  const sourcePort = keepsPort ? path.fields.sourcePort : undefined
  const fields = { ...path.fields, source, sourcePort, isSnat: true }
  const did = to === undefined ? 'source replaced by the address of the outgoing interface' : `source replaced by ${to}`
  return endBranch({ ...path, fields, sourceNat, sourceInside: undefined, sourceOutside: undefined }, 'accept', {
    ...createHop(place, did),
    action: 'snat',
  })
}

/** Without these options, SNAT keeps the source port unless it is in use. */
function changesPort({ action }: Rule): boolean {
  return action?.options.some(({ flag }) => ['--to-ports', '--random', '--random-fully'].includes(flag)) ?? false
}

function isRandom({ rule }: TargetContext): boolean {
  return rule.action?.options.some(({ flag }) => flag === '--random' || flag === '--random-fully') ?? false
}
