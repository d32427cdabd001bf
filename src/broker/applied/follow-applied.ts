/** Keeps the review of the applied policies current for those who poll it: the controller, Prometheus and the web UI. */

import { setTimeout as sleep } from 'node:timers/promises'
import { type Instant, microsPerSecond, printInstant } from '#flows/instant'
import type { Cluster } from '#objects/model/cluster'
import { countPolicies, policyMapsOf } from '#objects/model/policy-kinds'
import { writtenCopyOf } from '#policies/store/copy-parts'
import { trialPoliciesOf } from '#policies/trial/list-trials'
import type { ObjectFeed, ObjectSnapshot } from '#sources/object-feed'
import type { AppliedReview, WantedEvent } from '#wire/applied-record'
import { type AnalysisLimits, startAnalysis } from '../analysis/start-analysis'
import type { TaskArguments, TaskName, TaskResult } from '../analysis/tasks'
import type { Broker } from '../broker'
import { maxPauseMicros, paceReviews } from './pace-reviews'
import { trackFailureRuns } from './track-failure-runs'
import { type Round, type Suspects, trackSuspects, withinBudget } from './track-suspects'
import { watchNewFailures } from './watch-new-failures'
import { watchPolicies } from './watch-policies'

export type AppliedResult = { readonly review: AppliedReview; readonly events: WantedEvent[] }

export type AppliedFollower = {
  /** Starts a review if one is due or a new connection may be blocked, and waits for it. Rejects if the last one failed. */
  readonly read: () => Promise<AppliedResult>
  /** For callers that have other work: gives the previous review if the new one is slow, and undefined after a failure. */
  readonly peek: () => Promise<AppliedResult | undefined>
  readonly close: () => void
}

/** The controller, Prometheus and every open page poll, and one search for new failures serves them all. */
const searchPauseMicros = 3 * microsPerSecond
/** A guarantee covers every possible pod, so without a change of the policies only a changed label can break it. */
const accessPauseMicros = 600 * microsPerSecond
const patienceMs = 3000
const recordStartsBudgetMs = 250

