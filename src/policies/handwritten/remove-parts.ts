/** Removes rules, peers and ports from the text of the policies that Portolan does not print. */

import { isSeq } from 'yaml'
import type { ObjectRef } from '#base/finding'
import { printRef } from '#base/finding'
import { groupBy } from '#base/group-by'
import { printPrefix } from '#base/prefix'
import { subtractPrefixes } from '#base/subtract-prefixes'
import { badRequest } from '#diagnosis/context/query-error'
import { refOf } from '#objects/model/meta'
import { findNamePolicyKind } from '#objects/model/policy-kinds'
import { peerSideOf } from '#policies/access/access'
import type { EditablePolicy, RuleAccess } from '#policies/access/access-of'
import { accessOf, subjectOfPolicy } from '#policies/access/access-of'
import { containsEnd } from '#policies/access/beyond'
import { appendItems, findNode, parseNode, parseYamlPath, removeItem, type YamlPath } from '#policies/files/edit-yaml'
import { type Edits, editPolicy, policyTypeOf } from '#policies/reconcile/edit-policy'
import { deleteEmptiedPolicy } from '#policies/reconcile/list-in-kustomization'
import type { FileView } from '#policies/reconcile/own-policies'
import { isEditablePolicy } from '#policies/reconcile/own-policies'
import type { ReconcileTarget } from '#policies/reconcile/target'
import { policiesOfFolder } from '#policies/reconcile/target'
import type { ClosedPath, RulePath } from './rule-paths'
import { listItemOf } from './rule-paths'

