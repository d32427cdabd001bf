/**
 * Selects the annotations, flags and variables for an archive. A name that the platform tables mention is kept, and so is a
 * value that cannot be a credential. Only other names need an entry here, and test/collect/collect.test.ts finds a missing one.
 */

import { parseIp } from '#base/ip'
import { isRecord } from '#base/json'
import { redactUrls } from '#base/redact-urls'
import { parseComponent } from '#objects/manifests/kinds/component'
import { reduceSettings } from '#objects/manifests/kinds/pod-settings'
import { tryParseJson } from '#objects/manifests/text/parse-json'
import type { RawRecord } from '#objects/manifests/text/raw-object'
import { components, distributions, plugins, podEniAnnotation } from '#objects/model/platforms'
import { decisionsAnnotation } from '#objects/model/policy-kinds'
import type { AddressFilter } from '#objects/model/reduce-setting'
import { reduceRouteAnnotation } from './reduce-routes'

/** The strings at any depth below the fields whose name matches. */
function namesIn(value: unknown, field: RegExp, isBelow = false): readonly string[] {
  if (typeof value === 'string') return isBelow ? [value] : []
  if (typeof value !== 'object' || value === null) return []
  return Object.entries(value).flatMap(([key, part]) => namesIn(part, field, isBelow || field.test(key)))
}

const tables = [components, distributions, plugins]
const flags = new Set([...namesIn(tables, /flag/i), 'proxy-mode', 'default-target-type', 'enable-policy'])
/** The flags that link a proxy to its classes, and those that define the entry points of Traefik. */
const proxyFlags =
  /^(?:(?:controller|ingress)[-.]class(?:-name)?|configfile|core\.defaultrulesyntax|providers\.\w+\.(?:ingress|controller)class|entrypoints\.[\w-]+\.(?:address|http\.redirections\.entrypoint\.to|http\.tls\.(?:certresolver|options)))$/i
const argumentAnnotations = new Set(namesIn(distributions, /^argsAnnotation$/))
const annotations = new Set([
  decisionsAnnotation,
  podEniAnnotation,
  ...namesIn(tables, /annotation/i),
  'alb.ingress.kubernetes.io/target-type',
  'ambient.istio.io/redirection',
  'argocd.argoproj.io/hook',
  'argocd.argoproj.io/sync-wave',
  'argocd.argoproj.io/tracking-id',
  'control-plane.alpha.kubernetes.io/leader',
  'endpoints.kubernetes.io/last-change-trigger-time',
  'external-dns.alpha.kubernetes.io/hostname',
  'helm.sh/hook',
  'ingressclass.kubernetes.io/is-default-class',
  'istio.io/dry-run',
  'istio.io/rev',
  'k8s.v1.cni.cncf.io/networks',
  'kube-vip.io/vipHost',
  'kubectl.kubernetes.io/default-container',
  'kubectl.kubernetes.io/restartedAt',
  'kubernetes.io/ingress.class',
  'kustomize.toolkit.fluxcd.io/reconcile',
  'kustomize.toolkit.fluxcd.io/ssa',
  'linkerd.io/proxy-version',
  'meta.helm.sh/release-name',
  'meta.helm.sh/release-namespace',
  'prometheus.io/scrape',
  'v1.multus-cni.io/default-network',
])
const annotationFamilies =
  /^(portolan\.dev\/|service\.cilium\.io\/|service\.kubernetes\.io\/topology-|service\.beta\.kubernetes\.io\/.*(probe.(request-path|protocol|port)|no_probe))/
const routeAnnotations =
  /^(?:nginx\.ingress|alb\.ingress|traefik\.ingress)\.kubernetes\.io\/(?:use-regex|rewrite-target|backend-protocol|ssl-redirect|canary(?:-weight.*|-by-header)?|group\.\w+|service\.serversscheme)$|^(?:traffic\.sidecar\.istio|(?:config\.)?linkerd)\.io\/(?:\w+Ports|\w+IPRanges|(?:skip-\w+|opaque)-ports|inject|default-inbound-policy)$/
const domainOf = (key: string): string => key.slice(0, key.indexOf('/') + 1)
/** Network plugins publish each node's addresses and tunnels in Node annotations. */
const pluginDomains = new Set(
  namesIn(plugins, /annotation/i)
    .map(domainOf)
    .filter(Boolean),
)
const lastApplied = 'kubectl.kubernetes.io/last-applied-configuration'

