/** Tests that the policy of `namespace *` closes the test's own namespace, which is new and has no line. */

import { setTimeout as sleep } from 'node:timers/promises'
import { Failure } from '#base/failure'
import { clusterDefaultApis, clusterDefaultKinds, clusterDefaultLabel } from '#objects/model/cluster-default'
import type { ClusterClient } from '../cluster/client'
import { listObjects } from '../cluster/informer'
import { judgeWithoutPolicy, notTested, type RoundResult, type TestDirection } from './judge-rounds'
import type { Batch, TestPod } from './start-batch'
import { describeAttempt, type NodeTest, type PairSetting, pauseMs, pluginPatienceMs, runRound } from './test-pair'

export type TestPair = readonly [client: TestPod, server: TestPod]

/** False too if the user may not list such policies. */
export async function hasClusterDefault(client: ClusterClient): Promise<boolean> {
  const lists = await Promise.all(
    clusterDefaultApis.map((api) => {
      const path = `/apis/${api}/${clusterDefaultKinds[api].toLowerCase().replace(/y$/, 'ies')}`
      return listObjects(client, { path, labelSelector: clusterDefaultLabel }).catch((error: unknown) =>
        error instanceof Failure ? undefined : Promise.reject(error),
      )
    }),
  )
  return lists.some((list) => list !== undefined && list.items.length > 0)
}

/**
 * Deletes the test's policy of one direction at a time. The control connection must then stop, and work again with that policy.
 * It leaves the pods without a policy, because one of this batch would also select those of the next.
 */
export async function testNewNamespace(
  pairs: readonly TestPair[],
  batch: Batch,
  setting: PairSetting,
): Promise<readonly NodeTest[]> {
  const directions = ['ingress', 'egress'] as const
  const tests: NodeTest[] = []
  for (const direction of directions) {
    await batch.deletePolicy(direction)
    const isDecided = (round: RoundResult): boolean => judgeWithoutPolicy(round, direction).result !== 'not-tested'
    const without = await Promise.all(pairs.map((pair) => repeatRound(pair, isDecided, setting)))
    await batch.createPolicy(direction)
    const restored = await Promise.all(pairs.map((pair) => repeatRound(pair, hasControl, setting)))
    tests.push(...pairs.flatMap((pair, at) => judgePair(pair, direction, without[at] ?? [], restored[at] ?? [])))
  }
  await Promise.all(directions.map(batch.deletePolicy))
  return tests
}

function hasControl(round: RoundResult | undefined): boolean {
  return typeof round === 'object' && round.after === 'replied'
}

/** Returns the last round for each address of the server. */
async function repeatRound(
  [client, server]: TestPair,
  isFinal: (round: RoundResult) => boolean,
  setting: PairSetting,
): Promise<readonly RoundResult[]> {
  for (const deadline = performance.now() + pluginPatienceMs; ; await sleep(pauseMs)) {
    const rounds = await runRound(client, server, setting)
    if (rounds.every(isFinal) || performance.now() > deadline || setting.signal.aborted) return rounds
  }
}

function judgePair(
  [client, server]: TestPair,
  direction: TestDirection,
  without: readonly RoundResult[],
  restored: readonly RoundResult[],
): readonly NodeTest[] {
  return server.addresses.map((address, at) => {
    const outcome = judgeWithoutPolicy(without[at] ?? 'the test pod gave no result', direction)
    const isProven = outcome.result !== 'blocked' || hasControl(restored[at])
    const proven = isProven ? outcome : notTested('the allowed control connection did not work again')
    return describeAttempt({ client, server, address, direction }, proven)
  })
}
