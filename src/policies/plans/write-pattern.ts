/** Writes the rules of one allowed pattern at each end that denies it, and proves that they change nothing else. */

import { printRef } from '#base/finding'
import { groupBy } from '#base/group-by'
import { rulesAtPort } from '#network/policy/evaluate/port-match'
import { selectRules } from '#network/policy/evaluate/select-rules'
import { accessIn } from '#policies/access/access'
import type { AccessLine } from '#policies/access/access-line'
import type { Assessor, ClusterAssessment } from '#policies/assessment/assess-cluster'
import type { NamespaceFiles, NamespacePolicies } from '#policies/assessment/namespace-view'
import { type Assessed, hasDefaultDeny, isHeld, ownDirections, viewOf } from '#policies/assessment/namespace-view'
import { cutsOfPattern, namespacesWithRulesOf } from '#policies/assessment/stated-cuts'
import { printDecision } from '#policies/decisions/decisions-text'
import { idOfNeed } from '#policies/decisions/ids'
import { overlapsNeed, patternsWith, type StatedPattern } from '#policies/decisions/stated-patterns'
import { describeCut } from '#policies/items/codes/pattern-denied'
import { openItems } from '#policies/items/codes/rule-open'
import { wideItems } from '#policies/items/codes/rule-wide'
import type { Acceptance, RulePart } from '#policies/items/item'
import { accessOfPattern } from '#policies/items/pattern-access'
import { allowingRules, narrowestOf } from '#policies/items/rule-parts'
import { wideRulesOf } from '#policies/items/wide-rules'
import { statedCallOf } from '#policies/needs/group-calls'
import { knownAddressesOf, type Need, needTitle } from '#policies/needs/need'
import { isPods, type Pattern, printPattern } from '#policies/patterns/pattern'
import { joinRanges } from '#policies/patterns/port-sets'
import type { PolicyCheck } from '#policies/reach/find-cuts'
import { directions } from '#policies/standing/judge-need'
import { overridesNamespaces } from '#policies/trial/affected-policies'
import { rejectTemplates } from './apply-decisions'
import { checkEdit } from './check-edit'
import { type Edited, editDecisions, editPolicies, joinPaths, withChosen } from './edit-workspace'
import { joinFirstWave } from './join-first-wave'
import { rulesOfPattern } from './pattern-rules'
import { removeParts } from './remove-parts'
import { writeForLabels } from './write-for-labels'
import { isWrittenByPortolan, writeAllowRules } from './write-rules'

/** `problem` completes "the rules would". `replaced` are the ids of the connections whose own rules were removed. */
export type WrittenPattern = Edited & { readonly replaced: readonly string[]; readonly problem?: string | undefined }

/**
 * Writes the missing rules of an allowed pattern.
 * It also removes Portolan's rules that the pattern covers, unless that would take any access away.
 */
export function writePattern(before: ClusterAssessment, stated: StatedPattern, assess: Assessor): WrittenPattern {
  const cuts = cutsOfPattern(before, stated.pattern)
  const problem = describeOverridingDenial(before, cuts)
  if (cuts.length === 0 || problem !== undefined)
    return { workspace: before.workspace, paths: new Map(), replaced: [], problem }
  const held = namespacesWithRulesOf(before, stated.pattern)
  const covered = new Map(held.map((name) => [name, coveredRules(viewOf(before, name), stated)]))
  const replaced = [...new Set([...covered.values()].flatMap(({ needs }) => needs))].map((need) => idOfNeed(need))
  if (replaced.length > 0) {
    const narrowed = editPolicies(before, held, (view, edits) =>
      removeParts(view, covered.get(view.namespace)?.parts ?? [], edits),
    )
    const written = addRules(assess(narrowed.workspace, before.judged), stated, held)
    const proven = prove(before, { ...written, paths: joinPaths(narrowed.paths, written.paths) }, stated, assess)
    if (proven.problem === undefined) return { ...proven, replaced }
  }
  return prove(before, addRules(before, stated, held), stated, assess)
}

/** Writes the rules of a pattern in namespaces whose default deny is being written. What it cannot write stays an item. */
export function writePatternWhileClosing(
  before: ClusterAssessment,
  stated: StatedPattern,
  namespaces: readonly string[],
  assess: Assessor,
): Edited | undefined {
  const writable = namespaces.filter((name) => viewOf(before, name).parsed.templated.length === 0)
  const written = addRules(before, stated, writable)
  if (written.paths.size === 0) return undefined
  const after = assess(written.workspace, before.judged)
  return findUnchosen(before, after, written, stated.pattern) === undefined
    ? withAcceptances(before, after, written, stated)
    : undefined
}

