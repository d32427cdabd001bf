/** Lists the sources of a namespace that the review could not read, each with a digest that shows a change to it. */

import { memoize } from '#base/memoize'
import type { RawObject } from '#objects/manifests/text/raw-object'
import type { StrayUnread } from '#policies/change/side'
import {
  isClusterWide,
  isNetworkPolicy,
  keyOfObject,
  mayHavePolicy,
  namespaceOf,
} from '#policies/files/policy-manifest'
import type { UnreadSource } from '#policies/files/rendering'
import { relative } from '#system/paths'
import { digestOf } from '../render-cache'
import { isTemplate } from '../repository/apply-gitops'
import { isWithin } from '../repository/boundary'
import { markOfPiece } from './applied-marks'
import type { EntryPoint, GroupedRepository, NamespaceScope } from './group-pieces'
import { keyOfPiece, lineageOf } from './lineage'
import type { DecidingValues } from './list-unread-policies'
import { isLocalFailure, mayHidePolicyFiles, type UnrenderedSources } from './list-unrendered'
import type { Piece } from './trace-policies'

export function listUnread(
  repository: GroupedRepository,
  pieces: readonly Piece[],
  { failed, unreleased, templates }: UnrenderedSources,
  values: readonly DecidingValues[],
  scope: NamespaceScope,
): readonly UnreadSource[] {
  const ofPieces = [...pieces, ...failed.map(({ piece }) => piece)].flatMap((piece) => [
    ...unrendered(repository, piece, scope),
    ...unknownValues(repository, piece),
    ...templatesIn(piece).flatMap((object) => templateOf(object, scope) ?? []),
  ])
  const all = [
    ...unreleased.map(({ piece, failure }) => sourceOfFailure(repository, piece, failure)),
    ...values.flatMap(({ file, isRendered }) => (isRendered ? [] : sourceOfValues(repository, file))),
    ...ofPieces,
    ...templates.map(({ source }) => source),
  ]
  return [...new Map(all.map((source) => [`${source.name} ${source.digest}`, source])).values()]
}

/** Lists the unread sources of every deployment that has the reviewed directory. A change to one must be named, even if no namespace is known to get it. */
export const listAllUnread = memoize((repository: GroupedRepository): readonly StrayUnread[] =>
  regularPiecesOf(repository).flatMap((piece) => unreadOfPiece(repository, piece)),
)

/** Returns the names of the unread sources that the reviewed directory has or deploys. */
export function unreadNamesOfDirectory(repository: GroupedRepository): readonly string[] {
  const { directory, pieces } = repository
  const isInDirectory = ({ slots, definedIn }: Piece): boolean =>
    [definedIn ?? [], ...slots.flatMap((slot) => [slot.directory, ...slot.files])]
      .flat()
      .some((path) => isWithin(directory, path))
  const own = regularPiecesOf(repository).filter((piece) => lineageOf(pieces, piece).some(isInDirectory))
  return [...new Set(own.flatMap((piece) => unreadOfPiece(repository, piece)).map(({ name }) => name))]
}

function unreadOfPiece(repository: GroupedRepository, piece: Piece): readonly StrayUnread[] {
  const { by, installed, slots, failures, omitted } = piece
  const hasNamespace = (slots[0]?.namespace ?? (by ?? installed)?.namespace) !== undefined
  const failed = failures.flatMap((failure) => {
    if (failure.file !== undefined) return []
    const hasPolicyFile = mayHidePolicyFiles(repository, { piece, failure })
    return { ...sourceOfFailure(repository, piece, failure), hasPolicyFile }
  })
  return [...failed, ...omitted].map((source) => ({
    name: source.name,
    digest: source.digest ?? '',
    hasPolicyFile: 'hasPolicyFile' in source && source.hasPolicyFile,
    hasNamespace,
  }))
}

function regularPiecesOf({ entryPoints }: GroupedRepository): readonly Piece[] {
  return entryPoints.filter(({ isRelated, isSample }) => isRelated && !isSample).flatMap(({ pieces }) => pieces)
}

