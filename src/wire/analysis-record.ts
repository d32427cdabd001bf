/** Responses behind the web UI's flow details, path, policy builder and health views. */

import Type, { type Static } from 'typebox'
import { findingFields, ProblemRecord } from './dependency-record'
import { FlowRecord } from './flow-record'

const texts = (description: string): Type.TArray<Type.TString> => Type.Array(Type.String(), { description })
const verdict = Type.String({ description: 'allowed, denied, dropped, rejected or unknown' })

const Evidence = Type.Object({
  title: Type.String(),
  text: Type.String({ description: 'A rule, map entry or YAML excerpt; may be empty' }),
})
const evidence = Type.Array(Evidence)

const FindingRecord = Type.Object(findingFields)

export const FlowExplanation = Type.Object({
  flow: FlowRecord,
  source: Type.String({ description: 'The source for /api/v1/path' }),
  target: Type.String({ description: 'The target for /api/v1/path' }),
  policy: Type.Object(
    { verdict, reasons: Type.Array(Type.Object({ verdict, text: Type.String(), evidence })) },
    { description: 'The flow evaluated against current policies' },
  ),
})

const PathStep = Type.Object({
  node: Type.String({ description: 'Empty outside a node' }),
  place: Type.String(),
  action: Type.String(),
  reason: Type.String(),
  packet: Type.String({ description: 'Addresses after this step' }),
  evidence,
})

export const PathRecord = Type.Object({
  verdict,
  datapath: Type.String(),
  causes: Type.Array(Type.Object({ text: Type.String(), evidence })),
  recorded: Type.Array(Type.Object({ isCurrent: Type.Boolean(), text: Type.String(), observed: Type.String() }), {
    description: 'The failures that agents recorded on this connection',
  }),
  notes: texts('One note for each entry of recorded, then assumptions and inputs that could not be read'),
  legs: Type.Array(Type.Object({ name: Type.String(), verdict, steps: Type.Array(PathStep) })),
})

export const PolicyDraft = Type.Object({
  yaml: Type.String(),
  fileName: Type.String(),
  current: Type.Union([Type.String(), Type.Null()], {
    description: 'YAML of the policies that select the workload now; null if unknown',
  }),
  findings: Type.Array(FindingRecord),
})

const FlowSet = Type.Object({
  count: Type.Integer({ description: 'Distinct combinations of source, destination and port' }),
  connections: Type.Integer({ description: 'The connections of all combinations' }),
  lastSeen: Type.Optional(Type.String()),
  items: Type.Array(
    Type.Object({
      source: Type.String(),
      destination: Type.String(),
      port: Type.String(),
      connections: Type.Integer(),
      lastSeen: Type.String(),
    }),
    { description: 'The 50 busiest' },
  ),
})

export const PolicyReview = Type.Object({
  policy: Type.Union(
    [Type.Object({ kind: Type.String(), namespace: Type.String(), name: Type.String() }), Type.Null()],
    { description: 'Null if the YAML is not one valid policy' },
  ),
  findings: Type.Array(FindingRecord),
  allowed: FlowSet,
  denied: FlowSet,
  unknown: FlowSet,
  unblocked: Type.Object(FlowSet.properties, {
    description: 'Flows that were dropped, and that a rule of this policy allows',
  }),
  rules: Type.Array(Type.Object({ path: Type.String(), flows: FlowSet })),
  notes: texts('Why the result may be incomplete'),
})

const Condition = Type.Object({ status: Type.String(), message: Type.String() })

export const ChecksRecord = Type.Object({
  findings: Type.Array(ProblemRecord),
  checkedAt: Type.String(),
  checked: Type.String({ description: 'What was examined' }),
  notChecked: texts('Causes of failure that this result cannot show'),
  bindings: Type.Array(
    Type.Object({ namespace: Type.String(), name: Type.String(), installed: Condition, enforcing: Condition }),
  ),
})

export type Evidence = Static<typeof Evidence>
export type FindingRecord = Static<typeof FindingRecord>
export type FlowExplanation = Static<typeof FlowExplanation>
export type PathRecord = Static<typeof PathRecord>
export type PolicyDraft = Static<typeof PolicyDraft>
export type FlowSet = Static<typeof FlowSet>
export type PolicyReview = Static<typeof PolicyReview>
export type ChecksRecord = Static<typeof ChecksRecord>
