/** Audits flows against the policies that a broker holds in audit mode, which are stored per engine and version. */

import {
  type PolicyEngine,
  type PolicyEngineRow,
  policyEngineNames,
  policyEngines,
} from '#diagnosis/context/environment/policy-engines'
import type { Directory, DirectoryIndex } from '#flows/directory'
import type { ObservedFlow } from '#flows/observed-flow'
import type { CiliumOptions } from '#network/cilium/policy/options'
import { type AuditReport, auditFlows, buildAuditReport, startAudit } from '#network/policy/audit/audit'
import { createFlowEvaluator } from '#network/policy/audit/evaluate-flow'
import { createEffectsEvaluator, type FlowPolicyEffects, policyEffectsOf } from '#network/policy/audit/policy-effects'
import { type PolicyIndex, preparePolicies } from '#network/policy/evaluate/prepare-policies'
import { buildCluster } from '#objects/manifests/build-cluster'
import type { RawRecord } from '#objects/manifests/text/raw-object'
import { type CiliumVersion, ciliumVersions, defaultCiliumVersion } from '#objects/model/cilium-version'
import type { FlowQuery } from '#policies/record/flow-query'
import { createFlowJudge } from '#policies/standing/judge-flows'

/** `semantics` is empty for an object that all engines share, such as a Namespace. */
type AuditObject = { readonly kind: string; readonly semantics: string; readonly manifest: RawRecord }

export function queryStoredAudit(
  objects: readonly AuditObject[],
  semantics: string,
  directory: Directory,
): FlowQuery<AuditReport> {
  const audit = startAudit(policyIndexOf(objects, semantics), directory, createFlowJudge)
  return { add: (flows) => void auditFlows(audit, flows), finish: () => buildAuditReport(audit) }
}

/** Returns a function that gives a flow's verdict and the effect of each policy on it. */
export function queryPolicyEffects(
  objects: readonly AuditObject[],
  semantics: string,
  index: DirectoryIndex,
): (flow: ObservedFlow) => FlowPolicyEffects {
  const evaluator = createEffectsEvaluator(createFlowEvaluator(policyIndexOf(objects, semantics), index))
  const judge = createFlowJudge(evaluator.evaluator)
  return (flow) => policyEffectsOf(evaluator, flow, judge(flow))
}

/** The stored name of an engine and its version: `k8s` or `cilium-1.18`. */
export function semanticsText(name: PolicyEngine = 'k8s', version: CiliumVersion = defaultCiliumVersion): string {
  return policyEngines[name].usesCiliumSettings ? `${name}-${version}` : name
}

/** The inverse of `semanticsText`. */
export function parseSemantics(text: string): { readonly engine: PolicyEngineRow; readonly options: CiliumOptions } {
  const name = policyEngineNames.find((one) => text.startsWith(one)) ?? 'k8s'
  const version = ciliumVersions.find((one) => text === `${name}-${one}`)
  return { engine: policyEngines[name], options: version === undefined ? {} : { version } }
}

/** Uses the policies of one engine, and the objects that all engines share. */
function policyIndexOf(objects: readonly AuditObject[], semantics: string): PolicyIndex {
  const own = objects.filter((object) => object.semantics === semantics || object.semantics === '')
  const raw = own.map(({ kind, manifest }) => ({
    kind,
    apiVersion: typeof manifest.apiVersion === 'string' ? manifest.apiVersion : '',
    value: manifest,
    origin: { file: 'audit' },
  }))
  const { value: cluster } = buildCluster(raw)
  const { engine, options } = parseSemantics(semantics)
  return preparePolicies(cluster, {
    semantics: engine.create(cluster, options).semantics,
  })
}
