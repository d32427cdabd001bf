/** The SQL version of `matchesFlow`: converts a filter to conditions on `flows f`. */
import { parsePrefix, printPrefix } from '#base/prefix'
import { canonicalAddress } from '#flows/address'
import type { FilterTerm, FlowCondition, FlowFilter, FlowSide, LabelRequirement } from '#flows/filter'
import { printDay } from '#flows/instant'
import { arrayLiteral } from '../engines/engine'
import type { SqlConditions } from './conditions'

/** The SQL columns that describe the source or the destination of a flow row. */
type EndColumns = {
  readonly namespace: string
  /** Null when this end is not a pod. */
  readonly podName: string
  readonly workloadKind: string
  readonly workloadName: string
  readonly labels: string
  readonly address: string
  readonly isAddress: string
}

const pod: EndColumns = {
  namespace: 'f.pod_namespace',
  podName: 'f.pod_name',
  workloadKind: 'f.pod_workload_kind',
  workloadName: 'f.pod_workload_name',
  labels: 'f.pod_labels_id',
  address: 'f.pod_ip',
  // Ingest rejects rows whose pod address is invalid.
  isAddress: 'f.pod_ip is not null',
}
const peer: EndColumns = {
  namespace: 'f.peer_namespace',
  podName: `case when coalesce(f.peer_kind, f.inferred_kind) <> 'service' then f.peer_name end`,
  workloadKind: 'f.peer_workload_kind',
  workloadName: 'f.peer_workload_name',
  labels: 'f.peer_labels_id',
  address: 'f.peer_ip',
  isAddress: `f.peer_range <> 'not-an-address'`,
}

/** A client's flow has the Service as its peer, and the backend workload in its `detail` column. */
const backend: EndColumns = {
  ...peer,
  namespace: `(f.detail #>> '{backend,namespace}')`,
  workloadKind: `(f.detail #>> '{backend,workload,kind}')`,
  workloadName: `(f.detail #>> '{backend,workload,name}')`,
}

export function addFilter(conditions: SqlConditions, filter: FlowFilter): void {
  if (filter.since !== undefined) {
    // A row's day is never before its last observation, so this condition prunes older partitions.
    conditions.add(`f.day >= ${conditions.parameter(printDay(filter.since))}::date`)
    conditions.add(`f.last_seen >= ${conditions.instant(filter.since)}`)
  }
  if (filter.until !== undefined) conditions.add(`f.first_seen < ${conditions.instant(filter.until)}`)
  for (const { anyOf, isNegated } of filter.terms) {
    const options = anyOf.map((condition) => `coalesce(${conditionSql(conditions, condition)}, false)`)
    const any = options.length === 0 ? 'false' : options.join(' or ')
    conditions.add(isNegated === true ? `not (${any})` : `(${any})`)
  }
}

/** The indexed filter fields, from most to least selective. */
const indexedFields = ['reporter', 'ip', 'workload', 'pod', 'namespace', 'decision']
const maxIndexScans = 40

/**
 * Returns equality conditions on indexed columns, at least one of which every matching row meets. The planner cannot use an index
 * for the conditions of `addFilter`.
 */
export function indexScans(on: SqlConditions, { terms }: FlowFilter): readonly string[] {
  const rank = ({ anyOf }: FilterTerm): number => Math.max(...anyOf.map(({ field }) => indexedFields.indexOf(field)))
  const [best] = terms
    .filter(({ anyOf, isNegated }) => !isNegated && anyOf.length * 2 <= maxIndexScans && anyOf.every(indexKeyOf))
    .sort((left, right) => rank(left) - rank(right) || left.anyOf.length - right.anyOf.length)
  const scans = (best?.anyOf ?? []).flatMap((condition) => {
    const [value = '', ...columns] = indexKeyOf(condition) ?? []
    return columns.map((column) => `${column} = ${on.parameter(value)}`)
  })
  return scans.length === 0 ? ['true'] : scans
}

/** Adds the filter together with its index conditions, for queries that read every matching row. */
export function addIndexedFilter(conditions: SqlConditions, filter: FlowFilter): void {
  addFilter(conditions, filter)
  conditions.add(`(${indexScans(conditions, filter).join(' or ')})`)
}

function indexKeyOf(condition: FlowCondition): readonly [value: string, ...columns: string[]] | undefined {
  switch (condition.field) {
    case 'reporter':
      return [condition.name, pod.podName]
    case 'ip':
      return [canonicalAddress(condition.address), pod.address, peer.address]
    case 'workload':
      return [condition.name, pod.workloadName, peer.workloadName, backend.workloadName]
    case 'namespace':
    case 'pod':
      return condition.namespace === undefined ? undefined : [condition.namespace, pod.namespace, peer.namespace]
    case 'decision':
      return [condition.decision.toUpperCase(), 'f.decision']
    default:
      return undefined
  }
}

