/** NetworkPolicy as the Kubernetes documentation defines it. It imports nothing from the product, so it can judge it. */
import { loadAll } from 'js-yaml'

export type Pod = {
  namespace: string
  kind: string
  name: string
  labels: Record<string, string>
  port: number
  namespaceLabels?: Record<string, string>
}
/** A string is an IPv4 address outside the cluster. */
export type End = Pod | string

const numberOf = (address: string): number => address.split('.').reduce((sum, part) => sum * 256 + Number(part), 0)

export function isInside(address: string, cidr: string): boolean {
  const [first, length] = cidr.split('/')
  const size = 2 ** (32 - Number(length))
  return !cidr.includes(':') && Math.floor(numberOf(address) / size) === Math.floor(numberOf(first) / size)
}

export function selects({ matchLabels = {}, matchExpressions = [] }, labels: Record<string, string>): boolean {
  const holds = ({ key, operator, values = [] }): boolean =>
    ({
      In: values.includes(labels[key]),
      NotIn: !values.includes(labels[key]),
      Exists: key in labels,
      DoesNotExist: !(key in labels),
    })[operator]
  return Object.entries(matchLabels).every(([key, value]) => labels[key] === value) && matchExpressions.every(holds)
}

function isPeer({ ipBlock, namespaceSelector, podSelector = {} }, end: End, namespace: string): boolean {
  if (typeof end === 'string')
    return (
      ipBlock !== undefined &&
      isInside(end, ipBlock.cidr) &&
      !(ipBlock.except ?? []).some((cidr) => isInside(end, cidr))
    )
  const isInNamespace = namespaceSelector
    ? selects(namespaceSelector, { ...end.namespaceLabels, 'kubernetes.io/metadata.name': end.namespace })
    : end.namespace === namespace
  return ipBlock === undefined && isInNamespace && selects(podSelector, end.labels)
}

export function parsePolicies(texts: readonly string[]) {
  return texts.flatMap((text) => loadAll(text)).filter(Boolean)
}

export function allows(policies, source: End, target: End, port: number, protocol = 'TCP'): boolean {
  const isPort = (entry): boolean =>
    (entry.protocol ?? 'TCP') === protocol &&
    (entry.port === 'main'
      ? typeof target !== 'string' && target.port === port
      : entry.port <= port && port <= (entry.endPort ?? entry.port))
  const passes = (type: string, side: string, subject: End, peer: End): boolean => {
    const own = policies.filter(
      ({ metadata, spec }) =>
        typeof subject !== 'string' &&
        metadata.namespace === subject.namespace &&
        (spec.policyTypes ?? ['Ingress', spec.egress?.length && 'Egress']).includes(type) &&
        selects(spec.podSelector, subject.labels),
    )
    const admits = ({ metadata, spec }): boolean =>
      (spec[type.toLowerCase()] ?? []).some(
        (rule) =>
          (!rule[side]?.length || rule[side].some((one) => isPeer(one, peer, metadata.namespace))) &&
          (!rule.ports?.length || rule.ports.some(isPort)),
      )
    return own.length === 0 || own.some(admits)
  }
  return passes('Egress', 'to', source, target) && passes('Ingress', 'from', target, source)
}
