/** The flow filter that selects the traffic of a target. */
import Type, { type Static } from 'typebox'

export const FlowTarget = Type.Object({
  filter: Type.String({ description: 'A parameter of /api/v1/flows' }),
  values: Type.Array(Type.String()),
  workloads: Type.Array(Type.String(), { description: 'The workloads behind the target, for /api/v1/top' }),
  error: Type.Optional(Type.String({ description: 'Set if nothing has this name now. Older flows can still have it' })),
})

export type FlowTarget = Static<typeof FlowTarget>
