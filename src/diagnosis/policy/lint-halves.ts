/** Finds the allow rules whose other half is missing: the policies at the other end deny every connection that they name. */

import type { Finding } from '#base/finding'
import type { PortRange } from '#base/port-range'
import { printPortRange } from '#base/port-range'
import { joinWithLimit } from '#base/text'
import type { Context } from '#diagnosis/context/context'
import { declaredConnectionsOf, printDeclaration } from '#diagnosis/dependencies/declared-connections'
import type { PolicyIndex } from '#network/policy/evaluate/policy-index'
import { portTableOf } from '#network/policy/evaluate/port-table'
import { lintFinding } from '#network/policy/findings'
import type { LintContext, PodClass } from '#network/policy/lint/lint-context'
import { lintContextOf } from '#network/policy/lint/lint-context'
import type { PeerMatch, PortMatch } from '#network/policy/rules/policy-rule'
import type { PeerOnPort } from '#network/policy/rules/split-rules'
import { splitRules } from '#network/policy/rules/split-rules'
import { keyOf, labelsMatchSelector } from '#objects/model/meta'
import type { Pod } from '#objects/model/pod'
import { declaredPorts, hasOnlyManifestPods, namePods } from '#objects/model/pod'

type Call = { readonly client: PodClass; readonly server: PodClass }

const protocols = ['TCP', 'UDP', 'SCTP'] as const

type Ports = { readonly protocol: (typeof protocols)[number]; readonly range: PortRange }

/** `context` has the settings that can declare a connection. */
export function lintHalves(context: Context, policyIndex: PolicyIndex): readonly Finding[] {
  if (policyIndex.policies.length === 0) return []
  const lint = lintContextOf(policyIndex)
  const isPartial = hasOnlyManifestPods(policyIndex.cluster)
  return policyIndex.policies.flatMap(splitRules).flatMap((part) => {
    const { rule, peer } = part
    // Manifests lack the pods of other teams, for which such a rule can work.
    if (rule.action !== 'allow' || peer === undefined || (isPartial && mayMatchOtherNamespaces(peer))) return []
    const calls = failingCallsOf(lint, part, peer)
    return calls.length === 0 ? [] : describeHalf(context, part, calls)
  })
}

function mayMatchOtherNamespaces(peer: PeerMatch): boolean {
  if (peer.kind !== 'pods' || 'name' in peer.namespaces) return false
  return peer.namespaces.selector.matchLabels['kubernetes.io/metadata.name'] === undefined
}

/** Returns nothing as soon as the other end may admit one call. */
function failingCallsOf(lint: LintContext, { policy, port }: PeerOnPort, peer: PeerMatch): readonly Call[] {
  const { direction } = policy
  const calls: Call[] = []
  for (const other of lint.pods) {
    const match = lint.match(peer, other.endpoint)
    if (match === 'no') continue
    for (const subject of lint.subjectsOf(policy)) {
      const call = direction === 'egress' ? { client: subject, server: other } : { client: other, server: subject }
      const table = portTableOf(lint.policyIndex, direction === 'egress' ? 'ingress' : 'egress', {
        subject: other.endpoint,
        peer: subject.endpoint,
        locality: 'apart',
      })
      const isDenied = ({ protocol, range }: Ports): boolean => {
        const { ends, decisions } = table.protocols[protocol]
        return decisions.every(
          (decision, at) => decision === 'denied' || (ends[at] ?? 0) < range.from || (ends[at - 1] ?? 0) >= range.to,
        )
      }
      const ports = portsAt(call.server, port)
      if (match !== 'yes' || !ports.every(isDenied)) return []
      if (ports.length > 0 && other !== subject) calls.push(call)
    }
  }
  // The rule also works if it matches a node or an address outside the cluster, which have no policies.
  return calls.length > 0 && lint.others.some((other) => lint.match(peer, other) !== 'no') ? [] : calls
}

function portsAt({ pods }: PodClass, port: PortMatch | undefined): readonly Ports[] {
  return protocols
    .filter((protocol) => (port?.protocol ?? protocol) === protocol)
    .flatMap((protocol) => {
      if (port?.kind !== 'named') return { protocol, range: port?.range ?? { from: 1, to: 65_535 } }
      return pods
        .flatMap(declaredPorts)
        .filter((one) => one.name === port.name && one.protocol === protocol)
        .map(({ containerPort }) => ({ protocol, range: { from: containerPort, to: containerPort } }))
    })
}

function describeHalf(context: Context, { policy, peer, port }: PeerOnPort, calls: readonly Call[]): Finding {
  const namesOf = (side: keyof Call): string => {
    const pods = [...new Set(calls.map((call) => call[side]))].flatMap((one) => one.pods)
    return joinWithLimit([...new Set(namePods(pods, ({ meta }) => keyOf(meta)))].sort(), 2)
  }
  const number =
    port === undefined ? 'any port' : `port ${port.kind === 'named' ? port.name : printPortRange(port.range)}`
  const protocol = port?.protocol === undefined || port.protocol === 'TCP' ? '' : `/${port.protocol}`
  const lacking = policy.direction === 'egress' ? "the server's ingress" : "the client's egress"
  const declaration = findDeclaration(context, calls, port)
  const evidence = declaration === undefined ? 'No setting declares that call' : `${declaration} declares that call`
  return lintFinding('policy.half-missing', policy.source, {
    message: `${namesOf('client')} cannot call ${namesOf('server')} on ${number}${protocol}, because ${lacking} lacks the other half of this rule. ${evidence}`,
    path: peer?.path ?? policy.subject.path,
    hint:
      declaration === undefined
        ? `delete this rule, or allow the call in ${lacking} too`
        : `allow the call in ${lacking} too`,
  })
}

function findDeclaration(context: Context, calls: readonly Call[], port: PortMatch | undefined): string | undefined {
  const declared = declaredConnectionsOf(context).find(({ caller, callee, protocol, port: called }) => {
    if (caller.kind !== 'workload' || callee.kind !== 'pod') return false
    const { meta, template } = caller.workload
    const isCaller = (pod: Pod): boolean =>
      pod.meta.namespace === meta.namespace && labelsMatchSelector(template.labels, pod.meta.labels)
    const number = declaredPorts(callee.pod).find(({ name }) => name === called)?.containerPort ?? Number(called)
    return calls.some(
      ({ client, server }) =>
        client.pods.some(isCaller) &&
        server.pods.some((pod) => keyOf(pod.meta) === keyOf(callee.pod.meta)) &&
        portsAt(server, port).some(
          (one) => one.protocol === protocol && one.range.from <= number && number <= one.range.to,
        ),
    )
  })
  return declared && printDeclaration(declared)
}
