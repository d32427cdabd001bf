/** The last rule of the account: a changed manifest that was not understood, and that nothing proves harmless, stops the change. */

import { sortedJson } from '#base/json'
import { memoize } from '#base/memoize'
import type { AccountVerdict } from '#policies/change/account'
import { isClusterWide, mayHavePolicy } from '#policies/files/policy-manifest'
import { isValidYaml, parseDocuments } from '../../repository/read-kustomizations'
import type { GroupedRepository } from '../group-pieces'
import { digestsOf, valuesIn } from '../image-edits'
import { identityOf } from '../lineage'
import { namespacesWrittenIn } from '../list-unrendered'
import type { Piece } from '../trace-policies'
import { causeOfReaders, everyNamespaceOf, type Sides } from './judge-deployers'
import { isHarmlessKind } from './judge-other-kinds'

/** The texts of a file before and after the change. */
export type Versions = readonly [old: string, next: string]

/** `readers` are the pieces of the head that read the file, and that were not rendered. */
export function judgeUnreadFile(sides: Sides, readers: readonly Piece[], versions: Versions): AccountVerdict {
  const cause = causeOfReaders(readers)
  // A piece whose digest differs has an item as a source that was not read. That of a chart covers all files that matter.
  const silent = readers.filter(
    (piece) => piece.slots[0]?.kind !== 'chart' && !piece.changesOnlyImages && hasSameDigest(sides, piece),
  )
  if (silent.length === 0) return { cause }
  if (isProvenHarmless(versions)) return { cause: silent.length === readers.length ? 'harmless-fields' : cause }
  const given = silent.map(({ by, slots }) => by?.namespace ?? slots[0]?.namespace)
  const details = [...new Set(silent.map(({ by, entry }) => by?.owner ?? entry))]
  return { cause: 'unread-source', details, namespaces: namespacesOfEdit(sides, versions, given) }
}

/** `owners` are the ApplicationSets that can deploy the file, and that were not expanded. */
export function judgeUnfollowedFile(sides: Sides, owners: readonly string[], versions: Versions): AccountVerdict {
  if (isProvenHarmless(versions)) return { cause: 'harmless-fields' }
  return { cause: 'unread-source', details: owners, namespaces: namespacesOfEdit(sides, versions, [undefined]) }
}

/** Returns the verdict for a template. One with policies has an item as a source that was not read. */
export function judgeTemplate(sides: Sides, versions: Versions): AccountVerdict {
  if (versions.some(mayHavePolicy) || isProvenHarmless(versions)) return { cause: 'template' }
  return { cause: 'template', namespaces: namespacesOfEdit(sides, versions, [undefined]) }
}

const piecesByIdentity = memoize(
  ({ root, pieces }: GroupedRepository) => new Map(pieces.map((one) => [`${one.entry} ${identityOf(root, one)}`, one])),
)

function hasSameDigest([base, head]: Sides, piece: Piece): boolean {
  const old = piecesByIdentity(base).get(`${piece.entry} ${identityOf(head.root, piece)}`)
  return old !== undefined && digestsOf(old) === digestsOf(piece)
}

/** True if only comments, image tags, `resources`, or objects of harmless kinds differ. */
function isProvenHarmless([old, next]: Versions): boolean {
  return old !== next && meaningOf(old) === meaningOf(next)
}

function meaningOf(written: string): string {
  // A template is not YAML, and a kustomization has its own fields for tags.
  const text = written
    .replaceAll(/^[ \t]*(?:#(?!.*\{[{%]).*)?\r?\n/gm, '')
    .replaceAll(/^[ \t]*(?:newTag|digest|cpu|memory):.*\n/gm, '')
    .replaceAll(/^([ \t-]*image: *["']?[\w./-]+(?::\d+\/[\w./-]+)?)(?::[\w.-]+)?(?:@\w+:\w+)?/gm, '$1')
  if (!isValidYaml(text) || /\{\{|\{%/.test(text) || parseDocuments(text).length === 0) return text
  const documents = parseDocuments(text).filter(
    ({ apiVersion, kind }) => !isHarmlessKind({ apiVersion: String(apiVersion), kind: String(kind) }),
  )
  return sortedJson(documents.map((document) => valuesIn(JSON.stringify(document))))
}

/** `given` has the namespace that each deployer sets. Any namespace can get an edit that names none, or that is cluster-wide. */
function namespacesOfEdit(sides: Sides, versions: Versions, given: readonly (string | undefined)[]): readonly string[] {
  const text = versions.join('\n')
  const written = namespacesWrittenIn(text)
  const names = [...written, ...given.flatMap((name) => name ?? [])]
  const isEverywhere =
    (written.length === 0 && given.includes(undefined)) ||
    names.some((name) => /[^a-z\d-]/.test(name)) ||
    [...text.matchAll(/\bkind["']?: *["']?(\w*Policy)/g)].some(([, kind = '']) => isClusterWide({ kind }))
  return isEverywhere ? everyNamespaceOf(sides) : [...new Set(names)].sort()
}
