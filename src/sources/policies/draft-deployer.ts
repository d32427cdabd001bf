/** Drafts the Application or Flux Kustomization for a directory of policies that nothing deploys yet. */

import { stringify } from 'yaml'
import { recordOf } from '#base/json'
import type { DeployerDraft } from '#policies/review/apply-plan'
import { basename, dirname, join, relative } from '#system/paths'
import { isWithin } from '../repository/boundary'
import { isAtOrBelow } from '../repository/glob'
import { createSourceIgnore } from '../repository/source-ignore'
import { type GitOpsTarget, listAt, normalize, textAt } from '../repository/targets'
import { findProjectLimit, type ProjectLimit } from './argo-projects'
import type { RepositoryCluster } from './find-clusters'
import { gitRepositoryOf } from './find-hold'
import { type GroupedRepository, holds, type NamespaceScope } from './group-pieces'
import { lineageOf } from './lineage'
import type { Piece } from './trace-policies'

type UndeployedDirectory = {
  readonly directory: string
  readonly cluster: RepositoryCluster | undefined
  /** Everything that the repository deploys to this cluster. */
  readonly pieces: readonly Piece[]
}

/** The draft copies the source and the destination of the cluster's other deployers. Without any, there is no draft. */
export function draftDeployer(
  repository: GroupedRepository,
  { directory, cluster, pieces }: UndeployedDirectory,
  scope: NamespaceScope,
): DeployerDraft | undefined {
  const { root, layout } = repository
  const near = pieces.filter((piece) => holds(repository, piece, scope)).flatMap((piece) => lineageOf(pieces, piece))
  // The root of a cluster comes first among its pieces, and is the least typical.
  const deployers = [...near, ...pieces.toReversed()].filter(
    ({ by }) => by?.isFluxKustomization || by?.owner.startsWith('Application '),
  )
  const ofRepository = deployers.filter(({ by, objects }) => by?.path !== undefined && objects.length > 0)
  const local = ofRepository.find(isWrittenInFile) ?? ofRepository[0]
  if (local?.by === undefined) return undefined
  const model = local.by
  const [, modelName = ''] = model.owner.split(' ')
  // One Argo CD can have the Applications of several clusters.
  const words = [scope.namespace, 'policies', ...(cluster ? [basename(cluster.directory)] : [])]
  const name = words
    .join('-')
    .toLowerCase()
    .replaceAll(/[^a-z\d]+/g, '-')
    .slice(0, 63)
    .replace(/-$/, '')
  const metadata = { name, namespace: modelName.includes('/') ? dirname(modelName) : undefined }
  const path = relative(root, directory)
  const nearest = deployers.find(({ by }) => !by?.isFluxKustomization)?.by ?? model
  const { apiVersion, kind, spec, obstacle } = model.isFluxKustomization
    ? { ...kustomizationOf(model, path), obstacle: findSourceLimit(repository, local, path) }
    : applicationOf(repository, model, nearest, { path, namespace: scope.namespace })
  const beside = dirname(local.definedIn ?? directory)
  const folder = cluster === undefined || isWithin(cluster.directory, beside) ? beside : cluster.directory
  const kustomization = layout?.fileAt(folder)
  const isFolderDeployed = isWrittenInFile(local)
  return {
    kind,
    text: stringify({ apiVersion, kind, metadata, spec }, { lineWidth: 0 }),
    ...(obstacle && { obstacle }),
    ...(isFolderDeployed && { file: join(folder, `${scope.namespace}-policies.yaml`) }),
    ...(isFolderDeployed && kustomization !== undefined && { kustomization }),
  }
}

/** An ApplicationSet or a chart can generate the other Applications. */
function isWrittenInFile({ definedIn, by }: Piece): boolean {
  return definedIn !== undefined && by?.generator === undefined && !definedIn.includes('/templates/')
}

type DeployerParts = Pick<DeployerDraft, 'kind'> & {
  readonly apiVersion: string
  readonly spec: unknown
  readonly obstacle?: DeployerDraft['obstacle']
}

/** Returns the setting with which Flux leaves a directory out of the source of a piece. */
function findSourceLimit({ pieces, layout }: GroupedRepository, piece: Piece, path: string): DeployerDraft['obstacle'] {
  const source = gitRepositoryOf(pieces, piece)
  const owner = `GitRepository ${textAt(piece.by?.definition, 'sourceRef', 'name')}`
  const fetched = listAt(source, 'sparseCheckout').map((directory) => normalize(String(directory)))
  if (fetched.length > 0 && !fetched.some((directory) => directory === '.' || isAtOrBelow([directory], path)))
    return { setting: 'sparseCheckout', owner }
  if (layout === undefined) return undefined
  const isIgnored = (lines?: string): boolean =>
    createSourceIgnore(layout.boundary, undefined, lines)(`${path}/policy.yaml`)
  if (!isIgnored(textAt(source, 'ignore'))) return undefined
  return isIgnored() ? { setting: '.sourceignore', owner: 'the repository' } : { setting: 'ignore', owner }
}

function kustomizationOf({ definition }: GitOpsTarget, path: string): DeployerParts {
  const { interval = '10m', sourceRef, serviceAccountName, kubeConfig } = recordOf(definition)
  return {
    apiVersion: 'kustomize.toolkit.fluxcd.io/v1',
    kind: 'Kustomization',
    spec: { interval, path: `./${path}`, prune: true, sourceRef, serviceAccountName, kubeConfig },
  }
}

/**
 * `local` has its source in this repository. `nearest` deploys the namespace, so its project comes first.
 * The project of `local` replaces it if only that one permits the draft.
 */
function applicationOf(
  { pieces }: GroupedRepository,
  local: GitOpsTarget,
  nearest: GitOpsTarget,
  { path, namespace }: { readonly path: string; readonly namespace: string },
): DeployerParts {
  const { repoURL, targetRevision } = recordOf(local.definition)
  const { destination, automated } = recordOf(nearest.application)
  const policy = { apiVersion: 'networking.k8s.io/v1', kind: 'NetworkPolicy' }
  const limitOf = ({ application }: GitOpsTarget): ProjectLimit | undefined =>
    findProjectLimit(pieces, application?.project, {
      policy,
      namespace,
      repository: textAt(local.definition, 'repoURL'),
    })
  const model = [nearest, local].find((target) => limitOf(target) === undefined) ?? nearest
  const [project, limit] = [model.application?.project, limitOf(model)]
  return {
    obstacle: limit && { setting: limit.field, owner: `AppProject ${limit.project}` },
    apiVersion: 'argoproj.io/v1alpha1',
    kind: 'Application',
    spec: {
      project,
      source: { repoURL: typeof repoURL === 'string' ? withoutCredentials(repoURL) : undefined, targetRevision, path },
      destination: { ...recordOf(destination), namespace },
      // Without pruning, a deleted policy would stay open.
      syncPolicy: automated ? { automated: { ...recordOf(automated), prune: true } } : undefined,
    },
  }
}

/** The user of an SSH address is part of that address, and is not a secret. */
function withoutCredentials(url: string): string {
  return url
    .replace(/^(https?:\/\/)[^/]*@/i, '$1')
    .replace(/^(\w+:\/\/[^/:@]*):[^/]*@/, '$1@')
    .replace(/\?.*/, '')
}
