/** Recognizes a policy selector that misses a pod of the input by one character. */
import { type Finding, printRef } from '#base/finding'
import { groupBy } from '#base/group-by'
import { peerOf, subjectOf } from '#cilium/policy/compile/rule'
import type { Labels } from '#model/meta'
import type { Pod } from '#model/pod'
import type { PeerMatch, SubjectMatch } from '#policy/rules/policy-rule'
import { type Context, perContext } from '../context'
import { policiesOf } from '../policy/policies'
import { isTypoOf } from './is-typo-of'

export const unmatchedSelector = ['policy.selects-nothing', 'policy.peer-matches-nothing']

const policiesByObject = perContext((context) =>
  groupBy(policiesOf(context).base.policies, ({ source }) => printRef(source.object)),
)
const podsByNamespace = perContext(({ cluster }) => groupBy([...cluster.pods.values()], ({ meta }) => meta.namespace))

/** The labels that the selector at the path of the finding requires. */
export function selectorOf(context: Context, { object, path }: Finding): Labels {
  for (const { subject, rules } of (object && policiesByObject(context).get(printRef(object))) ?? []) {
    if (subject.path === path) return labelsOf(subject, subjectOf(subject))
    const peer = rules.flatMap(({ peers }) => (peers === 'any' ? [] : peers)).find((one) => one.path === path)
    if (peer !== undefined) return labelsOf(peer, peer.kind === 'own' ? peerOf(peer) : undefined)
  }
  return {}
}

/** A pod in the policy's namespace that the selector would match but for one character. */
export function nearlySelectedPod(context: Context, finding: Finding): Pod | undefined {
  if (!unmatchedSelector.includes(finding.code)) return undefined
  const selector = selectorOf(context, finding)
  const namespace = finding.object?.namespace
  const pods = namespace ? (podsByNamespace(context).get(namespace) ?? []) : [...context.cluster.pods.values()]
  return pods.find(({ meta }) => isTypoOf(selector, meta.labels))
}

function labelsOf(match: SubjectMatch | PeerMatch, own: ReturnType<typeof peerOf | typeof subjectOf>): Labels {
  if (match.kind === 'pods') return match.pods.matchLabels
  const requirements = own !== undefined && 'selector' in own ? own.selector.requirements : []
  // Cilium adds requirements for the namespace and the cluster, which are not pod labels.
  return Object.fromEntries(
    requirements.flatMap(({ key, operator, values: [value, ...others] }) =>
      operator !== 'In' || value === undefined || others.length > 0 || /^io\.(?:kubernetes|cilium)\./.test(key)
        ? []
        : [[key, value]],
    ),
  )
}
