/** Prepares the detected datapath to follow packets. */

import type { Finding } from '#base/finding'
import type { Context } from '#diagnosis/context/context'
import { ciliumNetworkOf, kubeProxySettings, sharedCiliumNetwork } from '#diagnosis/context/entrances/computed-datapath'
import { unusedCiliumOptions, unusedOptions } from '#diagnosis/context/environment/engine-settings'
import { policyEngines } from '#diagnosis/context/environment/policy-engines'
import { describeMasqueradeDoubt, masqueradeOfCall } from '#diagnosis/context/platform/node-masquerade'
import { sourceOfNode } from '#diagnosis/context/platform/node-source'
import { sourceDoubt } from '#diagnosis/context/platform/real-source'
import { badRequest } from '#diagnosis/context/query-error'
import { statusOf } from '#diagnosis/context/report'
import type { NodeFinding } from '#diagnosis/node/findings'
import { findCiliumPath } from '#network/cilium/path/find-path'
import { readCiliumState } from '#network/cilium/path/read-state'
import { createCiliumState } from '#network/cilium/path/state-tables'
import { ciliumEndpointNamer, type EndpointNamer, kubernetesEndpointNamer } from '#network/cilium/replay/endpoint-names'
import { findKubeProxyPath } from '#network/kube-proxy/path/find-path'
import { createPathContext, type PathContext } from '#network/kube-proxy/path/path-context'
import type { NodeSource } from '#objects/model/node'
import type { PacketPath, PathQuery } from '#objects/model/path'
import { policyAgentView, unknownAgentView } from '../node/explain-drift'
import { nodeStateSettings, otherNodeAddresses } from '../node/route-on-nodes'
import { parseKubeProxyState, type StateDumpFile } from './kube-proxy-state'

export type PathFinderRequest = {
  /** Connection tracking and NAT tables of nodes. */
  readonly state?: readonly StateDumpFile[] | undefined
  /** Cilium: extra device addresses, by node and device name. */
  readonly devices?: ReadonlyMap<string, ReadonlyMap<string, readonly string[]>> | undefined
}

export type PathFinder = {
  /** Follows one packet. Each call starts from the given conntrack and NAT state, unaffected by earlier calls. */
  readonly walk: (question: PathQuery) => PacketPath
  /** Returns a function that names addresses as Hubble does. */
  readonly names: () => EndpointNamer
  readonly findings: readonly Finding[]
}

export function ciliumPathFinder(context: Context, { state: given = [], devices }: PathFinderRequest): PathFinder {
  const { environment, options, rules } = context
  if (rules.length > 0) {
    throw badRequest(
      `--ruleset has no effect on the Cilium datapath (${environment.datapath.evidence ?? 'selected by an option'}); add --datapath iptables or nftables, or remove it`,
    )
  }
  if (options.semantics !== undefined && !policyEngines[options.semantics].usesCiliumSettings)
    throw badRequest('the Cilium datapath always uses Cilium policy semantics; remove --semantics')
  const net = devices === undefined ? sharedCiliumNetwork(context) : ciliumNetworkOf(context, devices)
  return {
    walk: (question) => {
      const state = createCiliumState(environment.ciliumVersion.value)
      const node = question.source.node ?? question.entryNode ?? question.destination.node ?? net.nodeNames[0] ?? ''
      const findings = readCiliumState(state, given, node)
      const foreign = findings.find(({ code }) => code === 'path.state-foreign')
      if (foreign !== undefined)
        throw badRequest(
          `${foreign.origin?.file} cannot be parsed; expected the output of cilium-dbg bpf ct list global and bpf nat list. For that of conntrack -L, add --datapath iptables`,
        )
      const path = findCiliumPath(net, question, state)
      return { ...path, findings: [...findings, ...path.findings] }
    },
    names: () => ciliumEndpointNamer(net),
    findings: unusedOptions(
      {
        '--cluster-cidr': options.kubeProxy?.detectLocal,
        '--masquerade-all': options.kubeProxy?.masqueradeAll,
        '--service-cidr': options.serviceCidrs,
        '--layout': options.layout,
      },
      'on the Cilium datapath',
    ),
  }
}

export function kubeProxyPathFinder(
  context: Context,
  { state = [], devices }: PathFinderRequest,
  datapath: 'iptables' | 'nftables',
): PathFinder {
  const { cluster, options, rules } = context
  const { findings, ...tables } = parseKubeProxyState(cluster, state)
  const drifts: NodeFinding[] = []
  const doubts: NodeSource[] = []
  const pathContext = createPathContext({
    ...kubeProxySettings(context, datapath),
    ...nodeStateSettings(context),
    otherAddresses: otherNodeAddresses(context),
    sourceOf(node, destination, peer) {
      const source = sourceOfNode(context, { node, destination, peer })
      if (source?.doubt !== undefined) doubts.push(source)
      return source
    },
    policyAgent: policyAgentView(context, (finding) => drifts.push(finding)) ?? unknownAgentView(context),
    ...tables,
  })
  const unused = {
    '--device': devices,

    ...(datapath === 'iptables' && { '--service-cidr': options.serviceCidrs, '--layout': options.layout }),
  }
  return {
    walk(question) {
      drifts.length = 0
      doubts.length = 0
      const path = withPluginMasquerade(pathContext, question, (own) =>
        withSourceDoubt(pathContext, own, findKubeProxyPath(pathContext, own), doubts),
      )
      return { ...path, findings: [...path.findings, ...new Map(drifts.map((one) => [one.message, one])).values()] }
    },
    names: () => kubernetesEndpointNamer(cluster),
    findings: [
      ...rules.flatMap((dump) => dump.findings),
      ...findings,
      ...unusedCiliumOptions(context),
      ...unusedOptions(unused, `on the ${datapath} datapath`),
    ],
  }
}

/** If the input does not show whether the plugin masquerades the call, both ways must give the same verdict. */
function withPluginMasquerade(
  { setting }: PathContext,
  question: PathQuery,
  walk: (question: PathQuery) => PacketPath,
): PacketPath {
  const masquerade = masqueradeOfCall(setting.cluster, question)
  if (masquerade === undefined) return walk(question)
  const masked = walk({ ...question, masqueradedBy: masquerade.because })
  if (masquerade.kind === 'masqueraded') return masked
  const path = walk(question)
  const { drop: _drop, ...request } = path.request
  if (statusOf([masked.request.verdict]) === statusOf([request.verdict])) return path
  const reason = { code: 'policy.source-unknown', sentence: describeMasqueradeDoubt(masquerade) }
  const { reply: _reply, ...rest } = path
  return { ...rest, request: { ...request, verdict: { kind: 'unknown', because: [reason] } } }
}

/** Makes the verdict unknown if a doubtful source address decides it. */
function withSourceDoubt(
  context: PathContext,
  question: PathQuery,
  path: PacketPath,
  [doubt]: readonly NodeSource[],
): PacketPath {
  if (doubt === undefined) return path
  const { sourceOf: _sourceOf, ...setting } = context.setting
  const { drop: _drop, ...request } = path.request
  const direct = findKubeProxyPath({ ...context, setting }, question).request
  if (statusOf([direct.verdict]) === statusOf([request.verdict])) return path
  const reason = { code: 'policy.source-unknown', sentence: sourceDoubt(doubt) }
  return {
    ...path,
    request: { ...request, verdict: { kind: 'unknown', because: [reason, ...request.verdict.because] } },
  }
}
