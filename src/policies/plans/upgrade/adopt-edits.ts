/** Makes the lines of a namespace agree with its rules when it gets the present format. So `policy compile` undoes no earlier edit. */

import { printRef } from '#base/finding'
import { refOf } from '#objects/model/meta'
import { peerSideOf, subjectSideOf } from '#policies/access/access'
import type { AccessLine, LineFacts } from '#policies/access/access-line'
import { allowedBy } from '#policies/access/access-line'
import { beyond } from '#policies/access/beyond'
import type { Assessed } from '#policies/assessment/namespace-view'
import { targetOfView } from '#policies/assessment/target-of-view'
import { compile } from '#policies/compile/compile'
import { lackingIn } from '#policies/plans/check-edit'
import { compiledRuleOf, compileFiles } from '#policies/reconcile/compile-files'
import type { WrittenRule } from '#policies/reconcile/own-policies'
import { writtenRulesOf } from '#policies/reconcile/own-policies'
import { placeRules } from '#policies/reconcile/place-rules'
import type { StoredNamespace } from '#policies/reconcile/store-lines'
import type { ReconcileTarget } from '#policies/reconcile/target'
import { idOfAdopted } from '#policies/store/item-id'
import type { NamespaceLines, Permit } from '#policies/store/permits'
import { keyOfPermit, linesOfPermits } from '#policies/store/permits'

/**
 * A rule that a person has added gets a line. The line of a deleted rule is `disabled`.
 * Neither holds for the policies with the names `compiled`, which are about to follow the lines.
 */
export function adoptEdits(
  view: Assessed,
  lines: NamespaceLines,
  compiled: ReadonlySet<string> = new Set(),
): Pick<StoredNamespace, 'lines' | 'disabled'> {
  const target = targetOfView(view)
  const present = compileFiles(target, lines)
  const restored = compiled.size === 0 ? new Set() : permitsInPolicies(target, lines, compiled)
  // A rule that was only narrowed, or fitted to other ranges of the cluster, still serves its line.
  const isDeleted = (permit: Permit): boolean =>
    present.dormant.has(keyOfPermit(permit)) &&
    !restored.has(permit) &&
    !(permit.server.kind === 'internet' && lackingIn(view, [permit]).length === 0)
  const disabled = lines.permits.filter(isDeleted)
  const kept = lines.permits.filter((permit) => !isDeleted(permit))
  const admitted = [...allowedBy(linesOfPermits(kept)), ...allowedBy(lines.notes.filter(({ by }) => by === 'accepted'))]
  const added = beyond(
    writtenRulesOf(view).filter(
      (rule) =>
        rule.home.kind !== 'host' &&
        !compiled.has(printRef(rule.source.policy)) &&
        compiledRuleOf(present, rule) === undefined,
    ),
    admitted,
  )
  const permits = [...kept, ...added.flatMap(permitsOfAdded)]
  return { lines: { permits, notes: [...lines.notes, ...notesOfWaits(disabled, permits)] }, disabled }
}

function permitsInPolicies(
  target: ReconcileTarget,
  lines: NamespaceLines,
  names: ReadonlySet<string>,
): ReadonlySet<Permit> {
  const { byPolicy } = placeRules(target, [...compile(lines, target.platform).rules.values()], [])
  const rules = [...byPolicy].flatMap(([{ meta }, own]) => (names.has(printRef(refOf(meta))) ? own : []))
  return new Set(rules.flatMap(({ permits }) => permits))
}

function permitsOfAdded(rule: WrittenRule): readonly Permit[] {
  const { direction, client, server, home, lookup } = rule
  const [port] = rule.ports
  if (port === undefined || rule[peerSideOf(rule)].kind === 'other') return []
  const facts: LineFacts = {
    verb: 'allow',
    id: idOfAdopted(rule),
    by: 'adopted',
    isUnaccepted: true,
    workloads: home.kind === 'workload' ? { [subjectSideOf(rule)]: home.workload } : {},
    lookups: lookup === undefined ? undefined : [lookup],
  }
  return [{ direction, client, server, ports: [port], facts }]
}

/** A wait outlasts its rules. */
function notesOfWaits(disabled: readonly Permit[], kept: readonly Permit[]): readonly AccessLine[] {
  const ids = new Set(kept.map(({ facts }) => facts.id))
  const waiting = disabled.filter(
    ({ facts }) => facts.verb === 'wait' && facts.lookups === undefined && !ids.has(facts.id),
  )
  return linesOfPermits(waiting).map((line) => ({ ...line, hasNoRule: true }))
}
