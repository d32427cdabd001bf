/** Evaluates an operand: a selector, or arithmetic on a selector. */
import type { BinaryOperator, Expression } from '#network/netfilter/nftables/expression'
import type { MatchContext } from '../hooks/match-context'
import { openSubject, packetCondition } from './packet-conditions'
import { readPacketSelector, textOfSelector } from './read-packet-selector'
import { parseScalar, printPattern, type ScalarKind } from './scalar'
import { numberKind, type SelectorValue } from './selector-value'

/** Returns one value per part of a concatenation. */
export function operandValuesOf(expression: Expression, view: MatchContext): readonly SelectorValue[] {
  return expression.kind === 'concat'
    ? expression.parts.map((part) => operandOf(part, view))
    : [operandOf(expression, view)]
}

function operandOf(expression: Expression, view: MatchContext): SelectorValue {
  const selected = readPacketSelector(expression, view)
  if (selected !== undefined) return selected
  if (expression.kind === 'binary') return calculate(expression, view)
  if (expression.kind === 'value') {
    const value = parseScalar(expression.value, numberKind('integer')) ?? expression.value
    return { kind: 'known', of: numberKind('integer'), value: typeof value === 'boolean' ? Number(value) : value }
  }
  return unknownOperand(expression)
}

function unknownOperand(expression: Expression): SelectorValue {
  return openSubject(expression.kind === 'other' ? expression.text : expression.kind, 'fact')
}

type Binary = Extract<Expression, { readonly kind: 'binary' }>

function calculate(expression: Binary, view: MatchContext): SelectorValue {
  const left = operandOf(expression.left, view)
  const right = constantOf(expression.right, left.kind === 'absent' ? numberKind('integer') : left.of)
  if (left.kind === 'absent') return left
  if (left.kind === 'known' && typeof left.value === 'number' && right !== undefined) {
    return { kind: 'known', of: left.of, value: applyOperator(expression.operator, left.value, right) }
  }
  // `meta random & 0x7fffffff`: the low bits of a uniform number are also uniform.
  if (left.kind === 'chance' && expression.operator === '&' && right !== undefined && (right & (right + 1)) === 0) {
    return { ...left, modulus: right + 1 }
  }
  const name = expression.left.kind === 'value' || !('kind' in expression.left) ? 'value' : nameOf(expression.left)
  return {
    kind: 'open',
    of: left.of,
    ask: (request, pattern) =>
      packetCondition(request, { what: `${name} ${expression.operator} … ${printPattern(pattern)}`, subject: 'fact' }),
  }
}

function nameOf(expression: Expression): string {
  switch (expression.kind) {
    case 'payload':
    case 'meta':
    case 'ct':
    case 'rt':
    case 'socket':
      return textOfSelector(expression)
    default:
      return expression.kind
  }
}

/** Parses a number or a list of flags, such as `fin,syn,rst,ack`. */
export function constantOf(expression: Expression, kind: ScalarKind): number | undefined {
  if (expression.kind === 'value') {
    const value = parseScalar(expression.value, kind)
    return typeof value === 'number' ? value : undefined
  }
  if (expression.kind === 'list') {
    let sum = 0
    for (const item of expression.items) {
      const value = constantOf(item, kind)
      if (value === undefined) return undefined
      sum |= value
    }
    return sum >>> 0
  }
  if (expression.kind !== 'binary') return undefined
  const left = constantOf(expression.left, kind)
  const right = constantOf(expression.right, kind)
  return left === undefined || right === undefined ? undefined : applyOperator(expression.operator, left, right)
}

export function applyOperator(operator: BinaryOperator, left: number, right: number): number {
  switch (operator) {
    case '&':
      return (left & right) >>> 0
    case '|':
      return (left | right) >>> 0
    case '^':
      return (left ^ right) >>> 0
    case '<<':
      return (left << right) >>> 0
    case '>>':
      return left >>> right
    default:
      return operator satisfies never
  }
}