function conditionSql(on: SqlConditions, condition: FlowCondition): string {
  switch (condition.field) {
    case 'reporter': {
      const name = `f.pod_name = ${on.parameter(condition.name)}`
      return both(namespaceSql(on, condition.namespace, pod), name)
    }
    case 'port': {
      const port = `case f.direction when 'INGRESS' then f.own_port else f.peer_port end = ${on.parameter(condition.port)}::int4`
      const { protocol } = condition
      return protocol === undefined ? port : both(port, `f.protocol = ${on.parameter(protocol.toUpperCase())}`)
    }
    case 'protocol':
      return `f.protocol = ${on.parameter(condition.protocol.toUpperCase())}`
    case 'decision':
      return `f.decision = ${on.parameter(condition.decision.toUpperCase())}`
    case 'direction':
      return `f.direction = ${on.parameter(condition.direction)}`
    case 'dns-name':
      return `coalesce(f.detail ->> 'lookup', f.detail ->> 'dnsName') = ${on.parameter(condition.name)}`
    case 'peer-kind':
      return condition.peerKind === 'none' ? 'f.peer_kind is null' : `f.peer_kind = ${on.parameter(condition.peerKind)}`
    case 'workload': {
      const atEnds = onSides(condition.side, (end) => endSql(on, condition, end))
      if (condition.side === 'from') return atEnds
      return `(coalesce(${atEnds}, false) or (f.direction = 'EGRESS' and ${endSql(on, condition, backend)}))`
    }
    default:
      return onSides(condition.side, (end) => endSql(on, condition, end))
  }
}

function onSides(side: FlowSide, sql: (end: EndColumns) => string): string {
  if (side === 'either') return `(coalesce(${sql(pod)}, false) or coalesce(${sql(peer)}, false))`
  const ownDirection = side === 'from' ? 'EGRESS' : 'INGRESS'
  return `case f.direction when '${ownDirection}' then ${sql(pod)} else ${sql(peer)} end`
}

function endSql(
  on: SqlConditions,
  condition: Extract<FlowCondition, { readonly side: FlowSide }>,
  end: EndColumns,
): string {
  switch (condition.field) {
    case 'pod': {
      const name = on.parameter(condition.namePrefix)
      return both(namespaceSql(on, condition.namespace, end), `starts_with(${end.podName}, ${name})`)
    }
    case 'namespace':
      return `${end.namespace} = ${on.parameter(condition.namespace)}`
    case 'workload': {
      const name = `${end.workloadName} = ${on.parameter(condition.name)}`
      const isKind = (word: string): string => `lower(${end.workloadKind}) = ${on.parameter(word.toLowerCase())}`
      const { namespaceOrKind: either } = condition
      const own = condition.kind === undefined ? '' : isKind(condition.kind)
      const kind = either === undefined ? own : `(${namespaceSql(on, either, end)} or ${isKind(either)})`
      return both(namespaceSql(on, condition.namespace, end), `${end.workloadKind} is not null`, name, kind)
    }
    case 'labels':
      return labelsSql(on, condition.requirements, end)
    case 'ip':
      return `${end.address} = ${on.parameter(canonicalAddress(condition.address))}`
    case 'cidr':
      return cidrSql(on, condition.cidr, end)
    default:
      return condition satisfies never
  }
}

function namespaceSql(on: SqlConditions, namespace: string | undefined, end: EndColumns): string {
  return namespace === undefined ? '' : `${end.namespace} = ${on.parameter(namespace)}`
}

/** Finds the matching label sets first, because there are far fewer of them than flows. */
function labelsSql(on: SqlConditions, requirements: readonly LabelRequirement[], end: EndColumns): string {
  const each = requirements.map(({ key, operator, values }) => {
    const name = `${on.parameter(key)}::text`
    const isOne = (): string =>
      `coalesce(l.labels ->> ${name} = any(${on.parameter(arrayLiteral(values))}::text[]), false)`
    switch (operator) {
      case 'In':
        return isOne()
      case 'NotIn':
        return `not ${isOne()}`
      case 'Exists':
        return `jsonb_exists(l.labels, ${name})`
      case 'DoesNotExist':
        return `not jsonb_exists(l.labels, ${name})`
      default:
        return operator satisfies never
    }
  })
  return `${end.labels} in (select l.labels_id from label_sets l where ${each.length === 0 ? 'true' : each.join(' and ')})`
}

/** Casts only valid addresses, because any other text would abort the statement. */
function cidrSql(on: SqlConditions, cidr: string, end: EndColumns): string {
  const prefix = parsePrefix(cidr)?.prefix
  if (prefix === undefined) return 'false'
  return `case when ${end.isAddress} then ${end.address}::inet <<= ${on.parameter(printPrefix(prefix))}::inet end`
}

function both(...conditions: readonly string[]): string {
  return `(${conditions.filter((condition) => condition !== '').join(' and ')})`
}
