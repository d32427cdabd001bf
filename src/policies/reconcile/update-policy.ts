/** Changes the rules of one policy: prints it anew if nobody has edited it, and otherwise edits only those rules. */

import { printRef } from '#base/finding'
import { invariant } from '#base/invariant'
import { badRequest } from '#diagnosis/context/query-error'
import { selectsAll } from '#network/policy/evaluate/describe-policy'
import { policiesSelecting } from '#network/policy/evaluate/select-rules'
import type { Direction } from '#network/policy/rules/policy-rule'
import { refOf } from '#objects/model/meta'
import { findNamePolicyKind } from '#objects/model/policy-kinds'
import { directions } from '#policies/access/access'
import type { EditablePolicy } from '#policies/access/access-of'
import { accessOf, isOfPortolan, subjectOfPolicy } from '#policies/access/access-of'
import { printAccess } from '#policies/access/access-text'
import type { Assessed } from '#policies/assessment/namespace-view'
import { hasDefaultDeny } from '#policies/assessment/namespace-view'
import type { Compilation } from '#policies/compile/compile'
import type { CompiledRule } from '#policies/compile/compiled-rule'
import { joinRules, keyOfPlaced } from '#policies/compile/compiled-rule'
import { additionAnnotation } from '#policies/files/deployed-state'
import { findPolicyPlace } from '#policies/files/policy-files'
import { deletedFile } from '#policies/files/policy-manifest'
import type { ClosedPart, RulePart } from '#policies/items/item'
import { accessOfParts, partsOfAccess } from '#policies/items/part-access'
import { isGone } from '#policies/needs/lifetime'
import type { PodOwner } from '#policies/record/pod-owners'
import { compiledRuleOf } from './compile-files'
import type { Edits } from './edit-policy'
import { appendRules, editPolicy } from './edit-policy'
import { hasNotes, isUnedited, specOf } from './find-edits'
import { unlist } from './list-in-kustomization'
import type { WrittenRule } from './own-policies'
import { isDefaultDeny } from './own-policies'
import { isolatedBy } from './place-rules'
import type { PolicyContent } from './print-policy'
import { printOwnPolicy, renderRules } from './print-policy'
import { removeParts } from './remove-parts'
import { commentsOfRule } from './rule-comments'

export type PolicyUpdate = {
  readonly policy: EditablePolicy
  readonly before: Compilation
  readonly after: Compilation
  /** Its compiled rules that must go. */
  readonly stale: readonly WrittenRule[]
  /** Its rules that stay. */
  readonly remaining: readonly WrittenRule[]
  readonly added: readonly CompiledRule[]
  /** Its other rules that a decision removes. */
  readonly parts: readonly ClosedPart[]
  /** Set if the user wants it printed anew, although it differs from the previous output. */
  readonly isReprinted: boolean
}

/** Returns the added rules that the policy cannot take. */
export function updatePolicy(view: Assessed, update: PolicyUpdate, edits: Edits): readonly CompiledRule[] {
  const { policy, stale, added, parts, remaining, isReprinted } = update
  const hasOtherRules = isReprinted || stale.length + added.length + parts.length > 0
  if (!hasOtherRules && !hasOtherComments(update)) return []
  const isEmptied = hasOtherRules && remaining.length + added.length === 0
  // The API server rejects some kinds without a rule, and the removal of the last one then deletes the policy.
  const mayPrint = parts.length === 0 && !(isEmptied && findNamePolicyKind(policy.meta.kind))
  if (mayPrint && (isReprinted || isUnedited(view, policy, update.before))) {
    printAnew(view, update, edits)
    if (isEmptied) deleteIfPurposeless(view, update, edits)
    return []
  }
  if (!hasOtherRules) return []
  const unplaced = editInPlace(view, update, edits)
  if (isEmptied) deleteIfPurposeless(view, update, edits)
  return unplaced
}

