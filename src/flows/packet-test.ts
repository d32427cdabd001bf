/** The pods, the ports and the policies of `policy verify`, by which a broker and a review recognize the test. */

import type { Labels } from '#objects/model/meta'
import type { NetworkPolicy, NetworkPolicyRule } from '#objects/model/network-policy'

export const testNamespacePrefix = 'portolan-verify-'
export const testLabel = { key: 'app.kubernetes.io/name', value: 'portolan-verify' } as const

/** The policies of the test allow `control` at both ends. They deny `egress` at the client, and `ingress` at the server. */
export const testPorts = { control: 18_471, egress: 18_472, ingress: 18_473 } as const

export function isTestNamespace(namespace: string | null | undefined): boolean {
  return namespace?.startsWith(testNamespacePrefix) === true
}

/** Anyone can give a pod this label, so it must hide nothing but the test ports between two such pods. */
export function hasTestLabel(labels: Labels | null | undefined): boolean {
  return labels?.[testLabel.key] === testLabel.value
}

export function isTestPort(protocol: string, port: number | string | undefined): boolean {
  return protocol === 'TCP' && Object.values(testPorts).some((one) => one === port)
}

/** True if the policy selects only test pods, and admits only the test ports between the test pods of its namespace. */
export function isTestPolicy({ podSelector, ingress, egress }: NetworkPolicy): boolean {
  return hasTestLabel(podSelector.matchLabels) && [...ingress, ...egress].every(admitsOnlyTest)
}

function admitsOnlyTest({ peers, ports }: NetworkPolicyRule): boolean {
  return (
    peers.length > 0 &&
    peers.every(
      (peer) =>
        peer.kind === 'selectors' &&
        peer.namespaceSelector === undefined &&
        hasTestLabel(peer.podSelector?.matchLabels),
    ) &&
    ports.length > 0 &&
    ports.every(({ protocol, port, endPort }) => endPort === undefined && isTestPort(protocol, port))
  )
}
