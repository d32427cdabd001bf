/** Finds the lines that select a deleted or renamed workload by labels, and not by its name. */

import { selectsAll } from '#network/policy/evaluate/describe-policy'
import { coversSelector } from '#network/policy/lint/covers'
import type { SelectedPods } from '#policies/access/access'
import { namespaceOfEnd } from '#policies/access/access'
import type { Renaming } from '#policies/check/check-renamed'
import { endOfLabeledPods } from '#policies/store/labeled-ends'
import type { EndWord } from '#policies/store/lines/end-word'
import { wordOfPattern } from '#policies/store/lines/end-word'
import type { Row } from '#policies/store/lines/row'
import type { WorkloadEnd, WorkloadLine } from '#policies/store/lines/workload-line'
import { isWordOf, keyOfWorkload } from '#policies/store/lines/workload-line'
import { hasOwnEnds, requiresLabel } from './former-workload'
import type { Match, PodsInput } from './match-pods'
import {
  findSelectedBy,
  findWorkloadLines,
  matchInside,
  matchLabels,
  matchNamespace,
  matchOfAll,
  matchOfAny,
  podsOfLine,
} from './match-pods'
import type { SplitWords } from './split-words'
import { splitWords } from './split-words'

/** `gone` has the keys of the other workloads that end with this one. */
export type EndedWorkload = {
  readonly end: WorkloadEnd
  readonly lines: readonly WorkloadLine[]
  readonly gone?: ReadonlySet<string>
}

/** Splits the ends of a row. `inside` is what ends with a workload: its name, a selector, or one value of a list. */
export function splitRow(
  input: PodsInput,
  row: Row,
  ended: EndedWorkload,
): Readonly<Record<'clients' | 'servers', SplitWords>> {
  const match = (word: EndWord): Match =>
    isWordOf(ended.end, word) ? 'yes' : hasOwnEnds(row) ? matchRemoved(input, word, ended, row.verb) : 'no'
  const hasSelectors = [...row.clients, ...row.servers].some(({ end }) => end?.kind === 'pods' && !selectsAll(end.pods))
  const pods = hasSelectors ? ended.lines.flatMap((line) => podsOfLine(input, line)) : []
  const targets = [...ended.lines.flatMap(({ selectors }) => selectors), ...pods.map(endOfLabeledPods)]
  return { clients: splitWords(row.clients, targets, match), servers: splitWords(row.servers, targets, match) }
}

/**
 * Says whether a selector ends with a workload: it has matched that workload, and matches no other one.
 * With `maybe`, a pod with the labels of the workload would get its rules, and the input does not show what else it stands for.
 */
function matchRemoved(input: PodsInput, { end }: EndWord, { lines, gone }: EndedWorkload, verb: Row['verb']): Match {
  if (end?.kind !== 'pods' || !requiresLabel(end)) return 'no'
  const selectors = lines.flatMap((line) => line.selectors)
  const hasOwnLabels = selectors.some(({ pods }) => coversSelector(pods, end.pods))
  if (!hasOwnLabels && !lines.some((line) => matchLabels(input, end.pods, line) === 'yes')) return 'no'
  const ofNamespace = matchNamespace(input, end.namespaces, lines[0]?.namespace ?? '')
  if (ofNamespace === 'no') return 'no'
  const isOther = (key: string): boolean => !gone?.has(key) && !lines.some((line) => keyOfWorkload(line) === key)
  const servesOthers = matchOfAny(
    findSelectedBy(input, end)
      .filter((other) => isOther(keyOfWorkload(other)))
      .map(({ namespace }) =>
        namespace === lines[0]?.namespace ? 'yes' : matchNamespace(input, end.namespaces, namespace),
      ),
  )
  if (servesOthers !== 'no') return servesOthers === 'yes' ? 'no' : 'maybe'
  if (selectors.some((own) => matchInside(input, end, own) === 'yes')) return 'yes'
  // A wider denial still protects against the next pod with these labels.
  if (verb === 'deny') return 'no'
  const showsOthers = input
    .cluster()
    .pods()
    .some((pod) => isOther(keyOfWorkload(pod)))
  return showsOthers ? ofNamespace : 'maybe'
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
  if (!hasOwnEnds(row)) return { rows: [], doubtful: [] }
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
