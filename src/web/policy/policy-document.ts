/** Reads and edits the rules of a policy's YAML. Edits go through the syntax tree, so comments survive. */
import { type Document, isCollection, isNode, isSeq, parseDocument, visit } from 'yaml'
import { isRecord } from '#manifests/text/raw-object'

export const sections = ['ingress', 'egress', 'ingressDeny', 'egressDeny'] as const
export type Section = (typeof sections)[number]
export type Span = { readonly from: number; readonly to: number }

export type Rule = {
  readonly section: Section
  readonly index: number
  /** `spec.ingress[0]`. */
  readonly path: string
  readonly peers: readonly string[]
  readonly ports: readonly string[]
  /** The YAML comment above the rule. */
  readonly comment: string
}

export type NewRule = {
  readonly section: 'ingress' | 'egress'
  readonly peer: string
  readonly namespace: string
  readonly port: string
  readonly protocol: string
}

const namespaceLabel = 'kubernetes.io/metadata.name'
const ciliumNamespaceLabel = 'k8s:io.kubernetes.pod.namespace'

const listOf = (value: unknown): readonly unknown[] => (Array.isArray(value) ? value : [])
const field = (value: unknown, name: string): unknown => (isRecord(value) ? value[name] : undefined)

/** Undefined while the YAML has a syntax error. */
export function rulesOf(document: Document): readonly Rule[] | undefined {
  if (document.errors.length > 0) return undefined
  try {
    const policy: unknown = document.toJS()
    const isCilium = field(policy, 'kind') !== 'NetworkPolicy'
    return sections.flatMap((section) =>
      listOf(field(field(policy, 'spec'), section)).map((rule, index) => ({
        section,
        index,
        path: `spec.${section}[${index}]`,
        peers: peersOf(rule, isCilium),
        ports: portsOf(rule),
        comment: commentOf(document, section, index),
      })),
    )
  } catch {
    // An undefined or circular alias is found only here.
    return undefined
  }
}

function commentOf(document: Document, section: Section, index: number): string {
  const node = document.getIn(index === 0 ? ['spec', section] : ['spec', section, index], true)
  return (isNode(node) && node.commentBefore?.trim()) || ''
}

function peersOf(rule: unknown, isCilium: boolean): readonly string[] {
  const entries = Object.entries(isRecord(rule) ? rule : {}).filter(
    ([key]) => /^(from|to)/.test(key) && key !== 'toPorts',
  )
  const peers = entries.flatMap(([, value]) => listOf(value).map(describePeer))
  // An empty Cilium rule matches nothing. An empty NetworkPolicy rule matches everything.
  return peers.length > 0
    ? peers
    : [isCilium && (entries.length > 0 || portsOf(rule).length === 0) ? 'No peer' : 'Any peer']
}

function describePeer(peer: unknown): string {
  if (!isRecord(peer)) return String(peer)
  if (peer.ipBlock !== undefined) return describePeer(peer.ipBlock)
  if (peer.cidr !== undefined) return [peer.cidr, ...listOf(peer.except)].join(' except ')
  if (peer.matchName ?? peer.matchPattern) return String(peer.matchName ?? peer.matchPattern)
  if (Object.keys(peer).some((key) => !/^(podSelector|namespaceSelector|matchLabels|matchExpressions)$/.test(key)))
    return JSON.stringify(peer)
  const pods =
    describeSelector(peer.podSelector ?? peer).replace(`${ciliumNamespaceLabel}=`, 'namespace ') || 'All pods'
  if (peer.namespaceSelector === undefined) return pods
  return `${pods} in ${describeSelector(peer.namespaceSelector).replace(`${namespaceLabel}=`, '') || 'any namespace'}`
}

function describeSelector(selector: unknown): string {
  const labels = Object.entries(field(selector, 'matchLabels') ?? {}).map(([key, value]) => `${key}=${value}`)
  const expressions = listOf(field(selector, 'matchExpressions')).map((one) =>
    [field(one, 'key'), field(one, 'operator'), ...listOf(field(one, 'values'))].join(' '),
  )
  return [...labels, ...expressions].join(', ')
}

