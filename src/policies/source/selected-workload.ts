/** Finds the lines that select a deleted or renamed workload by labels, and not by its name. */

import { selectsAll } from '#network/policy/evaluate/describe-policy'
import { coversSelector } from '#network/policy/lint/covers'
import type { SelectedPods } from '#policies/access/access'
import { namespaceOfEnd } from '#policies/access/access'
import { requirementsOf } from '#policies/access/subtract-pods'
import type { Renaming } from '#policies/check/check-renamed'
import type { EndWord } from '#policies/store/lines/end-word'
import { wordOfPattern } from '#policies/store/lines/end-word'
import type { Row } from '#policies/store/lines/row'
import { isDerivedRow } from '#policies/store/lines/row'
import type { WorkloadEnd, WorkloadLine } from '#policies/store/lines/workload-line'
import { keyOfWorkload } from '#policies/store/lines/workload-line'
import type { Match, PodsInput } from './match-pods'
import {
  findSelectedBy,
  findWorkloadLines,
  matchInside,
  matchLabels,
  matchNamespace,
  matchOfAll,
  matchOfAny,
} from './match-pods'

/**
 * Says whether a selector ends with a workload. With `no`, it is not about that workload, or it still serves another one.
 * With `maybe`, a pod with the labels of the workload would get its rules, and it can stand for further pods.
 */
export function matchRemoved(input: PodsInput, { end }: EndWord, lines: readonly WorkloadLine[]): Match {
  if (end?.kind !== 'pods') return 'no'
  const selectors = lines.flatMap((line) => line.selectors)
  const hasOwnLabels = selectors.some(({ pods }) => coversSelector(pods, end.pods))
  const hasFewerLabels =
    requirementsOf(end.pods).some(({ operator }) => operator === 'In') &&
    selectors.some(({ pods }) => coversSelector(end.pods, pods))
  const namespace = lines[0]?.namespace ?? ''
  if (!(hasOwnLabels || hasFewerLabels) || matchNamespace(input, end.namespaces, namespace) === 'no') return 'no'
  const keys = lines.map(keyOfWorkload)
  const others = findSelectedBy(input, end).filter((other) => !keys.includes(keyOfWorkload(other)))
  if (others.some((other) => !hasOwnLabels || other.namespace === namespace)) return 'no'
  return selectors.some((own) => matchInside(input, end, own) === 'yes') ? 'yes' : 'maybe'
}

/**
 * Returns the connections that a row gives the former workload by a selector which misses its successor, with the former name.
 * `doubtful` are the selectors of which the input does not show whether they had the former workload.
 */
export function namedRowsOf(
  input: PodsInput,
  row: Row,
  renaming: Renaming,
): { readonly rows: readonly Row[]; readonly doubtful: readonly EndWord[] } {
  if (isDerivedRow(row) || row.fields.get('by') === 'platform') return { rows: [], doubtful: [] }
  const matchOf = ({ end }: EndWord): Match => (end?.kind === 'pods' ? matchLost(input, end, renaming) : 'no')
  const named = (own: Row, side: 'clients' | 'servers'): readonly Row[] =>
    own[side].flatMap((word) => {
      const fields = word.end?.kind === 'pods' ? fieldsWithName(own, word.end, side) : undefined
      return fields === undefined || matchOf(word) !== 'yes'
        ? []
        : { ...own, [side]: [wordOfPattern(renaming.former)], fields }
    })
  const asClient = named(row, 'clients')
  return {
    rows: [...asClient, ...[row, ...asClient].flatMap((own) => named(own, 'servers'))],
    doubtful: row.verb === 'deny' ? [] : [...row.clients, ...row.servers].filter((word) => matchOf(word) === 'maybe'),
  }
}

function matchLost(input: PodsInput, end: SelectedPods, { former, successor }: Renaming): Match {
  const matchPods = (workload: WorkloadEnd): Match =>
    matchOfAny(findWorkloadLines(input, workload).map((line) => matchLabels(input, end.pods, line)))
  if ((namespaceOfEnd(end) ?? former.namespace) !== former.namespace) return 'no'
  const had = matchOfAll([matchPods(former), matchNamespace(input, end.namespaces, former.namespace)])
  if (had === 'no') return 'no'
  const keepsNamespace =
    successor.namespace === former.namespace || matchNamespace(input, end.namespaces, successor.namespace) === 'yes'
  return keepsNamespace && (selectsAll(end.pods) || matchPods(successor) === 'yes') ? 'no' : had
}

/** Returns the fields with which a name has rules at the same ends as a selector. It is undefined if no end has one. */
function fieldsWithName(
  { verb, fields }: Row,
  end: SelectedPods,
  side: 'clients' | 'servers',
): Row['fields'] | undefined {
  // A baseline is for every pod of a namespace.
  const own = fields.get('by') === 'baseline' ? new Map([...fields, ['by', 'adopted']]) : fields
  if (verb === 'deny' || namespaceOfEnd(end) !== undefined || selectsAll(end.namespaces)) return own
  // A line has no rule in the namespaces that it selects by their labels.
  const only = side === 'clients' ? 'ingress' : 'egress'
  return [only, 'both'].includes(fields.get('only') ?? only) ? new Map([...own, ['only', only]]) : undefined
}
