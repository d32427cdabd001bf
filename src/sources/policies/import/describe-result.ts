/** Describes a planned import: the files that it changes, and how each cluster gets them. */

import { existsSync } from 'node:fs'
import { compareText } from '#base/text'
import { deletedFile, namespaceOf, selectsAllPods } from '#policies/files/policy-manifest'
import type { ClusterImport, ImportResult } from '#policies/review/import-result'
import { hasStoredLines } from '#policies/store/workspace'
import { join, relative } from '#system/paths'
import type { ApplyFlags } from '../../apply/apply-command'
import { withExports } from '../../apply/apply-directories'
import { type DeploymentRoute, nextCommands } from '../../apply/next-commands'
import { isWithin } from '../../repository/boundary'
import { entriesOfCluster } from '../cluster/cluster-entries'
import { kustomizationName } from '../cluster/generated-kustomization'
import { piecesIn } from '../group-pieces'
import { keyOfPiece } from '../lineage'
import { type ImportedCluster, importedBy } from './draft-import'
import type { PlannedImport } from './plan-import'

export function describeResult(
  { clusters, edits }: PlannedImport,
  { flags, undeployed }: { readonly flags: ApplyFlags; readonly undeployed: readonly string[] },
): ImportResult {
  const paths = [...edits.keys()].sort(compareText)
  const written = paths.filter((path) => edits.get(path) !== deletedFile)
  const listings = clusters.flatMap(({ hosts }) => [...hosts.values()].flatMap(({ listing }) => listing ?? []))
  const statuses = clusters.map(({ report }) => report.status)
  const isIdle = clusters.every(({ report }) => report.imported.length === 0)
  return {
    status: isIdle || statuses.includes('not-ready') ? 'not-ready' : statuses.includes('unknown') ? 'unknown' : 'ready',
    clusters: clusters.map((cluster) => describeCluster(cluster, flags)),
    created: written.filter((path) => !existsSync(path)),
    edited: written.filter((path) => existsSync(path)),
    deleted: paths.filter((path) => !written.includes(path)),
    undeployed,
    newListings: distinctPaths(
      listings.flatMap((slot) => (slot.kustomization ? [] : join(slot.directory, kustomizationName))),
    ).filter((path) => edits.has(path)),
    basesWithoutDeny: distinctPaths(clusters.flatMap(basesWithDefaultDeny)).filter(
      (path) => edits.get(path) !== deletedFile && !listings.some(({ kustomization }) => kustomization === path),
    ),
  }
}

const distinctPaths = (paths: readonly string[]): readonly string[] => [...new Set(paths)].sort(compareText)

/** Returns the kustomizations of the bases and components from which the import takes a default deny. */
function basesWithDefaultDeny(cluster: ImportedCluster): readonly string[] {
  return importedBy(cluster).flatMap(({ manifest, use }) => {
    const { parent, directory, kustomization } = use?.traced.slot ?? {}
    if (parent === undefined || directory === undefined || !selectsAllPods(manifest)) return []
    const folder = cluster.hosts.get(namespaceOf(manifest) ?? '')?.folder ?? directory
    return isWithin(directory, folder) ? [] : (kustomization ?? [])
  })
}

function describeCluster(cluster: ImportedCluster, flags: ApplyFlags): ClusterImport {
  const { report, directory, repository, hosts, edited, root, manifests } = cluster
  const imported = importedBy(cluster)
  const ownersOf = (namespace: string): readonly string[] =>
    hosts.get(namespace)?.pieces.flatMap(({ by }) => by?.owner ?? []) ?? []
  const namespaces = [
    ...new Set([...imported.flatMap(({ manifest }) => namespaceOf(manifest) ?? []), ...edited.paths.keys()]),
  ].sort()
  const routes = namespaces.map((namespace): DeploymentRoute => {
    const isFromGit = ownersOf(namespace).length > 0
    const [applied, deployed] = isFromGit ? [[], [directory]] : [[directory], []]
    return { namespace, applied, deployed, upgrades: [], isClosing: false, canCut: isFromGit, needsOwnCommand: false }
  })
  const isWhole = (_: string, own: readonly string[]): boolean =>
    own.length > 2 &&
    !cluster.found.some((one) => !imported.includes(one) && isWithin(directory, one.manifest.origin.file)) &&
    [...edited.workspace.keys()].every((name) => own.includes(name) || !hasStoredLines(edited.workspace, name))
  const { enforce, bridge } = nextCommands(routes, { flags: withExports(flags, repository), isWhole })
  const moved = imported.flatMap(({ manifest, use }) => {
    const [to] = ownersOf(namespaceOf(manifest) ?? '')
    const isKept = use === undefined || hosts.get(namespaceOf(manifest) ?? '')?.pieces.includes(use.piece)
    return isKept || to === undefined ? [] : { from: keyOfPiece(root, use.piece), to }
  })
  const pieces = new Set(imported.flatMap(({ use }) => use?.piece ?? []))
  const unread = piecesIn(entriesOfCluster(repository).taken).flatMap(({ failures }) =>
    failures.flatMap(({ file, reason }) => (file !== undefined && existsSync(file) ? { file, reason } : [])),
  )
  return {
    ...report,
    directory,
    manifests: manifests?.map((path) => (relative(root, path) === '' ? 'this repository' : path)),
    moved: [...new Map(moved.map((move) => [`${move.from} ${move.to}`, move])).values()],
    absentFiles: [...new Set([...pieces].flatMap(({ slots }) => slots.flatMap(({ files }) => files)))].filter(
      (file) => !existsSync(file),
    ),
    unreadFiles: [...new Map(unread.map((one) => [one.file, one])).values()],
    deployment: {
      due: namespaces.map((namespace) => ({
        by: ownersOf(namespace),
        unapplied: null,
        leftOut: [],
        apply: [],
        trial: { namespace, opens: [] },
      })),
      enforce,
      bridge,
    },
  }
}