function portsOf(rule: unknown): readonly string[] {
  const print = (port: unknown, protocol: string): string =>
    `${[field(port, 'port') ?? 'all', field(port, 'endPort')].filter((part) => part !== undefined).join('-')}/${field(port, 'protocol') ?? protocol}`
  return [
    ...listOf(field(rule, 'ports')).map((port) => print(port, 'TCP')),
    ...listOf(field(rule, 'toPorts')).flatMap((one) => listOf(field(one, 'ports')).map((port) => print(port, 'ANY'))),
    ...(field(rule, 'icmps') === undefined ? [] : ['ICMP']),
  ]
}

/** Where a field path is in the text. A missing field resolves to its closest parent. */
export function spanOf(document: Document, path: string): Span {
  for (const keys = path.match(/[^.[\]]+/g) ?? ['kind']; keys.length > 0; keys.pop()) {
    const node = document.getIn(keys, true)
    if (isNode(node) && node.range) return { from: node.range[0], to: node.range[1] }
  }
  return { from: 0, to: 0 }
}

export function removeRule(text: string, { section, index }: Pick<Rule, 'section' | 'index'>): string {
  const document = parseDocument(text)
  const rules = document.getIn(['spec', section], true)
  if (!isSeq(rules)) return text
  // The parser attaches the first rule's comment to the list.
  if (index === 0) rules.commentBefore = null
  rules.delete(index)
  // Removing the last rule must deny the direction, not stop restricting it.
  if (rules.items.length === 0) {
    if (document.get('kind') === 'NetworkPolicy') requirePolicyType(document, section)
    else rules.add(document.createNode({}))
  }
  return print(document, text)
}

export function addRule(text: string, rule: NewRule): string {
  const document = parseDocument(text)
  if (!isCollection(document.get('spec'))) return text
  const isCilium = document.get('kind') !== 'NetworkPolicy'
  const value = isCilium ? ciliumRule(rule) : networkPolicyRule(rule)
  const rules = document.getIn(['spec', rule.section], true)
  if (isSeq(rules)) {
    rules.flow = false
    rules.add(document.createNode(value))
  } else document.setIn(['spec', rule.section], document.createNode([value]))
  if (!isCilium) requirePolicyType(document, rule.section)
  return print(document, text)
}

function requirePolicyType(document: Document, section: Section): void {
  const type = section === 'ingress' ? 'Ingress' : 'Egress'
  const types = document.getIn(['spec', 'policyTypes'], true)
  if (isSeq(types) && !types.toJSON().includes(type)) types.add(document.createNode(type))
  if (!isSeq(types) && type === 'Egress')
    document.setIn(['spec', 'policyTypes'], document.createNode(['Ingress', type]))
}

const labelsOf = (text: string): object =>
  Object.fromEntries(text.split(',').map((pair) => pair.split('=').map((part) => part.trim())))

function networkPolicyRule({ section, peer, namespace, port, protocol }: NewRule): object {
  const selector = {
    ...(namespace !== '' && { namespaceSelector: { matchLabels: { [namespaceLabel]: namespace } } }),
    podSelector: { matchLabels: labelsOf(peer) },
  }
  return {
    [section === 'ingress' ? 'from' : 'to']: [peer.includes('=') ? selector : { ipBlock: { cidr: peer } }],
    ...(port !== '' && { ports: [{ protocol, port: Number(port) }] }),
  }
}

function ciliumRule({ section, peer, namespace, port, protocol }: NewRule): object {
  const side = section === 'ingress' ? 'from' : 'to'
  const matchLabels = { ...labelsOf(peer), ...(namespace !== '' && { [ciliumNamespaceLabel]: namespace }) }
  return {
    ...(peer.includes('=') ? { [`${side}Endpoints`]: [{ matchLabels }] } : { [`${side}CIDR`]: [peer] }),
    ...(port !== '' && { toPorts: [{ ports: [{ port, protocol }] }] }),
  }
}

function print(document: Document, original: string): string {
  visit(document, {
    Scalar: (_key, node) => {
      // kubectl reads YAML 1.1, where these words are booleans.
      if (node.type === undefined && /^(y|n|yes|no|on|off)$/i.test(String(node.value))) node.type = 'QUOTE_DOUBLE'
    },
  })
  return document.toString({ lineWidth: 0, flowCollectionPadding: false, indentSeq: !/^ {2}- /m.test(original) })
}
