/** Finds the changes between two JSON Schemas that break a reader of the older output. New fields, values and kinds do not. */
import type { Schema } from '../../scripts/schema/describe-types'

/** Returns a line for each break below the definition `name`. A type that occurs in several places is reported at the first. */
export function findSchemaBreaks(released: Schema, current: Schema, name: string): readonly string[] {
  const results = new Map<string, readonly string[]>()

  function compare(before: Schema, after: Schema, path: string): readonly string[] {
    const key = JSON.stringify([before, after])
    const isNamed = before.$ref !== undefined
    if (isNamed && results.has(key)) return results.get(key)
    // A type can contain itself.
    results.set(key, [])
    results.set(key, compareUnions(resolve(released, before), after, path))
    return results.get(key)
  }

  function compareUnions(older: Schema, newer: Schema, path: string): readonly string[] {
    const [before, after] = [membersOf(released, older), membersOf(current, newer)]
    const [was, is] = [typesOf(before), typesOf(after)]
    if (was !== is) return [`${path} was ${was}, and is ${is}`]
    return before.flatMap((member) => {
      const kind = kindOf(member)
      const ofKind = kind === undefined ? path : `${path}{${kind}}`
      const [closest] = after
        .filter((other) => other.type === member.type && (kind === undefined || (kindOf(other) ?? kind) === kind))
        .map((other) => compareMembers(member, other, older.anyOf ? ofKind : path))
        .sort((a, b) => a.length - b.length)
      return closest ?? [`${ofKind} is gone`]
    })
  }

  function compareMembers(before: Schema, after: Schema, path: string): readonly string[] {
    const lostValues = (before.enum ?? []).filter((value) => after.enum?.includes(value) === false)
    const ofFields = Object.entries(before.properties ?? {}).flatMap(([field, schema]) => {
      const now = after.properties?.[field]
      if (now === undefined) return `${path}.${field} is gone`
      if (before.required?.includes(field) && !after.required?.includes(field)) return `${path}.${field} can be absent`
      return compare(schema, now, `${path}.${field}`)
    })
    const { prefixItems = [], items, additionalProperties: values } = before
    return [
      ...lostValues.map((value) => `${path} has lost the value ${value}`),
      ...ofFields,
      ...prefixItems.flatMap((one, at) => compare(one, after.prefixItems?.[at] ?? after.items ?? {}, `${path}[${at}]`)),
      ...(items ? compare(items, after.items ?? {}, `${path}[]`) : []),
      ...(values ? compare(values, after.additionalProperties ?? {}, `${path}.*`) : []),
    ]
  }

  const root = { $ref: `#/$defs/${name}` }
  return [...new Set(compare(root, root, ''))]
}

function resolve(root: Schema, schema: Schema): Schema {
  return schema.$ref === undefined ? schema : resolve(root, root.$defs[schema.$ref.replace('#/$defs/', '')] ?? {})
}

/** Returns the members of a union, without references. An object whose `kind` has several values is a member for each. */
function membersOf(root: Schema, schema: Schema): readonly Schema[] {
  if (schema.$ref !== undefined) return membersOf(root, resolve(root, schema))
  if (schema.anyOf !== undefined) return schema.anyOf.flatMap((member) => membersOf(root, member))
  const { properties } = schema
  const kinds = resolve(root, properties?.kind ?? {}).enum
  if (kinds === undefined) return [schema]
  return kinds.map((kind) => ({ ...schema, properties: { ...properties, kind: { type: 'string', enum: [kind] } } }))
}

function kindOf({ properties }: Schema): unknown {
  return properties?.kind?.enum?.[0]
}

function typesOf(members: readonly Schema[]): string {
  return [...new Set(members.map(({ type = 'anything' }) => type))].sort().join(' or ')
}
