/** Parses statements from nft's JSON. Each function returns undefined for invalid input. */

import { withoutUndefined } from '#base/without-undefined'
import { constant, type Element, type Expression, type StatefulStatement } from '../expression'
import { buildLog, buildReject, sortSynproxyFlags } from '../parse/parse-action'
import { datatypesOf } from '../parse/parse-datatype'
import { buildMatch } from '../parse/parse-match'
import { addressTypeOf, sortNatFlags } from '../parse/parse-nat'
import { parseStatements } from '../parse/parse-statement'
import { NftCursor, type TableScope } from '../parse/tokenize-nft'
import type { Match, Nat, ObjectKind, Statement } from '../statement'
import type { Json } from './json-text'
import {
  isArray,
  isObject,
  jsonFieldOf,
  jsonNumberOf,
  jsonStringOf,
  jsonStringsOf,
  singleKeyValue,
} from './parse-json-entries'
import {
  type JsonContext,
  parseJsonData,
  parseJsonElement,
  parseJsonExpression,
  parseJsonMapData,
  parseJsonVerdict,
  unknownExpression,
} from './parse-json-expression'
import { familyOf } from './parse-json-selector'
import { parseJsonStatefulStatement } from './parse-json-stateful-statement'

type Parse = (json: Json, context: JsonContext) => Statement | undefined

const operators: readonly Match['operator'][] = ['==', '!=', '<', '>', '<=', '>=', 'in', '!']
const objectKinds: readonly ObjectKind[] = [
  'counter',
  'quota',
  'limit',
  'ct helper',
  'ct timeout',
  'ct expectation',
  'synproxy',
  'secmark',
]

const parsers: ReadonlyMap<string, Parse> = new Map(
  Object.entries<Parse>({
    match: parseMatch,
    mangle: parseMangle,
    vmap: parseVmap,
    snat: (json, context) => parseNat('snat', json, context),
    dnat: (json, context) => parseNat('dnat', json, context),
    masquerade: (json, context) => parseNat('masquerade', json, context),
    redirect: (json, context) => parseNat('redirect', json, context),
    reject: parseReject,
    log: parseLog,
    queue: parseQueue,
    notrack: () => ({ kind: 'notrack' }),
    flow: parseFlow,
    set: parseSetUpdate,
    map: parseSetUpdate,
    meter: parseMeter,
    tproxy: parseTproxy,
    synproxy: parseSynproxy,
    dup: parseDup,
    fwd: parseFwd,
    reset: (json, context) => {
      const option = parseJsonExpression(json, context)
      return option && { kind: 'reset', option }
    },
    xt: (json) => ({
      kind: 'xt',
      type: jsonStringOf(jsonFieldOf(json, 'type')) ?? '',
      name: jsonStringOf(jsonFieldOf(json, 'name')) ?? '',
    }),
  }),
)

/** Can return several statements, because nft embeds plain text for statements that have no JSON form. */
export function parseJsonStatement(json: Json, scope: TableScope): readonly Statement[] | undefined {
  if (typeof json === 'string') return parseTextStatement(json, scope)
  const entry = singleKeyValue(json)
  if (entry === undefined) return undefined
  const [key, inside] = entry
  const context = { scope, datatypes: [''] }
  const found =
    parseJsonVerdict(json) ?? parseJsonStatefulStatement(key, inside) ?? parseObjectUse(key, inside, context)
  if (found !== undefined) return [found]
  const parse = parsers.get(key)
  if (parse === undefined) return [unknownExpression(json)]
  const statement = parse(inside, context)
  return statement && [statement]
}

function parseTextStatement(text: string, scope: TableScope): readonly Statement[] | undefined {
  const cursor = new NftCursor(text, scope)
  const { statements } = parseStatements(cursor)
  return cursor.failure === undefined ? statements : undefined
}

