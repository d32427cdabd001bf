/** The line `workload NAMESPACE/NAME KIND LABELS`: the pods for which a name stands. A second line adds a selector. */

import { undefinedOnError } from '#base/failure'
import { isGlob } from '#base/glob'
import { groupBy } from '#base/group-by'
import { memoize } from '#base/memoize'
import { badRequest } from '#diagnosis/context/query-error'
import { kindOfAlias } from '#objects/model/kind-aliases'
import type { AccessEnd, SelectedPods } from '#policies/access/access'
import { printAccessEnd, printAccessEnds } from '#policies/access/access-text'
import type { PatternEnd } from '#policies/patterns/pattern'
import { printEnd } from '#policies/patterns/pattern'
import { parseFieldsOf, printWithFields, splitAtFields } from '#policies/store/line-fields'
import type { EndWord } from './end-word'
import { parseEndWord, wordOfPattern } from './end-word'
import type { ServedPort } from './served-ports'
import { parseServedPorts, printServedPorts } from './served-ports'

export type WorkloadLine = {
  readonly namespace: string
  readonly name: string
  readonly kind: string
  readonly selectors: readonly SelectedPods[]
  /** The stated group to which its pods belong. */
  readonly group?: AccessEnd | undefined
  /** The ports of its pods and of its Services. Only the file of its own namespace has them. */
  readonly ports?: readonly ServedPort[] | undefined
  /** Its new name. The lines of this one stay only for the old pods. */
  readonly renamed?: WorkloadEnd | undefined
}

/** The workloads by `NAMESPACE/NAME`. Two of different kinds can share a name. */
export type WorkloadTable = ReadonlyMap<string, readonly WorkloadLine[]>

/** `text` follows the verb. */
export function parseWorkloadLine(
  text: string,
  place: string,
): { readonly line: WorkloadLine; readonly remark: string } {
  const [head, rest] = splitAtFields(text)
  const [title = '', kind = '', labels, further] = head.split(/\s+/)
  if (labels === undefined || further !== undefined || !/^\w+$/.test(kind))
    throw badRequest(
      `${place}: expected "workload NAMESPACE/NAME KIND LABELS", as in "workload shop/web Deployment app=web"`,
    )
  const pattern = parseWorkloadWord(title, place)
  if (pattern === undefined || pattern.workloadKind !== undefined)
    throw badRequest(`${place}: expected NAMESPACE/NAME after "workload"`)
  const { namespace, name } = pattern
  const { values, remark } = parseFieldsOf(rest, ['group', 'ports', 'renamed'], place)
  const [group, ports, successor] = [values.get('group'), values.get('ports'), values.get('renamed')]
  const renamed = successor === undefined ? undefined : parseWorkloadWord(successor, place)
  if (successor !== undefined && renamed === undefined)
    throw badRequest(`${place}: expected NAMESPACE/NAME after "renamed="`)
  const line = {
    namespace,
    name,
    kind: kindOfAlias(kind.toLowerCase()) ?? kind,
    selectors: [parsePodsWord(`${namespace}/${labels}`, place)],
    group: group === undefined ? undefined : parsePodsWord(group, place),
    ports: ports === undefined ? undefined : parseServedPorts(ports, place),
    renamed,
  }
  return { line, remark }
}

function parseWorkloadWord(text: string, place: string): WorkloadEnd | undefined {
  const { pattern } = parseEndWord(text, 'server', place)
  return pattern?.kind === 'workload' && !isGlob(pattern.namespace) ? pattern : undefined
}

export function parsePodsWord(text: string, place: string): SelectedPods {
  const { end } = parseEndWord(text, 'server', place)
  if (end?.kind === 'pods') return end
  throw badRequest(`${place}: expected labels such as app=web, and found ${text}`)
}

export function printWorkloadLines({
  namespace,
  name,
  kind,
  selectors,
  group,
  ports = [],
  renamed,
}: WorkloadLine): readonly string[] {
  return selectors.map((selector, at) =>
    printWithFields(`workload ${namespace}/${name} ${kind} ${printLabelsOf(selector)}`, {
      group: group && printAccessEnd(group),
      ports: at === 0 && ports.length > 0 && printServedPorts(ports),
      renamed: at === 0 && renamed !== undefined && printEnd(renamed),
    }),
  )
}

/** Returns the text of the pods of one namespace, without that namespace. */
export function printLabelsOf(end: AccessEnd): string {
  return printAccessEnd(end).replace(/^[^/]*\//, '')
}

/** The same as the key of its owner in a record, from which the id of a connection is made. */
export function keyOfWorkload({ namespace, kind, name }: Pick<WorkloadLine, 'namespace' | 'kind' | 'name'>): string {
  return `${namespace}/${kind}/${name}`
}

export function indexWorkloads(lines: readonly WorkloadLine[]): WorkloadTable {
  const joined = [...groupBy(lines, keyOfWorkload).values()].map((same) => ({
    ...same[0],
    selectors: [
      ...new Map(same.flatMap(({ selectors }) => selectors).map((end) => [printAccessEnd(end), end])).values(),
    ],
    group: same.find(({ group }) => group !== undefined)?.group,
    ports: same.flatMap(({ ports = [] }) => ports),
    renamed: same.find(({ renamed }) => renamed !== undefined)?.renamed,
  }))
  return groupBy(joined, ({ namespace, name }) => `${namespace}/${name}`)
}

export type WorkloadEnd = Extract<PatternEnd, { readonly kind: 'workload' }>

export function workloadsAt(
  table: WorkloadTable,
  { namespace, name, workloadKind }: WorkloadEnd,
): readonly WorkloadLine[] {
  return (table.get(`${namespace}/${name}`) ?? []).filter(
    ({ kind }) => (workloadKind ?? kind.toLowerCase()) === kind.toLowerCase(),
  )
}

/** Returns the shortest word for a workload. It has the kind only if another workload has the same name. */
export function wordOfWorkload(table: WorkloadTable, { namespace, name, kind }: WorkloadLine): EndWord {
  const isUnique = (table.get(`${namespace}/${name}`) ?? []).length < 2
  return wordOfPattern({ kind: 'workload', namespace, name, ...(!isUnique && { workloadKind: kind.toLowerCase() }) })
}

/** False for a workload whose line could not be read again, such as one without labels. */
export const isPrintableWorkload = memoize((line: WorkloadLine): boolean => {
  const isReadAgain = (text: string, at: number): boolean => {
    const parsed = undefinedOnError(() => parseWorkloadLine(text.replace(/^\w+ /, ''), '').line)
    const selector = line.selectors[at]
    return (
      parsed !== undefined &&
      selector !== undefined &&
      keyOfWorkload(parsed) === keyOfWorkload(line) &&
      printAccessEnds(parsed.selectors) === printAccessEnd(selector)
    )
  }
  return line.selectors.length > 0 && printWorkloadLines(line).every(isReadAgain)
})

export function isWordOf({ namespace, name, workloadKind }: WorkloadEnd, { pattern }: EndWord): boolean {
  return (
    pattern?.kind === 'workload' &&
    pattern.namespace === namespace &&
    pattern.name === name &&
    (workloadKind === undefined || (pattern.workloadKind ?? workloadKind) === workloadKind)
  )
}

/** Returns the workloads with a name, as the cluster or another file has them. */
export type WorkloadFinder = (namespace: string, name: string) => readonly WorkloadLine[]
