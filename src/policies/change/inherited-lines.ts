/** The stored access that a successor takes over. It needs no flows, so it includes the calls that have left the record. */

import { memoize } from '#base/memoize'
import type { Direction } from '#network/policy/rules/policy-rule'
import { type AccessEnd, accessIn, directions, namespaceOfEnd } from '#policies/access/access'
import type { AccessLine } from '#policies/access/access-line'
import { withGroupEnds } from '#policies/access/access-line'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import { selectsPod } from '#policies/assessment/assessed-access'
import { type Assessed, hasDefaultDeny, isHeld, viewOf } from '#policies/assessment/namespace-view'
import { rulesServingIn } from '#policies/assessment/written-rules'
import { isDeniedByUser } from '#policies/decisions/decided-needs'
import { endsOfOwner } from '#policies/decisions/owner-ends'
import { idOfLine } from '#policies/decisions/range-lines'
import { guaranteeAgainst } from '#policies/decisions/stated-patterns'
import { counterpartOf, needsOfOwner, type Replacement } from '#policies/items/replacements'
import { selectsOnly } from '#policies/items/rule-ends'
import { workloadEnd } from '#policies/needs/need'
import type { PodOwner } from '#policies/record/pod-owners'
import { itemId } from '#policies/store/item-id'

export type InheritedLine = { readonly former: AccessLine; readonly line: AccessLine }

/** Returns each allowed or waiting line of the former workload that still has its rules, with the same for the successor. */
export function inheritedLinesOf(assessment: ClusterAssessment, replacement: Replacement): readonly InheritedLine[] {
  const { decisions, inventory } = assessment
  const { former, successor } = replacement
  const isFormer = isOnlyOf(assessment, former)
  const renameEnds = (ends: readonly AccessEnd[]): readonly AccessEnd[] =>
    ends.some(isFormer) ? endsOfOwner(inventory, successor) : ends
  const recorded = new Map(
    needsOfOwner(assessment, former).flatMap((need) =>
      [undefined, need.bundle?.widening].map(
        (widening) => [idOfLine(decisions, need, widening), { need, widening }] as const,
      ),
    ),
  )
  return decisions.access.lines
    .filter(
      ({ verb, by, id }) => verb !== 'deny' && !ofManyWorkloads.includes(by) && decisions.byId.get(id)?.verb !== 'deny',
    )
    .filter((line) => [...line.clients, ...line.servers].some(isFormer) && isOpenAtBothEnds(assessment, line))
    .flatMap((line) => {
      const known = recorded.get(line.id)
      const need = known && counterpartOf(assessment, replacement, known.need)
      if (need && (isDeniedByUser(assessment, need) || guaranteeAgainst(assessment, need))) return []
      const renamed: AccessLine = {
        ...line,
        id: need ? idOfLine(decisions, need, known.widening) : itemId('denied', '', `${line.id} for ${successor.key}`),
        clients: renameEnds(line.clients),
        servers: renameEnds(line.servers),
        title: line.title?.replaceAll(/[^\s:]+/g, (word) =>
          word === workloadEnd(former).title ? workloadEnd(successor).title : word,
        ),
        waitId: line.verb === 'wait' ? (line.waitId ?? line.id) : undefined,
      }
      return { former: line, line: renamed }
    })
}

/** Returns a test for the ends that select this workload, and no other. */
function isOnlyOf(assessment: ClusterAssessment, owner: PodOwner): (end: AccessEnd) => boolean {
  return memoize(
    (end: AccessEnd) => selectsPod(end, assessment.endpointOf(owner).of) && selectsOnly(assessment, end, [owner]),
  )
}

/** A pattern is stated again for the successor, and every pod has the others. */
const ofManyWorkloads: readonly AccessLine['by'][] = ['pattern', 'baseline', 'platform']

/** One direction of a line, in a namespace that the files close. `subject` is the end whose policies decide it. */
type ClosedEnd = { readonly view: Assessed; readonly direction: Direction; readonly subject: AccessEnd }

function closedEndsOf(assessment: ClusterAssessment, line: AccessLine): readonly ClosedEnd[] {
  return directions
    .filter((direction) => (line.direction ?? direction) === direction)
    .flatMap((direction) =>
      (direction === 'egress' ? line.clients : line.servers).flatMap((subject) => {
        const namespace = namespaceOfEnd(subject) ?? ''
        const view = isHeld(assessment, namespace) ? viewOf(assessment, namespace) : undefined
        return view && hasDefaultDeny(view, direction) ? { view, direction, subject } : []
      }),
    )
}

/** False if a person has deleted the rule at one end. */
export function isOpenAtBothEnds(assessment: ClusterAssessment, line: AccessLine): boolean {
  return closedEndsOf(assessment, line).every(
    ({ view, direction }) =>
      rulesServingIn(assessment.workspace, view.namespace, accessIn({ ...withGroupEnds(line), direction })).length > 0,
  )
}
