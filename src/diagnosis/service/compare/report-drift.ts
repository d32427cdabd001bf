/** Turns differences in a node's rules into findings with evidence and a fix for that node. */
import { groupBy } from '#base/group-by'
import { joinWithLimit } from '#base/text'
import { printShare } from '#network/netfilter/trace/print/print-trace'
import type { ExplainFinding } from '#objects/model/explanation'
import type { NodeServiceResults } from '../evaluate-nodes'
import { explainFinding, type FindingCode } from '../findings'
import type { ServiceView } from '../service-view'
import type { RuleDrift } from './compare-rules'

const notStale: readonly FindingCode[] = ['explain.rules-stop-packets', 'explain.no-refusal', 'explain.undecided']

/** Returns one finding per code, in order of first occurrence. */
export function reportDrift(
  view: ServiceView,
  answers: NodeServiceResults,
  drifts: readonly RuleDrift[],
): readonly ExplainFinding[] {
  const byCode = groupBy(drifts, (drift) => drift.code)
  return [...byCode].map(([code, members]) => {
    const unique = (texts: readonly string[]): readonly string[] => [...new Set(texts)]
    const subjects = unique(members.map(({ subject }) => subject))
    const destinations = unique(members.map(({ destination }) => destination))
    return explainFinding(code, {
      about: view.service.meta,
      message: messageOf(code, { label: answers.label, subjects, destinations, part: partOf(members) }),
      evidence: unique(members.map(({ evidence }) => evidence))
        .slice(0, 10)
        .map((text) => `${answers.label}: ${text}`),
      ...(!notStale.includes(code) && { staleNode: answers.label }),
      ...(members[0]?.blocker !== undefined && { causeId: `${answers.label} ${members[0].blocker}` }),
      hint: hintOf(code, kubeProxySyncHint(view, answers)),
    })
  })
}

type Described = {
  readonly label: string
  readonly subjects: readonly string[]
  readonly destinations: readonly string[]
  readonly part: string
}

/** Describes the combined share of the affected targets, for the destination where it is largest. */
function partOf(members: readonly RuleDrift[]): string {
  const sums = new Map<string, Map<string, number>>()
  for (const { destination, subject, share = 0 } of members) {
    const shares = sums.get(destination) ?? new Map<string, number>()
    sums.set(destination, shares.set(subject, share))
  }
  const totals = [...sums.values()].map((shares) => [...shares.values()].reduce((sum, share) => sum + share, 0))
  const max = Math.max(0, ...totals)
  return max > 0.9999 ? 'all connections' : `${printShare(max)} of connections`
}

function messageOf(code: FindingCode, { label, subjects, destinations, part }: Described): string {
  const at = joinWithLimit(destinations, 4)
  const what = joinWithLimit(subjects, 6)
  switch (code) {
    case 'explain.endpoint-missing-from-rules':
      return `the rules of ${label} are missing ${what} at ${at}`
    case 'explain.rule-to-no-endpoint':
      return `the rules of ${label} forward ${part} for ${at} to ${what}, which is not an endpoint of the Service: those connections fail`
    case 'explain.rule-to-foreign-pod':
      return `the rules of ${label} forward ${part} for ${at} to ${what}, which is not a pod of the Service`
    case 'explain.rule-to-unready-endpoint':
      return `the rules of ${label} forward ${part} for ${at} to ${what}, which takes no new connections`
    case 'explain.rule-to-other-endpoint':
      return `the rules of ${label} forward ${part} for ${at} to ${what}, which the Service’s traffic policy or topology hints exclude on that node`
    case 'explain.partly-untranslated':
      return `some connections to ${at} match no DNAT rule on ${label} and time out`
    case 'explain.rules-stop-packets':
      return `the rules of ${label} block packets to ${at}, although the Service has endpoints`
    case 'explain.no-refusal':
      return `the rules of ${label} do not refuse packets to ${at}, which has no endpoints: clients hang instead of failing at once`
    case 'explain.undecided':
      return `what ${label} does with ${at} depends on information that is not in the input`
    default:
      return `the rules of ${label} differ at ${at}`
  }
}

function hintOf(code: FindingCode, sync: string): string {
  switch (code) {
    case 'explain.rules-stop-packets':
      return 'change or remove the rule that blocks the packet'
    case 'explain.no-refusal':
      return `kube-proxy’s REJECT is in the filter table: fix the earlier rule that matches, or restore the jumps to KUBE-SERVICES`
    case 'explain.undecided':
      return 'run portolan trace for this destination with more packet fields'
    default:
      return sync
  }
}

/** The fix for out-of-date rules, which names the node's kube-proxy pod if the input has it. */
export function kubeProxySyncHint({ input }: ServiceView, { node, given }: NodeServiceResults): string {
  if (given?.findings.some(({ code }) => code === 'ruleset.both-variants') === true) {
    return 'flush the iptables variant that kube-proxy on that node no longer writes: the kernel runs both'
  }
  const proxy = [...input.cluster.pods.values()].find(
    (pod) => pod.nodeName === node && node !== undefined && pod.meta.labels['k8s-app'] === 'kube-proxy',
  )
  const pod = proxy === undefined ? '' : ` (pod ${proxy.meta.namespace}/${proxy.meta.name})`
  return `the rules are out of date: read the log of kube-proxy on that node${pod}, and restart it if it does not sync`
}
