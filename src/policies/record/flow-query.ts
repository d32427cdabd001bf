/** A query over recorded flows. It takes them in batches, so a caller can stream more flows than fit in memory. */

import { type Finding, printOrigin } from '#base/finding'
import type { Context } from '#diagnosis/context/context'
import type { ObservedFlow } from '#flows/observed-flow'
import type { Gap } from '#objects/model/gap'

export type FlowQuery<Outcome> = {
  readonly add: (flows: readonly ObservedFlow[]) => void
  /** `parseFindings` come from reading the flows. */
  readonly finish: (parseFindings: readonly Finding[]) => Outcome
}

/** A flow that cannot be parsed could be the one that a policy denies. */
export function flowGaps({ options }: Context, parseFindings: readonly Finding[]): readonly Gap[] {
  if (options.ignoreUnsupported === true) return []
  return parseFindings.flatMap(({ severity, origin }) =>
    severity === 'error' && origin !== undefined
      ? [
          {
            reason: 'unparsable',
            kind: 'Flow',
            origin,
            message: `flows at ${printOrigin(origin)} cannot be parsed`,
            hint: 'export the flows again',
          },
        ]
      : [],
  )
}
