/** Changes the rules of one policy: prints it anew if nobody has edited it, and otherwise edits only those rules. */

import { printRef } from '#base/finding'
import { invariant } from '#base/invariant'
import { badRequest } from '#diagnosis/context/query-error'
import { selectsAll } from '#network/policy/evaluate/describe-policy'
import type { Direction } from '#network/policy/rules/policy-rule'
import { refOf } from '#objects/model/meta'
import { findNamePolicyKind } from '#objects/model/policy-kinds'
import { directions } from '#policies/access/access'
import type { EditablePolicy } from '#policies/access/access-of'
import { accessOf, deniedAccessOf, isOfPortolan, subjectOfPolicy } from '#policies/access/access-of'
import { printAccess } from '#policies/access/access-text'
import type { Compilation } from '#policies/compile/compile'
import type { CompiledRule } from '#policies/compile/compiled-rule'
import { joinRules, keyOfPlaced } from '#policies/compile/compiled-rule'
import { findPolicyPlace } from '#policies/files/policy-files'
import { deletedFile } from '#policies/files/policy-manifest'
import { compiledRuleOf } from './compile-files'
import type { Edits } from './edit-policy'
import { appendRules, editPolicy } from './edit-policy'
import { hasNotes, isUnedited, specOf } from './find-edits'
import { unlist } from './list-in-kustomization'
import type { WrittenRule } from './own-policies'
import type { PolicyContent } from './print-policy'
import { printOwnPolicy, renderRules } from './print-policy'
import { removeParts } from './remove-parts'
import { commentsOfRule } from './rule-comments'
import type { ClosedPath, RulePath } from './rule-paths'
import { accessOfPaths, pathsOfAccess } from './rule-paths'
import type { ReconcileTarget } from './target'
import { policiesOfFolder } from './target'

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
  readonly parts: readonly ClosedPath[]
  /** Set if the user wants it printed anew, although it differs from the previous output. */
  readonly isReprinted: boolean
}

/** Returns the added rules that the policy cannot take. */
export function updatePolicy(view: ReconcileTarget, update: PolicyUpdate, edits: Edits): readonly CompiledRule[] {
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
function printAnew(view: ReconcileTarget, { policy, after, remaining, added }: PolicyUpdate, edits: Edits): void {
  const rules = joinRules([...remaining.flatMap((rule) => compiledRuleOf(after, rule) ?? []), ...added])
  const isolated = view.surroundings.isolatedBy(policy)
  const isNeeded = (direction: Direction): boolean =>
    rules.some((rule) => rule.direction === direction) ||
    (isolated.includes(direction) && (rules.length === 0 || !view.surroundings.isClosedWithout([policy], direction)))
  const content = contentOf(view, policy, rules, directions.filter(isNeeded))
  const spec = specOf(printOwnPolicy(content, { header: [], metadata: {} }))
  editPolicy(view, edits, refOf(policy.meta), (text) => {
    const head = text.slice(0, text.length - specOf(text).length)
    return head + (text.includes('\r\n') ? spec.replaceAll('\n', '\r\n') : spec)
  })
}

function contentOf(
  view: ReconcileTarget,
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

function editInPlace(view: ReconcileTarget, update: PolicyUpdate, edits: Edits): readonly CompiledRule[] {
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
  view: ReconcileTarget,
  { policy, stale, remaining, after }: PolicyUpdate,
): { readonly parts: readonly RulePath[]; readonly rewritten: readonly CompiledRule[] } {
  const staying = new Set(remaining.map(({ source }) => source))
  const exact = pathsOfAccess(
    view,
    stale.flatMap(({ source }) => (staying.has(source) ? [] : source)),
  )
  const removed = new Set(accessOfPaths(view, exact))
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
  return { parts: [...exact, ...pathsOfAccess(view, whole)], rewritten }
}

/** Deletes the file of a policy without rules, if nothing depends on it. */
function deleteIfPurposeless(view: ReconcileTarget, update: PolicyUpdate, edits: Edits): void {
  const { policy, stale, parts, after } = update
  if (!isOfPortolan(policy.meta)) {
    deleteIfOnlyOpen(view, update, edits)
    return
  }
  const place = findPolicyPlace(view.files, view.parsed, refOf(policy.meta))
  const [text = deletedFile, other] = (place && edits.get(place.file)) ?? []
  if (place === undefined || place.root.length > 0 || text === deletedFile || other !== undefined) return
  const losesAccess = parts.length > 0 || stale.some((rule) => !after.covered.has(keyOfPlaced(rule)))
  const isNeedless = view.surroundings.mayDelete({ policy, losesAccess, hasNotes: hasNotes(text) })
  if (isNeedless && unlist(view, place.file, edits)) edits.set(place.file, [deletedFile])
}

/**
 * Deletes a handwritten policy that has lost its last rule, which was open, unless it isolates a pod that nothing else does.
 * If nothing prunes its applied copy, that becomes an item with the command that deletes it.
 */
function deleteIfOnlyOpen(view: ReconcileTarget, { policy, parts }: PolicyUpdate, edits: Edits): void {
  const { isolatedBy, isClosedWithout } = view.surroundings
  const place = findPolicyPlace(view.files, view.parsed, refOf(policy.meta))
  if (place === undefined || place.root.length > 0 || hasDenyRule(policy) || !parts.some((part) => part.isOpenRule))
    return
  const gone = [policy, ...policiesOfFolder(view).filter((other) => isDeleted(view, other, edits))]
  if (!isolatedBy(policy).every((direction) => isClosedWithout(gone, direction))) return
  const rest = (edits.get(place.file) ?? []).with(place.document, '')
  if (rest.some((text) => /^(?!---)\s*[^#\s]/m.test(text))) edits.set(place.file, rest)
  else if (unlist(view, place.file, edits)) edits.set(place.file, [deletedFile])
}

/** Two policies can each be needless while the other stays. */
function isDeleted({ files, parsed }: ReconcileTarget, { meta }: EditablePolicy, edits: Edits): boolean {
  const place = findPolicyPlace(files, parsed, refOf(meta))
  const documents = place && edits.get(place.file)
  return place !== undefined && documents !== undefined && (documents[place.document] ?? deletedFile) === deletedFile
}

function hasDenyRule(policy: EditablePolicy): boolean {
  return 'specs' in policy && deniedAccessOf([policy]).length > 0
}
