/** The line `platform`: what the rules of a directory depend on besides its other lines. */

import type { Prefix } from '#base/prefix'
import { containsPrefix, parsePrefixOrIp, printPrefix } from '#base/prefix'
import { privateRanges } from '#base/special-ranges'
import { badRequest } from '#diagnosis/context/query-error'
import { findNamePolicyKind } from '#objects/model/policy-kinds'
import type { AccessEnd, AccessSet } from '#policies/access/access'
import { parseAccessPorts, printAccessPorts } from '#policies/access/access-text'
import type { PolicyKind } from '#policies/record/policy-name'
import { choiceOf, parseFieldsOf, printWithFields } from '#policies/store/line-fields'
import type { PolicyPlatform } from '#policies/store/platform'
import { parseEndWord, wordOfEnd } from './end-word'

export type PlatformLine = PolicyPlatform & {
  /** The kind of a new policy. */
  readonly kind: PolicyKind
  /** False if no kind of policy can allow a DNS name. */
  readonly allowsNames: boolean
  readonly dns?: Pick<AccessSet, 'servers' | 'ports'> | undefined
  /** The addresses of the nodes and of the API server. They are stored only while a line names them. */
  readonly nodes?: readonly AccessEnd[] | undefined
  readonly apiServers?: readonly AccessEnd[] | undefined
  /** Wide private blocks around the addresses of the pods, the Services and the nodes. No rule depends on them. */
  readonly privateBlocks?: readonly Prefix[] | undefined
  /** Set if a pod is in a service mesh, so that the port on the wire can be another. */
  readonly hasMesh?: boolean | undefined
  /** Set if no command has read the cluster, so that all of this follows from the policies. */
  readonly isAssumed?: boolean | undefined
  /** The lines whose write lacked the objects that show whether they have their effect, such as `allow shop/web -> shop/api:80`. */
  readonly unchecked?: readonly string[] | undefined
}

export const unknownPlatform: PlatformLine = {
  kind: 'networkpolicy',
  hasCiliumPolicies: false,
  allowsNames: false,
  isAssumed: true,
}

export const kindNames: Readonly<Record<PolicyKind, string>> = {
  networkpolicy: 'NetworkPolicy',
  ciliumnetworkpolicy: 'CiliumNetworkPolicy',
}

export const policyKindChoices = ['networkpolicy', 'ciliumnetworkpolicy'] as const

/** How a network plugin differs from the API reference, by the word that the field `plugin` has for it. */
const deviations = {
  'ignores-end-port': 'losesPortRanges',
  'no-ipv6': 'lacksIpv6',
  'sees-cluster-ips': 'seesClusterIps',
  'shares-excepts': 'sharesExcepts',
} as const

const usualDnsPorts = '53,53/UDP'

export const platformKeys = [
  'kind',
  'also',
  'names',
  'dns',
  'dns_ports',
  'families',
  'plugin',
  'own_ranges',
  'nodes',
  'api_server',
  'mesh',
  'cluster',
  'unchecked',
]

/** `text` follows the bar. */
export function parsePlatformLine(
  text: string,
  place: string,
): { readonly line: PlatformLine; readonly remark: string } {
  const { values, remark } = parseFieldsOf(text, platformKeys, place)
  const listAt = <Value>(
    key: string,
    parse: (word: string) => Value | undefined,
    separator = ',',
  ): readonly Value[] | undefined =>
    values
      .get(key)
      ?.split(separator)
      .map((word) => parse(word) ?? rejectValue(key, word))
  const rejectValue = (key: string, word: string | undefined): never => {
    throw badRequest(`${place}: ${key} cannot be ${word}; restore the line from version control, or upgrade Portolan`)
  }
  const endsAt = (key: string): readonly AccessEnd[] | undefined =>
    listAt(key, (word) => parseEndWord(word, 'server', place).end, ' or ')
  const kind = choiceOf(values, 'kind', policyKindChoices, place) ?? 'networkpolicy'
  const hasCiliumPolicies = (choiceOf(values, 'also', ['ciliumnetworkpolicy'], place) ?? kind) === 'ciliumnetworkpolicy'
  const names = values.get('names')
  const namePolicyKind =
    names === undefined || names === 'none' ? undefined : (findNamePolicyKind(names) ?? rejectValue('names', names))
  const servers = endsAt('dns')
  const ports =
    parseAccessPorts(values.get('dns_ports') ?? usualDnsPorts) ?? rejectValue('dns_ports', values.get('dns_ports'))
  const flags = listAt('plugin', (word) => Object.entries(deviations).find(([name]) => name === word)?.[1]) ?? []
  const ranges = listAt('own_ranges', parsePrefixOrIp)
  const line = {
    kind,
    hasCiliumPolicies,
    namePolicyKind,
    allowsNames: names === undefined ? hasCiliumPolicies : namePolicyKind !== undefined,
    dns: servers && { servers, ports },
    families: listAt('families', (word) => (['ipv4', 'ipv6'] as const).find((family) => family === word)),
    ...Object.fromEntries(flags.map((flag) => [flag, true])),
    ownRanges: ranges?.filter((range) => !isPrivate(range)),
    privateBlocks: ranges?.filter(isPrivate),
    nodes: endsAt('nodes'),
    apiServers: endsAt('api_server'),
    hasMesh: choiceOf(values, 'mesh', ['yes'], place) !== undefined,
    isAssumed: choiceOf(values, 'cluster', ['unread'], place) !== undefined,
    unchecked: listAt('unchecked', (word) => word.trim(), ';'),
  }
  return { line, remark }
}

const isPrivate = (range: Prefix): boolean => privateRanges.some((block) => containsPrefix(block, range))

/** Separates the entries of the field `unchecked`, which can have commas and spaces themselves. */
export const uncheckedSeparator = '; '

export function printPlatformLine(line: PlatformLine): string {
  const { kind, hasCiliumPolicies, namePolicyKind, dns, families = [], ownRanges = [] } = line
  const printList = (words: readonly string[], separator = ','): string | undefined =>
    [...new Set(words)].sort().join(separator) || undefined
  const printEnds = (ends: readonly AccessEnd[] = []): string | undefined =>
    printList(
      ends.flatMap((end) => wordOfEnd(end)?.text ?? []),
      ' or ',
    )
  // Every rule for public addresses leaves out the private ones anyway, and those change with each new node.
  const publicRanges = ownRanges.filter((range) => !isPrivate(range))
  return printWithFields('platform', {
    kind: kindNames[kind],
    also: hasCiliumPolicies && kind === 'networkpolicy' && kindNames.ciliumnetworkpolicy,
    names: namePolicyKind?.kind ?? (hasCiliumPolicies && !line.allowsNames && 'none'),
    dns: printEnds(dns?.servers),
    dns_ports: dns !== undefined && printAccessPorts(dns.ports) !== usualDnsPorts && printAccessPorts(dns.ports),
    families: printList(families),
    plugin: printList(Object.entries(deviations).flatMap(([name, flag]) => (line[flag] ? name : []))),
    own_ranges: printList([...publicRanges, ...(line.privateBlocks ?? [])].map(printPrefix)),
    nodes: printEnds(line.nodes),
    api_server: printEnds(line.apiServers),
    mesh: line.hasMesh && 'yes',
    cluster: line.isAssumed && 'unread',
    unchecked: printList(line.unchecked ?? [], uncheckedSeparator),
  })
}