export function reduceAnnotations(given: RawRecord, kind: string): RawRecord {
  return Object.fromEntries(
    Object.entries(given).flatMap(([key, value]) => {
      const text = String(value)
      if (argumentAnnotations.has(key)) return [[key, JSON.stringify(reduceServerArguments(text))]]
      if (key === lastApplied) return [[key, JSON.stringify(reduceLastApplied(text, kind))]]
      // A path, such as the target of a rewrite, can have a token in its query.
      const kept =
        typeof value === 'string' ? redactUrls(/^[/$]/.test(text) ? text.replace(/\?.*/s, '?') : text) : value
      if (routeAnnotations.test(key)) return [[key, kept]]
      const ofRoute = /^(?:Ingress|Route|Service)$/.test(kind) ? reduceRouteAnnotation(key, text, kind) : undefined
      if (ofRoute !== undefined) return [[key, ofRoute]]
      const isRead =
        annotations.has(key) || annotationFamilies.test(key) || (kind === 'Node' && pluginDomains.has(domainOf(key)))
      const isPortList = /ports?$/i.test(key) && /^( *([a-z][a-z\d-]*:)?\d{1,5}(,|$))+$/.test(text)
      return isRead || isPortList || isSwitchOrAddress(text) ? [[key, kept]] : []
    }),
  )
}

/** Variables keep their names. Values keep their hosts and ports, and those of network components also their settings. */
export function reduceContainer(container: RawRecord, namespace = 'default', isKept?: AddressFilter): RawRecord {
  const { env, command, args, ...rest } = container
  const isComponent = parseComponent(container) !== undefined
  const addresses = reduceSettings(container, namespace, isKept)
  const variables = (Array.isArray(env) ? env : []).filter(isRecord).map(({ name, value, valueFrom }) => {
    const isWhole = isComponent && typeof value === 'string' && (flags.has(String(name)) || isSwitchOrAddress(value))
    const kept = isWhole ? value : addresses.env.get(String(name))
    return { name, ...(kept !== undefined && { value: kept }), ...(valueFrom !== undefined && { valueFrom }) }
  })
  const words = isComponent ? [command, args].flat().filter((word) => typeof word === 'string') : []
  const own = reduceFlags(words)
  const kept = [
    ...own,
    ...addresses.args.filter((word) => !own.some((one) => one.split('=')[0] === word.split('=')[0])),
  ]
  return {
    ...rest,
    ...(variables.length > 0 && { env: variables }),
    // Without any argument, the checks would assume that the flags are unknown.
    ...(words.length + kept.length > 0 && { args: kept.length > 0 ? kept : ['(removed)'] }),
  }
}

/** Finds flags as `flagValueOf` does, also inside a shell command. */
function reduceFlags(words: readonly string[]): readonly string[] {
  return [...words.join(' ').matchAll(/(?<=^| )(--?)([a-z][\w.-]*)(?:[= ]([^-\s]\S*)|(?= |$))/g)].flatMap(
    ([, dashes, name = '', value]) => {
      if (value === undefined) return dashes === '--' || flags.has(name) ? `--${name}` : []
      // k3s passes a flag on to a component as --kube-proxy-arg=proxy-mode=ipvs.
      const isRead =
        flags.has(name) || proxyFlags.test(name) || (name.endsWith('-arg') && flags.has(value.split('=')[0] ?? ''))
      return isRead || isSwitchOrAddress(value) ? `--${name}=${redactUrls(value)}` : []
    },
  )
}

/** The first word is the node's role. */
function reduceServerArguments(text: string): readonly string[] {
  const words = [tryParseJson(text)?.value].flat().filter((word) => typeof word === 'string')
  return [...words.slice(0, 1).filter((role) => /^(server|agent)$/.test(role)), ...reduceFlags(words)]
}

/** Keeps the parts that `lastAppliedValue` is asked for. */
function reduceLastApplied(text: string, kind: string): RawRecord {
  const manifest = tryParseJson(text)?.value
  const { metadata, spec }: RawRecord = isRecord(manifest) ? manifest : {}
  return {
    ...(isRecord(metadata) && { metadata: { labels: metadata.labels } }),
    ...(isRecord(spec) && kind === 'Service' && { spec: { ports: spec.ports } }),
  }
}

/** A boolean, or a list of IP addresses and CIDRs. */
export function isSwitchOrAddress(text: string): boolean {
  if (/^(true|false|enabled|disabled)$/i.test(text)) return true
  return text.split(',').every((part) => parseIp(part.trim().replace(/\/\d{1,3}$/, '')) !== undefined)
}