/** The cluster-wide policies with a variable. Their pieces need not have any object of a namespace. */
export function listUnreadClusterWide(taken: readonly EntryPoint[], scope: NamespaceScope): readonly UnreadSource[] {
  return taken
    .flatMap(clusterWidePoliciesOf)
    .filter(isTemplate)
    .flatMap((policy) => templateOf(policy, scope) ?? [])
}

export function sourceOfFailure(
  { root, textOf }: GroupedRepository,
  { by, entry, slots }: Piece,
  { file, digest }: Piece['failures'][number],
): Pick<UnreadSource, 'name' | 'digest'> {
  if (file !== undefined) return { name: relative(root, file), digest: digestOf(textOf(file)) }
  return { name: by?.owner ?? entry, digest: digest ?? digestOf(slots.flatMap(({ files }) => files).map(textOf)) }
}

function unrendered(
  repository: GroupedRepository,
  piece: Piece,
  { namespace }: NamespaceScope,
): readonly UnreadSource[] {
  const { root, marks } = repository
  const { failures, omitted, by } = piece
  const mark = markOfPiece(piece)
  const applied = marks.get(namespace)
  const isNew = by?.chart !== undefined && applied !== undefined && ![...applied.values()].includes(mark)
  const failed = failures.map((failure): UnreadSource => {
    const { file, reason } = failure
    const hasPolicyFile = mayHidePolicyFiles(repository, { piece, failure })
    const source = { ...sourceOfFailure(repository, piece, failure), hasPolicyFile }
    if (file !== undefined) return { ...source, failure: { key: source.name, reason } }
    return {
      ...source,
      ...(isLocalFailure(piece, failure) && { failure: { key: keyOfPiece(root, piece), reason } }),
      blocker: by?.blocker,
      mark,
      isNew,
    }
  })
  return [...failed, ...omitted.map(({ name, digest = '' }) => ({ name, digest }))]
}

function unknownValues(repository: GroupedRepository, { values }: Piece): readonly UnreadSource[] {
  const files = [...(values?.unused ?? []), ...(values?.policy !== undefined && !values.given ? [values.policy] : [])]
  return files.map((file) => ({
    ...sourceOfValues(repository, file),
    ...(repository.isOwnCluster && file === values?.policy && { isReadWithDefaults: true }),
  }))
}

function sourceOfValues({ root, textOf }: GroupedRepository, file: string): UnreadSource {
  return { name: relative(root, file), digest: digestOf(withoutComments(textOf(file))) }
}

/** Removes the comment lines. Helm runs the actions in a comment too, so a line with one stays. */
const withoutComments = (text = ''): string => text.replaceAll(/^ *#[^{}\n]*\n/gm, '')

/**
 * Returns an unread source for a policy with a variable, or for an object that creates policies.
 * OpenShift, Kyverno and the Flux Operator have such objects.
 */
function templateOf(object: RawObject, { namespace }: NamespaceScope): UnreadSource | undefined {
  const written = namespaceOf(object) ?? namespace
  const text = JSON.stringify(object.value)
  if (!mayHavePolicy(text) || (written !== namespace && !written.includes('{'))) return undefined
  const policyNames = isGenerator(object) ? [...text.matchAll(/"name":"([^"]+)"/g)].map(([, name = '']) => name) : []
  return { name: keyOfObject(object), digest: digestOf(text), policyNames }
}

const templatesIn = memoize(({ objects }: Piece) =>
  objects.filter((object) => isGenerator(object) || (isNetworkPolicy(object) && isTemplate(object))),
)

function isGenerator({ kind }: RawObject): boolean {
  return /^(?:Template|ResourceSet|(?:Cluster)?Policy)$/.test(kind)
}

/** Returns the hosts from which `--download` would get the parts that the reviewed directory deploys. */
export function unreadHostsOf(repository: GroupedRepository): readonly string[] {
  const parts = regularPiecesOf(repository).flatMap(({ failures, omitted }) => [...failures, ...omitted])
  return [...new Set(parts.flatMap(({ hosts = [] }) => hosts))].sort()
}

const clusterWidePoliciesOf = memoize(({ pieces }: EntryPoint): readonly RawObject[] =>
  pieces.flatMap(({ policies }) => policies.map(({ object }) => object).filter(isClusterWide)),
)
