/** Prints label selectors in Calico's language. */

import type { SelectorExpression } from '#objects/model/selector'

export function printCalicoSelector(requirements: readonly SelectorExpression[]): string {
  return requirements.map(printTerm).join(' && ') || 'all()'
}

function printTerm({ key, operator, values }: SelectorExpression): string {
  const quoted = values.map((value) => `'${value}'`)
  if (operator === 'Exists') return `has(${key})`
  if (operator === 'DoesNotExist') return `!has(${key})`
  if (operator === 'In' && quoted.length === 1) return `${key} == ${quoted[0]}`
  return `${key} ${operator === 'In' ? 'in' : 'not in'} {${quoted.join(', ')}}`
}