/** It has a worker of its own, so that it neither delays the other analyses nor waits for them. */
export function followApplied(broker: Broker, objects: ObjectFeed, limits: AnalysisLimits): AppliedFollower {
  const { store, clock, log } = broker
  const analysis = startAnalysis({ ...limits, megabytes: Math.ceil(limits.megabytes / 2) }, describeLimit)
  const updateSuspects = trackSuspects(store.suspects)
  const updateRuns = trackFailureRuns(store.traffic)
  const newFailures = watchNewFailures(store.suspects)
  const updateWatch = watchPolicies(store.policyWatch)
  const pace = paceReviews()
  const recordStarts = new Map<string, string | null>()
  let latest: Promise<AppliedResult> | undefined
  let previous: { readonly result: AppliedResult; readonly time: Instant } | undefined
  let reviewed: { readonly snapshot: ObjectSnapshot; readonly policyVersion: number | undefined } | undefined
  let accessTestedAt = 0
  let nextSearchAt = 0
  let isBusy = false

  function run<Name extends TaskName>(snapshot: ObjectSnapshot, name: Name, ...args: TaskArguments<Name>) {
    return analysis.run({ snapshot, name, args }) as Promise<TaskResult<Name>>
  }

  async function review(): Promise<AppliedResult> {
    const failures = await newFailures.take(clock.now())
    const policyVersion = objects.policyVersion?.()
    await objects.prepare?.({ mustBeCurrent: true })
    const snapshot = objects.read()
    const hasSamePolicies =
      policyVersion === undefined
        ? snapshot.cluster === reviewed?.snapshot.cluster
        : policyVersion === reviewed?.policyVersion
    reviewed = { snapshot, policyVersion }
    const now = clock.now()
    const watched = await updateWatch(snapshot.cluster, now, hasSamePolicies)
    const knownAccess =
      hasSamePolicies && now - accessTestedAt < accessPauseMicros ? previous?.result.review.forbiddenAccess : undefined
    if (knownAccess === undefined) accessTestedAt = now
    const namespaces = [...new Set([...snapshot.cluster.pods.values()].map(({ meta }) => meta.namespace))]
    const ids = (previous?.result.review.forbiddenAccess ?? []).flatMap(({ id, policies }) =>
      policies.length > 0 ? id : [],
    )
    const round: Round = {
      now,
      namespaces,
      newFailures: failures,
      screen: (flows) => run(snapshot, 'screenFlows', flows, ids.length > 0 ? { ids, now } : undefined),
    }
    const suspects: Suspects =
      countPolicies(snapshot.cluster) > 0
        ? await updateSuspects(round)
        : { flows: [], history: [], podFlows: [], notes: [] }
    const warning = objects.warning()
    // The flows are newer than the objects, so a policy that has changed in between can have allowed them.
    const isOutdated = warning !== undefined || objects.policyVersion?.() !== policyVersion
    const { events, newBreaches, ...state } = await run(
      snapshot,
      'appliedReview',
      suspects.flows,
      now,
      await updateRuns(round, suspects),
      { ...watched, podFlows: suspects.podFlows, failing: suspects.history, isOutdated, knownAccess },
    )
    await store.policyWatch.putBreaches(newBreaches)
    return {
      events,
      review: {
        ...state,
        time: printInstant(now),
        namespaces: await withRecordStarts(state.namespaces),
        notes: [
          ...(warning === undefined ? [] : [{ text: warning, namespace: null }]),
          ...state.notes,
          ...suspects.notes,
        ],
      },
    }
  }

  async function withRecordStarts(namespaces: AppliedReview['namespaces']): Promise<AppliedReview['namespaces']> {
    const names = new Set(namespaces.map(({ name }) => name))
    for (const name of recordStarts.keys()) if (!names.has(name)) recordStarts.delete(name)
    const unread = [...names].filter((name) => !recordStarts.has(name))
    const silent = [...names].filter((name) => recordStarts.get(name) === null)
    for (const name of withinBudget([...unread, ...silent], recordStartsBudgetMs)) {
      const since = await store.suspects.recordedSince(name)
      recordStarts.set(name, since === null ? null : printInstant(since))
    }
    return namespaces.map((namespace) => {
      const recordedSince = recordStarts.get(namespace.name)
      return recordedSince === undefined ? namespace : { ...namespace, recordedSince }
    })
  }

  async function reviewAndPause(isEarly: boolean): Promise<AppliedResult> {
    // The first review also starts the worker, so its time says little about the next.
    const spentMicros = reviewed === undefined ? () => 0 : startStopwatch()
    try {
      previous = { result: await review(), time: clock.now() }
      return previous.result
    } catch (error) {
      previous = undefined
      log.warn({ err: error }, 'cannot review the applied policies')
      throw error
    } finally {
      pace.note({ end: clock.now(), cpuMicros: spentMicros(), isEarly })
    }
  }

  /** The worker still has the objects of the last review, so it screens a few flows at once. */
  async function mayHaveNewDenial(): Promise<boolean> {
    if (reviewed === undefined || previous === undefined || !pace.allowsEarly(clock.now())) return false
    const { snapshot, policyVersion } = reviewed
    const hasSamePolicies = objects.policyVersion?.() === policyVersion
    if (hasSamePolicies && countPolicies(snapshot.cluster) === 0) return false
    // A changed policy can break a decision or end a trial, without any traffic.
    if (!hasSamePolicies && isWatched(snapshot.cluster)) return true
    const screen: Round['screen'] = (flows) => run(snapshot, 'screenFlows', flows)
    // The next review meets the same error, and reports it.
    return newFailures.hasDenied(clock.now(), hasSamePolicies ? screen : undefined).catch(() => true)
  }

  async function refresh(last: Promise<AppliedResult> | undefined): Promise<AppliedResult> {
    isBusy = true
    try {
      if (last === undefined || pace.isDue(clock.now())) return await reviewAndPause(false)
      return await ((await mayHaveNewDenial()) ? reviewAndPause(true) : last)
    } finally {
      isBusy = false
      nextSearchAt = clock.now() + searchPauseMicros
    }
  }

  function read(): Promise<AppliedResult> {
    if (latest === undefined || (!isBusy && clock.now() >= nextSearchAt)) latest = refresh(latest)
    return latest
  }

  function peek(): Promise<AppliedResult | undefined> {
    const fallback = previous && clock.now() - previous.time < 2 * maxPauseMicros ? previous.result : undefined
    return Promise.race([read().catch(() => undefined), sleep(patienceMs, fallback, { ref: false })])
  }

  return { read, peek, close: analysis.close }
}

function isWatched(cluster: Cluster): boolean {
  const hasDecisions = policyMapsOf(cluster).some((map) =>
    [...map.values()].some(({ meta }) => writtenCopyOf(meta) !== ''),
  )
  return hasDecisions || trialPoliciesOf(cluster).size > 0
}

function describeLimit(exceeded: keyof AnalysisLimits, limit: string): string {
  const advice = {
    megabytes: "Raise the broker's memory limit (broker.resources.limits.memory), of which this review gets a quarter.",
    seconds: 'Give the broker more CPU (broker.resources).',
  }
  return `The review of the applied policies needs more than ${limit}, and was stopped. Blocked connections get no Events and no alerts. Flows are still stored. ${advice[exceeded]}`
}

/** The CPU time of the process includes ingest, and the elapsed time includes waiting, so the smaller is the better estimate. */
function startStopwatch(): () => number {
  const startMs = performance.now()
  const startCpu = process.cpuUsage()
  return () => {
    const { user, system } = process.cpuUsage(startCpu)
    return Math.min(user + system, (performance.now() - startMs) * 1000)
  }
}
