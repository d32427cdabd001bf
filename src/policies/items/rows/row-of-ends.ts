/** Writes the ends of a connection as the words of a row. A workload gets its name, and any other end its labels or its address. */

import { getOrAdd } from '#base/get-or-add'
import { groupBy } from '#base/group-by'
import { memoize } from '#base/memoize'
import { compareText } from '#base/text'
import { type AccessEnd, namespaceOfEnd, podsIn } from '#policies/access/access'
import { type AccessLine, canBeWidened, isNote, type LineSide } from '#policies/access/access-line'
import { distinctEnds, printAccessEnd } from '#policies/access/access-text'
import { isSameEnd } from '#policies/access/beyond'
import { groupOfEnd } from '#policies/assessment/groups-of-ends'
import type { Assessed } from '#policies/assessment/namespace-view'
import { selectorEndOf } from '#policies/assessment/workload-ends'
import { ownersWithTitle } from '#policies/decisions/owners-by-title'
import { servedPortsOf } from '#policies/reach/service-ports'
import type { PodOwner } from '#policies/record/pod-owners'
import type { AddedRow } from '#policies/source/choice-text'
import { type EndWord, wordOfEnd, wordOfPattern } from '#policies/store/lines/end-word'
import type { PlatformLine } from '#policies/store/lines/platform-line'
import { resolveWord } from '#policies/store/lines/resolve-word'
import { fieldsOf, isPrintablePort, isWorkloadField, type Row, rowPortsOf } from '#policies/store/lines/row'
import { isPrintableWorkload, type WorkloadLine } from '#policies/store/lines/workload-line'
import { titleOfSide } from '#policies/store/titled-ends'
import { platformOfFile, storedContextOf } from './head-lines'

/** The workloads whose selectors are among the ends of a set. */
export type NamedWorkloads = Partial<Record<LineSide, WorkloadLine | undefined>>

/** `fields` are those that change its rules. It returns nothing if no line can have an end, as a name with a space cannot. */
export function rowsOfEnds(
  view: Assessed,
  line: AccessLine,
  workloads: NamedWorkloads,
  fields: Readonly<Record<string, string | false | undefined>> = {},
): readonly AddedRow[] {
  const { namespace } = view
  const [client, server] = [sideOfRow(view, line, 'client', workloads), sideOfRow(view, line, 'server', workloads)]
  if (client.words.length === 0 || server.words.length === 0) return []
  const only = line.verb === 'deny' ? undefined : isNote(line) && line.by !== 'accepted' ? 'none' : line.direction
  const own = fieldsOf({ only, ...client.fields, ...server.fields, ...fields })
  const byProtocol = groupBy(line.ports.filter(isPrintablePort), (port) => (port.kind === 'all' ? '' : port.protocol))
  return [...byProtocol.values()]
    .flatMap((ports) => (rowPortsOf(ports).list.length === ports.length ? [ports] : ports.map((port) => [port])))
    .map((ports) => ({
      namespace,
      row: { verb: line.verb, clients: client.words, servers: server.words, ports: rowPortsOf(ports), fields: own },
      line,
      workloads: [client.workload, server.workload].filter((one) => one !== undefined),
    }))
}

/** Returns the rows of a line without a rule, such as a denial. Its title has the names of its workloads. */
export function rowsOfNote(view: Assessed, line: AccessLine): readonly AddedRow[] {
  const workloadAt = (side: LineSide): WorkloadLine | undefined => {
    const [title, ends] = [titleOfSide(line, side), side === 'client' ? line.clients : line.servers]
    const stored = storedContextOf(view).workloads.get(title) ?? []
    const present = ownersWithTitle(view.inventory, title).flatMap((owner) => workloadOfOwner(view, owner) ?? [])
    // A second `workload` line would give the new pods every allowed connection, which a denial must not do.
    return [...stored, ...present.filter(({ kind }) => !stored.some((one) => one.kind === kind))]
      .map((one) => ({ ...one, selectors: one.selectors.filter((own) => ends.some((end) => isSameEnd(end, own))) }))
      .find(({ selectors }) => selectors.length > 0)
  }
  return rowsOfEnds(view, line, { client: workloadAt('client'), server: workloadAt('server') })
}

