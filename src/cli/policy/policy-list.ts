/** `portolan policy list`: the policies of a workload, or the workloads of each policy. */

import type { Command } from 'commander'
import { didYouMean } from '#base/closest-name'
import { Failure } from '#base/failure'
import { printTable } from '#base/terminal'
import { describeWorkload, escapeControlCharacters, joinWithLimit, pluralize } from '#base/text'
import { policyFindings } from '#diagnosis/context/policies'
import { asWorkloadName } from '#diagnosis/context/targets/other-names'
import { requireNamespace } from '#diagnosis/context/targets/require-node'
import { listPolicies, type PolicyList } from '#query/map/list-policies'
import { selectWorkloads } from '#query/map/select-workloads'
import type { CommandContext } from '../command'
import { type ContextFlags, readContext } from '../input/read-context'
import { wrapProse } from '../io'
import { addObjectOptions, addRepositoryOptions, asNamespace } from '../options'
import { outputOption } from '../output'
import { withoutPlaceholderNotes } from '../print-findings'
import { printReport } from '../print-report'
import { addEngineOptions } from './engine-options'

type ListOptions = ContextFlags & { readonly namespace?: string; readonly output: 'text' | 'json' | 'yaml' }

export function addPolicyList(policy: Command, { io, end }: CommandContext): void {
  const command = policy
    .command('list')
    .description('List the policies of a workload, or the workloads of each policy')
    .argument('[TARGET]', 'Workload, pod or Service, such as NS/NAME or NS/KIND/NAME')
  addEngineOptions(addRepositoryOptions(addObjectOptions(command)))
    .option('-n, --namespace <name>', 'Only the workloads of this namespace', asNamespace)
    .addOption(outputOption())
    .action(async (given: string | undefined, options: ListOptions) => {
      const context = await readContext(io, { ...options, namespace: undefined }, { command: 'policy lint' })
      requireNamespace(context.cluster, options.namespace)
      const all = listPolicies(context)
      const isListed = given === undefined || selectWorkloads(all, given, options.namespace).workloads.length > 0
      const target = isListed ? given : asWorkloadName(context, given)
      const result =
        target === undefined && options.namespace === undefined ? all : selectWorkloads(all, target, options.namespace)
      if (target !== undefined && result.workloads.length === 0)
        throw new Failure(
          'usage.not-found',
          `${target}: no such workload or pod${
            didYouMean(
              target,
              all.workloads.map(({ id }) => id.replace(/\/.*\//, '/')),
            ) ?? '; write NS/NAME or NS/KIND/NAME'
          }`,
        )
      const report = {
        result,
        status: result.gaps.length > 0 ? 'unknown' : 'ok',
        findings: withoutPlaceholderNotes(policyFindings(context)),
      } as const
      const gaps = wrapProse(io, result.gaps.map((gap) => `Not covered  ${escapeControlCharacters(gap)}\n`).join(''))
      end(
        printReport(
          io,
          report,
          options.output,
          () => gaps + (target === undefined ? printAll(result) : printWorkloads(result)),
        ),
      )
    })
}

function printAll({ policies, workloads, namespaces }: PolicyList): string {
  const isolated = workloads.filter(({ ingress, egress }) => ingress.isIsolated || egress.isIsolated).length
  const selects = policies.map(({ name, workloads: ids }) => [
    name,
    joinWithLimit(
      ids.map((id) => id.replace(/\/.*\//, '/')),
      3,
    ) || 'no known workload',
  ])
  return [
    `${pluralize(policies.length, 'policy', 'policies')}; ${isolated} of ${pluralize(workloads.length, 'workload')} isolated in at least one direction\n`,
    ...(selects.length > 0 ? [printTable(['POLICY', 'SELECTS'], selects)] : []),
    printTable(
      ['NAMESPACE', 'WORKLOADS', 'INGRESS ISOLATED', 'EGRESS ISOLATED'],
      namespaces.map(({ name, workloads: count, ingress, egress }) => [name, count, ingress, egress].map(String)),
    ),
  ].join('\n')
}

function printWorkloads({ workloads }: PolicyList): string {
  return workloads
    .map((workload) => {
      const rows = (['ingress', 'egress'] as const).map((direction) => {
        const { isIsolated, policies } = workload[direction]
        return [direction, isIsolated ? 'deny' : 'allow', policies.join(', ') || 'none']
      })
      return `${escapeControlCharacters(describeWorkload(workload.id))}\n${printTable(['DIRECTION', 'DEFAULT', 'POLICIES'], rows)}`
    })
    .join('\n')
}
