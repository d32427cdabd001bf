/** The policy builder's starting point: the generated policy of a workload, and the policies that select it now. */

import type { Finding } from '#base/finding'
import type { Context } from '#diagnosis/context/context'
import { preparedPoliciesOf } from '#diagnosis/context/policies'
import { QueryError } from '#diagnosis/context/query-error'
import { findManifest, printEditableManifest, printManifest } from '#diagnosis/policy/manifest-excerpt'
import type { DirectoryIndex } from '#flows/directory'
import type { ObservedFlow } from '#flows/observed-flow'
import { workloadKeyOf } from '#flows/pod-workload'
import { createFlowEvaluator, endpointPairsOfFlow } from '#network/policy/audit/evaluate-flow'
import { classOf } from '#network/policy/evaluate/prepare-policies'
import { policiesSelecting } from '#network/policy/evaluate/select-rules'
import type { RawObject } from '#objects/manifests/text/raw-object'
import { type GenerateRequest, queryGenerate } from '#query/policy/generate'
import type { PolicyDraft } from '#wire/analysis-record'

type Inputs = {
  readonly context: Context
  readonly directory: DirectoryIndex
  readonly manifests: readonly RawObject[]
  /** The whole record. */
  readonly flows: readonly ObservedFlow[]
  /** The flows of the time range, from which the rules are drafted. */
  readonly inRange?: readonly ObservedFlow[]
  readonly captureGaps?: readonly Finding[]
}

export type DraftedPolicy = Readonly<Omit<PolicyDraft, 'findings'> & { findings: Finding[] }>

/** `workload` is `namespace/Kind/name`. */
export function draftPolicy(
  inputs: Inputs,
  workload: string,
  {
    kind,
    merge,
    recycledIps,
    declared,
    fqdn = true,
  }: Pick<GenerateRequest, 'kind' | 'declared' | 'merge' | 'recycledIps' | 'fqdn'>,
): DraftedPolicy {
  const query = queryGenerate(
    inputs.context,
    { kind, workload, merge, recycledIps, declared, allowDns: true, fqdn: fqdn && kind === 'ciliumnetworkpolicy' },
    inputs.directory,
  )
  query.add(inputs.inRange ?? inputs.flows)
  if (inputs.inRange !== undefined) query.addRecord(inputs.flows)
  const { result, findings } = query.finish(inputs.captureGaps ?? [])
  const [policy] = result.policies
  if (policy === undefined) {
    const reason =
      result.proof.faults.length > 0
        ? 'it would deny recorded flows'
        : (result.findings[0]?.message ?? 'no such workload is known')
    throw new QueryError('usage.not-found', `Cannot generate a policy for ${workload}: ${reason}`)
  }
  const current = inputs.context.hasObjects ? currentPolicies(inputs, workload).map(printManifest).join('---\n') : null
  return {
    yaml: policy.text,
    fileName: policy.fileName,
    current,
    findings: [...result.findings, ...findings.filter(({ code }) => code === 'coverage.gap')],
  }
}

/** Without recorded flows, the starting point is the first policy that selects the workload, or else one that denies everything but DNS. */
export function draftFromManifests(inputs: Inputs, workload: string): DraftedPolicy {
  const { yaml, fileName, current } = draftPolicy(inputs, workload, { kind: 'networkpolicy' })
  // The user edits and applies this text, so it has every value of the user's own policy.
  const own = current === null ? [] : currentPolicies(inputs, workload).map(printEditableManifest)
  return { yaml: own[0] ?? yaml, fileName, current: current && own.join('---\n'), findings: [] }
}

function currentPolicies({ context, directory, manifests, flows }: Inputs, workload: string): readonly RawObject[] {
  const { base } = preparedPoliciesOf(context)
  const isMember = (pod: Pick<ObservedFlow['pod'], 'namespace' | 'workload' | 'name'>): boolean =>
    workloadKeyOf(pod.namespace ?? '', pod.workload, pod.name) === workload
  const classes = directory.pods
    .filter(isMember)
    .flatMap(({ namespace, name }) => context.cluster.pods.get(`${namespace}/${name}`) ?? [])
    .map((pod) => classOf(base, { kind: 'pod', pod }))
  // A workload with no running pod is known only from its flows.
  const flow = classes.length === 0 ? flows.find(({ pod }) => isMember(pod)) : undefined
  if (flow !== undefined)
    classes.push(
      ...endpointPairsOfFlow(createFlowEvaluator(base, directory), flow).map(
        (pair) => pair[flow.direction === 'EGRESS' ? 'source' : 'target'].of,
      ),
    )
  const policies = new Set(
    classes.flatMap((of) => [
      ...policiesSelecting(base, 'ingress', of).policies,
      ...policiesSelecting(base, 'egress', of).policies,
    ]),
  )
  return [...new Set([...policies].flatMap(({ source }) => findManifest(manifests, source.object) ?? []))]
}