/** Parses a reference such as `{"counter": "name"}`, but not an inline definition. */
function parseObjectUse(key: string, json: Json, context: JsonContext): Statement | undefined {
  const object = objectKinds.find((kind) => kind === key)
  if (object === undefined || (typeof json !== 'string' && jsonFieldOf(json, 'map') === undefined)) return undefined
  const name = parseJsonExpression(json, { ...context, datatypes: ['string'] })
  return name && { kind: 'object', object, name }
}

function parseMatch(json: Json, context: JsonContext): Statement | undefined {
  const { sets } = context.scope
  const operator = operators.find((one) => one === jsonFieldOf(json, 'op'))
  const left = parseJsonExpression(jsonFieldOf(json, 'left'), context)
  const right =
    left && parseJsonExpression(jsonFieldOf(json, 'right'), { ...context, datatypes: datatypesOf(left, sets) })
  return left && right && operator && buildMatch({ operator, left, right }, sets)
}

function parseMangle(json: Json, context: JsonContext): Statement | undefined {
  const key = parseJsonExpression(jsonFieldOf(json, 'key'), context)
  const datatypes = key && datatypesOf(key, context.scope.sets)
  const value = datatypes && parseJsonExpression(jsonFieldOf(json, 'value'), { ...context, datatypes })
  return key && value && { kind: 'mangle', key, value }
}

function parseVmap(json: Json, context: JsonContext): Statement | undefined {
  const key = parseJsonExpression(jsonFieldOf(json, 'key'), context)
  const data = key && parseJsonMapData(jsonFieldOf(json, 'data'), key, context)
  return key && data && { kind: 'vmap', key, data }
}

function targetOf(json: Json, context: JsonContext): { address?: Expression; port?: Expression } {
  const type = addressTypeOf(familyOf(json), context.scope.family)
  const address = parseJsonExpression(jsonFieldOf(json, 'addr'), { ...context, datatypes: [type, 'inet_service'] })
  const port = parseJsonExpression(jsonFieldOf(json, 'port'), { ...context, datatypes: ['inet_service'] })
  return { ...(address && { address }), ...(port && { port }) }
}

function parseNat(kind: Nat['kind'], json: Json, context: JsonContext): Statement {
  const family = familyOf(json)
  const flags = new Set(jsonStringsOf(jsonFieldOf(json, 'flags')))
  const isPrefix = flags.has('netmap') || jsonStringsOf(jsonFieldOf(json, 'type_flags')).includes('prefix')
  return { kind, ...(family && { family }), isPrefix, ...targetOf(json, context), flags: sortNatFlags(flags) }
}

function parseReject(json: Json, context: JsonContext): Statement {
  const type = jsonFieldOf(json, 'type')
  if (type === 'tcp reset') return { kind: 'reject', type }
  const known = (['icmp', 'icmpv6', 'icmpx'] as const).find((one) => one === type)
  if (known === undefined) return { kind: 'reject' }
  const code = parseJsonExpression(jsonFieldOf(json, 'expr'), { ...context, datatypes: [`${known}_code`] })
  return buildReject(context.scope.family, known, code)
}

function parseLog(json: Json): Statement {
  const prefix = jsonStringOf(jsonFieldOf(json, 'prefix'))
  const group = jsonNumberOf(jsonFieldOf(json, 'group'))
  const snaplen = jsonNumberOf(jsonFieldOf(json, 'snaplen'))
  const queueThreshold = jsonNumberOf(jsonFieldOf(json, 'queue-threshold'))
  const level = jsonStringOf(jsonFieldOf(json, 'level'))
  const log = {
    kind: 'log' as const,
    ...withoutUndefined({ prefix, group, snaplen, queueThreshold, level }),
    flags: [],
  }
  return buildLog(log, new Set(jsonStringsOf(jsonFieldOf(json, 'flags'))))
}

function parseQueue(json: Json, context: JsonContext): Statement {
  const number = parseJsonExpression(jsonFieldOf(json, 'num'), { ...context, datatypes: ['integer'] }) ?? constant(0)
  const given = jsonStringsOf(jsonFieldOf(json, 'flags'))
  return { kind: 'queue', number, flags: ['bypass', 'fanout'].filter((flag) => given.includes(flag)) }
}

