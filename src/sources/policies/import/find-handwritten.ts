/** Lists the policies that `policy import` considers: the handwritten ones of a cluster's manifests, or those that it has applied. */

import { printOrigin, printRef } from '#base/finding'
import { groupBy } from '#base/group-by'
import { parseManifestText } from '#objects/manifests/parse-text'
import type { RawObject } from '#objects/manifests/text/raw-object'
import type { Cluster } from '#objects/model/cluster'
import { isolationMark } from '#objects/model/deny-marks'
import { refOf } from '#objects/model/meta'
import { editablePoliciesIn, isOfPortolan } from '#policies/access/access-of'
import { deployerOf, markedDeployerOf } from '#policies/apply/ownership'
import { type PolicyObject, policyObjectOf } from '#policies/apply/policy-object'
import { isPruned, ownerMark } from '#policies/files/policy-fate'
import {
  inNamespace,
  isClusterWide,
  isGenerated,
  isNetworkPolicy,
  keyOfObject,
  mayHavePolicy,
  namespaceOf,
} from '#policies/files/policy-manifest'
import type { FoundPolicy, StayReason } from '#policies/import/found-policy'
import { commentsInFile, descriptionsOf } from '#policies/import/policy-comments'
import { isPlatformNamespace } from '#policies/trial/platform-namespaces'
import { trialLabel } from '#policies/trial/trial-marks'
import { isTemplate } from '../../repository/apply-gitops'
import { isWithin, realPathOf } from '../../repository/boundary'
import { markOfPiece, prunes } from '../applied-marks'
import { entriesOfCluster } from '../cluster/cluster-entries'
import { readsWholeRepository } from '../cluster/find-versions'
import { ownPiecesOf } from '../cluster/own-pieces'
import { validCluster } from '../deployed-objects'
import { type EntryPoint, type GroupedRepository, isUnplaced } from '../group-pieces'
import { keyOfPiece } from '../lineage'
import type { Piece, TracedPolicy } from '../trace-policies'
import { findInvalidField, findObstacle } from './find-obstacle'

/** `entry` is absent for a file of the cluster's directory that only `policy apply` deploys. */
export type PolicyUse = { readonly entry: EntryPoint | undefined; readonly piece: Piece; readonly traced: TracedPolicy }

/** `use` is absent for an applied policy. */
export type HandwrittenPolicy = FoundPolicy & {
  readonly use?: PolicyUse
  /** The mark of the deployer that its applied copy has. */
  readonly deployer?: string | undefined
}

export type ImportScope = {
  /** The namespaces of `-n`. */
  readonly namespaces: readonly string[]
  readonly isNamed: (use: PolicyUse) => boolean
}

export function handwrittenInFiles(repository: GroupedRepository, scope: ImportScope): readonly HandwrittenPolicy[] {
  const pieces = [
    ...entriesOfCluster(repository).taken.flatMap((entry) => entry.pieces.map((piece) => ({ entry, piece }))),
    ...ownPiecesOf(repository).map((piece) => ({ entry: undefined, piece })),
  ]
  const uses = pieces
    .flatMap(({ entry, piece }) =>
      policiesOfPiece(repository, piece).map((traced) => ({ entry, piece, traced: placed(traced, scope) })),
    )
    .filter(({ traced: { object } }) => !isGenerated(object) && !(trialLabel in policyObjectOf(object).labels))
  const byKey = groupBy(
    uses,
    ({ traced: { object } }) => keyOfObject(object) + (isUnplaced(object) ? printOrigin(object.origin) : ''),
  )
  return [...byKey.values()].flatMap((same) => {
    const sources = [...groupBy(same, ({ traced }) => keyOfSource(traced.source ?? traced.object)).values()]
    return sources.map((own) => {
      const use = own.find(({ piece }) => piece.by !== undefined) ?? own[0]
      const [other] = sources.find((others) => others !== own) ?? []
      const duplicate = other && ({ kind: 'duplicate', place: printOrigin(other.traced.object.origin) } as const)
      const isNamed = own.some(scope.isNamed)
      const obstacle = isNamed ? (obstacleOf(repository, use, scope) ?? duplicate) : unselected
      const policy = describeUse(repository, use, obstacle)
      // The whole repository can have other clusters, so the import must not rely on a default deny somewhere in it.
      const isDoubtful =
        !isNamed && readsWholeRepository(repository) && !isWithin(repository.directory, policy.manifest.origin.file)
      return isDoubtful ? { ...policy, parsed: undefined, isValid: false } : policy
    })
  })
}

/** Equal for the policies that several overlays render from one document. */
export function keyOfSource(source: RawObject): string {
  return `${realPathOf(source.origin.file)}:${source.origin.line} ${keyOfObject(source)}`
}

