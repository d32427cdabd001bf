/** The messages with which a tab changes the session that the server of `--web` or of a recording keeps. */
import Type, { type Static } from 'typebox'
import { action, connectionFields, scopeFields } from './cluster-review-record'
import { causeFields, Decision } from './decision-record'
import { nullableText } from './schema-parts'

const madeFields = {
  ...Decision.properties,
  title: Type.String(),
  text: Type.String(),
  step: Type.Optional(Type.String()),
  change: Type.Optional(Type.Object({ ...connectionFields, action })),
  isException: Type.Optional(Type.Boolean()),
  round: Type.Integer({ minimum: 0 }),
}

const savedAnswers = Type.Array(
  Type.Object({
    ...madeFields,
    savedAt: Type.Optional(nullableText('Null if the time is unknown')),
    scope: Type.Optional(Type.String()),
    refusal: Type.Optional(Type.Object(causeFields)),
  }),
)

export const SavedAnswerList = Type.Object({ answers: savedAnswers }, { additionalProperties: false })

export const ChangedSession = Type.Object(
  {
    revision: Type.String({ description: 'That of the session which the page has changed' }),
    ...scopeFields,
    decisions: savedAnswers,
    checkedRounds: Type.Integer({ minimum: 0 }),
    skipped: Type.Array(Type.String()),
    refused: Type.Array(Type.Object({ decision: Type.Object(madeFields), ...causeFields })),
    unfit: Type.Array(Type.String(), { description: 'The keys of the unfit answers that stay saved' }),
    listsUsual: Type.Optional(Type.Boolean()),
    keepsWritten: Type.Boolean({ description: 'False once the last write is no longer the latest step' }),
  },
  { additionalProperties: false },
)

export type ChangedSession = Static<typeof ChangedSession>
