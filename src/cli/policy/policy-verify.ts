/** `portolan policy verify`: tests with real packets that each node enforces NetworkPolicy. */

import type { Command } from 'commander'
import { joinWithLimit, pluralize } from '#base/text'
import { clusterOptions } from '#sources/apply/apply-command'
import type { VerifyPlan } from '#sources/verify/plan-verification'
import type { CommandContext, ExitCode } from '../command'
import type { Io } from '../io'
import { addClusterOptions, asNamespace } from '../options'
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

type VerifyFlags = OwnPodFlags & { readonly output: string; readonly namespace?: string }

export function addPolicyVerify(policy: Command, { io, end }: CommandContext): void {
  const command = policy
    .command('verify')
    .description('Test with real packets that each node enforces policies')
    .option('-n, --namespace <name>', 'Test in this existing namespace, and create none', asNamespace)
  addClusterOptions(addOwnPodOptions(command))
    .addOption(outputOption(['wide', 'markdown']))
    .action(async (flags: VerifyFlags) => end(await runVerify(io, flags)))
}

async function runVerify(io: Io, flags: VerifyFlags): Promise<ExitCode> {
  const { planVerification } = await import('#sources/verify/plan-verification')
  const { verifyNodes } = await import('#sources/verify/verify-nodes')
  const { interpretTestRun } = await import('./interpret-test-run')
  const { printVerification, verificationOf } = await import('./print-verification')
  const cluster = await openCluster(io, flags)
  const { client } = cluster
  const cleanups = [client.close]
  try {
    const { namespace, image, nodes: nodeSelector } = flags
    const plan = await planVerification(client, { namespace, image, nodeSelector, clusterFlags: clusterOptions(flags) })
    if (plan.nodes.length + plan.expiredNamespaces.length > 0)
      await confirmCreation(io, flags, [contextField(client), ...describePlan(plan)])
    const { first: signal, close } = watchInterrupts()
    cleanups.push(close)
    const setting = {
      ...cluster,
      signal,
      progress: (line: string) => printFields(io, [['Testing', line]]),
      warn: (message: string) => printFields(io, [['Warning', message]]),
    }
    const verification = await verifyNodes(plan, setting, async (run) => {
      if (signal.aborted) return undefined
      const interpreted = await interpretTestRun(io, { client, flags }, run)
      const time = new Date().toISOString()
      return verificationOf(interpreted, { time, context: client.context, nodeSelector: nodeSelector ?? null })
    })
    io.err('\n')
    if (verification !== undefined) return printVerification(io, verification, flags.output)
    printFields(io, [['Stopped', 'The test has no result.']])
    return 3
  } finally {
    for (const cleanup of cleanups) cleanup()
  }
}

function describePlan({ namespace, nodes, image, createsServices, expiredNamespaces }: VerifyPlan): readonly Field[] {
  const onNode = createsServices ? 'two pods and a Service' : 'two pods'
  const objects = `two NetworkPolicies, and ${onNode} for ${nodes.length === 1 ? '' : 'each of '}${pluralize(nodes.length, 'node')}`
  const leftovers = `It also deletes what an earlier test has left: ${joinWithLimit(expiredNamespaces)}`
  return [
    [
      'Creates',
      namespace === undefined
        ? `A namespace of its own. In it: ${objects}`
        : `In namespace ${namespace}: ${objects}, and a Job that owns them`,
      `The image is ${image}.`,
    ],
    [
      'Privileges',
      'None. The pods meet the Pod Security level restricted, and call only each other.',
      'The policies select only these pods.',
    ],
    [
      'Cleanup',
      namespace === undefined
        ? 'This command deletes the namespace. If it is killed, the pods end by themselves.'
        : 'This command deletes all of them, and keeps the namespace. If it is killed, the cluster deletes them within 8 minutes.',
      ...(expiredNamespaces.length === 0 ? [] : [leftovers]),
    ],
  ]
}
