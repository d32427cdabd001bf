/** The one form and order in which the ends and ports of rules are printed, so that equal access has equal text. */

import { distinctValues } from '#base/distinct-values'
import { printIp } from '#base/ip'
import { sortedJson } from '#base/json'
import { comparePrefixes, printPrefix } from '#base/prefix'
import { compareText } from '#base/text'
import type { LabelSelector } from '#objects/model/selector'
import type { AccessEnd, AccessPort } from '#policies/access/access'
import { blocksOf, namespaceOfEnd } from '#policies/access/access'
import { printAccessEnd } from '#policies/access/access-text'
import { isOneAddress } from '#policies/access/index-access'
import { requirementsOf } from '#policies/access/subtract-pods'
import { anyNamespace, labelsText } from '#policies/record/required-labels'
import { compareAccessPorts } from '#policies/rules/draft-access'

export function plainEnd(end: AccessEnd): AccessEnd {
  if (end.kind === 'range') return { ...end, except: end.except.toSorted(comparePrefixes) }
  return end.kind === 'pods'
    ? { ...end, namespaces: withPlainLabels(end.namespaces), pods: withPlainLabels(end.pods) }
    : end
}

export function sortEnds(ends: readonly AccessEnd[]): readonly AccessEnd[] {
  return ends.toSorted((a, b) =>
    a.kind === 'range' && b.kind === 'range'
      ? comparePrefixes(a.cidr, b.cidr) || a.except.length - b.except.length
      : compareText(printAccessEnd(a), printAccessEnd(b)),
  )
}

export function sortPorts(ports: readonly AccessPort[]): readonly AccessPort[] {
  return distinctValues(ports).toSorted((a, b) => compareAccessPorts(a, b))
}

/** Returns a key for the order in which rules are printed: entities, addresses, names and then pods. */
export function orderOfEnds(ends: readonly AccessEnd[]): string {
  const [end] = ends
  if (end?.kind === 'name') return `fqdn ${end.name}`
  if (end?.kind === 'range') {
    if (ends.length === 1 && isOneAddress(end)) return `cidr ${printIp(end.cidr.ip)}`
    const blocks = ends.flatMap(blocksOf)
    return `cidr ${[...blocks.map(({ cidr }) => cidr), ...blocks.flatMap(({ except }) => except)].map(printPrefix)}`
  }
  if (end?.kind !== 'pods') return `anywhere ${ends.map((one) => (one.kind === 'entity' ? one.name : 'all'))}`
  const { namespaces, pods } = end
  if (namespaces.matchExpressions.length > 0) return `kept ${JSON.stringify([namespaces, pods])}`
  const only = Object.keys(namespaces.matchLabels).length === 1 ? namespaceOfEnd(end) : undefined
  const expressions = pods.matchExpressions.map(({ key, operator, values }) => ` ${key} ${operator} ${values}`)
  return `sel:${only ?? anyNamespace + labelsText(namespaces.matchLabels)}:${labelsText(pods.matchLabels)}${expressions.join('')}`
}

/** Returns the selector in one form: sorted, and with each requirement for a single value as a label. */
export function withPlainLabels(selector: LabelSelector): LabelSelector {
  const sorted = requirementsOf(selector).map((one) => ({ ...one, values: one.values.toSorted() }))
  const requirements = distinctValues(sorted).toSorted((a, b) => compareText(sortedJson(a), sortedJson(b)))
  const single = requirements.filter(({ operator, values }) => operator === 'In' && values.length === 1)
  const labels = single.filter((one) => single.find(({ key }) => key === one.key) === one)
  return {
    matchLabels: Object.fromEntries(labels.map(({ key, values }) => [key, values.join()])),
    matchExpressions: requirements.filter((one) => !labels.includes(one)),
  }
}
