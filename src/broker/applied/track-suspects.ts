/** Keeps the record of the connections that the applied policies deny. Each update reads a bounded part of the store. */
import { getOrAdd } from '#base/get-or-add'
import { groupBy } from '#base/group-by'
import { joinWithLimit, pluralize } from '#base/text'
import {
  maxConnectionsOfRecorder,
  type Recorder,
  type RecorderHistory,
  type SuspectReads,
} from '#broker/store/reads/suspect-store'
import type { WithFailedPods } from '#flows/failed-pods'
import type { StoredFlow } from '#flows/flow'
import { type Instant, microsPerSecond } from '#flows/instant'
import type { AppliedReview } from '#wire/applied-record'

/** Whether the applied policies deny each flow, or admit it against a decision. */
type Screen = (flows: readonly StoredFlow[]) => Promise<readonly boolean[]>

export type Round = {
  readonly now: Instant
  readonly namespaces: readonly string[]
  readonly screen: Screen
  /** The flows that began to fail since the last round. */
  readonly newFailures: readonly StoredFlow[]
}

export type Suspects = {
  /** The record of the workloads that have a denied connection. */
  readonly flows: readonly WithFailedPods<StoredFlow>[]
  /** The record of every connection that has failed recently, whatever the policies say. */
  readonly history: readonly StoredFlow[]
  /** The single flows of the denied connections that have succeeded recently. */
  readonly podFlows: readonly StoredFlow[]
  readonly notes: AppliedReview['notes']
}

type Suspect = {
  readonly recorder: Recorder
  lastFailure: Instant
  newestStart: Instant
  /** The keys of its connections that succeed although they are denied. */
  passing: string[]
  history?: RecorderHistory
  podFlows?: readonly StoredFlow[]
  readAt: Instant
  dueAt: Instant
}

const minute = 60 * microsPerSecond
/** After a start, a monthly job that failed in its last run is found again. */
const firstLookBack = 32 * 24 * 60 * minute
/** The reports of an agent and the watch of the policies can be this late. */
const lookBack = 15 * minute
/** The namespaces with a denied client are searched for its successes more often, because a failing node shows there first. */
const sampleIntervals = { usual: 5 * minute, urgent: minute }
/** In a cluster of up to this many namespaces, all of them are. */
const maxUrgentNamespaces = 20
const podFlowsLookBack = 26 * 60 * minute
/** The embedded database runs one statement at a time, so these reads compete with ingest. */
const budgetMs = { histories: 1000, samples: 250 }

