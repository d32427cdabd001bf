/** The items of a cluster that is not what the files make it seem. */

import { printRef } from '#base/finding'
import { groupBy } from '#base/group-by'
import { memoize } from '#base/memoize'
import { shellCommand } from '#base/shell-command'
import { joinWithLimit } from '#base/text'
import { printPeriod } from '#flows/recorded-period'
import type { Direction } from '#network/policy/rules/policy-rule'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import { type Assessed, viewOf } from '#policies/assessment/namespace-view'
import { idOfNeed, itemId } from '#policies/decisions/ids'
import { needTitle } from '#policies/needs/need'
import { type Contradiction, contradictionOf } from '#policies/standing/contradiction'
import type { Item, ListedItem } from './item'
import { openItems } from './rule-items'

const wordings: Readonly<Record<Contradiction['kind'], { readonly title: string; readonly advice: string }>> = {
  'not-enforced': {
    title: 'the applied policies deny it, and it keeps succeeding',
    advice:
      'the network plugin may be stuck or in audit mode, and the namespace open; if a trial or a policy that allowed it was deleted in the last hour, review again later',
  },
  dropped: {
    title: 'the applied policies allow it, and the network plugin reports it as denied',
    advice: 'the plugin may be behind, or enforce a policy that is not in the input; no rule in the files repairs that',
  },
}

/** One fault of the plugin shows in many connections, so each kind is one item. */
export function contradictionItems(views: readonly Assessed[]): readonly ListedItem[] {
  const found = views.flatMap((view) =>
    view.needs.flatMap((need) => {
      const contradiction = contradictionOf(view.today, need, view.now)
      if (contradiction === undefined) return []
      const id = idOfNeed(need, 'unseen', ` ${contradiction.kind}`)
      const isAccepted = view.decisions.acceptances
        .get(id)
        ?.some(({ period }) => (period?.until ?? 0) >= contradiction.period.until)
      return isAccepted ? [] : { ...contradiction, need, id, namespace: view.namespace }
    }),
  )
  return [...groupBy(found, ({ kind }) => kind)].map(([kind, same]) => {
    const connections = [...new Set(same.map(({ need }) => need))]
    return {
      id: itemId('unseen', '', kind),
      namespace: same[0].namespace,
      kind: 'unseen',
      title: joinWithLimit(connections.map(needTitle), 3),
      evidence: [`${wordings[kind].title}, from ${printPeriod(same[0].period)}`, wordings[kind].advice],
      connections,
      parts: [],
      verbs: ['allow'],
      accepts: same.map(({ id, namespace, need, period }) => ({
        id,
        namespace,
        period,
        subject: `${needTitle(need)}: ${wordings[kind].title}`,
      })),
    }
  })
}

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
  const open = openItems(viewOf(underAppliedPolicies(assessed.assessment), namespace), closed).filter(
    (item) => !item.isAccepted && staying.has(policyOf(item)),
  )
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

/** The short kinds of Calico are ambiguous, so only a policy of Kubernetes or Cilium gets a command. */
function deletionOf({ parts: [part] }: Item): string | undefined {
  const { kind = '', namespace, name = '' } = part?.policy.source.object ?? {}
  if (!namespace || !['NetworkPolicy', 'CiliumNetworkPolicy'].includes(kind)) return undefined
  return shellCommand`kubectl delete ${kind.toLowerCase()} -n ${namespace} ${name}`
}
