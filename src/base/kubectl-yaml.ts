/** Prints YAML whose strings stay strings for kubectl, which takes more plain scalars for numbers than YAML 1.1 or 1.2 does. */

import { DEFAULT_SCALAR_STYLE_RULES, type DumpOptions, dump, SCALAR_STYLE, type ScalarStyleRule } from 'js-yaml'

/** Mirrors `resolve` in go-yaml v2, which drops every underscore and then tries Go's integers and floats. */
export function isNumberForKubectl(text: string): boolean {
  return /^[-+.\d]/.test(text) && goNumber.test(text.replaceAll('_', ''))
}

const goNumber = /^[-+]?(?:0b[-+]?[01]+|0o[0-7]+|0x[\da-f]+|(?:\.\d+|\d+(?:\.\d*)?)(?:e[-+]?\d+)?)$/i

const quoteNumbers: ScalarStyleRule = (layout) => {
  const { tag, value } = layout.node
  if (tag === 'tag:yaml.org,2002:str' && isNumberForKubectl(value)) layout.style = SCALAR_STYLE.SINGLE_QUOTED
}

const scalarStyleRules = [quoteNumbers, ...Object.values(DEFAULT_SCALAR_STYLE_RULES)]

export function dumpForKubectl(value: unknown, options: DumpOptions): string {
  return dump(value, { ...options, scalarStyleRules })
}
