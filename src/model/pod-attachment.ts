/** How a pod opts in to TrafficPolicy. */

export const attachmentAnnotation = 'portolan.dev/attachment'

/** The kind of the coverage gap for such pods. */
export const trafficPolicyGapKind = 'TrafficPolicy.portolan.dev'
