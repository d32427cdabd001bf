/** Judges a change to a Flux or Argo CD object. A field is understood only if it is harmless, or if the reader applies it. */

import { groupBy } from '#base/group-by'
import { recordOf, recordsIn, sortedJson } from '#base/json'
import type { RawObject } from '#objects/manifests/text/raw-object'
import type { AccountVerdict } from '#policies/change/account'
import { onlyIn } from '#policies/change/compare-sides'
import { isNetworkPolicy, keyOfObject, namespaceOf, refOfManifest } from '#policies/files/policy-manifest'
import { withoutHarmlessFields } from '../../repository/harmless-fields'
import { ownerName, valueAtPath } from '../../repository/targets'
import { findProjectLimit } from '../argo-projects'
import { findHold, type Hold } from '../find-hold'
import type { GroupedRepository } from '../group-pieces'
import { lineageOf } from '../lineage'
import { settledObjectsOf } from '../settled/settled-objects'
import type { Piece } from '../trace-policies'
import { changedFields } from './changed-fields'
import { relatedPiecesOf } from './differing-files'
import type { ObjectDifference } from './differing-objects'

export type Sides = readonly [base: GroupedRepository, head: GroupedRepository]

export function isOfDeployer({ apiVersion, kind }: RawObject): boolean {
  if (apiVersion.startsWith('argoproj.io/')) return kind === 'Application' || kind === 'ApplicationSet'
  return /^(?:kustomize|helm|source)\.toolkit\.fluxcd\.io\//.test(apiVersion)
}

export function judgeDeployer(sides: Sides, difference: ObjectDifference): AccountVerdict {
  const { object } = difference.latest
  const [before, after] = [difference.before, difference.after].map((one) =>
    withoutHarmlessFields(one?.object.value.spec),
  )
  const fields = changedFields(before, after)
  if (fields.length === 0) return { cause: 'harmless-fields' }
  if (object.apiVersion.startsWith('source.')) return judgeSource(sides, difference, fields)
  const [old = [], next = []] = sides.map((side) => piecesDeployedBy(side, object))
  const notUnderstood = (cause: AccountVerdict['cause'], details: readonly string[]): AccountVerdict => ({
    cause,
    details,
    namespaces: namespacesBelow(sides, [...old, ...next]),
  })
  // The rest of the repository still expects these objects in the former cluster.
  const moved = difference.before && difference.after ? fields.filter(choosesCluster) : []
  if (moved.length > 0) return notUnderstood('deployer-fields', moved)
  const ofGenerators = [before, after].flatMap(unappliedGeneratorFields)
  if (ofGenerators.length > 0) return notUnderstood('deployer-fields', [...new Set(ofGenerators)])
  const changed = onlyIn(next, old, definitionOf)
  const unapplied = changed.flatMap((piece) => (piece.failures.length > 0 ? [] : unappliedFieldsOf(piece, old)))
  if (unapplied.length > 0) return notUnderstood('deployer-fields', [...new Set(unapplied)])
  // A source of an Application that only supplies value files has no piece.
  const ofValues = changed.length === 0 && old.length === next.length ? fields.filter(isOfSource) : []
  if (ofValues.length > 0 && difference.before && difference.after) return notUnderstood('deployer-fields', ofValues)
  if (changed.some(deploysOnlyUnknownFiles)) return notUnderstood('foreign-source', [])
  return { cause: causeOfReaders(changed) }
}

/** Returns the cause for a changed input of these pieces. */
export function causeOfReaders(pieces: readonly Piece[]): AccountVerdict['cause'] {
  const unread = pieces.filter(({ failures }) => failures.length > 0)
  if (unread.length === 0) return 'rendered'
  return unread.every(({ changesOnlyImages }) => changesOnlyImages) ? 'harmless-fields' : 'unread-source'
}

function piecesDeployedBy(repository: GroupedRepository, object: RawObject): readonly Piece[] {
  const owner = ownerName(object)
  return relatedPiecesOf(repository).filter(({ by }) => by?.owner === owner || by?.generator === owner)
}

const definitionOf = ({ by }: Piece): string =>
  `${by?.owner} ${sortedJson(withoutHarmlessFields(by?.definition) ?? null)}`

/** The reader takes a path of `.` that matches nothing as one of another repository. */
function deploysOnlyUnknownFiles({ by, objects, failures, slots }: Piece): boolean {
  return by?.path === '.' && objects.length + failures.length + slots.length === 0
}

/** True for a field that selects a repository or its revision. The reader takes every path as one of this checkout. */
function isOfSource(field: string): boolean {
  return /^(?:chart\.spec\.|sources?\.)?(?:sourceRef|chartRef|repoURL|targetRevision|storageNamespace)\b/.test(field)
}

function choosesCluster(field: string): boolean {
  return /(?:^|\.)(?:destination\.(?:server|name)|kubeConfig)\b/.test(field)
}

function unappliedFieldsOf({ by }: Piece, earlier: readonly Piece[]): readonly string[] {
  const ofOwner = earlier.filter((piece) => piece.by?.owner === by?.owner && piece.by?.chart === undefined)
  const former = ofOwner.find((piece) => piece.by?.path === by?.path) ?? ofOwner[0]
  // A chart from a registry is downloaded in the version that its release names.
  if (former === undefined || by?.chart !== undefined) return []
  const fields = changedFields(withoutHarmlessFields(former.by?.definition), withoutHarmlessFields(by?.definition))
  return fields.filter(isOfSource)
}

