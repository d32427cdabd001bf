/** Reconciles a node once: reads its state, plans, applies the plan and returns the state of each direction. */

import type { PublishedPolicy } from '#agent/kernel/datapath/publisher'
import type { Direction } from '#enforce/bpf/traffic-policy/entry'
import type { DesiredInterface } from '#enforce/plans/desired-state'
import type { DirectionState } from '#enforce/plans/plan-direction'
import {
  type AttachedInterfaceInfo,
  type AttachPoint,
  bothDirections,
  type NodePlan,
  planNode,
  planWithoutDatapath,
} from '#enforce/plans/plan-node'
import type { AgentDatapath } from './agent-datapath'
import type { AgentLog } from './agent-log'
import { type AppliedPlan, applyNodePlan, attachPointName, directionStateAfterPlan } from './apply-plan'
import { cacheRuleNames, type RuleNameCache } from './build-view'

export type ReconcileInput = {
  readonly wanted: readonly DesiredInterface[]
  readonly datapath: AgentDatapath | undefined
  /** Why the datapath is unavailable. */
  readonly why: string
  readonly isPartial: boolean
  readonly isResync: boolean
  readonly looksForGone: boolean
  readonly now: number
  readonly memory: ReconcileState
  readonly log: AgentLog
}

/** State kept between reconciles: rule names, and problems that were already logged. */
export type ReconcileState = {
  readonly ruleNames: RuleNameCache
  readonly unreadable: Set<number>
  /** The instance IDs of the interfaces whose BPF links this process holds open. */
  tokens: ReadonlySet<bigint>
  /** The error of each failed step, by attach point. */
  readonly failures: Map<string, string>
  /** The reason why no policy is installed, by edge attachment and direction. */
  closedGates: ReadonlyMap<string, string>
  /** Why some pins are missing, and how to fix it. */
  lostPins: string | undefined
}

export function createReconcileState(): ReconcileState {
  return {
    ruleNames: new Map(),
    unreadable: new Set(),
    tokens: new Set(),
    failures: new Map(),
    closedGates: new Map(),
    lostPins: undefined,
  }
}

export type ReconciledInterface = {
  readonly wanted: DesiredInterface
  readonly directions: Readonly<Record<Direction, DirectionState>>
}

export type ReconcileResult = {
  readonly plan: NodePlan
  readonly states: readonly ReconciledInterface[]
  /** False if a retry is due soon, because an interface is not attached yet or a step failed. */
  readonly isReady: boolean
}

export function reconcile(facts: ReconcileInput): ReconcileResult {
  const { wanted, datapath, why, memory } = facts
  if (datapath === undefined) return finish(planWithoutDatapath(wanted, why), nothingDone)
  restorePins(facts, datapath)
  dropGone(facts, datapath)
  const rows = readRows(datapath)
  holdNew(facts, datapath, rows)
  const boundAt = cacheLookups(datapath)
  noteUnreadable(facts, boundAt, rows)
  const { isPartial, isResync } = facts
  const plan = planNode(wanted, {
    rows,
    boundAt,
    isPartial,
    isResync,
    explainForeignPrograms: datapath.explainForeignPrograms,
  })
  const done = applyNodePlan(datapath, plan)
  cacheRuleNames(memory.ruleNames, plan, boundUids(boundAt, rows))
  sweepPins(facts, datapath)
  noteWork(facts, done, rows)
  noteClosedGates(facts, plan)
  return finish(plan, done, memory.lostPins)
}

/** A BPF object without a pin would disappear with this process. Pins it again, or reports the failure until that succeeds. */
function restorePins({ memory, isResync, looksForGone, log }: ReconcileInput, datapath: AgentDatapath): void {
  const before = memory.lostPins
  const { pins, takenOver, problem } = datapath.restorePins(isResync || looksForGone || before !== undefined)
  memory.lostPins = problem?.why
  if (problem !== undefined && problem.why !== before) log.error(problem.why)
  if (problem === undefined && before !== undefined) log.info('everything is pinned again')
  if (pins > 0) log.warn({ pins }, 'restored missing pins')
  if (takenOver > 0) log.warn('took over the interfaces, but not the mode, of another datapath in the same directory')
}

const nothingDone: AppliedPlan = { published: 0, unbound: [], failures: new Map() }

function finish(plan: NodePlan, { failures }: AppliedPlan, lostPins?: string): ReconcileResult {
  const states = plan.interfaces.map((one) => {
    const directions = withDoubt(directionStateAfterPlan(one, failures), one.wanted.ingressDoubt)
    return { wanted: one.wanted, directions: lostPins === undefined ? directions : warn(directions, lostPins) }
  })
  const isWaiting = plan.interfaces.some(({ wanted, row }) => row === undefined && wanted.takenBy === undefined)
  return { plan, states, isReady: !isWaiting && failures.size === 0 && lostPins === undefined }
}

