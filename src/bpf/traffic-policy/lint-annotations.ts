/** Finds pods whose attachment annotation does not lead to a binding, or has no effect. */
import type { Finding } from '#base/finding'
import { groupBy } from '#base/group-by'
import { countOf } from '#base/text'
import type { Cluster } from '#model/cluster'
import { canHide } from '#model/gap'
import type { Pod } from '#model/pod'
import { attachmentAnnotation } from '#model/pod-attachment'
import { trafficFinding } from './findings'

/** One finding per attachment. A binding whose attachment is missing is a dangling reference instead. */
export function lintAnnotations({ pods, trafficPolicyBindings, vpcAttachments, gaps }: Cluster): readonly Finding[] {
  const annotated = [...pods.values()].filter(
    ({ meta, phase }) =>
      meta.annotations[attachmentAnnotation] !== undefined && phase !== 'Succeeded' && phase !== 'Failed',
  )
  const bound = new Set(
    [...trafficPolicyBindings.values()].map(({ meta, spec }) => `${meta.namespace}/${spec?.vpcAttachmentRef.name}`),
  )
  const mayBeUnread = (kind: string, { meta }: Pod): boolean =>
    [...gaps.values()].some((gap) => canHide(gap, [kind], meta.namespace))

  function lintGroup([pod, ...others]: readonly Pod[]): readonly Finding[] {
    if (pod === undefined) return []
    const key = attachmentOf(pod)
    const subject = others.length === 0 ? 'the pod' : `the pod and ${countOf(others.length, 'other')}`
    const path = 'metadata.annotations'
    if (pod.hostNetwork) {
      const message = `no TrafficPolicy applies to ${subject}: ${attachmentAnnotation} has no effect with hostNetwork`
      const hint = 'remove hostNetwork or the annotation'
      return [trafficFinding('traffic-policy.ignored-annotation', pod.meta, { path, message, hint })]
    }
    if (bound.has(key) || mayBeUnread('TrafficPolicyBinding', pod)) return []
    const isMissing = !vpcAttachments.has(key) && !mayBeUnread('VPCAttachment', pod)
    const problem = isMissing ? 'is not in the input and has no binding' : 'has no binding in the input'
    return [
      trafficFinding('traffic-policy.unbound-pod', pod.meta, {
        path,
        message: `${attachmentAnnotation} names VPCAttachment ${key}, which ${problem}; in enforce mode, all traffic of ${subject} is denied`,
        hint: `correct the annotation, or create ${isMissing ? 'the VPCAttachment and ' : ''}a TrafficPolicyBinding for it`,
      }),
    ]
  }

  return [...groupBy(annotated, (pod) => `${pod.hostNetwork} ${attachmentOf(pod)}`).values()].flatMap(lintGroup)
}

function attachmentOf({ meta }: Pod): string {
  return `${meta.namespace}/${meta.annotations[attachmentAnnotation]}`
}
