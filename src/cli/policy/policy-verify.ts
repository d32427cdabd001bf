/** `portolan policy verify`: tests with real packets that each node enforces NetworkPolicy. */

import type { Command } from 'commander'
import { Failure } from '#base/failure'
import { joinWithLimit, pluralize } from '#base/text'
import { withoutUndefined } from '#base/without-undefined'
import { clusterOptions } from '#sources/apply/trial-commands'
import type { NodeResult, VerifyPlan } from '#sources/verify/verify-nodes'
import type { CommandContext, ExitCode } from '../command'
import type { Io } from '../io'
import { addClusterOptions } from '../options'
import { outputOption } from '../output'
import {
  addOwnPodOptions,
  confirmCreation,
  contextField,
  type Field,
  type OwnPodFlags,
  openCluster,
  printFields,
} from '../own-pod-options'
import { watchInterrupts } from '../watch-interrupts'
import type { LikelySetting } from './print-verification'

type VerifyFlags = OwnPodFlags & { readonly output: string }

export function addPolicyVerify(policy: Command, { io, end }: CommandContext): void {
  const command = policy.command('verify').description('Test with real packets that each node enforces policies')
  addClusterOptions(addOwnPodOptions(command))
    .addOption(outputOption(['wide', 'markdown']))
    .action(async (flags: VerifyFlags) => end(await runVerify(io, flags)))
}

async function runVerify(io: Io, flags: VerifyFlags): Promise<ExitCode> {
  const { planVerification, verifyNodes } = await import('#sources/verify/verify-nodes')
  const { printVerification, verificationOf } = await import('./print-verification')
  const cluster = await openCluster(io, flags)
  const { client } = cluster
  const cleanups = [client.close]
  try {
    const plan = await planVerification(client, flags.nodes)
    if (plan.batches.length + plan.expiredNamespaces.length > 0)
      await confirmCreation(io, flags, [contextField(client), ...describePlan(plan, flags)])
    const { first: signal, close } = watchInterrupts()
    cleanups.push(close)
    const setting = {
      ...cluster,
      image: flags.image,
      clusterFlags: clusterOptions(flags),
      signal,
      progress: (line: string) => printFields(io, [['Testing', line]]),
      warn: (message: string) => printFields(io, [['Warning', message]]),
    }
    const verification = await verifyNodes(plan, setting, async (nodes, namespace) => {
      if (signal.aborted) return undefined
      const settings = await readLikelySettings(io, flags, nodes)
      const time = new Date().toISOString()
      return verificationOf({
        time,
        context: client.context,
        namespace,
        nodeSelector: flags.nodes ?? null,
        nodes,
        settings,
      })
    })
    io.err('\n')
    if (verification !== undefined) return printVerification(io, verification, flags.output)
    printFields(io, [['Stopped', 'The test has no result.']])
    return 3
  } finally {
    for (const cleanup of cleanups) cleanup()
  }
}

function describePlan({ batches, expiredNamespaces }: VerifyPlan, { image }: VerifyFlags): readonly Field[] {
  const count = batches.flat().length
  const pods = count === 1 ? 'two pods on one node' : `one pod on each of ${pluralize(count, 'node')}`
  const leftovers = `It also deletes what an earlier test has left: ${joinWithLimit(expiredNamespaces)}`
  return [
    ['Creates', `A namespace of its own, with two NetworkPolicies and ${pods}`, `Their image is ${image}.`],
    ['Privileges', 'None. The pods meet the Pod Security level restricted, and call only each other.'],
    [
      'Cleanup',
      'This command deletes the namespace. If it is killed, the pods end by themselves.',
      ...(expiredNamespaces.length === 0 ? [] : [leftovers]),
    ],
  ]
}

/** Returns what the objects suggest as the cause if packets got through. The result does not depend on it. */
async function readLikelySettings(
  io: Io,
  { kubeconfig, context, as, asGroup }: VerifyFlags,
  nodes: readonly NodeResult[],
): Promise<readonly LikelySetting[]> {
  if (nodes.every(({ result }) => result !== 'got-through')) return []
  const { buildQueryContext, readQueryObjects } = await import('../input/read-context')
  const { enforcementWarnings } = await import('#diagnosis/context/platform/enforcement')
  const flags = withoutUndefined({ kubeconfig, context, as, asGroup })
  try {
    const objects = await readQueryObjects(io, flags, { command: 'check' })
    const findings = enforcementWarnings(await buildQueryContext(io, flags, { objects }))
    return findings.map(({ message, hint }) => ({ cause: message, fix: hint ?? null }))
  } catch (error) {
    if (!(error instanceof Failure)) throw error
    printFields(io, [['Warning', `The cluster's settings could not be read: ${error.message}`]])
    return []
  }
}