function addRules(assessment: ClusterAssessment, stated: StatedPattern, namespaces: readonly string[]): Edited {
  const cuts = groupBy(cutsOfPattern(assessment, stated.pattern), ({ namespace }) => namespace)
  const { workspace, paths } = editPolicies(
    assessment,
    namespaces.filter((name) => cuts.has(name)),
    (view, edits) => {
      const byEnd = groupBy(cuts.get(view.namespace) ?? [], ({ direction, leg }) => `${direction} ${printPattern(leg)}`)
      const additions = [...byEnd.values()].flatMap((own) => {
        const [{ direction, leg }] = own
        const { rules, needsCilium } = rulesOfPattern(
          view,
          { ...stated, pattern: withMissingPorts(leg, own) },
          direction,
        )
        const end = direction === 'egress' ? leg.client : leg.server
        // A policy for labels would isolate the pods that no default deny has closed yet.
        if (end.kind !== 'labels' || !hasDefaultDeny(view, direction))
          return ownersOf(own).map((owner) => ({ owner, direction, needsCilium, rules: () => rules }))
        writeForLabels(view, { labels: end.labels, direction, needsCilium, rules }, edits)
        if (Object.keys(end.labels).length === 0) joinFirstWave(view, edits)
        return []
      })
      writeAllowRules(view, additions, edits)
      rejectTemplates(view, edits)
    },
  )
  const { id, text: title, reason, pattern } = stated
  const chosen = accessOfPattern(assessment, pattern).map(
    (access): AccessLine => ({ ...access, verb: 'allow', id, title, by: 'pattern', reason }),
  )
  return { workspace: withChosen(workspace, (name) => (paths.has(name) ? chosen : [])), paths }
}

/** Adds a mesh's tunnel ports. The application's ports stay, because a pod uses them before it is enrolled. */
function withMissingPorts(leg: Pattern, cuts: readonly PolicyCheck[]): Pattern {
  const { server, ports } = leg
  if (!isPods(server) || ports?.protocol !== 'TCP' || ports.ranges === 'any') return leg
  const ranges = joinRanges([...ports.ranges, ...cuts.flatMap((cut) => cut.ports.get('TCP') ?? [])])
  return { ...leg, ports: { ...ports, ranges } }
}

function ownersOf(cuts: readonly PolicyCheck[]): readonly NonNullable<PolicyCheck['owner']>[] {
  return [...new Set(cuts.flatMap(({ owner }) => owner ?? []))]
}

type Covered = { readonly needs: readonly Need[]; readonly parts: readonly RulePart[] }

/**
 * Returns Portolan's rules that the pattern replaces, with their needs.
 * The rule of another pattern stays, and so does a rule that is wider than its connection.
 */
function coveredRules(
  view: NamespacePolicies & NamespaceFiles & Pick<Assessed, 'decisions' | 'needs' | 'verdictOf'>,
  stated: StatedPattern,
): Covered {
  const others = patternsWith(view, 'allow').filter(({ id }) => id !== stated.id)
  const wide = new Set(wideRulesOf(view).map(({ rule }) => rule))
  const found = view.needs
    .filter((need) => need.group?.widening === undefined && !need.group?.isStandard && statedCallOf(need) === undefined)
    // A name that was never recorded can have any address, so no rule for addresses replaces its own.
    .filter(
      (need) =>
        need.target.kind !== 'name' || stated.pattern.server.kind === 'name' || knownAddressesOf(need).length > 0,
    )
    .filter((need) => overlapsNeed(view, stated.pattern, need) && view.verdictOf(need).kind === 'allowed')
    .filter((need) => !others.some(({ pattern }) => overlapsNeed(view, pattern, need)))
    .map((need) => ({
      need,
      matched: allowingRules(view, need, ownDirections(view, need))
        .flatMap(({ matched }) => matched)
        .filter(({ policy, rule }) => isWrittenByPortolan(view, policy) && !wide.has(rule))
        .filter(({ policy }) => !view.policyIndex.semantics.matchSubject(policy.subject, view.unlabeledPod.of)),
    }))
    .filter(({ matched }) => matched.length > 0)
  return {
    needs: found.map(({ need }) => need),
    parts: narrowestOf(found.flatMap(({ matched }) => matched)).filter(
      ({ bystanders = [] }) => bystanders.length === 0,
    ),
  }
}

