/** Corrects the verdict of a path where IPVS differs from the iptables rules that stand in for it. */

import { type Context, memoizePerContext } from '#diagnosis/context/context'
import { isTranslated, withLoopbackNodePort } from '#diagnosis/context/entrances/loopback-node-port'
import { statusOf } from '#diagnosis/context/report'
import { findDumpProblems } from '#diagnosis/drift/recognize-node'
import type { DumpedRules } from '#network/kube-proxy/path/path-context'
import { virtualServerKey } from '#network/netfilter/iptables/parse-ipvs'
import type { OneWayPath, PacketPath, PathQuery } from '#objects/model/path'
import type { Verdict } from '#objects/model/trace'
import { nodeStateSettings } from '../node/route-on-nodes'
import { datapathTable } from './datapaths'
import type { PathFinder } from './path-finder'

const addDumps = 'add the output of ipvsadm -Ln, iptables-save and ipset save with --ruleset'

type Dump = DumpedRules & { readonly node: string }

const dumpsOf = memoizePerContext((context) => nodeStateSettings(context).rulesets)

/** Follows packets through the rules that the objects imply. */
const computedFinder = memoizePerContext(({ nodes: _nodes, ...context }) =>
  datapathTable.iptables.pathFinder({ ...context, rules: [] }, {}),
)

export function followWithIpvs(context: Context, finder: PathFinder, question: PathQuery): PacketPath {
  const walked = finder.walk(question)
  const dumps = dumpsOnPath(context, walked.request)
  const isIpvs = dumps.length === 0 ? context.environment.kubeProxyMode.value === 'ipvs' : dumps.some(usesIpvs)
  const path = withLoopbackNodePort(context, question, walked, isIpvs)
  if (path !== walked) return path
  const verdict = path.datapath === 'cilium' ? undefined : correctVerdict(context, finder, question, path.request)
  if (verdict === undefined) return path
  const { reply, ...rest } = path
  return { ...rest, request: { ...path.request, verdict }, ...(verdict.kind === 'unknown' && reply && { reply }) }
}

function dumpsOnPath(context: Context, { steps }: OneWayPath): readonly Dump[] {
  return [...new Set(steps.flatMap(({ at }) => at.node ?? []))].flatMap((node): Dump | [] => {
    const rules = dumpsOf(context).get(node)
    return rules === undefined ? [] : { ...rules, node }
  })
}

function correctVerdict(
  context: Context,
  finder: PathFinder,
  question: PathQuery,
  leg: OneWayPath,
): Verdict | undefined {
  const dump = dumpsOnPath(context, leg).findLast(usesIpvs)
  if (dump === undefined && context.environment.kubeProxyMode.value !== 'ipvs') return undefined
  if (leg.verdict.because[0].code === 'path.no-rule')
    return unknown(`in IPVS mode the node owns every ClusterIP, so its firewall decides; ${addDumps}`)
  if (statusOf([leg.verdict]) !== 'ok') return undefined
  if (dump === undefined) return undefined
  const expected = computedFinder(context).walk({ ...question, isReplyWanted: false }).request
  const shouldFail = statusOf([expected.verdict]) === 'failed'
  if (!isTranslated(leg))
    return shouldFail || isTranslated(expected) ? untranslated(dump, question, expected) : undefined
  const hasFirewall =
    (dump.sets?.size ?? 0) > 0 && dump.rulesets.some(({ virtualServers }) => virtualServers === undefined)
  if (shouldFail && !hasFirewall)
    return unknown(
      `IPVS forwards the packet, but the objects forbid the connection, so the firewall decides; ${addDumps}`,
    )
  // IPVS forwards to a remote pod even without masquerading, and the reply then bypasses the node.
  const reply = finder.walk({ ...question, isReplyWanted: true }).reply?.verdict
  if (reply === undefined || statusOf([reply]) !== 'failed') return undefined
  if (!hasFirewall) return unknown(`the reply returns only if the node masquerades the request; ${addDumps}`)
  return question.isReplyWanted ? undefined : reply
}

/**
 * Handles a Service packet that reached no backend. The node accepts it only because kube-proxy assigns Service IPs to a local
 * interface.
 */
function untranslated(
  dump: Dump,
  { protocol, destination, port }: PathQuery,
  expected: OneWayPath,
): Verdict | undefined {
  if (protocol === 'ICMP' || protocol === 'ICMPv6') return undefined
  if (!hasIpvsTable(dump)) return unknown(`the rules of ${dump.node} do not show the backends of IPVS; ${addDumps}`)
  if (expected.verdict.because[0].code === 'path.no-rule')
    return unknown(`the Service has no port ${port}/${protocol}, so only a process on ${dump.node} could answer`)
  const key = virtualServerKey(protocol.toLowerCase(), destination.ip, port)
  if (dump.rulesets.some(({ virtualServers }) => virtualServers?.has(key))) return undefined
  return rejected(
    `the IPVS table of ${dump.node} has no virtual server for this Service port; check that kube-proxy syncs`,
  )
}

function hasIpvsTable({ rulesets }: Dump): boolean {
  return rulesets.some(({ virtualServers }) => virtualServers !== undefined)
}

function usesIpvs(dump: Dump): boolean {
  return (
    hasIpvsTable(dump) || findDumpProblems({ ...dump, signs: new Set() }).some(({ code }) => code === 'ruleset.ipvs')
  )
}

function unknown(sentence: string): Verdict {
  return { kind: 'unknown', because: [{ code: 'trace.other-dataplane', sentence }] }
}

function rejected(sentence: string): Verdict {
  return { kind: 'rejected', because: [{ code: 'path.no-rule', sentence }] }
}
