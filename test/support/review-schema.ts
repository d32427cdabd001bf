/** Validates the JSON of `policy review` against the shipped schema. */
import { readFileSync } from 'node:fs'
import { Compile } from 'typebox/schema'
import { getOrAdd } from '#base/get-or-add'

export const reviewSchema = JSON.parse(
  readFileSync(new URL('../../schemas/review.schema.json', import.meta.url), 'utf8'),
)

const validators = new Map<string, ReturnType<typeof Compile>>()

export function rejectInvalidReview(output: object): void {
  const name = 'namespaces' in output ? 'ClusterOutput' : 'namespace' in output ? 'NamespaceOutput' : 'ChangeOutput'
  const validator = getOrAdd(validators, name, () => Compile({ $defs: reviewSchema.$defs, $ref: `#/$defs/${name}` }))
  if (validator.Check(output)) return
  const [, errors] = validator.Errors(output)
  const places = errors.map(({ instancePath, message }) => `${instancePath} ${message}`)
  throw new Error(
    `The output is not a ${name} of schemas/review.schema.json. If you changed its type, run: npm run schema\n${places.join('\n')}`,
  )
}
