/** One decision of the review in the browser, and the cause of its refusal. */
import Type from 'typebox'
import { enumSchema } from './schema-parts'

export const verb = enumSchema(['allow', 'deny', 'remove', 'ask'], 'The flag of policy review that makes this decision')

export const Decision = Type.Object(
  {
    verb,
    id: Type.String({
      minLength: 1,
      maxLength: 2000,
      description:
        'The id of an item, usual, or a pattern. never takes only a pattern, and deny none. With line: before the pattern, allow, deny and remove act as policy allow, block and remove.',
    }),
    reason: Type.Optional(Type.String({ minLength: 1, maxLength: 500 })),
    except: Type.Optional(
      Type.Array(Type.String({ minLength: 1, maxLength: 2000 }), {
        maxItems: 100,
        description: 'The patterns that a guarantee leaves out',
      }),
    ),
    saw: Type.Optional(
      Type.Object(
        { id: Type.String({ maxLength: 100 }), digest: Type.String({ maxLength: 100 }) },
        { description: 'The question that was answered. The decision is refused if its connections have changed.' },
      ),
    ),
    sawLines: Type.Optional(
      Type.String({
        maxLength: 1000,
        description:
          'The linesDigest of its screen. A decision that overrides a line which has changed since is refused.',
      }),
    ),
  },
  { additionalProperties: false },
)

export const causeFields = {
  message: Type.String(),
  again: Type.Optional(
    Type.Object(
      { saw: Decision.properties.saw, sawLines: Decision.properties.sawLines },
      { description: 'Set if the decision holds with these fields. It then overrides the lines that message quotes.' },
    ),
  ),
}

export const RequestedDecision = Type.Object(
  {
    ...Decision.properties,
    verb: enumSchema(['allow', 'deny', 'never', 'remove', 'ask'], 'The flag of policy review that makes this decision'),
  },
  { additionalProperties: false },
)
