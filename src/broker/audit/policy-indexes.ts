/** From objects in audit mode to worlds that flows are judged in: one for each way of reading policies. */

import { ciliumSemantics } from '#cilium/policy/semantics'
import { buildCluster } from '#manifests/build-cluster'
import { type CiliumVersion, ciliumVersions, defaultCiliumVersion } from '#model/cilium-version'
import { kubernetesSemantics } from '#policy/evaluate/kubernetes-semantics'
import { type PolicyIndex, preparePolicies } from '#policy/evaluate/prepare-policies'
import type { AuditObject } from '#store/audit/audit-store'

export const semanticsNames = ['k8s', 'cilium'] as const

/** `k8s`, or `cilium-1.18`. */
export function semanticsText(semantics: (typeof semanticsNames)[number] = 'k8s', version?: CiliumVersion): string {
  return semantics === 'k8s' ? 'k8s' : `cilium-${version ?? defaultCiliumVersion}`
}

export function ciliumVersionOf(semantics: string): CiliumVersion | undefined {
  return ciliumVersions.find((version) => semantics === `cilium-${version}`)
}

/** Of policies of one semantics, and of what they read. */
export function policyIndexOf(objects: readonly AuditObject[], semantics: string): PolicyIndex {
  const own = objects.filter((object) => object.semantics === semantics || object.semantics === '')
  const raw = own.map(({ kind, manifest }) => ({
    kind,
    apiVersion: typeof manifest.apiVersion === 'string' ? manifest.apiVersion : '',
    value: manifest,
    origin: { file: 'audit' },
  }))
  const { value: cluster } = buildCluster(raw)
  const version = ciliumVersionOf(semantics)
  return preparePolicies(cluster, {
    semantics: version === undefined ? kubernetesSemantics : ciliumSemantics(cluster, { version }),
  })
}
