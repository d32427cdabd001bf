/** Reports the denied calls that name no Service: those to an IP address in a setting, and the scrapes of Prometheus. */

import { printRef } from '#base/finding'
import { groupBy } from '#base/group-by'
import { type Ip, printIp } from '#base/ip'
import { containsIp } from '#base/prefix'
import { connectionsOf } from '#diagnosis/checks/breaks'
import { printEntrance } from '#diagnosis/context/entrances/evaluate-entrance'
import { contextWithMesh } from '#diagnosis/context/mesh'
import { preparedPoliciesOf } from '#diagnosis/context/policies'
import { accessOfAny } from '#diagnosis/dependencies/access'
import { addressResolutionsOf } from '#diagnosis/dependencies/address-connections'
import { type DeclaredConnection, declaredConnectionsOf } from '#diagnosis/dependencies/declared-connections'
import type { Outcome, Resolution } from '#diagnosis/dependencies/dependency'
import { describeOutcome } from '#diagnosis/dependencies/describe-outcome'
import { namesOwnService } from '#diagnosis/dependencies/own-service'
import { describeWorkloadOf, podOfSet } from '#diagnosis/dependencies/pod-sets'
import { scrapeConnections } from '#diagnosis/dependencies/scrape-connections'
import { provenFailures } from '#diagnosis/dependencies/stated-calls'
import { classifyAddress } from '#flows/address'
import { dnsPort } from '#flows/identify-peer'
import { classOf } from '#network/policy/evaluate/classify'
import { policiesSelecting } from '#network/policy/evaluate/select-rules'
import type { PeerMatch, PolicyRule } from '#network/policy/rules/policy-rule'
import { keyOf, refOf } from '#objects/model/meta'
import { platformObjectsOf } from '#objects/model/platform-object'
import { type Fault, placeOf, withDoubt } from '../fault'
import { defineRule, type Earlier } from '../rule'
import { completenessIn, denialProof, isInScope, type Scope } from '../scope'
import { addressCodes } from './addresses'

const code = 'check.dependency-blocked'

export const deniedCallsRule = defineRule({
  codes: { [code]: addressCodes[code] },
  kinds: [],
  *run(scope, earlier) {
    const { context } = scope
    const fails = ({ outcome }: Resolution): boolean => isStopped(outcome)
    for (const resolution of provenFailures(context, addressResolutionsOf(context), fails))
      yield* deniedAddress(scope, resolution)
    if (preparedPoliciesOf(context).base.policies.length === 0) return
    const hasMonitors = platformObjectsOf(context.cluster, 'monitor').length > 0
    for (const connection of hasMonitors ? declaredConnectionsOf(context) : [])
      yield* deniedScrape(scope, connection, earlier)
    // Without a port annotation Prometheus tries every declared port, and any one of them can serve the metrics.
    for (const ports of groupBy(scrapeConnections(context.cluster), keyOfScrape).values()) {
      const faults = ports.map((connection) => deniedScrape(scope, connection, earlier))
      if (faults.every((ofPort) => ofPort.length > 0)) yield* faults.flat()
    }
  },
})

function isStopped(outcome: Outcome): outcome is Extract<Outcome, { kind: 'denied' | 'not-forwarded' | 'no-family' }> {
  return outcome.kind === 'denied' || outcome.kind === 'not-forwarded' || outcome.kind === 'no-family'
}

function deniedAddress(scope: Scope, resolution: Resolution): readonly Fault<typeof code>[] {
  const { context } = scope
  const { client, from, path, target, port, entrance, proxyVariable } = resolution.dependency
  if (client.kind !== 'workload') return []
  const { outcome, name } = resolution
  // A workload can have the address of its own Service only to publish it.
  if (!isStopped(outcome) || namesOwnService(context.cluster, resolution)) return []
  const text = describeOutcome(resolution, outcome)
  const address = entrance
    ? printEntrance(entrance)
    : name
      ? `the address of Service ${keyOf(name)}`
      : `${target}:${port}`
  const { meta } = client.workload
  const proof = outcome.kind === 'denied' ? denialProof(context).proof : 'certain'
  return [
    {
      ...text,
      code,
      ...placeOf(from, path),
      ...(from.kind === 'Pod' && { subject: describeWorkloadOf(meta) }),
      message: `${path} refers to ${address}, but ${text.message}`,
      proof: mayBeUnseenService(scope, resolution) ? 'possible' : withDoubt(proof, proxyVariable !== undefined),
      affects: from.kind === meta.kind ? [] : [printRef(refOf(meta))],
      breaks: [connectionsOf(resolution)],
      seenIn: 'client',
    },
  ]
}