/** Marks an interface whose packets may bypass its policy, so that the binding does not report Enforcing. */
function withDoubt(
  directions: ReconciledInterface['directions'],
  message: string | undefined,
): ReconciledInterface['directions'] {
  if (message === undefined || directions.ingress.state !== 'Applied') return directions
  return { ...directions, ingress: { ...directions.ingress, state: 'Pending', message } }
}

/** Adds a warning to a direction that is enforced but would not survive the agent's exit. */
function warn(directions: ReconciledInterface['directions'], message: string): ReconciledInterface['directions'] {
  const withWarning = (one: DirectionState): DirectionState => (one.state === 'Applied' ? { ...one, message } : one)
  return { ingress: withWarning(directions.ingress), egress: withWarning(directions.egress) }
}

function dropGone({ looksForGone, log }: ReconcileInput, datapath: AgentDatapath): void {
  if (!looksForGone) return
  const { gone, hookedAgain } = datapath.dropGone()
  for (const { name, slot } of gone) log.info({ interface: name, slot }, 'an interface or its programs were removed')
  for (const { name, slot } of hookedAgain) {
    log.warn(
      { interface: name, slot },
      'reattached programs that another process removed; the interface was unprotected until now; find out what removes its filters or clsact qdisc',
    )
  }
}

/** Opens links that other processes attached, so that their programs survive the loss of the bpffs. */
function holdNew({ memory }: ReconcileInput, datapath: AgentDatapath, rows: readonly AttachedInterfaceInfo[]): void {
  const { tokens } = memory
  memory.tokens = new Set(rows.map(({ token }) => token))
  if (memory.lostPins === undefined && rows.some(({ token }) => !tokens.has(token))) datapath.hold()
}

function readRows(datapath: AgentDatapath): readonly AttachedInterfaceInfo[] {
  return datapath.interfaces().map((held) => {
    const { slot, token, name } = held
    return { slot, token, name, isHere: datapath.isHere(held) }
  })
}

type BoundAt = (place: AttachPoint) => PublishedPolicy | undefined

/** Caches lookups, because each is a system call and nothing changes during planning. */
function cacheLookups(datapath: AgentDatapath): BoundAt {
  const known = new Map<string, PublishedPolicy | undefined>()
  return (place) => {
    const name = attachPointName(place)
    if (!known.has(name)) known.set(name, datapath.published(place))
    return known.get(name)
  }
}

/** The UIDs of the policies that were bound before the plan was applied. */
function boundUids(boundAt: BoundAt, rows: readonly AttachedInterfaceInfo[]): ReadonlySet<string> {
  const bound = rows.flatMap(({ slot }) => bothDirections.map((direction) => boundAt({ slot, direction })))
  return new Set(bound.flatMap((one) => one?.snapshot?.policyUid ?? []))
}

/** Logs installed policies that cannot be read back. Such a policy keeps filtering until it is replaced or unbound. */
function noteUnreadable(
  { memory, log }: ReconcileInput,
  boundAt: BoundAt,
  rows: readonly AttachedInterfaceInfo[],
): void {
  for (const { slot, name } of rows) {
    for (const direction of bothDirections) {
      const bound = boundAt({ slot, direction })
      if (bound === undefined || bound.snapshot !== undefined || memory.unreadable.has(bound.mapId)) continue
      memory.unreadable.add(bound.mapId)
      log.warn(
        { interface: name, direction },
        'an installed policy lost its pin; it remains in effect until it is reinstalled or removed',
      )
    }
  }
}

function sweepPins({ now, log }: ReconcileInput, datapath: AgentDatapath): void {
  const swept = datapath.sweepWhenDue(now)
  if (swept > 0) log.info({ pins: swept }, 'removed unused pins')
}

function noteWork(
  { memory, log }: ReconcileInput,
  { published, unbound, failures }: AppliedPlan,
  rows: readonly AttachedInterfaceInfo[],
): void {
  if (published > 0 || unbound.length > 0) log.info({ published, unbound: unbound.length }, 'reconciled')
  for (const place of memory.failures.keys()) if (!failures.has(place)) memory.failures.delete(place)
  for (const [place, failure] of failures) {
    if (memory.failures.get(place) === failure) continue
    memory.failures.set(place, failure)
    const [slot, direction] = place.split(' ')
    const row = rows.find((one) => String(one.slot) === slot)
    log.warn({ interface: row?.name, direction, failure }, 'a step failed; retrying')
  }
}

/** An EdgeAttachment has no status, so the log explains why it has no policy. */
function noteClosedGates({ memory, log }: ReconcileInput, { interfaces }: NodePlan): void {
  const closed = new Map<string, string>()
  for (const { wanted } of interfaces) {
    const { kind, namespace, attachment, directions } = wanted
    if (kind !== 'EdgeAttachment') continue
    for (const direction of bothDirections) {
      const one = directions[direction]
      const name = `${namespace}/${attachment} ${direction}`
      if (one.kind === 'nothing') closed.set(name, one.message)
      if (one.kind !== 'nothing' || memory.closedGates.get(name) === one.message) continue
      log.warn({ attachment: `${namespace}/${attachment}`, interface: wanted.interface, direction }, one.message)
    }
  }
  memory.closedGates = closed
}