/** An empty list of peers or ports allows everything, so the last one takes its rule with it. */
export function removeParts(view: ReconcileTarget, parts: readonly ClosedPath[], edits: Edits): void {
  // Later items go first, so that the paths of the others stay valid.
  const order = ({ path }: RulePath): string => path.replace(/\d+/g, (digits) => digits.padStart(6, '0'))
  const removed: RulePath[] = []
  const distinctParts = joinParts(parts).toSorted((a, b) => (order(a) < order(b) ? 1 : -1))
  for (const part of distinctParts) {
    const { policy: object } = part
    if (removed.some(({ policy, path }) => printRef(policy) === printRef(object) && part.path.startsWith(path)))
      continue
    if (!isEditablePolicy(view, object))
      throw badRequest(
        `${printRef(object)} is not a policy of namespace ${view.namespace} that Portolan edits; change it where it is defined`,
      )
    const lock = view.parsed.locks.get(printRef(object))
    if (lock !== undefined)
      throw badRequest(
        `${printRef(object)} is not edited, because ${lock}; remove ${pathToRemove(view, part, distinctParts)} by hand`,
      )
    const isRemoved = editPolicy(view, edits, object, (text, root) => {
      let path = listItemOf(part.path)
      const isStandard = object.kind !== 'CiliumNetworkPolicy'
      if (part.except !== undefined && view.platform.sharesExcepts) return splitBlock(view, part, text, root)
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
  const emptied = policiesOfFolder(view).filter((policy) => losesLastEgressRule(policy, removed))
  for (const policy of emptied) keepEgressIsolated(view, policy, emptied, edits)
}

function losesLastEgressRule(policy: EditablePolicy, removed: readonly RulePath[]): boolean {
  const name = printRef(refOf(policy.meta))
  const paths = removed.flatMap((part) => (printRef(part.policy) === name ? part.path : []))
  const rules = paths.length === 0 ? [] : accessOf([policy]).filter(({ direction }) => direction === 'egress')
  return rules.length > 0 && rules.every(({ rulePath }) => paths.includes(rulePath))
}

/**
 * The gate compares rules, so it cannot see a pod lose its isolation.
 * Without an egress rule, `policyTypes` defaults to `[Ingress]`, and a policy for names cannot exist.
 */
function keepEgressIsolated(
  view: ReconcileTarget,
  policy: EditablePolicy,
  emptied: readonly EditablePolicy[],
  edits: Edits,
): void {
  const { isolatedBy, isClosedWithout } = view.surroundings
  const [ref, pods] = [refOf(policy.meta), subjectOfPolicy(policy)]
  const isolatesPods = (other: EditablePolicy): boolean => {
    const subject = isolatedBy(other).includes('egress') ? subjectOfPolicy(other) : undefined
    return subject !== undefined && pods !== undefined && containsEnd(subject, pods)
  }
  const isNeeded =
    isolatedBy(policy).includes('egress') &&
    !isClosedWithout(emptied, 'egress') &&
    !policiesOfFolder(view).some((other) => !emptied.includes(other) && isolatesPods(other))
  const refusal = (): Error =>
    badRequest(
      `no file was changed, because ${printRef(ref)} would no longer restrict egress without its last rule\nAdd a default deny for egress first, or edit the policy by hand.`,
    )
  if (findNamePolicyKind(ref.kind)?.form === 'matches') {
    if (isNeeded) throw refusal()
    deleteEmptiedPolicy(view, ref, edits)
  } else if (isNeeded && !('specs' in policy) && !editPolicy(view, edits, ref, withPolicyTypes)) throw refusal()
}

function withPolicyTypes(text: string, root: YamlPath): string | undefined {
  const stated = findNode(parseNode(text), [...root, 'spec', 'policyTypes'])
  if (isSeq(stated) && stated.items.length > 0) return text
  const items = Object.values(policyTypeOf).map((rule) => ({ comments: [], rule }))
  return appendItems(text, [...root, 'spec'], 'policyTypes', items)
}

function accessOfPolicyAt(view: FileView, policy: ObjectRef): readonly RuleAccess[] {
  return accessOf(policiesOfFolder(view).filter(({ meta }) => printRef(refOf(meta)) === printRef(policy)))
}

/** Returns the whole rule if it would lose all of its peers or ports, because it would then allow all of them. */
function pathToRemove(view: FileView, { policy, path }: RulePath, all: readonly RulePath[]): string {
  const rule = accessOfPolicyAt(view, policy).filter(({ rulePath }) => path.startsWith(rulePath))
  const [first] = rule
  const isRemoved = (entry: string): boolean =>
    entry !== first?.rulePath &&
    all.some((part) => printRef(part.policy) === printRef(policy) && entry.startsWith(part.path))
  const isEmptied = (['peerPath', 'portPath'] as const).some((field) => rule.every((one) => isRemoved(one[field])))
  return first !== undefined && isEmptied ? `the whole rule ${first.rulePath}` : path
}

/** A part that one item removes needs no exception for another. */
function joinParts(parts: readonly ClosedPath[]): readonly ClosedPath[] {
  return [...groupBy(parts, ({ policy, path }) => `${printRef(policy)} ${path}`).values()].map(
    (same) =>
      same.find(({ except }) => except === undefined) ?? {
        ...same[0],
        except: same.flatMap(({ except = [] }) => except),
      },
  )
}

/** Replaces an address block by ranges that cover it without its exceptions, old and new. They go to the end of its list. */
function splitBlock(
  view: FileView,
  { policy, path, except = [] }: ClosedPath,
  text: string,
  root: YamlPath,
): string | undefined {
  const access = accessOfPolicyAt(view, policy).find(({ peerPath }) => listItemOf(peerPath) === listItemOf(path))
  const block = access?.[peerSideOf(access)]
  if (block?.kind !== 'range') return undefined
  const items = subtractPrefixes(block.cidr, [...block.except, ...except]).map((range) => ({
    comments: [],
    rule: { ipBlock: { cidr: printPrefix(range) } },
  }))
  const place = [...root, ...parseYamlPath(listItemOf(path))]
  // An empty list of peers would allow everything.
  const extended = items.length === 0 ? undefined : appendItems(text, place.slice(0, -2), String(place.at(-2)), items)
  return extended && removeItem(extended, place)
}