function unappliedGeneratorFields(spec: unknown): readonly string[] {
  return recordsIn(valueAtPath(spec, 'generators')).flatMap((generator) => [
    ...('selector' in generator ? ['generators.selector'] : []),
    ...Object.values(generator).flatMap((own) => [
      ...('template' in recordOf(own) ? ['generators.template'] : []),
      ...unappliedGeneratorFields(own),
    ]),
  ])
}

/** A new or a deleted source changes nothing by itself. The version of a chart belongs to its release. */
function judgeSource(
  sides: Sides,
  { before, after, latest }: ObjectDifference,
  fields: readonly string[],
): AccountVerdict {
  const { name } = refOfManifest(latest.object)
  const isUser = ({ by }: Piece): boolean =>
    [['sourceRef'], ['chartRef'], ['chart', 'spec', 'sourceRef']]
      .map((path) => recordOf(valueAtPath(by?.definition, ...path)))
      .some((reference) => reference.kind === latest.object.kind && reference.name === name)
  const users = before && after ? relatedPiecesOf(sides[1]).filter(isUser) : []
  if (users.length === 0) return { cause: before && after ? 'not-deployed' : 'harmless-kind' }
  const ofFiles = users.filter(({ by }) => by?.chart === undefined)
  if (ofFiles.length > 0)
    return { cause: 'deployer-fields', details: fields, namespaces: namespacesBelow(sides, ofFiles) }
  return { cause: causeOfReaders(users) }
}

/** Returns a verdict for a policy whose kind the project of its Application forbids. One such object fails the whole sync. */
export function judgeProject(sides: Sides, { after }: ObjectDifference): AccountVerdict | undefined {
  if (after === undefined || !isNetworkPolicy(after.object)) return undefined
  const { object: policy, piece, repository } = after
  const limit = findProjectLimit(repository.pieces, piece.by?.application?.project, { policy })
  if (limit === undefined) return undefined
  const details = [`${limit.field} of AppProject ${limit.project}`]
  return { cause: 'forbidden-kind', details, namespaces: namespacesBelow(sides, [piece]) }
}

/** Returns the namespaces of these pieces, and of everything that their objects deploy. */
export function namespacesBelow(sides: Sides, tops: readonly Piece[]): readonly string[] {
  const below = sides.flatMap((side) =>
    relatedPiecesOf(side).filter((piece) => lineageOf(side.pieces, piece).some((one) => tops.includes(one))),
  )
  const names = below.flatMap((piece) => [
    piece.by?.namespace,
    ...piece.objects.filter((object) => !isOfDeployer(object)).map(namespaceOf),
    ...settledObjectsOf(sides[0], piece).map(({ namespace }) => namespace || undefined),
  ])
  return [...new Set(names.filter((name) => name !== undefined))].sort()
}

export function everyNamespaceOf(sides: Sides): readonly string[] {
  const ofFiles = namespacesBelow(sides, sides.flatMap(relatedPiecesOf))
  return [...new Set([...sides[1].applied.namespaces.keys(), ...ofFiles])].sort()
}

/**
 * Returns those of the changed objects that a merge does not deploy, if it deploys others of their namespace.
 * The value says what holds each back.
 */
export function findHeldBack(differences: readonly ObjectDifference[]): ReadonlyMap<ObjectDifference, string> {
  const held = [...groupBy(differences, ({ latest }) => namespaceOf(latest.object)).values()].flatMap((same) => {
    const holds = same.map((difference) => ({ difference, hold: holdOf(difference) }))
    // An overlay and its suspended deployer both have the whole change, so no part of it arrives alone.
    const parts = [...groupBy(holds, ({ hold }) => hold?.key).values()].map((part) =>
      [...new Set(part.map(({ difference }) => keyOfObject(difference.latest.object)))].sort().join(),
    )
    if (new Set(parts).size === 1) return []
    const ofOthers = holds.filter(({ difference }) => !isNetworkPolicy(difference.latest.object))
    return holds.flatMap(({ difference, hold }) => {
      const isRuleBehind =
        isNetworkPolicy(difference.latest.object) && ofOthers.some((other) => other.hold?.key !== hold?.key)
      return hold && (!hold.isRoutine || isRuleBehind) ? [[difference, hold.text] as const] : []
    })
  })
  return new Map(held)
}

function holdOf({ before, latest: { object, piece, repository } }: ObjectDifference): Hold | undefined {
  const annotations = recordOf(valueAtPath(object.value, 'metadata', 'annotations'))
  const isIgnored =
    annotations['kustomize.toolkit.fluxcd.io/reconcile'] === 'disabled' ||
    annotations['kustomize.toolkit.fluxcd.io/ssa'] === 'Ignore' ||
    (annotations['kustomize.toolkit.fluxcd.io/ssa'] === 'IfNotPresent' && before !== undefined)
  if (isIgnored && piece.by?.isFluxKustomization)
    return { key: 'ignored', text: 'an annotation tells Flux not to update it' }
  return findHold(repository.pieces, piece)
}