/** Manifests do not show which Service or pod has a private address, and a rule for pods can allow that one. */
function mayBeUnseenService(scope: Scope, { dependency: { client, port, direct = [] } }: Resolution): boolean {
  const [end] = direct
  if (end?.kind !== 'address' || classifyAddress(printIp(end.ip)) !== 'private' || client.kind !== 'workload')
    return false
  if (completenessIn(scope, 'Service', '') === 'complete') return false
  const { policyIndex } = preparedPoliciesOf(scope.context)
  const subject = classOf(policyIndex, { kind: 'pod', pod: podOfSet(client.workload) })
  return policiesSelecting(policyIndex, 'egress', subject).policies.some(({ rules }) =>
    rules.some((rule) => mayAllowBackend(rule, end.ip, port)),
  )
}

/** A Service can lead to any port of its pods, so only a rule for DNS or for external addresses is ruled out. */
function mayAllowBackend({ action, peers, ports }: PolicyRule, ip: Ip, port: number | undefined): boolean {
  const isOnlyDns =
    ports !== 'any' &&
    ports.every((one) => one.kind === 'range' && one.range.from === dnsPort && one.range.to === dnsPort)
  if (action === 'deny' || (isOnlyDns && port !== dnsPort)) return false
  const isExternal = (peer: PeerMatch): boolean =>
    peer.kind === 'names' || (peer.kind === 'addresses' && peer.except.some((range) => containsIp(range, ip)))
  return peers === 'any' || !peers.every(isExternal)
}

/** The same for all ports that one annotation makes one Prometheus try on a pod. */
function keyOfScrape({ caller, callee, resolution }: DeclaredConnection): string {
  const pods = [...(caller.kind === 'scraper' ? caller.pods : []), ...(callee.kind === 'pod' ? [callee.pod] : [])]
  return [printRef(refOf(resolution.dependency.from)), ...pods.map(({ meta }) => keyOf(meta))].join(' ')
}

/** Prometheus connects to each pod. With several of them, the scrape is denied only if it is for all. */
function deniedScrape(
  scope: Scope,
  { caller, callee, protocol, port, resolution }: DeclaredConnection,
  earlier: readonly Earlier[],
): readonly Fault<typeof code>[] {
  if (caller.kind !== 'scraper' || callee.kind !== 'pod' || typeof port !== 'number') return []
  if (!isInScope(scope, callee.pod.meta.namespace) || caller.pods.some(({ hostNetwork }) => hostNetwork)) return []
  const { from, path } = resolution.dependency
  const sources = caller.pods.map((pod) => ({ kind: 'pod', pod }) as const)
  const denial = accessOfAny(contextWithMesh(scope.context), sources, { endpoint: callee, protocol, port })
  // Prometheus can have the certificates of the mesh without a proxy of its own.
  if (denial?.kind !== 'denied' || denial.mesh) return []
  const lacksPort = earlier.some(
    ({ finding }) =>
      finding.code === 'check.monitor-port-missing' &&
      finding.object &&
      printRef(finding.object) === printRef(refOf(from)),
  )
  if (lacksPort) return []
  const { message, hint, cause } = describeOutcome(resolution, denial)
  const server = describeWorkloadOf(callee.pod.meta)
  return [
    {
      code,
      title: 'A policy denies a scrape',
      ...placeOf(from, path),
      ...(from.kind === 'Pod' && { subject: server }),
      message: `Prometheus cannot scrape port ${port} of ${server}: ${message}`,
      hint,
      cause: denial.direction === 'egress' ? cause : { kind: 'other', id: `scrape of ${server}` },
      ...denialProof(scope.context),
      breaks: [],
    },
  ]
}
