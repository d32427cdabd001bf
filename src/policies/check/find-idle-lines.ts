/** Finds the lines that allow nothing today: no pod has the labels of an end, or the name of a port. Such pods can still come. */

import { groupBy } from '#base/group-by'
import type { SelectedPods } from '#policies/access/access'
import { namespaceOfEnd } from '#policies/access/access'
import { compiledNamespaceOf } from '#policies/reconcile/target-of-files'
import { parseAccessOf } from '#policies/store/decision-store'
import type { EndWord } from '#policies/store/lines/end-word'
import type { Row } from '#policies/store/lines/row'
import { isDerivedRow, printRowPorts } from '#policies/store/lines/row'
import { isWordOf, workloadsAt } from '#policies/store/lines/workload-line'
import { workloadsOfStore } from '#policies/store/relate-ends'
import type { Workspace } from '#policies/store/workspace'
import { storeOf } from '#policies/store/workspace'
import { renamingsOf } from './check-renamed'
import type { CheckedFiles, ObjectFacts } from './known-ends'
import type { LineNote } from './verdict'

export function findIdleLines(
  { workspace, objects }: CheckedFiles,
  namespaces: readonly string[],
): readonly LineNote[] {
  if (objects === undefined || !objects.hasWorkloads()) return []
  const files = new Set(namespaces.flatMap((name) => compiledNamespaceOf(workspace, name)?.file ?? []))
  const rows = [...files]
    .flatMap((file) => parseAccessOf(file).rows.map(({ row }) => row))
    .filter((row) => row.verb !== 'deny' && !isDerivedRow(row) && row.fields.get('by') !== 'platform')
  const words = groupBy(
    rows.flatMap(({ clients, servers }) => [...clients, ...servers]),
    ({ text }) => text,
  )
  const renamings = renamingsOf(workspace)
  const absent = [...words.values()]
    .map(([word]) => word)
    .filter((word) => isAbsent(workspace, objects, word) && !renamings.some(({ former }) => isWordOf(former, word)))
  return [
    ...absent.map(({ text }): LineNote => ({ kind: 'end-absent', end: text })),
    ...rows.flatMap((row) => unnamedPortsOf(workspace, objects, row)),
  ]
}

function selectorsOf(workspace: Workspace, { pattern, end }: EndWord): readonly SelectedPods[] {
  if (pattern?.kind === 'workload')
    return workloadsAt(workloadsOfStore(storeOf(workspace)), pattern).flatMap(({ selectors }) => selectors)
  return end?.kind === 'pods' ? [end] : []
}

/** Manifests without any workload of a namespace say nothing about its pods. */
function isAbsent(workspace: Workspace, objects: ObjectFacts, word: EndWord): boolean {
  const selectors = selectorsOf(workspace, word)
  const isShown = (end: SelectedPods): boolean => {
    const namespace = namespaceOfEnd(end)
    return namespace === undefined || objects.hasWorkloads(namespace)
  }
  if (selectors.length === 0 || !selectors.every((end) => isShown(end) && objects.findPods(end).length === 0))
    return false
  // A workload with other labels is a conflict.
  return word.pattern?.kind !== 'workload' || objects.servedPortsOf(word.pattern) === undefined
}

function unnamedPortsOf(workspace: Workspace, objects: ObjectFacts, { servers, ports }: Row): readonly LineNote[] {
  const named = (ports?.list ?? []).filter((port) => port.kind === 'named')
  if (named.length === 0) return []
  return servers.flatMap((server) => {
    const pods = selectorsOf(workspace, server).flatMap((end) => objects.findPods(end))
    if (pods.length === 0 || pods.some((pod) => pod.ports === null)) return []
    const declared = pods.flatMap((pod) => pod.ports ?? [])
    const names = [...new Set(declared.flatMap(({ name }) => name ?? []))]
    return named
      .filter((port) => !declared.some(({ name, protocol }) => name === port.name && protocol === port.protocol))
      .map((port): LineNote => ({ kind: 'port-unnamed', server: server.text, port: printRowPorts([port]), names }))
  })
}
