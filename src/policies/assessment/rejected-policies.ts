/** The policies that the API server stores, and that their plugin refuses. */

import { type Finding, printRef } from '#base/finding'
import type { Context } from '#diagnosis/context/context'
import { preparedPoliciesOf } from '#diagnosis/context/policies'

export const isRejectedByAgent = ({ code }: Finding): boolean => code === 'policy.agent-refuses'

/** Maps the name of each such policy to the reason. */
export function rejectedPoliciesOf(context: Context): ReadonlyMap<string, Finding> {
  return new Map(
    preparedPoliciesOf(context).findings.flatMap((finding) =>
      isRejectedByAgent(finding) && finding.object ? [[printRef(finding.object), finding]] : [],
    ),
  )
}