/** `selector` is that of its next pods, if those have other labels. */
export function workloadOfOwner(
  view: Assessed,
  owner: PodOwner,
  selector = selectorEndOf(view, owner),
): WorkloadLine | undefined {
  if (selector === undefined) return undefined
  const { namespace, name, kind } = owner
  return getOrAdd(knownWorkloads(view.assessment)(owner), printAccessEnd(selector), () => {
    const group = groupOfEnd(view.assessment, selector, undefined)
    return { namespace, name, kind, selectors: [selector], group, ports: servedPortsOf(view.inventory, owner) }
  })
}

/** Each row of a workload asks for its line, and each new line is printed and parsed to test it. */
const knownWorkloads = memoize((_assessment: Assessed['assessment']) =>
  memoize((_owner: PodOwner) => new Map<string, WorkloadLine>()),
)

type SideOfRow = {
  readonly words: readonly EndWord[]
  readonly workload: WorkloadLine | undefined
  readonly fields: Readonly<Record<string, string | false | undefined>>
}

function sideOfRow(view: Assessed, line: AccessLine, side: LineSide, workloads: NamedWorkloads): SideOfRow {
  const [ends, given] = [side === 'client' ? line.clients : line.servers, workloads[side]]
  const workload = given && isPrintableWorkload(given) ? given : undefined
  const stored = (workload && storedContextOf(view).workloads.get(`${workload.namespace}/${workload.name}`)) ?? []
  const others = ends.filter((end) => !workload?.selectors.some((own) => isSameEnd(own, end)))
  const words = [
    ...(workload ? [wordOfName(view, workload, stored)] : []),
    ...wordsOfEnds(view, others, side, line.verb),
  ]
  const implied = (stored.find(({ kind }) => kind === workload?.kind) ?? workload)?.group
  // A name that no `workload` line can have still names the policy.
  const name = given && !workload && !isNote(line) ? `${given.kind}/${given.name}` : ''
  const fields = { [side]: isWorkloadField(name) && name, [`${side}_group`]: groupFieldOf(line, side, implied) }
  return { words, workload, fields }
}

/** A name has its kind only if another workload shares it. */
function wordOfName(view: Assessed, { namespace, name, kind }: WorkloadLine, stored: readonly WorkloadLine[]): EndWord {
  const namesakes = [...stored, ...ownersWithTitle(view.inventory, `${namespace}/${name}`)]
  const isShared = namesakes.some((other) => other.kind !== kind)
  return wordOfPattern({ kind: 'workload', namespace, name, ...(isShared && { workloadKind: kind.toLowerCase() }) })
}

/** A keyword takes the place of the ends that it stands for. */
function wordsOfEnds(
  view: Assessed,
  ends: readonly AccessEnd[],
  side: LineSide,
  verb: Row['verb'],
): readonly EndWord[] {
  const texts = new Set(ends.map((end) => printAccessEnd(end)))
  const keywords = (ends.some(({ kind }) => kind !== 'pods') ? keywordWords : []).map((word) => {
    const context = { ...storedContextOf(view), platform: platformOfWords(view) }
    const own = resolveWord(context, word, side, verb).flatMap((one) => one.ends.map((end) => printAccessEnd(end)))
    return { word, own }
  })
  const keyword = keywords.find(({ own }) => own.length > 0 && own.every((text) => texts.has(text)))
  const others = distinctEnds(ends)
    .flatMap((end) => (keyword?.own.includes(printAccessEnd(end)) ? [] : (wordOfEnd(end) ?? [])))
    .sort((a, b) => compareText(a.text, b.text))
  return keyword === undefined ? others : [keyword.word, ...others]
}

const keywordWords = (['internet', 'nodes', 'api-server'] as const).map((kind) => wordOfPattern({ kind }))

/** Without Cilium, `nodes` also has the nodes that come later, so a recorded address stays an address. */
const platformOfWords = memoize(
  (view: Assessed): PlatformLine => ({ ...platformOfFile(view), nodes: undefined, apiServers: undefined }),
)

/** A row needs the field only if its group is not that of the `workload` line. */
function groupFieldOf(line: AccessLine, side: LineSide, implied: AccessEnd | undefined): string | undefined {
  if (line.verb !== 'deny' && (isNote(line) || !canBeWidened(line))) return undefined
  const [namespace, ...others] = [...line.clients, ...line.servers].map(namespaceOfEnd)
  const isInside = line.verb !== 'deny' && namespace !== undefined && others.every((name) => name === namespace)
  const derived = isInside && implied?.kind === 'pods' ? podsIn(namespace, implied.pods) : implied
  const [wanted, given] = [line.memberOf?.[side], derived].map((group) => (group ? printAccessEnd(group) : 'none'))
  return wanted === given ? undefined : wanted
}
