/** What becomes of the lines of the workloads that a change deletes, renames or moves. It needs no flows. */

import { memoize } from '#base/memoize'
import type { KnownWorkload } from '#flows/directory'
import { matchesSelector } from '#objects/model/selector'
import type { SelectedPods } from '#policies/access/access'
import { workloadsOf } from '#policies/files/deployed-objects'
import { idOfReplacement } from '#policies/items/replacements'
import { printEnd } from '#policies/patterns/pattern'
import { ownerOfPod, printOwner } from '#policies/record/pod-owners'
import { renamedRowsOf, rowsNaming } from '#policies/source/workload-rows'
import { ownFilesOf, parseAccessOf } from '#policies/store/decision-store'
import type { Row } from '#policies/store/lines/row'
import { printRowSet } from '#policies/store/lines/row'
import type { WorkloadEnd, WorkloadLine } from '#policies/store/lines/workload-line'
import { isWordOf, keyOfWorkload } from '#policies/store/lines/workload-line'
import { workloadsOfStore } from '#policies/store/relate-ends'
import { storeOf } from '#policies/store/workspace'
import type { Change } from './assess-change'
import { changedWorkloads } from './changed-workloads'
import type { ChangeSide } from './side'

/** A workload that the head no longer deploys, and whose `allow` or `wait` lines it still has. The names are those of a line. */
export type RemovedWorkload = {
  readonly workload: KnownWorkload
  readonly name: string
  /** A namespace whose access file has one of the lines. */
  readonly namespace: string
  readonly connections: readonly string[]
  /** The workloads that the change adds in its namespace, or under its name. */
  readonly candidates: readonly string[]
  /** The candidate that has its lines, or else its labels. */
  readonly successor: { readonly name: string; readonly hasLines: boolean } | undefined
}

export const removedWorkloadsOf = memoize((change: Change): readonly RemovedWorkload[] => {
  const { head, after } = change
  const { added, removed } = changedWorkloads(change)
  if (removed.length === 0) return []
  const files = ownFilesOf(storeOf(head.workspace))
  const stored = new Set(files.flatMap((file) => parseAccessOf(file).rows.flatMap(({ row }) => connectionsOfRow(row))))
  return removed.flatMap((workload) => {
    const line = linesOf(head).find((one) => keyOfWorkload(one) === keyOfWorkload(workload))
    const heirs = workloadsOf(head.deployed).filter((other) => line !== undefined && isSelected(line, other))
    // The rules still serve another workload, or this one under another kind.
    if (line === undefined || heirs.some((heir) => !added.includes(heir) || heir.name === workload.name)) return []
    const former = endOf(change, workload)
    const naming = files.flatMap((file) =>
      rowsNaming(file, former).flatMap(({ row }) =>
        row.verb === 'deny' || row.fields.get('by') === 'accepted' ? [] : { file, row },
      ),
    )
    const [namespace] = naming.flatMap(({ file }) => parseAccessOf(file).namespaces)
    if (namespace === undefined) return []
    const candidates = added.filter((one) => one.namespace === workload.namespace || one.name === workload.name)
    const ownerOf = (one: KnownWorkload) => ownerOfPod(after.lasting.inventory, { ...one, workload: one })
    const hasLines = (candidate: KnownWorkload): boolean =>
      head.decisions.acceptances.has(idOfReplacement({ former: ownerOf(workload), successor: ownerOf(candidate) })) ||
      naming
        .flatMap(({ row }) => renamedRowsOf(row, former, endOf(change, candidate)))
        .flatMap(connectionsOfRow)
        .every((connection) => stored.has(connection))
    const successor = candidates.find(hasLines) ?? heirs[0]
    const nameOf = (one: KnownWorkload): string => printEnd(endOf(change, one))
    const isOwn = (row: Row): boolean => [...row.clients, ...row.servers].some((word) => isWordOf(former, word))
    return {
      workload,
      name: printEnd(former),
      namespace,
      connections: [...new Set(naming.flatMap(({ row }) => pairsOfRow(row).filter(isOwn).map(printRowSet)))],
      candidates: candidates.map(nameOf),
      successor: successor && { name: nameOf(successor), hasLines: hasLines(successor) },
    }
  })
})

/** Returns the selectors of the `workload` lines that the change deletes, and that match no workload after it. */
export const endedSelectorsOf = memoize((change: Change): readonly SelectedPods[] => {
  const { base, head, after, states } = change
  const kept = new Set(linesOf(head).map(keyOfWorkload))
  const removed = new Set(changedWorkloads(change).removed.map(keyOfWorkload))
  return linesOf(base).flatMap((line) => {
    const owners = after.lasting.inventory.byLabel.get(line.namespace) ?? []
    const isRunning = owners.some(
      (owner) =>
        !states.retired.has(printOwner(owner)) &&
        [...owner.running.values()].some((labels) => isSelected(line, { namespace: line.namespace, labels })),
    )
    // Its absence proves nothing if the input lacks the workloads of its namespace.
    const isListed = owners.length > 0 && !head.unread.some(({ namespace }) => namespace === line.namespace)
    return kept.has(keyOfWorkload(line)) || isRunning || !(isListed || removed.has(keyOfWorkload(line)))
      ? []
      : line.selectors
  })
})

function linesOf({ workspace }: ChangeSide): readonly WorkloadLine[] {
  return [...workloadsOfStore(storeOf(workspace)).values()].flat()
}

function isSelected(line: WorkloadLine, { namespace, labels }: Pick<KnownWorkload, 'namespace' | 'labels'>): boolean {
  return line.namespace === namespace && line.selectors.some(({ pods }) => matchesSelector(pods, labels))
}

/** It has the kind only if another workload has the same name. */
function endOf({ base, head }: Change, { namespace, name, kind }: KnownWorkload): WorkloadEnd {
  const hasNamesake = [base, head]
    .flatMap(({ deployed }) => workloadsOf(deployed))
    .some((other) => other.namespace === namespace && other.name === name && other.kind !== kind)
  return { kind: 'workload', namespace, name, ...(hasNamesake && { workloadKind: kind.toLowerCase() }) }
}

function pairsOfRow(row: Row): readonly Row[] {
  return row.clients.flatMap((client) =>
    row.servers.map((server) => ({ ...row, clients: [client], servers: [server] })),
  )
}

function connectionsOfRow(row: Row): readonly string[] {
  return row.verb === 'deny' ? [] : pairsOfRow(row).map(printRowSet)
}
