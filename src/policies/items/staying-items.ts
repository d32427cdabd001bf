/** The applied policies that the files lack, and that leave something open. */

import { printRef } from '#base/finding'
import { groupBy } from '#base/group-by'
import { memoize } from '#base/memoize'
import { shellCommand } from '#base/shell-command'
import { joinWithLimit } from '#base/text'
import { describePeer } from '#network/policy/evaluate/describe-policy'
import { policiesSelecting } from '#network/policy/evaluate/select-rules'
import type { Direction } from '#network/policy/rules/policy-rule'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import { type Assessed, ownDirections, viewOf } from '#policies/assessment/namespace-view'
import { decisionsOf, isDeniedByUser } from '#policies/decisions/decided-needs'
import { itemId } from '#policies/decisions/ids'
import { needTitle } from '#policies/needs/need'
import type { Item, RulePart } from './item'
import { openItems } from './rule-items'
import { allowingRules, partsOf } from './rule-parts'

const underAppliedPolicies = memoize(
  (assessment: ClusterAssessment): ClusterAssessment => ({
    ...assessment,
    ...assessment.today,
    context: { ...assessment.context, cluster: assessment.today.policyIndex.cluster },
  }),
)

/** An applied policy that the files lack allows no need. But unless something prunes it, it leaves open what it opens. */
export function stayingOpenItems(assessed: Assessed, closed: readonly Direction[]): readonly Item[] {
  const { leftOut, namespace, policies } = assessed
  const staying = new Set(
    leftOut.flatMap((one) => (!one.isPruned && [namespace, ''].includes(one.namespace) ? one.policy : [])),
  )
  if (staying.size === 0) return []
  for (const { source } of policies) staying.delete(printRef(source.object))
  const policyOf = ({ parts: [part] }: Item): string => (part === undefined ? '' : printRef(part.policy.source.object))
  const applied = viewOf(underAppliedPolicies(assessed.assessment), namespace)
  const forEveryone = openItems(applied, closed)
  const open = [
    ...forEveryone.filter(({ isAccepted }) => !isAccepted),
    ...everyPortItems(applied, closed).filter(
      (item) => !forEveryone.some((other) => policyOf(other) === policyOf(item)),
    ),
    ...deniedByUserItems(applied),
  ].filter((item) => staying.has(policyOf(item)))
  return [...groupBy(open, policyOf)].map(([policy, rules]) => ({
    id: itemId('open', namespace, `applied ${policy}`),
    kind: 'open',
    title: `the applied ${policy} bypasses the default deny`,
    evidence: [
      `it admits ${joinWithLimit(
        rules.map(({ title }) => title),
        3,
      )}`,
      'the files lack it, and nothing shows that a deployment deletes it, so delete it from the cluster',
    ],
    connections: [],
    parts: [],
    command: deletionOf(rules[0]),
    verbs: ['allow'],
    accepts: rules.flatMap(({ accepts = [] }) => accepts),
  }))
}

/** A rule for every pod of the namespace on every port undoes the default deny for its peers. */
function everyPortItems(applied: Assessed, closed: readonly Direction[]): readonly Item[] {
  return closed.flatMap((direction) =>
    policiesSelecting(applied.policyIndex, direction, applied.newcomer.of).rules.flatMap(({ policy, rule }) => {
      if (rule.action !== 'allow' || rule.ports !== 'any' || rule.peers === 'any') return []
      const peers = rule.peers.filter(({ kind }) => kind !== 'nobody').map(describePeer)
      const title = `every port of every pod ${direction === 'ingress' ? 'from' : 'to'} ${peers.join(', ')}`
      return peers.length === 0 ? [] : unlessAccepted(applied, title, { policy, path: rule.path })
    }),
  )
}

function deniedByUserItems(applied: Assessed): readonly Item[] {
  return applied.needs
    .filter(
      (need) =>
        isDeniedByUser(applied, need) &&
        applied.verdictOf(need).kind === 'allowed' &&
        decisionsOf(applied, need, 'open').length === 0,
    )
    .flatMap((need) =>
      partsOf(allowingRules(applied, need, ownDirections(applied, need))).flatMap((part) =>
        unlessAccepted(applied, `${needTitle(need)}, which you denied`, part),
      ),
    )
}

function unlessAccepted({ namespace, decisions }: Assessed, title: string, part: RulePart): readonly Item[] {
  const subject = `the applied ${printRef(part.policy.source.object)} admits ${title}`
  const id = itemId('open', namespace, subject)
  if (decisions.acceptances.has(id)) return []
  return [
    { id, kind: 'open', title, evidence: [], connections: [], parts: [part], accepts: [{ namespace, id, subject }] },
  ]
}

function deletionOf({ parts: [part] }: Item): string | undefined {
  const { kind = '', namespace, name = '' } = part?.policy.source.object ?? {}
  if (!namespace) return undefined
  return shellCommand`kubectl delete ${kind.toLowerCase()} -n ${namespace} ${name}`
}
