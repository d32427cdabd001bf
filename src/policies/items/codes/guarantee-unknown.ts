/** `guarantee-unknown`: Portolan found no violation of a guarantee, and cannot rule one out. No decision accepts it. */

import type { GuaranteeVerdict } from '#policies/assessment/judge-guarantees'
import type { StatedPattern } from '#policies/store/pattern-decisions'
import type { Item } from '../item'
import { describeExample, type ExampleConnection } from './guarantee-violated'

type UnknownVerdict = Extract<GuaranteeVerdict, { kind: 'unknown' }>

export type GuaranteeUnknown = {
  readonly kind: 'guarantee-unknown'
  readonly pattern: string
  readonly places: readonly string[]
  readonly doubt: UnknownVerdict['doubt']
  readonly causes?: readonly string[]
  readonly example: ExampleConnection | null
}

export function unknownGuaranteeItem(
  { id, text, places }: StatedPattern,
  { doubt, example, causes }: UnknownVerdict,
): Item<GuaranteeUnknown> {
  return {
    id,
    kind: 'unseen',
    section: 'guarantee',
    title: `never ${text}`,
    situation: {
      kind: 'guarantee-unknown',
      pattern: text,
      places,
      doubt,
      ...(causes && { causes }),
      example: example ? describeExample(example) : null,
    },
    facts: [],
    choices: [],
    connections: [],
    parts: [],
  }
}