const unselected: StayReason = { kind: 'unselected' }

/** Returns the reason why a kustomization has rendered nothing. */
function renderFailureOf({ objects, failures, slots }: Piece): string | undefined {
  const isUnrendered = objects.length === 0 && slots.some(({ kind }) => kind === 'kustomization')
  return isUnrendered ? failures[0]?.reason : undefined
}

/** The files of a piece that does not render still show which policies stay. */
function policiesOfPiece({ textOf }: GroupedRepository, piece: Piece): readonly TracedPolicy[] {
  if (renderFailureOf(piece) === undefined) return piece.policies
  return piece.slots.flatMap((slot) =>
    slot.files.flatMap((file) => {
      const text = textOf(file) ?? ''
      const sources = mayHavePolicy(text) ? parseManifestText(text, file).value.filter(isNetworkPolicy) : []
      return sources.map((source) => ({
        source,
        slot,
        object: slot.namespace === undefined ? source : inNamespace(source, slot.namespace),
      }))
    }),
  )
}

/** The other commands place a policy without a namespace by its directory or its neighbors. That is only a guess. */
function placed(traced: TracedPolicy, { namespaces: [only, second] }: ImportScope): TracedPolicy {
  if (!isUnplaced(traced.object)) return traced
  return { ...traced, object: inNamespace(traced.object, second === undefined ? (only ?? '') : '') }
}

function obstacleOf(
  repository: GroupedRepository,
  { piece, traced }: PolicyUse,
  scope: ImportScope,
): StayReason | undefined {
  const problem = renderFailureOf(piece)
  const unrendered =
    problem && ({ kind: 'unrendered', name: keyOfPiece(repository.root, piece) || '.', problem } as const)
  const ofNamespace = obstacleOfNamespace(traced.object, scope.namespaces)
  if (ofNamespace === unselected) return ofNamespace
  return (unrendered || findObstacle(repository, piece, traced)) ?? ofNamespace
}

function obstacleOfNamespace(policy: RawObject, named: readonly string[]): StayReason | undefined {
  if (isUnplaced(policy)) return { kind: 'no-namespace' }
  const namespace = namespaceOf(policy) ?? ''
  if (named.length > 0) return named.includes(namespace) ? undefined : unselected
  if (isClusterWide(policy)) return { kind: 'unsupported-kind' }
  return isPlatformNamespace(namespace) ? { kind: 'platform' } : undefined
}

function describeUse(
  repository: GroupedRepository,
  use: PolicyUse,
  obstacle: StayReason | undefined,
): HandwrittenPolicy {
  const { piece, traced } = use
  const { object: manifest, source } = traced
  const isKnown = !isUnplaced(manifest) && !isTemplate(manifest) && renderFailureOf(piece) === undefined
  const cluster = isKnown && validCluster(manifest)
  const marks = policyObjectOf(manifest)
  const text = repository.textOf(manifest.origin.file) ?? ''
  return {
    use,
    manifest,
    isValid: cluster !== false,
    parsed: cluster === false ? undefined : editablePoliciesIn(cluster, namespaceOf(manifest) ?? '')[0],
    place: printOrigin(manifest.origin),
    comments:
      source === undefined || obstacle !== undefined
        ? []
        : [...commentsInFile(text, source), ...descriptionsOf(manifest)],
    obstacle,
    isPruned: isPruned(marks, prunes(piece)),
    deployer: markOfPiece(piece) ?? markedDeployerOf(marks),
  }
}

/** `cluster` has the parsed form of the policies. */
export function handwrittenInCluster(
  cluster: Cluster,
  applied: readonly PolicyObject[],
  namespaces: readonly string[],
): readonly HandwrittenPolicy[] {
  return applied.flatMap((policy) => {
    const { manifest, namespace, key, labels, annotations } = policy
    if (trialLabel in labels || isolationMark in labels) return []
    const ofPortolan = isOfPortolan(policy) || ownerMark in labels ? (annotations[ownerMark] ?? 'Portolan') : undefined
    const owner = deployerOf(policy) ?? ofPortolan
    const ofNamespace = obstacleOfNamespace(manifest, namespaces)
    const problem = findInvalidField(manifest)
    const invalid = problem === undefined ? undefined : ({ kind: 'invalid', problem } as const)
    return {
      manifest,
      isValid: problem === undefined && !isUnplaced(manifest) && ofPortolan === undefined,
      parsed: editablePoliciesIn(cluster, namespace).find(({ meta }) => printRef(refOf(meta)) === key),
      place: undefined,
      comments: descriptionsOf(manifest),
      obstacle: owner === undefined || ofNamespace === unselected ? (ofNamespace ?? invalid) : { kind: 'owned', owner },
      isPruned: false,
    }
  })
}
