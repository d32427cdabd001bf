/** Drafts a policy for every workload of a namespace, as `generate -n` does. */

import type { Context } from '#diagnosis/context/context'
import { QueryError } from '#diagnosis/context/query-error'
import type { PolicyKind } from '#policies/record/policy-name'
import type { RecordedFlows } from '#query/builder/recorded-flows'
import { queryGenerate } from '#query/policy/generate'

export function draftNamespace(
  context: Context,
  { flows, directory, captureGaps = [] }: Pick<RecordedFlows, 'flows' | 'directory' | 'captureGaps'>,
  { kind, namespace, declared }: { readonly kind: PolicyKind; readonly namespace: string; readonly declared?: boolean },
): { readonly policies: { readonly name: string; readonly yaml: string }[]; readonly warnings: string[] } {
  const query = queryGenerate(context, { kind, namespace, declared, allowDns: true }, directory)
  query.add(flows)
  const { result, findings } = query.finish(captureGaps)
  if (result.policies.length === 0) {
    const reason =
      result.proof.faults.length > 0
        ? 'they would deny recorded flows'
        : (result.findings[0]?.message ?? 'it has no known workload')
    throw new QueryError('usage.not-found', `Cannot generate policies for namespace ${namespace}: ${reason}`)
  }
  const warnings = [
    ...result.findings.filter(({ severity }) => severity !== 'info'),
    ...findings.filter(({ code }) => code === 'coverage.gap'),
  ]
  return {
    policies: result.policies.map(({ fileName, text }) => ({ name: fileName, yaml: text })),
    warnings: [
      ...new Set(
        warnings.map(({ object, message }) => (object === undefined ? message : `${object.name}: ${message}`)),
      ),
    ],
  }
}
