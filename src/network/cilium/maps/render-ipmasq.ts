/** Renders cilium_ipmasq, the destinations that are not masqueraded. Mirrors pkg/ipmasq, Cilium 1.16 to 1.19. */
import { load } from 'js-yaml'
import { type Prefix, parsePrefix, printPrefix } from '#base/prefix'
import type { Cluster, ConfigMap } from '#objects/model/cluster'
import { locationOf } from '#objects/model/meta'
import { mapsFinding } from './findings'
import { type EntrySource, entrySourceOf } from './map-source'
import type { NodeContext } from './node-context'

export type IpMasqRow = { readonly prefix: Prefix; readonly source: EntrySource }

const defaultRanges: readonly string[] = [
  '10.0.0.0/8',
  '172.16.0.0/12',
  '192.168.0.0/16',
  '100.64.0.0/10',
  '192.0.0.0/24',
  '192.0.2.0/24',
  '192.88.99.0/24',
  '198.18.0.0/15',
  '198.51.100.0/24',
  '203.0.113.0/24',
  '240.0.0.0/4',
]

type Config = {
  readonly ranges: readonly string[]
  readonly masksLinkLocal: boolean
  readonly masksLinkLocalIpv6: boolean
}

/** Link-local destinations are added unless the configuration masquerades them. */
export function renderIpMasq(context: NodeContext): readonly IpMasqRow[] {
  if (!context.settings.hasIpMasqAgent) return []
  const config = [...context.cluster.configMaps.values()].find(({ meta }) => meta.name === 'ip-masq-agent')
  const { ranges, masksLinkLocal, masksLinkLocalIpv6 } = readConfig(context, config)
  const isDefault = ranges.length === 0
  const all = [
    ...(isDefault ? defaultRanges : ranges),
    ...(masksLinkLocal ? [] : ['169.254.0.0/16']),
    ...(masksLinkLocalIpv6 ? [] : ['fe80::/10']),
  ]
  const rows = new Map<string, IpMasqRow>()
  for (const text of all) {
    const prefix = parsePrefix(text)?.prefix
    if (prefix === undefined || !context.settings.families.includes(prefix.ip.family)) continue
    const isOwn = ranges.includes(text)
    const source = isOwn
      ? entrySourceOf('masquerade', config?.meta, { path: 'data.config nonMasqueradeCIDRs' })
      : entrySourceOf('masquerade', undefined, { note: 'agent default' })
    rows.set(printPrefix(prefix), { prefix, source })
  }
  return [...rows.values()]
}

/** The non-masquerade CIDRs of ip-masq-agent, for any network plugin. Undefined if its ConfigMap is not in the input. */
export function rangesWithoutMasquerade({ configMaps }: Cluster): readonly Prefix[] | undefined {
  const config = [...configMaps.values()].find(({ meta }) => meta.name === 'ip-masq-agent')
  if (config === undefined) return undefined
  const { ranges } = readConfig({ findings: [] }, config)
  return (ranges.length === 0 ? defaultRanges : ranges).flatMap((text) => parsePrefix(text)?.prefix ?? [])
}

function readConfig({ findings }: Pick<NodeContext, 'findings'>, config: ConfigMap | undefined): Config {
  const nothing = { ranges: [], masksLinkLocal: false, masksLinkLocalIpv6: false }
  if (config === undefined) return nothing
  const parsed = parseYaml(config.data.config ?? Object.values(config.data)[0] ?? '')
  if (typeof parsed !== 'object' || parsed === null) {
    if (parsed === undefined) return nothing
    findings.push(
      mapsFinding('maps.bad-config', {
        message: 'the ip-masq-agent configuration is not a YAML mapping; assuming the defaults',
        ...locationOf(config.meta),
        path: 'data.config',
      }),
    )
    return nothing
  }
  const { nonMasqueradeCIDRs, masqLinkLocal, masqLinkLocalIPv6 } = parsed as Readonly<Record<string, unknown>>
  const texts = Array.isArray(nonMasqueradeCIDRs) ? nonMasqueradeCIDRs : []
  return {
    ranges: texts.filter((text): text is string => typeof text === 'string' && parsePrefix(text) !== undefined),
    masksLinkLocal: masqLinkLocal === true,
    masksLinkLocalIpv6: masqLinkLocalIPv6 === true,
  }
}

/** Returns undefined for an empty text, and null for invalid YAML. */
function parseYaml(text: string): unknown {
  if (text.trim() === '') return undefined
  try {
    return load(text)
  } catch {
    return null
  }
}
