/** Opens the ledger under the policies before and after a change. */

import { createContext, withPolicyEngineOf } from '#diagnosis/context/context'
import { preparedPoliciesOf } from '#diagnosis/context/policies'
import type { PolicyIndex } from '#network/policy/evaluate/policy-index'
import type { Cluster } from '#objects/model/cluster'
import { type ClusterAssessment, createAssessor, withStandings } from '#policies/assessment/assess-cluster'
import type { Evidence } from '#policies/assessment/collect-evidence'
import { withGroups } from '#policies/assessment/group-rules'
import { buildNeeds } from '#policies/needs/build-needs'
import { createLedger, type Rollout } from '#policies/standing/ledger'
import type { NamespaceInput } from '#policies/store/workspace'
import { appliedInput } from '#policies/store/workspace'
import { listTrials, withoutTrials } from '#policies/trial/list-trials'
import { type Difference, type States, statesOf } from './compare-sides'

/** `enforced` has the trials, which keep connections working. `lasting` leaves them out, so that they are no open rules. */
export type Stage = Readonly<Record<'enforced' | 'lasting', ClusterAssessment>>

export type Change = Difference & {
  readonly states: States
  readonly before: Stage
  readonly after: Stage
  /** With the deleted policies that nothing prunes. */
  readonly lingering: Stage | undefined
  /** The namespaces whose policies or objects it changes. */
  readonly touched: readonly string[]
}

export function assessChange(difference: Difference, ofBase: Evidence, ofHead: Evidence): Change {
  const { base, head } = difference
  const applied = ofHead.context
  const states = statesOf(applied.cluster, difference)
  const names = [...new Set([...head.workspace.keys(), ...ofHead.namespaces])]
  const inputOf = (name: string): NamespaceInput => ({
    ...(head.workspace.get(name) ?? appliedInput()),
    isApplied: true,
  })
  const contextOf = (cluster: Cluster): Evidence['context'] => ({
    ...createContext({ cluster }, applied.options),
    hasObjects: applied.hasObjects,
  })
  const assessed = createAssessor({ ...ofHead, context: contextOf(states.after) })(
    new Map(names.map((name) => [name, inputOf(name)])),
    new Set(names),
  )
  // The change can delete the last policy that shows the network plugin.
  const context = withPolicyEngineOf(assessed.context, contextOf(states.before))
  const indexOf = (cluster: Cluster): PolicyIndex => preparedPoliciesOf({ ...context, cluster }).base
  const stageOf = (common: ClusterAssessment, cluster: Cluster, rollout: Rollout): Stage => {
    const trials = listTrials(withPolicies(common.later?.[0] ?? cluster, cluster), (common.clock ?? common.now) / 1000)
    const under = (state: Cluster, possible: Rollout): ClusterAssessment =>
      withStandings({
        ...common,
        ...createLedger(common, common.clusterNeeds, indexOf(state), possible),
        context: { ...context, cluster: state },
        trials,
      })
    const enforced = under(cluster, rollout)
    return {
      enforced,
      lasting: trials.length === 0 ? enforced : under(withoutTrials(cluster), { deployed: rollout.deployed }),
    }
  }
  const { inventory } = ofBase === ofHead ? assessed : withGroups(ofBase, assessed.decisions.groups)
  const baseNeeds = ofBase === ofHead ? assessed.clusterNeeds : buildNeeds(context, { ...ofBase, inventory })
  const before = stageOf(
    { ...assessed, ...ofBase, inventory, clusterNeeds: baseNeeds, decisions: base.decisions },
    states.before,
    { deployed: base.deployed },
  )
  // The items describe what the change does to the state before it.
  const common = { ...assessed, today: createLedger(assessed, assessed.clusterNeeds, before.enforced.policyIndex) }
  const lingering = states.lingering && stageOf(common, states.lingering, { deployed: head.deployed })
  const after = stageOf(common, states.after, {
    deployed: head.deployed,
    alternatives: [lingering?.enforced.policyIndex, states.onlyMerged && indexOf(states.onlyMerged)].filter(
      (index) => index !== undefined,
    ),
    before: head.deployed?.workloads.some(({ isEarly }) => isEarly) ? indexOf(states.early) : undefined,
  })
  return { ...difference, states, before, after, lingering, touched: touchedNamespaces(difference, names) }
}

/** The states in which a change must cut nothing. A trial ends, so it must not hide a cut. */
export function statesToJudge({ before, after }: Change): readonly (keyof Stage)[] {
  return [before, after].every(({ enforced, lasting }) => enforced === lasting) ? ['enforced'] : ['enforced', 'lasting']
}

/** The pods and workloads of one cluster under the policies and Namespaces of another. */
export function withPolicies({ pods, workloads, services, namespaces }: Cluster, policies: Cluster): Cluster {
  return { ...policies, pods, workloads, services, namespaces: new Map([...namespaces, ...policies.namespaces]) }
}

/**
 * Returns the namespaces that a change can affect.
 * That is all of them if it edits a policy outside `names`, which can be the other end of any connection.
 */
function touchedNamespaces({ policies, withObjects }: Difference, names: readonly string[]): readonly string[] {
  const changed = new Set([...[...policies.values()].map(({ meta }) => meta.namespace), ...withObjects])
  const isWide = [...policies.values()].some(({ meta }) => !names.includes(meta.namespace))
  return isWide ? names : names.filter((name) => changed.has(name))
}