function parseFlow(json: Json): Statement | undefined {
  const flowtable = jsonStringOf(jsonFieldOf(json, 'flowtable'))
  return flowtable === undefined ? undefined : { kind: 'flow', flowtable: flowtable.replace(/^@/, '') }
}

function parseSetUpdate(json: Json, context: JsonContext): Statement | undefined {
  const operation = (['add', 'update', 'delete'] as const).find((one) => one === jsonFieldOf(json, 'op'))
  const set = (jsonStringOf(jsonFieldOf(json, 'set')) ?? jsonStringOf(jsonFieldOf(json, 'map')))?.replace(/^@/, '')
  const key = parseJsonElement(jsonFieldOf(json, 'elem') ?? null, { key: context, data: context })
  const data = parseJsonData(jsonFieldOf(json, 'data'), context)
  const statements = parseJsonStatefulStatements(jsonFieldOf(json, 'stmt'))
  if (operation === undefined || set === undefined || key === undefined) return undefined
  return { kind: 'set-update', operation, set, element: withStates({ ...key, ...(data && { data }) }, statements) }
}

function withStates(element: Element, statements: readonly StatefulStatement[]): Element {
  return statements.length === 0 ? element : { ...element, statements }
}

/** Accepts a list or a single statement. */
export function parseJsonStatefulStatements(json: Json | undefined): StatefulStatement[] {
  return (isArray(json) ? json : [json]).flatMap((one) => {
    const [key, inside] = singleKeyValue(one) ?? []
    return (key !== undefined && inside !== undefined && parseJsonStatefulStatement(key, inside)) || []
  })
}

function parseMeter(json: Json, context: JsonContext): Statement | undefined {
  const key = parseJsonElement(jsonFieldOf(json, 'key') ?? null, { key: context, data: context })
  const size = jsonNumberOf(jsonFieldOf(json, 'size'))
  const name = jsonStringOf(jsonFieldOf(json, 'name')) ?? ''
  const statements = parseJsonStatefulStatements(jsonFieldOf(json, 'stmt'))
  return key && { kind: 'meter', name, ...(size !== undefined && { size }), element: withStates(key, statements) }
}

function parseTproxy(json: Json, context: JsonContext): Statement {
  const family = familyOf(json)
  return { kind: 'tproxy', ...(family && { family }), ...targetOf(json, context) }
}

function parseSynproxy(json: Json): Statement {
  const mss = jsonNumberOf(jsonFieldOf(json, 'mss'))
  const windowScale = jsonNumberOf(jsonFieldOf(json, 'wscale'))
  const flags = sortSynproxyFlags(new Set(jsonStringsOf(jsonFieldOf(json, 'flags'))))
  return {
    kind: 'synproxy',
    ...(mss !== undefined && { mss }),
    ...(windowScale !== undefined && { windowScale }),
    flags,
  }
}

function parseDup(json: Json, context: JsonContext): Statement {
  const isDevice = context.scope.family === 'netdev'
  const address = isDevice
    ? parseJsonExpression(jsonFieldOf(json, 'addr'), { ...context, datatypes: ['iface_index'] })
    : targetOf(json, context).address
  const device = parseJsonExpression(jsonFieldOf(json, 'dev'), { ...context, datatypes: ['iface_index'] })
  return { kind: 'dup', ...(address && { address }), ...(device && { device }) }
}

function parseFwd(json: Json, context: JsonContext): Statement | undefined {
  const device = parseJsonExpression(jsonFieldOf(json, 'dev'), { ...context, datatypes: ['iface_index'] })
  const family = familyOf(json)
  const { address } = targetOf(json, context)
  if (device === undefined || !isObject(json)) return undefined
  return { kind: 'fwd', device, ...(family && { family }), ...(address && { address }) }
}
