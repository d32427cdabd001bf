/** Applies a plan: unbinds first, then binds the rest in one swap. One failed step does not affect the others. */
import { failureMessageOf } from '#base/failure'
import type { Direction } from '#enforce/bpf/traffic-policy/entry'
import type { DirectionState, PlanStep } from '#enforce/plans/plan-direction'
import type { AttachPoint, NodePlan, PlannedDirection, PlannedInterface } from '#enforce/plans/plan-node'
import type { AgentDatapath } from './agent-datapath'

type Publication = AttachPoint & { readonly token: bigint; readonly step: Extract<PlanStep, { do: 'publish' }> }

export type AppliedPlan = {
  readonly published: number
  readonly unbound: readonly AttachPoint[]
  /** The error of each failed step, by attach point. */
  readonly failures: ReadonlyMap<string, string>
}

export function applyNodePlan(datapath: AgentDatapath, plan: NodePlan): AppliedPlan {
  const failures = new Map<string, string>()
  const unbound: AttachPoint[] = []
  const unbind = (place: AttachPoint): void => {
    const failure = failureMessageOf(() => datapath.unbind(place))
    if (failure === undefined) unbound.push(place)
    else failures.set(attachPointName(place), failure)
  }
  for (const place of [...plan.unclaimed, ...placesToUnbind(plan)]) unbind(place)
  const publications = listPublications(plan)
  publishAll(datapath, publications, (one, failure) => {
    failures.set(attachPointName(one), failure)
  })
  for (const one of publications) {
    const isLost = failures.has(attachPointName(one)) && one.step.onFailure === 'unbind'
    if (isLost && datapath.published(one) !== undefined) unbind(one)
  }
  return { published: publications.filter((one) => !failures.has(attachPointName(one))).length, unbound, failures }
}

export function attachPointName({ slot, direction }: AttachPoint): string {
  return `${slot} ${direction}`
}

/** The state of each direction after its step was attempted. */
export function directionStateAfterPlan(
  one: PlannedInterface,
  failures: ReadonlyMap<string, string>,
): Record<Direction, DirectionState> {
  const stateOf = ({ direction, outcome }: PlannedDirection): DirectionState =>
    outcome(one.row === undefined ? undefined : failures.get(attachPointName({ slot: one.row.slot, direction })))
  return Object.fromEntries(one.directions.map((planned) => [planned.direction, stateOf(planned)])) as Record<
    Direction,
    DirectionState
  >
}

function placesToUnbind({ interfaces }: NodePlan): readonly AttachPoint[] {
  return interfaces.flatMap(({ row, directions }) =>
    directions.flatMap(({ direction, step }) =>
      row !== undefined && step.do === 'unbind' ? [{ slot: row.slot, direction }] : [],
    ),
  )
}

function listPublications({ interfaces }: NodePlan): readonly Publication[] {
  return interfaces.flatMap(({ row, directions }) =>
    directions.flatMap(({ direction, step }) =>
      row !== undefined && step.do === 'publish' ? [{ slot: row.slot, token: row.token, direction, step }] : [],
    ),
  )
}

/** A failed batch changes nothing, so it is bisected to isolate the failing publications. */
function publishAll(
  datapath: AgentDatapath,
  publications: readonly Publication[],
  fail: (one: Publication, failure: string) => void,
): void {
  const [first, ...others] = publications
  if (first === undefined) return
  const requests = publications.map(({ slot, token, direction, step }) => ({
    slot,
    token,
    direction,
    policy: step.compiled,
    startsAtZero: step.startsAtZero,
  }))
  const failure = failureMessageOf(() => datapath.publish(requests))
  if (failure === undefined) return
  if (others.length === 0) {
    fail(first, failure)
    return
  }
  const half = Math.ceil(publications.length / 2)
  publishAll(datapath, publications.slice(0, half), fail)
  publishAll(datapath, publications.slice(half), fail)
}
