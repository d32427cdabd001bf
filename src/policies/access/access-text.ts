/** The text of access, such as `shop/app=web -> shop/app=db on 5432`. Equal access has equal text, and it can be read back. */

import { memoize } from '#base/memoize'
import { printPortRange } from '#base/port-range'
import { printPrefix } from '#base/prefix'
import type { LabelSelector, SelectorExpression } from '#objects/model/selector'
import type { Access, AccessEnd, AccessPort, AccessSet } from './access'

export function printAccess({ client, server, ports }: Access): string {
  return printAccessSet({ clients: [client], servers: [server], ports })
}

export function printAccessSet({ clients, servers, ports }: AccessSet): string {
  const printEnds = (ends: readonly AccessEnd[]): string =>
    sortedOnce(ends.map((end) => printAccessEnd(end))).join(' or ')
  return `${printEnds(clients)} -> ${printEnds(servers)} on ${sortedOnce(ports.map(printPort)).join()}`
}

function sortedOnce(texts: readonly string[]): readonly string[] {
  return [...new Set(texts)].sort()
}

export const printAccessEnd = memoize((end: AccessEnd): string => {
  switch (end.kind) {
    case 'pods':
      return `${printNamespaces(end.namespaces)}/${printRequirements(end.pods)}`
    case 'range':
      return [printPrefix(end.cidr), ...sortedOnce(end.except.map(printPrefix)).map((range) => `!${range}`)].join()
    case 'name':
    case 'entity':
      return `${end.kind}:${end.name}`
    case 'other':
      return `other:${end.digest}`
    default:
      return end.kind
  }
})

/** Returns the ends without repetitions. */
export function distinctEnds(ends: readonly AccessEnd[]): readonly AccessEnd[] {
  return [...new Map(ends.map((end) => [printAccessEnd(end), end])).values()]
}

function printNamespaces(selector: LabelSelector): string {
  const text = printRequirements(selector)
  const [, name] = /^kubernetes\.io\/metadata\.name=([a-z\d-]+)$/.exec(text) ?? []
  return name ?? (text === '*' ? text : `{${text}}`)
}

function printRequirements({ matchLabels, matchExpressions }: LabelSelector): string {
  const labels = Object.entries(matchLabels).map(([key, value]) => `${key}=${value}`)
  return sortedOnce([...labels, ...matchExpressions.map(printRequirement)]).join() || '*'
}

function printRequirement({ key, operator, values }: SelectorExpression): string {
  if (operator === 'Exists') return `${key}=*`
  if (operator === 'DoesNotExist') return `!${key}`
  return `${key}${operator === 'NotIn' ? '!=' : '='}${sortedOnce(values).join('+')}`
}

function printPort(port: AccessPort): string {
  if (port.kind === 'all') return '*'
  const text = port.kind === 'named' ? port.name : printPortRange(port, '-')
  return port.protocol === 'TCP' ? text : `${text}/${port.protocol}`
}
