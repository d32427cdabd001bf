/** Chooses the one directory that gets the new policies of a namespace. */

import { recordOf } from '#base/json'
import type { RawObject } from '#objects/manifests/text/raw-object'
import { namespaceOf, selectsAllPods } from '#policies/files/policy-manifest'
import type { Home } from '#policies/files/rendering'
import { dirname, join, relative } from '#system/paths'
import { isWithin } from '../repository/boundary'
import { claims, type GroupedRepository, type NamespaceScope, place, takesAnyNamespace } from './group-pieces'
import type { Piece, Slot, TracedPolicy } from './trace-policies'

type PlacedPolicy = Pick<TracedPolicy, 'object'> & { readonly slot?: Slot | undefined }

/** What the namespace has in the repository. */
export type NamespaceContents = { readonly pieces: readonly Piece[]; readonly policies: readonly PlacedPolicy[] }

const applicationKind = /^(?:Deployment|StatefulSet|DaemonSet|CronJob|Rollout|HelmRelease)$/

/** The slots whose objects go to the namespace: those in the directory first, and then the deepest. */
export function fittingSlots(
  repository: GroupedRepository,
  { pieces, policies }: NamespaceContents,
  scope: NamespaceScope,
): readonly Slot[] {
  const slots = pieces
    .filter(({ by }) => by?.blocker === undefined)
    .flatMap((piece) => {
      const users = [
        ...slotsWith(piece, (one) => namespaceOf(one) === scope.namespace),
        ...policies.map(({ slot }) => slot),
      ]
      const fits = (slot: Slot): boolean =>
        slot.namespace === undefined
          ? users.some((user) => includes(slot, user)) ||
            claims(repository, piece, scope) ||
            takesAnyNamespace(repository, piece)
          : slot.namespace === scope.namespace
      return piece.slots.filter((slot) => slot.kind !== 'component' && fits(slot))
    })
  const inside = (slot: Slot): number => Number(isWithin(repository.directory, slot.directory))
  return slots.sort((a, b) => inside(b) - inside(a) || b.directory.length - a.directory.length)
}

/**
 * Returns the slot that gets new files.
 * There is none if each belongs to one application among others, whose removal would take the new rules with it.
 */
export function chooseSlot(
  repository: GroupedRepository,
  slots: readonly Slot[],
  { pieces, policies }: NamespaceContents,
  scope: NamespaceScope,
): Slot | undefined {
  const applications = pieces.flatMap((piece) =>
    slotsWith(
      piece,
      (one) =>
        applicationKind.test(one.kind) && namespaceOf(place(repository, piece, one, scope) ?? one) === scope.namespace,
    ),
  )
  const users = [...applications, ...policies.flatMap(({ slot }) => (slot?.kind === 'component' ? [] : (slot ?? [])))]
  const hasDefaultDeny = (slot: Slot): boolean =>
    policies.some((policy) => policy.slot === slot && selectsAllPods(policy.object))
  const hasOnlyPolicies = (slot: Slot): boolean =>
    policies.length > 0 && policies.every((policy) => policy.slot === slot) && !applications.includes(slot)
  const hasEverything = (slot: Slot): boolean =>
    users.every((user) => includes(slot, user) || isWithin(slot.directory, user.directory))
  const isNamedByUser = ({ directory }: Slot): boolean => relative(directory, repository.directory) === ''
  const setsNamespace = (slot: Slot): boolean => slot.namespace === scope.namespace && hasEverything(slot)
  return (
    slots.find((slot) => hasDefaultDeny(slot) && !applications.includes(slot)) ??
    slots.find(hasOnlyPolicies) ??
    slots.findLast(setsNamespace) ??
    slots.find(hasEverything) ??
    slots.find(hasDefaultDeny) ??
    slots.find(isNamedByUser)
  )
}

export function homeOf(
  { directory, entryPoints }: GroupedRepository,
  slot: Slot,
  policies: readonly PlacedPolicy[],
  besideLines: string | undefined,
): Home {
  const folders = new Set(
    policies.flatMap((policy) => (policy.slot === slot ? dirname(policy.object.origin.file) : [])),
  )
  const isNewDirectory = !entryPoints.some(({ isRelated }) => isRelated)
  const wanted = [
    ...(folders.size === 1 ? folders : []),
    ...(besideLines === undefined ? [] : [besideLines]),
    ...(isNewDirectory ? [directory] : []),
  ]
  const folder = wanted.find((path) => slot.kind === 'kustomization' && isWithin(slot.directory, path))
  const path = slot.kind === 'chart' ? join(slot.directory, 'templates') : (folder ?? slot.directory)
  return {
    directory: join(path, 'x').slice(0, -1),
    kustomization: slot.kustomization,
    isInChart: slot.kind === 'chart',
    addsLabels: addsLabels(slot),
    affixes: affixesOf(slot),
  }
}

function slotsWith({ objects, slots }: Piece, isWanted: (object: RawObject) => boolean): readonly Slot[] {
  const sources = new Set(objects.filter(isWanted).map(({ origin }) => origin.file))
  return slots.filter(({ files }) => files.some((file) => sources.has(file)))
}

function includes(outer: Slot, inner: Slot | undefined): boolean {
  return inner !== undefined && (inner === outer || includes(outer, inner.parent))
}

function addsLabels({ spec = {}, parent }: Slot): boolean {
  if (spec.commonLabels !== undefined || [spec.labels].flat().some((one) => recordOf(one).includeSelectors === true))
    return true
  return parent !== undefined && addsLabels(parent)
}

function affixesOf({ spec, parent }: Slot): readonly [string, string] {
  const [prefix, suffix] = parent ? affixesOf(parent) : ['', '']
  return [`${prefix}${spec?.namePrefix ?? ''}`, `${spec?.nameSuffix ?? ''}${suffix}`]
}
