/** Drafts the Application or Flux Kustomization for a directory of policies that nothing deploys yet. */

import { stringify } from 'yaml'
import { recordOf } from '#base/json'
import type { DeployerDraft } from '#policies/review/apply-plan'
import { basename, dirname, join, relative, resolve } from '#system/paths'
import { isWithin } from '../../repository/boundary'
import { deployedPathsOf } from '../../repository/find-cluster-root'
import { isAtOrBelow } from '../../repository/glob'
import { createSourceIgnore } from '../../repository/source-ignore'
import { type GitOpsTarget, listAt, normalize, textAt } from '../../repository/targets'
import { findProjectLimit, type ProjectLimit } from '../argo-projects'
import { gitRepositoryOf } from '../find-hold'
import { type GroupedRepository, holds, type NamespaceScope, slotsIn } from '../group-pieces'
import { lineageOf } from '../lineage'
import type { Piece } from '../trace-policies'

/** The folder of one namespace, in a directory that also has manifests. */
export type UndeployedFolder = { readonly folder: string; readonly scope: NamespaceScope }

/**
 * Without `part`, the draft deploys the whole directory. `pieces` are all that the repository deploys to this cluster.
 * The draft copies the source and the destination of their deployers. Without any, there is no draft.
 */
export function draftDeployer(
  repository: GroupedRepository,
  pieces: readonly Piece[],
  part: UndeployedFolder | undefined,
): DeployerDraft | undefined {
  const { root, layout } = repository
  const directory = part?.folder ?? repository.directory
  const near = pieces
    .filter((piece) => part !== undefined && holds(repository, piece, part.scope))
    .flatMap((piece) => lineageOf(pieces, piece))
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
  const title = part?.scope.namespace ?? 'portolan'
  const cluster = relative(root, repository.directory) === '' ? [] : [basename(resolve(repository.directory))]
  const name = [...new Set([title, 'policies', ...cluster])]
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
    : applicationOf(repository, model, nearest, { path: path || '.', namespace: part?.scope.namespace })
  const folder = isWrittenInFile(local) ? folderOfDeployers(repository, lineageOf(pieces, local)) : undefined
  const kustomization = folder && layout?.fileAt(folder)
  return {
    kind,
    text: stringify({ apiVersion, kind, metadata, spec }, { lineWidth: 0 }),
    ...(obstacle && { obstacle }),
    ...(folder !== undefined && { file: join(folder, `${title}-policies.yaml`) }),
    ...(kustomization !== undefined && { kustomization }),
  }
}

/** Returns a folder from which this cluster, and no other, takes a new deployer. `lineage` ends with the root. */
function folderOfDeployers(repository: GroupedRepository, lineage: readonly Piece[]): string | undefined {
  const { root, directory, manifests, entryPoints } = repository
  const defining = lineage.filter(isWrittenInFile).map(({ definedIn = '' }) => dirname(definedIn))
  const declared = defining.find(
    (one) => isWithin(directory, one) || isAtOrBelow(manifests, relative(root, one) || '.'),
  )
  if (declared !== undefined) return declared
  // The manifests can name only the file of a root Application, beside which nothing is deployed.
  const foreign = entryPoints.filter(({ isSelected, isDeclared }) => isDeclared && !isSelected).flatMap(slotsIn)
  return lineage
    .filter(({ by, objects }) => by !== undefined && deployedPathsOf(objects).length > 0)
    .flatMap(({ slots: [top] }) => (top === undefined || top.kind === 'chart' ? [] : top.directory))
    .find((folder) => !foreign.some((slot) => slot.directory === folder))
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
export function findSourceLimit(
  { pieces, layout }: GroupedRepository,
  piece: Piece,
  path: string,
): DeployerDraft['obstacle'] {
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
  const { interval = '10m', sourceRef: own, serviceAccountName, kubeConfig } = recordOf(definition)
  // A generated artifact has only a part of the repository. `flux bootstrap` creates this source for all of it.
  const sourceRef = recordOf(own).kind === 'ExternalArtifact' ? { kind: 'GitRepository', name: 'flux-system' } : own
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
  { path, namespace }: { readonly path: string; readonly namespace: string | undefined },
): DeployerParts {
  const { repoURL, targetRevision } = recordOf(local.definition)
  const { destination, automated } = recordOf(nearest.application)
  const policy = { apiVersion: 'networking.k8s.io/v1', kind: 'NetworkPolicy' }
  const limitOf = ({ application }: GitOpsTarget): ProjectLimit | undefined =>
    findProjectLimit(pieces, application?.project, {
      policy,
      namespace: namespace ?? String(recordOf(destination).namespace ?? 'default'),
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
      source: {
        repoURL: typeof repoURL === 'string' ? withoutCredentials(repoURL) : undefined,
        targetRevision,
        path,
        directory: namespace === undefined ? { recurse: true } : undefined,
      },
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
