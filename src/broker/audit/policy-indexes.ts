/** Compiles the objects in audit mode into one policy index per engine and version. */

import type { CiliumOptions } from '#cilium/policy/options'
import { buildCluster } from '#manifests/build-cluster'
import { type CiliumVersion, ciliumVersions, defaultCiliumVersion } from '#model/cilium-version'
import { type PolicyIndex, preparePolicies } from '#policy/evaluate/prepare-policies'
import {
  type PolicyEngine,
  type PolicyEngineRow,
  policyEngineNames,
  policyEngines,
} from '#query/environment/policy-engines'
import type { AuditObject } from '#store/audit/audit-store'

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
export function policyIndexOf(objects: readonly AuditObject[], semantics: string): PolicyIndex {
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
