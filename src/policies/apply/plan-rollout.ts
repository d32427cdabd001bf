/** The plan of `policy apply`: from the applied and the wanted policies to steps of writes, and what they do to the traffic. */

import { memoize } from '#base/memoize'
import { type Context, createContext, withPolicyEngineOf } from '#diagnosis/context/context'
import { preparedPoliciesOf } from '#diagnosis/context/policies'
import type { Direction } from '#network/policy/rules/policy-rule'
import type { Cluster } from '#objects/model/cluster'
import { directions } from '#policies/access/access'
import { copiesOf } from '#policies/store/copied-decisions'
import { awaitedPodsOf } from './awaited-pods'
import { isOnTrial } from './build-bridge'
import { type AccessComparison, compareAccess, type PairChange, type PairChanges } from './compare-access'
import { namedPairsBeyond } from './compare-names'
import { type ComparedDirectory, compareWithFiles, type Differences } from './compare-with-files'
import { findCrossings, type PolicyVersions } from './find-crossings'
import { findEndedTrials } from './find-ended-trials'
import { type ApplyRefusal, findBridgeRefusals, findRefusals } from './find-refusals'
import {
  type PlannedSteps,
  planSteps,
  planStepsByDirection,
  planStepsWithoutBridge,
  type TrialAction,
} from './plan-steps'
import { clusterAfter, type PolicyObject } from './policy-object'

export type RolloutRequest = ComparedDirectory & {
  readonly trial: TrialAction
  readonly usesBridge: boolean
}

export type RolloutPlan = Differences &
  PlannedSteps & {
    readonly endedTrials: readonly PolicyObject[]
    /** The keys of `bridge`, and of those in `endedTrials` that this directory has written. */
    readonly ownKeys: ReadonlySet<string>
    /** From the cluster as it is to the files. It leaves out a trial that starts or ends, and includes one that stays. */
    readonly access: AccessComparison
    readonly refusals: readonly ApplyRefusal[]
  }

/** `applied` are the policies of the context's cluster. */
export function planRollout(context: Context, applied: readonly PolicyObject[], request: RolloutRequest): RolloutPlan {
  const { cluster } = context
  const { owner, trial, usesBridge, opened } = request
  const found = compareWithFiles(applied, request)
  const endedTrials = findEndedTrials(applied, found, request)
  const bridge = found.bridge.filter((policy) => !endedTrials.includes(policy))
  const differences = { ...found, bridge, endedTrials, ownKeys: new Set(found.bridge.map(({ key }) => key)) }
  const { changes } = differences
  const stepSetting = { ...differences, context, applied, owner, trial }
  const usual = (usesBridge ? planSteps : planStepsWithoutBridge)(stepSetting)

  const ruleChanges = changes.filter(({ differs }) => differs === 'rules')
  const isKept = (policy: PolicyObject): boolean => trial.kind === 'keep' && isOnTrial(policy)
  const going = [
    ...ruleChanges.flatMap(({ before }) => before ?? []),
    ...bridge.filter((policy) => !isKept(policy)),
    ...endedTrials,
  ]
  const addedToTrial = usual.steps.flatMap(({ writes }) =>
    writes.flatMap(({ verb, policy }) => (verb === 'create' && isKept(policy) ? policy : [])),
  )
  const coming = [...ruleChanges.flatMap(({ after }) => after ?? []), ...addedToTrial]
  const changed = new Set([...going, ...coming].map(({ key }) => key))
  const lasting = [...applied.filter(({ key }) => !changed.has(key)), ...coming]
  const after = clusterAfter(cluster, going, coming)
  const contextAfter = memoize((state: Cluster) => createContext({ cluster: state }, context.options))
  // The first policy of Cilium or Calico can reveal the cluster's engine, and deleting the last one does not change it.
  const indexOf = memoize((state: Cluster) => {
    const engine = withPolicyEngineOf(context, contextAfter(after))
    return preparedPoliciesOf({ ...engine, cluster: state }).base
  })
  const denials = [...copiesOf(after).values()].flatMap(({ decisions }) => decisions.denials)
  const compared =
    changed.size === 0
      ? sameAccess
      : compareAccess(
          cluster,
          [indexOf(cluster), indexOf(after)],
          changed,
          awaitedPodsOf(cluster, request.workloads),
          denials,
        )
  // A trial keeps both versions at each end, and a deployer writes in its own order.
  const canOrder = usesBridge && trial.kind !== 'start' && changes.every(({ deployer }) => deployer === undefined)
  const { closing, crossed } =
    canOrder && changed.size > 0 && compared.crossed.length === 0
      ? orderDirections({
          cluster,
          before: applied,
          after: lasting,
          seesPodAddresses: indexOf(cluster).semantics.seesAddressOf('pod'),
        })
      : { closing: undefined, crossed: compared.crossed }
  const planned = closing === undefined ? usual : planStepsByDirection(stepSetting, closing)
  const access = {
    ...compared,
    crossed,
    opens: withPairs(compared.opens, namedPairsBeyond(cluster, coming, applied)),
    closes: withPairs(compared.closes, namedPairsBeyond(cluster, going, lasting)),
  }
  const setting = {
    context,
    directory: request,
    changes,
    steps: planned.steps,
    access,
    lasting,
    after,
    indexOf,
    opened,
  }
  const refusals = [...findRefusals(setting), ...(usesBridge ? findBridgeRefusals(setting) : [])]
  return { ...differences, ...planned, access, refusals }
}

/** Returns the direction that must change first, if any. If each must, it returns the connections that no order keeps closed. */
function orderDirections(versions: PolicyVersions): Pick<AccessComparison, 'crossed'> & {
  readonly closing: Direction | undefined
} {
  const closing = directions.filter((direction) => !findCrossings(versions, direction).next().done)
  return closing.length < 2
    ? { closing: closing[0], crossed: [] }
    : { closing: undefined, crossed: closing.flatMap((direction) => [...findCrossings(versions, direction)]) }
}

function withPairs({ count, listed }: PairChanges, further: readonly PairChange[]): PairChanges {
  return { count: count + further.length, listed: [...further, ...listed] }
}

const noPairs = { count: 0, listed: [] }
const sameAccess: AccessComparison = { opens: noPairs, closes: noPairs, crossed: [], closingNamespaces: [] }
