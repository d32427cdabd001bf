/** Builds a server block's plugin chain in CoreDNS's fixed order, regardless of the Corefile's. */
import type { Cluster } from '#objects/model/cluster'
import type { EndpointSlice } from '#objects/model/endpoint-slice'
import { clusterNameservers } from '../cluster-nameservers'
import type { Directive, ServerBlock } from '../corefile/corefile'
import { emptyReply, withUncertainty } from '../record'
import { indexZone, type ZoneIndex } from '../zone/zone-index'
import type { KubernetesOptions } from './kubernetes-options'
import { parseKubernetesPlugin } from './parse-kubernetes-plugin'
import { chainPlugins, type DnsHandler, type Plugin } from './plugin'
import type { PluginReporter } from './plugin-notes'
import { isKnownPlugin, nonAnsweringPlugins, pluginMayAnswer, pluginOrder } from './plugin-order'
import { serveAutopath } from './serve-autopath'
import { serveCache } from './serve-cache'
import { serveForward } from './serve-forward'
import { parseHostsPlugin, type ReadFile, serveHosts } from './serve-hosts'
import { serveKubernetes } from './serve-kubernetes'
import { parseRewritePlugin, serveRewrites } from './serve-rewrite'
import { parseTemplatePlugin, serveTemplates } from './serve-template'

export type PluginChainInput = {
  readonly cluster: Cluster
  readonly slices: readonly EndpointSlice[]
  readonly nodeSearch?: readonly string[]
  /** What a server other than CoreDNS does differently. */
  readonly options?: Partial<KubernetesOptions> | undefined
  readonly notes: PluginReporter
  readonly lookUp: DnsHandler
  readonly readFile: ReadFile
}

export type PluginChain = { readonly answer: DnsHandler; readonly zones: readonly string[] }

type Kubernetes = { readonly options: KubernetesOptions; readonly index: ZoneIndex }

export function buildPluginChain(block: ServerBlock, input: PluginChainInput): PluginChain {
  const found = block.directives.find(({ name }) => name === 'kubernetes')
  const options = found && { ...parseKubernetesPlugin(found, block.zones, input.notes), ...input.options }
  const kubernetes = options === undefined ? undefined : { options, index: indexZone(input, options) }
  const names = [...new Set(block.directives.map(({ name }) => name))].filter((name) => !nonAnsweringPlugins.has(name))
  const ordered = names.sort((a, b) => placeOf(a) - placeOf(b))
  const plugins = ordered.flatMap((name): readonly Plugin[] => {
    const directives = block.directives.filter((directive) => directive.name === name)
    return pluginsOf(name, directives, { block, input, kubernetes })
  })
  const last: DnsHandler = ({ name }) =>
    emptyReply('SERVFAIL', 'server', `no plugin of this server block answers for ${name}`)
  return { answer: chainPlugins(plugins, last), zones: options?.zones ?? [] }
}

/** An unknown plugin could be anywhere in the chain, so it is assumed to be first. */
function placeOf(name: string): number {
  return pluginOrder.indexOf(name)
}

type Building = {
  readonly block: ServerBlock
  readonly input: PluginChainInput
  readonly kubernetes: Kubernetes | undefined
}

function pluginsOf(name: string, directives: readonly Directive[], building: Building): readonly Plugin[] {
  const { block, input, kubernetes } = building
  const { notes, lookUp } = input
  const { zones } = block
  switch (name) {
    case 'cache':
      return directives.slice(0, 1).map((directive) => serveCache(directive, zones))
    case 'rewrite':
      return [serveRewrites(directives.flatMap((directive) => parseRewritePlugin(directive, notes)))]
    case 'autopath':
      return directives.slice(0, 1).map((directive) => autopathOf(directive, building))
    case 'template': {
      const templates = directives.flatMap((directive) => parseTemplatePlugin(directive, zones, notes) ?? [])
      return [serveTemplates(templates, lookUp)]
    }
    case 'hosts':
      return directives.slice(0, 1).map((directive) => serveHosts(parseHostsPlugin(directive, zones, input)))
    case 'kubernetes': {
      if (kubernetes === undefined) return []
      const { service } = clusterNameservers(input.cluster)
      return [serveKubernetes({ ...kubernetes, lookUp, ...(service !== undefined && { own: service }) })]
    }
    case 'forward':
    case 'grpc':
    case 'proxy':
      return directives.map(serveForward)
    default:
      return directives.map((directive) => doubtful(directive, notes))
  }
}

function autopathOf(directive: Directive, { block, input, kubernetes }: Building): Plugin {
  if (directive.args.at(-1) === '@kubernetes' && kubernetes?.options.pods !== 'verified') {
    input.notes.note('dns.autopath-without-pods', directive, {
      message: 'autopath @kubernetes has no effect without "pods verified" in the kubernetes plugin',
    })
  }
  const deps = { nodeSearch: input.nodeSearch ?? [], ...(kubernetes !== undefined && { kubernetes }) }
  return serveAutopath(directive, block.zones, deps)
}

function doubtful(directive: Directive, notes: PluginReporter): Plugin {
  const { name } = directive
  const isKnown = isKnownPlugin(name)
  notes.note('dns.unknown-plugin', directive, {
    message: isKnown
      ? `Portolan does not know the records of plugin ${name}; queries that it may answer are marked`
      : `Portolan does not know the plugin ${name}, which may answer any query; answers are marked`,
  })
  const doubt = isKnown ? `plugin ${name} may answer instead` : `the unknown plugin ${name} may answer first`
  return {
    name,
    serve: (question, next) => {
      const reply = next(question)
      return pluginMayAnswer(directive, question) ? withUncertainty(reply, doubt) : reply
    },
  }
}
