/** Reads the copies of the decisions that the applied default denies carry. A copy speaks only for its own namespace. */

import { utf8ToBytes } from '@noble/hashes/utils.js'
import { printRef } from '#base/finding'
import { matchesGlob } from '#base/glob'
import { groupBy } from '#base/group-by'
import { memoize } from '#base/memoize'
import { escapeControlCharacters } from '#base/text'
import { QueryError } from '#diagnosis/context/query-error'
import type { Cluster } from '#objects/model/cluster'
import type { Meta } from '#objects/model/meta'
import { refOf } from '#objects/model/meta'
import { decisionsAnnotation } from '#objects/model/policy-kinds'
import type { Pattern } from '#policies/patterns/pattern'
import { podEndsOf, printPattern } from '#policies/patterns/pattern'
import { writtenCopyOf } from './copy-parts'
import type { DecidedConnection, Decisions } from './decisions'
import { noDecisions } from './decisions'
import { parseDecisions } from './decisions-text'
import { decisionsOfFiles } from './join-decisions'
import type { StatedPattern } from './pattern-decisions'
import type { NamespaceInput } from './workspace'
import { appliedInput, appliedInputWith } from './workspace'

export type DecisionsCopy = {
  /** The policy with the annotation. */
  readonly carrier: Meta
  /** The lines that concern its namespace, as a decisions file. It is empty if the copy has a problem. */
  readonly file: { readonly path: string; readonly text: string }
  readonly decisions: Decisions
  /** Why the copy is ignored. */
  readonly problem?: string
}

/** kubectl apply stores the annotation a second time, and all annotations of an object may have 256 KiB. */
export const maxCopyBytes = 100_000

function isTooLargeForCopy(text: string): boolean {
  return utf8ToBytes(text).length > maxCopyBytes
}

/** The copies by namespace. */
export const copiesOf = memoize(({ networkPolicies, ciliumPolicies }: Cluster): ReadonlyMap<string, DecisionsCopy> => {
  const carriers = [...networkPolicies.values(), ...ciliumPolicies.values()]
    .map(({ meta }) => meta)
    .filter((meta) => meta.namespace !== '' && writtenCopyOf(meta) !== '')
  return new Map(
    [...groupBy(carriers, ({ namespace }) => namespace)].map(([namespace, own]) => [namespace, parseCopy(own)]),
  )
})

function parseCopy([carrier, ...others]: readonly [Meta, ...Meta[]]): DecisionsCopy {
  const path = `${decisionsAnnotation} of ${printRef(refOf(carrier))}`
  const ignored = (problem: string): DecisionsCopy => ({
    carrier,
    file: { path, text: '' },
    decisions: noDecisions,
    problem,
  })
  const text = carrier.annotations[decisionsAnnotation] ?? ''
  const rival = others.find(({ annotations }) => annotations[decisionsAnnotation] !== text)
  if (rival !== undefined) return ignored(`${path} differs from that of ${printRef(refOf(rival))}`)
  if (isTooLargeForCopy(text)) return ignored(`${path} has more than ${maxCopyBytes} bytes`)
  try {
    const { patterns, decisions, waits, groups } = parseDecisions(text, path)
    const { namespace } = carrier
    const foreign = new Set([
      ...patterns
        .filter(({ verb, pattern }) => verb === 'deny' && !hasEndIn(pattern, namespace))
        .flatMap(({ places }) => places),
      ...[...decisions, ...waits].flatMap(({ subject, place }) =>
        typeof subject === 'string' || connectsTo(subject, namespace) ? [] : place,
      ),
      ...groups.flatMap((group) => (matchesGlob(group.namespace, namespace) ? [] : group.place)),
    ])
    const file = withoutLines({ path, text }, foreign)
    return { carrier, file, decisions: decisionsOfFiles([file]) }
  } catch (error) {
    if (!(error instanceof QueryError)) throw error
    return ignored(escapeControlCharacters(error.message).slice(0, 500))
  }
}

/** Empties the lines at these places, so that the others keep their numbers. */
function withoutLines({ path, text }: DecisionsCopy['file'], places: ReadonlySet<string>): DecisionsCopy['file'] {
  const lines = text.split(/\r\n?|\n/).map((line, index) => (places.has(`${path}:${index + 1}`) ? '' : line))
  return { path, text: lines.join('\n') }
}

export function hasEndIn(pattern: Pattern, namespace: string): boolean {
  return podEndsOf(pattern).some((end) => matchesGlob(end.namespace, namespace))
}

export function connectsTo({ source, target }: DecidedConnection, namespace: string): boolean {
  return [source, target].some((end) => end.includes('/') && matchesGlob(end.split('/')[0] ?? '', namespace))
}

/** The decisions of the copies at the ends of a connection. */
export function copiedDecisionsAt(cluster: Cluster, namespaces: readonly string[]): readonly Decisions[] {
  return namespaces.flatMap((name) => copiesOf(cluster).get(name)?.decisions ?? [])
}

/**
 * Returns the input of a namespace for a review without files. Such a review joins all copies,
 * so an exception counts only if no other end has guarantees without it.
 */
export function copiedInput(cluster: Cluster, namespace: string): NamespaceInput {
  const copies = copiesOf(cluster)
  const copy = copies.get(namespace)
  if (copy === undefined) return appliedInput()
  const isDisputed = ({ id, pattern, guarantee }: StatedPattern): boolean =>
    [...copies].some(
      ([
        name,
        {
          decisions: { patterns },
        },
      ]) =>
        hasEndIn(pattern, name) &&
        patterns.some(
          ({ verb, text }) => verb === 'deny' && (guarantee === undefined || text === printPattern(guarantee)),
        ) &&
        !patterns.some((one) => one.id === id),
    )
  const disputed = copy.decisions.patterns.filter((stated) => stated.verb !== 'deny' && isDisputed(stated))
  return appliedInputWith(withoutLines(copy.file, new Set(disputed.flatMap(({ places }) => places))))
}
