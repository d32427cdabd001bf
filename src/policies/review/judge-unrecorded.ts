/** The review without a record. It judges the policies as they are, and neither assumes nor writes a default deny. */

import { groupBy } from '#base/group-by'
import { badRequest } from '#diagnosis/context/query-error'
import { policiesSelecting } from '#network/policy/evaluate/select-rules'
import type { Direction } from '#network/policy/rules/policy-rule'
import { directions } from '#policies/access/access'
import type { Assessor, ClusterAssessment } from '#policies/assessment/assess-cluster'
import { possibleDeclarations } from '#policies/assessment/judge-absent-ends'
import { statesOfReview } from '#policies/assessment/judge-guarantees'
import { type Assessed, hasDefaultDeny, viewOf } from '#policies/assessment/namespace-view'
import { withCauses } from '#policies/items/cause-facts'
import { choiceVerbs } from '#policies/items/choices'
import { appliedOpenItems } from '#policies/items/codes/applied-policy-open'
import { admittedItems } from '#policies/items/codes/connection-admitted'
import { deniedItems } from '#policies/items/codes/connection-denied'
import { unknownItem } from '#policies/items/codes/connection-unknown'
import { waitingItems } from '#policies/items/codes/connection-waiting'
import { bypassItems } from '#policies/items/codes/default-deny-bypassed'
import { missingDefaultDeny } from '#policies/items/codes/default-deny-missing'
import { rejectedPolicyItems } from '#policies/items/codes/policy-rejected'
import { sharedExceptItems } from '#policies/items/codes/rule-except'
import { openItems } from '#policies/items/codes/rule-open'
import { forgottenTrialItems } from '#policies/items/codes/trial-forgotten'
import type { Item } from '#policies/items/item'
import type { Situation } from '#policies/items/list-items'
import { patternItems, patternsInScope } from '#policies/items/pattern-items'
import { type Need, namespacesOf, subjectOf } from '#policies/needs/need'
import { isStatedCall } from '#policies/needs/stated-call'
import { applyDecisions } from '#policies/review/decide/apply-decisions'
import { podsOfWord } from '#policies/review/decide/choose-groups'
import { type Choices, reasonsOf } from '#policies/review/decide/choose-items'
import { finishWrite } from '#policies/review/decide/finish-write'
import { idsOfLinesIn } from '#policies/review/decide/line-choices'
import { updateWaits } from '#policies/review/decide/update-waits'
import { checkDenyPolicies } from '#policies/review/enforce/check-deny-policies'
import type { Workspace } from '#policies/store/workspace'
import type { Outcome } from './close-namespaces'
import { decidePatterns } from './decide-patterns'
import { withTriedChoices } from './try-choices'

type UnrecordedSetting = Choices & { readonly assess: Assessor; readonly namespace?: string | undefined }

export function judgeUnrecorded(given: ClusterAssessment, options: UnrecordedSetting): Outcome {
  const setting = { ...options, reason: undefined, reasons: reasonsOf(options) }
  const { assess, namespace } = setting
  const judged = new Set(
    [...given.namespaces].filter((name) => directions.some((one) => hasDefaultDeny(viewOf(given, name), one))),
  )
  const stated = decidePatterns(given, judged, setting)
  const before = listUnrecorded(assess(stated?.workspace ?? given.workspace, judged), namespace)
  const ids = { ...setting, ...stated?.ids }
  const ofLines = idsOfLinesIn(before.assessment, ids)
  rejectChoicesForRecord({ ...ids, remove: ids.remove?.filter((id) => !ofLines.includes(id)) })
  const hasIds = choiceVerbs.some((verb) => ids[verb]?.length)
  const workspace = hasIds ? decideUnrecorded(before, ids, assess) : before.edited.workspace
  const after = hasIds ? listUnrecorded(assess(workspace, judged), namespace) : before
  const { assessment } = after
  checkDenyPolicies(given, assessment, namespace)
  const ofPatterns = patternsInScope(assessment, namespace).flatMap((pattern) =>
    patternItems(assessment, pattern, statesOfReview(assessment)),
  )
  return {
    ...after,
    items: [...after.items, ...withTriedChoices(assessment, ofPatterns, assess)],
    allowedNow: stated?.allowed ?? [],
    liftedNow: stated?.lifted ?? [],
    edited: finishWrite(given, assessment, workspace),
  }
}

/** Applies the ids, which can also answer a wait. A wait does not affect the status without a record, so it is not listed. */
function decideUnrecorded(listed: Outcome, choices: Choices, assess: Assessor): Workspace {
  const { assessment } = listed
  const before = { ...listed, items: [...listed.items, ...waitingItems(assessment)] }
  const decided = applyDecisions(before, choices, assess)
  return updateWaits(before, assess(decided.workspace, assessment.judged), choices, assess)
}

/** Returns the outcome with the further items and choices that a review of an empty record has. */
export function withUnjudgedItems(outcome: Outcome, ofEmptyRecord: Outcome): Outcome {
  const listed = new Set(outcome.items.map(({ id }) => id))
  const further = ofEmptyRecord.items.filter(({ id }) => !listed.has(id))
  const choicesById = new Map(ofEmptyRecord.items.map(({ id, choices }) => [id, choices]))
  const own = outcome.items.map((item) => ({ ...item, choices: choicesById.get(item.id) ?? item.choices }))
  return { ...outcome, items: [...own, ...further], unjudged: new Set(further.map(({ id }) => id)) }
}