function hasOtherComments({ remaining, before, after }: PolicyUpdate): boolean {
  return remaining.some((written) => {
    const [old, next] = [before, after].map(({ rules }) => rules.get(keyOfPlaced(written)))
    return old !== undefined && next !== undefined && commentsOfRule(old).join() !== commentsOfRule(next).join()
  })
}

/** Replaces the `spec`. The comments and the metadata above it stay as they are. */
function printAnew(view: Assessed, { policy, after, remaining, added }: PolicyUpdate, edits: Edits): void {
  const rules = joinRules([...remaining.flatMap((rule) => compiledRuleOf(after, rule) ?? []), ...added])
  const isolated = isolatedBy(view, policy)
  const isNeeded = (direction: Direction): boolean =>
    rules.some((rule) => rule.direction === direction) ||
    (isolated.includes(direction) && (rules.length === 0 || !isClosedWithout(view, policy, direction)))
  const content = contentOf(view, policy, rules, directions.filter(isNeeded))
  const spec = specOf(printOwnPolicy(content, { header: [], metadata: {} }))
  editPolicy(view, edits, refOf(policy.meta), (text) => {
    const head = text.slice(0, text.length - specOf(text).length)
    return head + (text.includes('\r\n') ? spec.replaceAll('\n', '\r\n') : spec)
  })
}

function contentOf(
  view: Assessed,
  policy: EditablePolicy,
  rules: readonly CompiledRule[],
  closed: readonly Direction[],
): PolicyContent {
  const subject = subjectOfPolicy(policy)
  invariant(subject?.kind === 'pods', 'a policy that takes rules selects pods')
  const kind = findNamePolicyKind(policy.meta.kind) ?? ('specs' in policy ? 'ciliumnetworkpolicy' : 'networkpolicy')
  const { addsLabels } = view.parsed.homes[selectsAll(subject.pods) ? 'namespace' : 'workloads']
  return { namespace: view.namespace, kind, subject, rules, closed, addsLabels }
}

function editInPlace(view: Assessed, update: PolicyUpdate, edits: Edits): readonly CompiledRule[] {
  const { parts, rewritten } = partsOfStale(view, update)
  removeParts(view, [...update.parts, ...parts], edits)
  const added = [...update.added, ...rewritten]
  if (added.length === 0 || !isOfPortolan(update.policy.meta)) return added
  const closed = directions.filter((direction) => added.some((rule) => rule.direction === direction))
  const rendered = renderRules(contentOf(view, update.policy, added, closed))
  return appendRules(view, edits, refOf(update.policy.meta), rendered, closed) ? [] : added
}

/**
 * Returns the peers and the ports that have only stale rules. In a rule with several of each, one peer cannot lose one port,
 * so it goes whole, and its other ports are `rewritten`.
 */
function partsOfStale(
  view: Assessed,
  { policy, stale, remaining, after }: PolicyUpdate,
): { readonly parts: readonly RulePart[]; readonly rewritten: readonly CompiledRule[] } {
  const staying = new Set(remaining.map(({ source }) => source))
  const exact = partsOfAccess(
    view,
    stale.flatMap(({ source }) => (staying.has(source) ? [] : source)),
  )
  const removed = new Set(accessOfParts(view.workspace, exact))
  // A rule that is only covered does no harm.
  const left = stale.filter((rule) => !removed.has(rule.source) && !after.covered.has(keyOfPlaced(rule)))
  const peers = new Set(left.map(({ source }) => source.peerPath))
  const rewritten = remaining
    .filter(({ source }) => peers.has(source.peerPath))
    .map((rule) => {
      const compiled = rule.home.kind === 'host' ? undefined : compiledRuleOf(after, rule)
      if (compiled !== undefined) return compiled
      throw badRequest(
        `no file was changed, because the edit would also close ${printAccess(rule)}, which shares ${rule.source.peerPath} of ${printRef(rule.source.policy)}; split that rule by hand`,
      )
    })
  const whole = accessOf([policy]).filter(({ peerPath }) => peers.has(peerPath))
  return { parts: [...exact, ...partsOfAccess(view, whole)], rewritten }
}