export function trackSuspects(reads: SuspectReads): (round: Round) => Promise<Suspects> {
  const suspects = new Map<string, Suspect>()
  let sampledAt = new Map<string, Instant>()
  let lastRound: Instant | undefined
  let lastDenied: readonly Suspect[] = []

  function suspectOf({ namespace, name, isBarePod }: Recorder): Suspect {
    return getOrAdd(suspects, `${namespace} ${name} ${isBarePod}`, () => ({
      recorder: { namespace, name, isBarePod },
      lastFailure: 0,
      newestStart: 0,
      passing: [],
      readAt: 0,
      dueAt: 0,
    }))
  }

  /** A new failure is read at once, and one that only continues after a minute. */
  async function noteFailures(now: Instant): Promise<void> {
    const since = lastRound === undefined ? now - firstLookBack : Math.min(lastRound, now) - lookBack
    for (const failing of await reads.failingRecorders(since)) {
      const suspect = suspectOf(failing)
      if (failing.newestStart > suspect.newestStart) suspect.dueAt = 0
      if (failing.lastFailure > suspect.lastFailure) suspect.dueAt = Math.min(suspect.dueAt, suspect.readAt + minute)
      suspect.newestStart = failing.newestStart
      suspect.lastFailure = failing.lastFailure
    }
    lastRound = now
  }

  /** The namespaces take turns. */
  async function sampleSuccesses({ now, namespaces, screen }: Round): Promise<void> {
    sampledAt = new Map(namespaces.map((name) => [name, sampledAt.get(name) ?? 0]))
    const urgent = namespaces.length <= maxUrgentNamespaces ? namespaces : namespacesOfLatestFailures(lastDenied)
    const due = [...sampledAt]
      .filter(([name, time]) => now - time >= sampleIntervals[urgent.includes(name) ? 'urgent' : 'usual'])
      .sort(([, a], [, b]) => a - b)
    for (const [namespace] of withinBudget(due, budgetMs.samples)) {
      const successes = await reads.successes(namespace, now - lookBack)
      const isDenied = await screen(successes.map(({ flow }) => flow))
      for (const suspect of suspects.values()) if (suspect.recorder.namespace === namespace) suspect.passing = []
      for (const { key, flow } of successes.filter((_, place) => isDenied[place])) {
        const suspect = suspectOf(recorderOf(flow))
        suspect.passing.push(key)
        suspect.dueAt = 0
      }
      sampledAt.set(namespace, now)
    }
  }

  /** The workloads with a newly denied connection come first, because their owners have no Event yet. */
  async function readHistories({ now, newFailures, screen }: Round): Promise<void> {
    const isDenied = await screen(newFailures)
    const urgent = new Set(newFailures.filter((_, place) => isDenied[place]).map((flow) => suspectOf(recorderOf(flow))))
    const isFailingNow = ({ lastFailure }: Suspect): number => Number(now - lastFailure < lookBack)
    const due = [...suspects.values()]
      .filter((suspect) => suspect.dueAt <= now && !urgent.has(suspect))
      .sort((a, b) => isFailingNow(b) - isFailingNow(a) || a.readAt - b.readAt || b.lastFailure - a.lastFailure)
    for (const suspect of urgent) suspect.dueAt = 0
    for (const suspect of withinBudget([...urgent, ...due], budgetMs.histories)) {
      suspect.history = await reads.history(suspect.recorder, suspect.passing, now)
      suspect.podFlows =
        suspect.passing.length === 0
          ? []
          : await reads.podFlows(suspect.recorder, suspect.passing, now - podFlowsLookBack)
      suspect.readAt = now
      suspect.dueAt = now + (suspect.passing.length > 0 ? minute : lookBack)
    }
  }

  /** Forgets the suspects whose failures are over, and were not those of a policy. */
  async function keepDenied({ now, screen }: Round): Promise<readonly Suspect[]> {
    const flows = [...suspects.values()].flatMap(flowsOf)
    const isDenied = await screen(flows)
    const denied = new Set(flows.filter((_, place) => isDenied[place]))
    const kept: Suspect[] = []
    for (const [key, suspect] of suspects) {
      if (flowsOf(suspect).some((flow) => denied.has(flow))) kept.push(suspect)
      else if (suspect.history !== undefined && now - suspect.lastFailure > lookBack) suspects.delete(key)
    }
    return kept
  }

  return async (round) => {
    // The worker prepares the policies now, so that this time is not taken from a budget.
    await round.screen([])
    await noteFailures(round.now)
    await sampleSuccesses(round)
    await readHistories(round)
    const denied = await keepDenied(round)
    lastDenied = denied
    const unread = [...suspects.values()].filter(({ history }) => history === undefined)
    return {
      flows: denied.flatMap(flowsOf),
      history: [...suspects.values()].flatMap(flowsOf),
      podFlows: denied.flatMap(({ podFlows = [] }) => podFlows),
      notes: notesOf(denied, unread.length),
    }
  }
}

function namespacesOfLatestFailures(denied: readonly Suspect[]): readonly string[] {
  const latestFirst = denied.toSorted((a, b) => b.lastFailure - a.lastFailure)
  return [...new Set(latestFirst.map(({ recorder }) => recorder.namespace))].slice(0, maxUrgentNamespaces)
}

function recorderOf({ pod: { namespace, name, workload } }: StoredFlow): Recorder {
  return { namespace: namespace ?? '', name: workload?.name ?? name, isBarePod: workload === null }
}

function flowsOf({ history }: Suspect): RecorderHistory['flows'] {
  return history?.flows ?? []
}

function notesOf(denied: readonly Suspect[], unread: number): AppliedReview['notes'] {
  const truncated = denied.filter(({ history }) => history?.isTruncated).map(({ recorder }) => recorder)
  const notes: AppliedReview['notes'] = []
  for (const [namespace, recorders] of groupBy(truncated, (recorder) => recorder.namespace)) {
    const names = recorders.map(({ name }) => `${namespace}/${name}`)
    const text = `Only ${maxConnectionsOfRecorder} failed connections of ${joinWithLimit(names, 3)} were evaluated. portolan policy review lists all.`
    notes.push({ namespace, text })
  }
  if (unread > 0)
    notes.push({ namespace: null, text: `The failures of ${pluralize(unread, 'workload')} have not been read yet.` })
  return notes
}

/** Even a slow database makes progress. */
const minSteps = 5

/** Yields items until their consumer has used the time. */
export function* withinBudget<Item>(items: readonly Item[], milliseconds: number): Generator<Item> {
  const deadline = performance.now() + milliseconds
  for (const [place, item] of items.entries()) {
    if (place >= minSteps && performance.now() > deadline) return
    yield item
  }
}