function rejectChoicesForRecord({ allow = [], remove = [] }: Choices): void {
  const [flag] = [
    ...allow.filter((id) => id === 'usual' || id === 'all' || id === 'tested').map((id) => `--allow ${id}`),
    ...allow.flatMap((word) => (podsOfWord('allow', word) === undefined ? [] : '--group')),
    ...remove.map((id) => `--remove ${id}`),
  ]
  if (flag !== undefined) throw badRequest(`${flag} needs recorded traffic; add --flows FILE or --broker URL`)
}

/** The directions that have a default deny, whether it comes from the files or from the cluster. */
export function closedIn(view: Assessed): readonly Direction[] {
  const asApplied: Assessed = { ...view, input: { ...view.input, isApplied: true } }
  return directions.filter((direction) => hasDefaultDeny(asApplied, direction))
}

/** Returns the outcome without any decision. `only` is the namespace that the user has named. */
function listUnrecorded(assessment: ClusterAssessment, only: string | undefined): Outcome {
  const views = [...assessment.namespaces].map((name) => viewOf(assessment, name))
  const items = views.flatMap((view) => {
    const { namespace, input } = view
    // Scripts use `policy review -n NAME` to test that a namespace of the cluster is closed.
    const lacksDefaultDeny = input.isApplied && namespace === only && closedIn(view).length === 0
    const missing = lacksDefaultDeny ? [missingDefaultDeny(namespace, directions, false)] : []
    return [...declaredItems(view), ...ruleItems(view), ...missing].map((item) => ({ ...item, namespace }))
  })
  return {
    assessment,
    closed: new Map(views.map((view) => [view.namespace, closedIn(view)])),
    assumed: new Map(),
    isUnrecorded: true,
    items: [...items, ...rejectedPolicyItems(views), ...forgottenTrialItems(views)],
    taken: [],
    settled: [],
    leftOut: [],
    edited: { workspace: assessment.workspace, paths: new Map() },
  }
}

/** The rules that defeat a default deny or a denial. */
function ruleItems(view: Assessed): readonly Item<Situation>[] {
  const closed = closedIn(view)
  return [
    ...openItems(view, closed).filter(({ isAccepted }) => !isAccepted),
    ...admittedItems(view),
    ...appliedOpenItems(view, closed),
    ...bypassItems(view, closed),
    ...sharedExceptItems(view),
  ].map(withoutRemoval)
}

/** Returns the item without the choice to delete its rules, because only a record shows what uses them. */
export function withoutRemoval<Listed extends Item>(item: Listed): Listed {
  return item.parts.length === 0 ? item : { ...item, choices: item.choices.filter(({ verb }) => verb !== 'remove') }
}

/** The declared connections that the policies deny, or may deny. */
function declaredItems(view: Assessed): readonly Item<Situation>[] {
  const declared = view.needs.filter(
    (need) => isDeclaredCall(view, need) && namespaceOfItem(view, need) === view.namespace,
  )
  const denied = declared.filter((need) => view.standingOf(need) === 'denied')
  const unknown = declared.filter((need) => view.standingOf(need) === 'unknown' && meetsPolicy(view, need))
  return [
    ...deniedItems(view, denied).map((item) => ({
      ...item,
      facts: factsOfDenial(view, item),
      takenBy: undefined,
      section: 'question' as const,
    })),
    ...[...groupBy(unknown, (need) => view.verdictOf(need).why ?? '')].map(([why, needs]) =>
      unknownItem(view, needs, why),
    ),
  ].map((item) => withCauses<Item<Situation>>(view, item))
}

/** True if a policy can apply to a connection that cannot be evaluated. Only the client's egress can limit a call to the outside. */
function meetsPolicy(view: Assessed, need: Need): boolean {
  const { source, target, uses, lookups, possibleUses } = need
  const isToOutside = target.kind === 'name' && lookups === undefined && possibleUses === undefined
  if (isToOutside && source.owner !== undefined)
    return policiesSelecting(view.policyIndex, 'egress', view.endpointOf(source.owner).of).policies.length > 0
  return view.policies.length > 0 || (uses.length > 0 && view.verdictOf(need).possible !== undefined)
}

/** Returns the facts of an item without the declarations that are not shown to be denied. */
function factsOfDenial({ assessment }: Assessed, { facts, connections }: Item): Item['facts'] {
  const possible = new Set(connections.flatMap((need) => possibleDeclarations(assessment, need)))
  return facts.map((fact) => {
    if (fact.kind !== 'declared') return fact
    const declarations = fact.declarations.filter((one) => !possible.has(one))
    return declarations.length === 0 ? fact : { ...fact, declarations }
  })
}

/** Whether a setting states the connection. Every workload is assumed to use cluster DNS, which counts only if it calls something. */
export function isDeclaredCall({ clusterNeeds }: Pick<ClusterAssessment, 'clusterNeeds'>, need: Need): boolean {
  const { owner } = need.source
  if (!need.bundle?.isStandard || owner === undefined) return isStatedCall(need)
  return (clusterNeeds.byNamespace.get(owner.namespace) ?? []).some(
    (one) => one.source.owner === owner && isStatedCall(one),
  )
}

/** The first reviewed namespace whose policies stand in the way, or else that of either end. */
function namespaceOfItem({ verdictOf, namespaces }: Assessed, need: Need): string | undefined {
  const denying = verdictOf(need).obstacles.flatMap(
    ({ direction }) => subjectOf(need, direction).owner?.namespace ?? [],
  )
  return [...denying, ...namespacesOf(need), ...namespaces].find((name) => namespaces.has(name))
}
