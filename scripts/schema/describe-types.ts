/** Translates TypeScript types into the JSON Schema of their serialized values. Objects stay open to further fields. */
import ts from 'typescript'

export type Schema = {
  readonly $ref?: string
  readonly $defs?: Readonly<Record<string, Schema>>
  readonly type?: string
  readonly enum?: readonly unknown[]
  readonly anyOf?: readonly Schema[]
  readonly properties?: Readonly<Record<string, Schema>>
  readonly required?: readonly string[]
  readonly additionalProperties?: Schema
  readonly prefixItems?: readonly Schema[]
  readonly items?: Schema
  readonly minItems?: number
}

type Translation = {
  readonly checker: ts.TypeChecker
  readonly names: Map<ts.Type, string>
  readonly definitions: Map<string, Schema>
}

const absentFlags = ts.TypeFlags.Undefined | ts.TypeFlags.Never

/** Returns a schema that accepts each of the types. Everything is sorted, so that a small change has a small diff. */
export function describeTypes(checker: ts.TypeChecker, types: readonly ts.Type[]): Schema {
  const translation: Translation = { checker, names: new Map(), definitions: new Map() }
  const anyOf = types.map((type) => describe(translation, type, checker.typeToString(type)))
  return { anyOf, $defs: Object.fromEntries(sortBy([...translation.definitions], ([name]) => name)) }
}

/** A type with a name becomes a definition. `path` says where the type occurs, for an error. */
function describe(translation: Translation, type: ts.Type, path: string): Schema {
  const { names, definitions } = translation
  const alias = type.aliasTypeArguments === undefined ? type.aliasSymbol?.name : undefined
  if (alias === undefined) return describeInPlace(translation, type, path)
  if (!names.has(type)) {
    let name = alias
    for (let number = 2; definitions.has(name); number++) name = `${alias}${number}`
    names.set(type, name)
    // The name is taken first, because a type can contain itself.
    definitions.set(name, {})
    definitions.set(name, describeInPlace(translation, type, path))
  }
  return { $ref: `#/$defs/${names.get(type)}` }
}

function describeInPlace(translation: Translation, type: ts.Type, path: string): Schema {
  const { checker } = translation
  const { flags } = type
  if (flags & ts.TypeFlags.Unknown) return {}
  if (flags & ts.TypeFlags.Null) return { type: 'null' }
  if (type.isUnion()) return describeUnion(translation, type.types, path)
  if (type.isStringLiteral() || type.isNumberLiteral()) return { type: typeof type.value, enum: [type.value] }
  if (flags & ts.TypeFlags.BooleanLiteral) return { type: 'boolean', enum: [checker.typeToString(type) === 'true'] }
  // A branded string or number is an intersection.
  const parts = type.isIntersection() ? type.types : [type]
  if (parts.some((part) => part.flags & ts.TypeFlags.StringLike)) return { type: 'string' }
  if (parts.some((part) => part.flags & ts.TypeFlags.NumberLike)) return { type: 'number' }
  if (checker.isTupleType(type) || checker.isArrayType(type))
    return describeList(translation, type as ts.TypeReference, path)
  if (parts.every((part) => part.flags & ts.TypeFlags.Object) && type.getCallSignatures().length === 0)
    return describeObject(translation, type, path)
  throw new Error(`${path} has the type ${checker.typeToString(type)}, which JSON cannot represent`)
}

function describeUnion(translation: Translation, types: readonly ts.Type[], path: string): Schema {
  const members = types.filter((type) => !(type.flags & absentFlags)).map((type) => describe(translation, type, path))
  const enums = ['boolean', 'number', 'string'].flatMap((type): Schema[] => {
    const values = members.flatMap((member) => (member.type === type ? (member.enum ?? []) : []))
    if (values.length === 0) return []
    return type === 'boolean' && values.length === 2 ? [{ type }] : [{ type, enum: sortBy(values, String) }]
  })
  const merged = [...enums, ...members.filter((member) => member.enum === undefined)]
  const distinct = new Map(merged.map((member) => [JSON.stringify(member), member]))
  const anyOf = sortBy([...distinct], ([text]) => text).map(([, member]) => member)
  const [first] = anyOf
  return first !== undefined && anyOf.length === 1 ? first : { anyOf }
}

function describeList(translation: Translation, type: ts.TypeReference, path: string): Schema {
  const { checker } = translation
  const elements = checker.getTypeArguments(type).map((element) => describe(translation, element, `${path}[]`))
  const { fixedLength = 0, minLength = 0 } = checker.isTupleType(type) ? (type.target as ts.TupleType) : {}
  const items = elements[fixedLength]
  return {
    type: 'array',
    ...(fixedLength > 0 && { prefixItems: elements.slice(0, fixedLength), minItems: minLength }),
    ...(items && { items }),
  }
}

function describeObject(translation: Translation, type: ts.Type, path: string): Schema {
  const { checker } = translation
  const properties: Record<string, Schema> = {}
  const required: string[] = []
  // `kind` tells the members of a union apart, so it comes first.
  for (const field of sortBy(checker.getPropertiesOfType(type), ({ name }) => (name === 'kind' ? '' : name))) {
    const fieldType = checker.getTypeOfSymbol(field)
    const members = fieldType.isUnion() ? fieldType.types : [fieldType]
    const absent = members.filter((member) => member.flags & absentFlags)
    if (absent.length === members.length) continue
    properties[field.name] = describe(translation, fieldType, `${path}.${field.name}`)
    if (absent.length === 0 && !(field.flags & ts.SymbolFlags.Optional)) required.push(field.name)
  }
  const values = type.getStringIndexType()
  return {
    type: 'object',
    ...(Object.keys(properties).length > 0 && { properties }),
    ...(required.length > 0 && { required }),
    ...(values && { additionalProperties: describe(translation, values, `${path}.*`) }),
  }
}

function sortBy<Value>(values: readonly Value[], keyOf: (value: Value) => string): Value[] {
  return values.toSorted((a, b) => Number(keyOf(a) > keyOf(b)) - Number(keyOf(a) < keyOf(b)))
}