/** True if another policy denies this direction for every pod. */
function isClosedWithout(view: Assessed, policy: EditablePolicy, direction: Direction): boolean {
  if (isDefaultDeny(policy) || !hasDefaultDeny(view, direction)) return false
  const name = printRef(refOf(policy.meta))
  const general = policiesSelecting(view.policyIndex, direction, view.unlabeledPod.of).policies
  return general.some(({ source, isolates }) => isolates && printRef(source.object) !== name)
}

/** Deletes the file of a policy without rules, unless it isolates a pod that nothing else does, or has a person's notes. */
function deleteIfPurposeless(view: Assessed, update: PolicyUpdate, edits: Edits): void {
  const { policy } = update
  if (!isOfPortolan(policy.meta)) {
    deleteIfOnlyOpen(view, update, edits)
    return
  }
  const ref = refOf(policy.meta)
  const place = findPolicyPlace(view.files, view.parsed, ref)
  const [text = deletedFile, other] = (place && edits.get(place.file)) ?? []
  if (place === undefined || place.root.length > 0 || text === deletedFile || other !== undefined) return
  if (mustReplaceApplied(view, update)) return
  const isNeedless = (direction: Direction): boolean =>
    isClosedWithout(view, policy, direction) || hasOnlyAdded(view, policy, direction)
  if (!isolatedBy(view, policy).every(isNeedless)) return
  const subjects = view.subjects.get(printRef(ref)) ?? []
  const isWanted = hasNotes(text) && subjects.some((owner) => !isGone(view, owner))
  if (!isWanted && unlist(view, place.file, edits)) edits.set(place.file, [deletedFile])
}

/**
 * Deletes a handwritten policy that has lost its last rule, which was open, unless it isolates a pod that nothing else does.
 * If nothing prunes its applied copy, that becomes an item with the command that deletes it.
 */
function deleteIfOnlyOpen(view: Assessed, { policy, parts }: PolicyUpdate, edits: Edits): void {
  const name = printRef(refOf(policy.meta))
  const place = findPolicyPlace(view.files, view.parsed, refOf(policy.meta))
  const hasOtherRule = view.policies.some(
    ({ source, rules }) =>
      printRef(source.object) === name && rules.some(({ path }) => !parts.some((part) => part.path.startsWith(path))),
  )
  if (place === undefined || place.root.length > 0 || hasOtherRule || !parts.some((part) => part.isOpenRule)) return
  if (!isolatedBy(view, policy).every((direction) => isClosedWithout(view, policy, direction))) return
  const rest = (edits.get(place.file) ?? []).with(place.document, '')
  if (rest.some((text) => /^(?!---)\s*[^#\s]/m.test(text))) edits.set(place.file, rest)
  else if (unlist(view, place.file, edits)) edits.set(place.file, [deletedFile])
}

/** `kubectl apply` deletes nothing, so only the empty policy takes the withdrawn access out of a cluster that has it. */
function mustReplaceApplied(view: Assessed, { policy, stale, parts, after }: PolicyUpdate): boolean {
  if (parts.length === 0 && stale.every((rule) => after.covered.has(keyOfPlaced(rule)))) return false

  const name = printRef(refOf(policy.meta))
  const isApplied = view.today.policyIndex.policies.some(
    ({ source, rules }) => rules.length > 0 && printRef(source.object) === name,
  )
  return isApplied && (view.subjects.get(name) ?? []).some((owner) => !isGone(view, owner))
}

/** True if a policy was written to add access in a namespace that is not closed, and others still isolate its pods. */
function hasOnlyAdded(view: Assessed, policy: EditablePolicy, direction: Direction): boolean {
  const name = printRef(refOf(policy.meta))
  const isIsolated = (owner: PodOwner): boolean =>
    policiesSelecting(view.policyIndex, direction, view.endpointOf(owner).of).policies.some(
      ({ source, isolates }) => isolates && printRef(source.object) !== name,
    )
  return additionAnnotation in policy.meta.annotations && (view.subjects.get(name) ?? []).every(isIsolated)
}
