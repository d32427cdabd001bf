/** Removes rules, peers and ports from the text of policies. */

import { isSeq } from 'yaml'
import type { ObjectRef } from '#base/finding'
import { printRef } from '#base/finding'
import { groupBy } from '#base/group-by'
import { printPrefix } from '#base/prefix'
import { subtractPrefixes } from '#base/subtract-prefixes'
import { badRequest } from '#diagnosis/context/query-error'
import { findNamePolicyKind } from '#objects/model/policy-kinds'
import { type Assessed, isEditable } from '#policies/assessment/namespace-view'
import { appendItems, findNode, parseNode, parseYamlPath, removeItem, type YamlPath } from '#policies/files/edit-yaml'
import { findPolicyPlace } from '#policies/files/policy-files'
import { deletedFile } from '#policies/files/policy-manifest'
import type { ClosedPart, RulePart } from '#policies/items/item'
import { keyOfPart } from '#policies/items/rule-parts'
import { type Edits, editPolicy } from './edit-policy'
import { unlist } from './list-in-kustomization'

/** An empty list of peers or ports allows everything, so the last one takes its rule with it. */
export function removeParts(
  assessed: Pick<Assessed, 'files' | 'namespace' | 'parsed' | 'policyIndex'>,
  parts: readonly ClosedPart[],
  edits: Edits,
): void {
  // Later items go first, so that the paths of the others stay valid.
  const order = ({ path }: RulePart): string => path.replace(/\d+/g, (digits) => digits.padStart(6, '0'))
  const removed: RulePart[] = []
  const distinctParts = joinParts(parts).toSorted((a, b) => (order(a) < order(b) ? 1 : -1))
  for (const part of distinctParts) {
    const { object } = part.policy.source
    if (
      removed.some(
        ({ policy, path }) => printRef(policy.source.object) === printRef(object) && part.path.startsWith(path),
      )
    )
      continue
    if (!isEditable(assessed, part.policy))
      throw badRequest(
        `${printRef(object)} is not a policy of namespace ${assessed.namespace} that Portolan edits; change it where it is defined`,
      )
    const lock = assessed.parsed.locks.get(printRef(object))
    if (lock !== undefined)
      throw badRequest(
        `${printRef(object)} is not edited, because ${lock}; remove ${pathToRemove(part, distinctParts)} by hand`,
      )
    const isRemoved = editPolicy(assessed, edits, object, (text, root) => {
      let path = part.path.slice(0, part.path.lastIndexOf(']') + 1)
      const isStandard = object.kind !== 'CiliumNetworkPolicy'
      if (part.except !== undefined && assessed.policyIndex.semantics.view?.sharesExcepts)
        return splitBlock(text, root, part)
      if (part.except !== undefined) {
        const items = part.except.map((prefix) => ({ comments: [], rule: printPrefix(prefix) }))
        return appendItems(text, [...root, ...parseYamlPath(isStandard ? `${path}.ipBlock` : path)], 'except', items)
      }
      const node = parseNode(text)
      const isOnly = (): boolean => {
        const list = findNode(node, [...root, ...parseYamlPath(path).slice(0, -1)])
        return isSeq(list) && list.items.length === 1
      }
      while (!/\.(?:in|e)gress\[\d+\]$/.test(path) && isOnly()) path = path.replace(/\.\w+\[\d+\]$/, '')
      removed.push({ ...part, path })
      return removeItem(text, [...root, ...parseYamlPath(path)], isStandard ? undefined : '[{}]')
    })
    if (!isRemoved)
      throw badRequest(
        `${part.path} of ${printRef(object)} has or is part of a YAML anchor, which other rules can share; remove it by hand`,
      )
  }
  for (const [policy, own] of groupBy(removed, (part) => part.policy)) {
    const isEmpty = policy.rules.every((rule) => own.some(({ path }) => path === rule.path))
    if (isEmpty && findNamePolicyKind(policy.source.object.kind)?.form === 'matches')
      deletePolicy(assessed, policy.source.object, edits)
  }
}

/** Returns the whole rule if it would lose all of its peers or ports, because it would then allow all of them. */
function pathToRemove({ policy, path }: RulePart, all: readonly RulePart[]): string {
  const rule = policy.rules.find((one) => path.startsWith(one.path))
  const isRemoved = (entry: { readonly path: string }): boolean =>
    all.some((part) => part.policy === policy && entry.path.startsWith(part.path))
  const isEmptied = [rule?.peers, rule?.ports].some((list) => Array.isArray(list) && list.every(isRemoved))
  return rule !== undefined && isEmptied ? `the whole rule ${rule.path}` : path
}

/** For a kind that the API server rejects without a rule. */
function deletePolicy(assessed: Pick<Assessed, 'files' | 'parsed'>, policy: ObjectRef, edits: Edits): void {
  const place = findPolicyPlace(assessed.files, assessed.parsed, policy)
  const rest = (place && edits.get(place.file)?.with(place.document, '')) ?? []
  if (
    place === undefined ||
    place.root.length > 0 ||
    (rest.join('') === deletedFile && !unlist(assessed, place.file, edits))
  )
    throw badRequest(`${printRef(policy)} would have no rule, which the API server rejects; delete that policy by hand`)
  edits.set(place.file, rest)
}

/** A part that one item removes needs no exception for another. */
function joinParts(parts: readonly ClosedPart[]): readonly ClosedPart[] {
  return [...groupBy(parts, keyOfPart).values()].map(
    (same) =>
      same.find(({ except }) => except === undefined) ?? {
        ...same[0],
        except: same.flatMap(({ except = [] }) => except),
      },
  )
}

/** Replaces an address block by ranges that cover it without its exceptions, old and new. They go to the end of its list. */
function splitBlock(text: string, root: YamlPath, { policy, path, except = [] }: ClosedPart): string | undefined {
  const block = policy.rules.flatMap(({ peers }) => (peers === 'any' ? [] : peers)).find((peer) => peer.path === path)
  if (block?.kind !== 'addresses') return undefined
  const items = subtractPrefixes(block.cidr, [...block.except, ...except]).map((range) => ({
    comments: [],
    rule: { ipBlock: { cidr: printPrefix(range) } },
  }))
  const place = [...root, ...parseYamlPath(path.slice(0, path.lastIndexOf(']') + 1))]
  // An empty list of peers would allow everything.
  const extended = items.length === 0 ? undefined : appendItems(text, place.slice(0, -2), String(place.at(-2)), items)
  return extended && removeItem(extended, place)
}
