/** The rules that match a connection at both ends, each with its owner and its text. */

import { printRef } from '#base/finding'
import { memoize } from '#base/memoize'
import type { PortRanges } from '#network/policy/evaluate/connection-set'
import { selectRules } from '#network/policy/evaluate/select-rules'
import type { MatchedRule } from '#network/policy/evaluate/semantics'
import type { Direction, PolicyRule } from '#network/policy/rules/policy-rule'
import type { Cluster } from '#objects/model/cluster'
import type { Meta } from '#objects/model/meta'
import { policyMapsOf } from '#objects/model/policy-kinds'
import { isOfPortolan } from '#policies/access/access-of'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import { type Assessed, viewOf, viewOfPolicy } from '#policies/assessment/namespace-view'
import type { PathStep } from '#policies/reach/find-paths'
import type { Population } from '#policies/reach/population'
import { placeOf, type RulePlace } from '#policies/review/describe-item'
import { describePeer, describePorts } from '#query/map/rule-text'

export type RowRule = Omit<RulePlace, 'lock'> & {
  readonly direction: Direction
  /** What it does, as a sentence without its place. */
  readonly text: string
  /** The name of its policy, with the namespace. */
  readonly name: string
  /** Who maintains its policy, such as `from the Helm release redis`. It is null for Portolan. */
  readonly owner: string | null
  /** Set if a decision can change it. */
  readonly isEditable: boolean
  /** Its lines in the file, with the comment above them. An applied policy has none. */
  readonly source: readonly string[]
}

/** `isOpen` is set if no policy limits that direction. */
export type RulesAtEnd = { readonly isOpen: boolean; readonly rules: readonly RowRule[] }

export type RuleSources = {
  readonly assessment: ClusterAssessment
  readonly population: Population
  readonly under: 'applied' | 'files'
}

/** Returns the rules of one direction that have any of these ports. It is undefined for an end that is not a workload. */
export function describeRules(
  { assessment, population, under }: RuleSources,
  { ends }: Pick<PathStep, 'ends'>,
  direction: Direction,
  ports: PortRanges,
): RulesAtEnd | undefined {
  const [subject, peer] = direction === 'egress' ? [ends.source, ends.target] : [ends.target, ends.source]
  if (subject.owner === undefined) return undefined
  const { policyIndex } = population
  const { policies, matched } = selectRules(policyIndex, direction, {
    subject: subject.member.of,
    peer: peer.member.of,
    locality: 'apart',
  })
  const { namespace } = subject.owner
  const view = under === 'files' && assessment.workspace.has(namespace) ? viewOf(assessment, namespace) : undefined
  const onPorts = matched.filter(({ rule }) => mayHavePorts(rule, ports))
  return {
    isOpen: !policies.some(({ isolates }) => isolates) && matched.length === 0,
    // In a mesh, the rule has the port of the tunnel.
    rules: (onPorts.length > 0 ? onPorts : matched).map((one) => describeRule(policyIndex.cluster, view, one)),
  }
}

function mayHavePorts({ ports: own }: PolicyRule, ports: PortRanges): boolean {
  if (own === 'any') return true
  return own.some((port) =>
    [...ports].some(
      ([protocol, ranges]) =>
        (port.protocol ?? protocol) === protocol &&
        (port.kind === 'named' || ranges.some(({ from, to }) => from <= port.range.to && port.range.from <= to)),
    ),
  )
}

function describeRule(cluster: Cluster, view: Assessed | undefined, { policy, rule, peers }: MatchedRule): RowRule {
  const { object } = policy.source
  const { lock, ...place }: RulePlace = view
    ? placeOf(view, { policy, path: rule.path })
    : { policy: printRef(object), path: rule.path }
  const admitted = rule.peers === 'any' ? 'everyone' : peers.map((one) => describePeer(one)).join(' and ')
  const verb = { allow: 'allows', deny: 'denies', pass: 'passes on' }[rule.action]
  const home = view && viewOfPolicy(view, policy)
  const text = home && place.file !== undefined ? home.files.get(place.file.slice(home.root.length)) : undefined
  return {
    ...place,
    direction: policy.direction,
    name: [object.namespace, object.name].filter(Boolean).join('/'),
    text: `${rule.path} of ${place.policy} ${verb} ${admitted}, on ${describePorts(rule).join(', ')}`,
    owner: wordOwner(metasByName(cluster).get(`${object.namespace ?? ''}/${object.name}`), place, view !== undefined),
    isEditable: place.file !== undefined && lock === undefined,
    source: text === undefined ? [] : linesOfRule(text, place.line ?? 1),
  }
}

const metasByName = memoize(
  (cluster: Cluster) =>
    new Map(
      policyMapsOf(cluster)
        .flatMap((policies) => [...policies.values()])
        .map(({ meta }) => [`${meta.namespace}/${meta.name}`, meta]),
    ),
)

function wordOwner(meta: Meta | undefined, { file }: RulePlace, hasFiles: boolean): string | null {
  if (meta !== undefined && isOfPortolan(meta)) return null
  const { labels = {}, annotations = {} } = meta ?? {}
  const isOfChart = labels['app.kubernetes.io/managed-by'] === 'Helm' || 'helm.sh/chart' in labels
  const release = annotations['meta.helm.sh/release-name'] ?? (isOfChart && labels['app.kubernetes.io/instance'])
  if (release) return `from the Helm release ${release}`
  if (isOfChart) return labels['helm.sh/chart'] ? `from the chart ${labels['helm.sh/chart']}` : 'from a Helm chart'
  if (file !== undefined) return `handwritten in ${file}`
  return hasFiles ? 'applied, and not in the files' : 'not written by Portolan'
}

const [maxLines, maxColumns] = [60, 200]

/** Returns the item of a YAML list that starts at a line, with the comment above it. */
function linesOfRule(text: string, line: number): readonly string[] {
  const lines = text.split(/\r?\n/)
  const indentOf = (one = ''): number => one.search(/\S|$/)
  const indent = indentOf(lines[line - 1])
  const isComment = (one = ''): boolean => one.trimStart().startsWith('#') && indentOf(one) === indent
  let [start, end] = [line - 1, line]
  while (start > 0 && isComment(lines[start - 1])) start--
  while (end < lines.length && indentOf(lines[end]) > indent) end++
  const own = lines.slice(start, end).map((one) => one.slice(indent))
  const shown = own.slice(0, maxLines).map((one) => (one.length > maxColumns ? `${one.slice(0, maxColumns)}…` : one))
  return own.length > maxLines ? [...shown, '…'] : shown
}
