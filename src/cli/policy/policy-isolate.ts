/** `portolan policy isolate`: prints the policies that cut a workload off. */

import type { Command } from 'commander'
import { gapMayHidePolicy } from '#diagnosis/context/coverage/policy-gaps'
import { policyFindings } from '#diagnosis/context/policies'
import { hasUnfilteredTraffic, planIsolation } from '#policies/review/plan-isolation'
import type { CommandContext, ExitCode } from '../command'
import { buildQueryContext, type ContextFlags, readQueryObjects } from '../input/read-context'
import { type Io, terminalStyle } from '../io'
import { addObjectOptions, addRepositoryOptions, asNamespace } from '../options'
import { outputOption, printData } from '../output'
import { printFindings } from '../print-findings'
import { printIsolationNotes, printNoEnforcement, printNoIsolation } from './print-isolation'

type IsolateFlags = ContextFlags & { readonly output: 'text' | 'wide' | 'json' | 'yaml' }

export function addPolicyIsolate(policy: Command, { io, end }: CommandContext): void {
  const command = policy
    .command('isolate')
    .description('Print policies that deny all traffic of a workload')
    .addHelpText('after', '\nIt changes nothing itself: portolan policy isolate shop/web | kubectl apply -f -')
    .argument('<WORKLOAD>', 'NAMESPACE/NAME or NAMESPACE/KIND/NAME')
    .option('-n, --namespace <name>', 'The namespace of a WORKLOAD that names none', asNamespace)
  addRepositoryOptions(addObjectOptions(command))
    .addOption(outputOption(['wide']))
    .action(async (workload: string, flags: IsolateFlags) => end(await runIsolate(io, workload, flags)))
}

async function runIsolate(io: Io, workload: string, flags: IsolateFlags): Promise<ExitCode> {
  const { output } = flags
  // The callers are declared by the objects that `check` reads.
  const objects = await readQueryObjects(io, flags, { command: 'check' })
  const context = await buildQueryContext(io, flags, { objects })
  printFindings(
    io,
    policyFindings(context).filter(({ severity }) => severity === 'error'),
  )

  const plan = planIsolation(context, workload, Date.now() * 1000)
  const options = { ...flags, style: terminalStyle(io), isWide: output === 'wide' }
  if (plan.kind !== 'policies') {
    io.err(plan.kind === 'unenforced' ? printNoEnforcement(plan, options) : printNoIsolation(plan, options))
    return 2
  }
  const { manifests: items } = plan
  if (output === 'json' || output === 'yaml') io.out(printData({ apiVersion: 'v1', kind: 'List', items }, output))
  else io.out(items.map((manifest) => `---\n${printData(manifest, 'yaml')}`).join(''))
  // A policy of a namespace, or one that only denies, cannot defeat the isolation.
  const gaps = context.gaps.filter(
    (gap) => gapMayHidePolicy(context, gap) && gap.namespace === undefined && !gap.policy?.isDenyOnly,
  )
  io.err(printIsolationNotes(plan, gaps, options))
  return gaps.length > 0 || hasUnfilteredTraffic(plan) ? 3 : 0
}