function prove(before: ClusterAssessment, written: Edited, stated: StatedPattern, assess: Assessor): WrittenPattern {
  const after = assess(written.workspace, before.judged)
  const [cut] = cutsOfPattern(after, stated.pattern)
  const problem = findUnchosen(before, after, written, stated.pattern) ?? (cut && describeRemainingCut(after, cut))
  return { ...withAcceptances(before, after, written, stated), replaced: [], problem }
}

/** Names a cluster-wide policy that denies one of the cuts, whatever a namespace allows. */
function describeOverridingDenial(
  { policyIndex }: ClusterAssessment,
  cuts: readonly PolicyCheck[],
): string | undefined {
  if (!policyIndex.policies.some(overridesNamespaces)) return undefined
  for (const cut of cuts) {
    const ends = { subject: cut.subject.of, peer: cut.peer.of, locality: 'apart' } as const
    const selected = selectRules(policyIndex, cut.direction, ends)
    const rules = [...cut.ports].flatMap(([protocol, ranges]) =>
      ranges.flatMap(({ from }) => rulesAtPort(selected, { protocol, port: from })),
    )
    const denying = rules.find(
      ({ policy, rule, isCertain }) => isCertain && rule.action === 'deny' && overridesNamespaces(policy),
    )
    if (denying === undefined) continue
    const { client, server } = describeCut(cut)
    return `leave ${client} → ${server} denied by ${printRef(denying.policy.source.object)}, which no namespace can override`
  }
  return undefined
}

function describeRemainingCut(after: Pick<ClusterAssessment, 'judged' | 'workspace'>, cut: PolicyCheck): string {
  const { client, server } = describeCut(cut)
  const advice = isHeld(after, cut.namespace)
    ? 'no allow rule of that namespace can admit it, which portolan policy eval explains'
    : 'these files lack its policies, so review them together with -A'
  return `leave ${client} → ${server} denied at the ${cut.direction} of ${cut.namespace}; ${advice}`
}

/** Returns the first thing that the edit would change besides allowing the pattern. */
function findUnchosen(
  before: ClusterAssessment,
  after: ClusterAssessment,
  { paths }: Edited,
  pattern: Pattern,
): string | undefined {
  const allowed = accessOfPattern(before, pattern).flatMap(accessIn)
  const [unchosen] = [...paths.keys()].flatMap((name) =>
    checkEdit(viewOf(before, name), viewOf(after, name), { allowed }),
  )
  if (unchosen !== undefined) return unchosen.effect
  const lost = [...paths.keys()]
    .flatMap((namespace) => before.clusterNeeds.byNamespace.get(namespace) ?? [])
    .find((need) => before.verdictOf(need).kind === 'allowed' && after.verdictOf(need).kind !== 'allowed')
  return lost && `also deny ${needTitle(lost)}; edit the policy by hand`
}

/** What accepts each wide rule of a namespace that the user has not accepted yet. */
export function pendingAcceptances(
  view: NamespacePolicies & Pick<Assessed, 'context' | 'decisions' | 'parsed'>,
): readonly Acceptance[] {
  const open = openItems(view, directions).filter(({ isAccepted }) => !isAccepted)
  return [...open, ...wideItems(view, wideRulesOf(view))].flatMap(({ accepts = [] }) => accepts)
}

/** Stores an acceptance for each new wide rule. Whoever allows a wide pattern has accepted its rules. */
function withAcceptances(
  before: ClusterAssessment,
  after: ClusterAssessment,
  written: Edited,
  { reason }: StatedPattern,
): Edited {
  const lines = [...written.paths.keys()].flatMap((name) => {
    const known = new Set(pendingAcceptances(viewOf(before, name)).map(({ id }) => id))
    return pendingAcceptances(viewOf(after, name))
      .filter(({ id }) => !known.has(id))
      .map(({ namespace, ...accepted }) => ({
        namespace,
        line: printDecision({ ...accepted, verb: 'accept', reason }),
      }))
  })
  const stored = editDecisions(written.workspace, lines)
  return { workspace: stored.workspace, paths: joinPaths(written.paths, stored.paths) }
}
