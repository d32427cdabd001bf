/** Says why a rule for DNS names fails for a name that it was probably meant for: one in its domain, or one typo away. */

import { isOneEditApart } from '#base/one-edit-apart'
import type { FailingPart } from './semantics'

/** `patterns` are the names and wildcards of one peer, none of which matches `asked`. */
export function failingPartOfName(patterns: readonly string[], asked: string): FailingPart | undefined {
  const name = normalize(asked)
  const mistyped = patterns.find((pattern) => isOneEditApart(normalize(pattern), nameInFormOf(pattern, name)))
  if (mistyped !== undefined) {
    const meant = nameInFormOf(mistyped, name)
    const why = `it allows ${mistyped}, which nearly matches ${name}`
    return { part: 'name', why, fix: `correct ${mistyped} to ${meant} if that is a typo` }
  }
  const [closest] = patterns
    .map((pattern) => ({ pattern, shared: countSharedLabels(normalize(pattern), name) }))
    .filter(({ shared }) => shared >= 2)
    .sort((a, b) => b.shared - a.shared)
  if (closest === undefined) return undefined
  const { pattern, shared } = closest
  const [, domain] = /^\*+\.([^*]+)$/.exec(normalize(pattern)) ?? []
  const fix = `add ${name} to the names`
  if (domain === name)
    return { part: 'name', why: `${pattern} matches the names below ${domain}, but not that name`, fix }
  if (domain === undefined || !name.endsWith(`.${domain}`))
    return { part: 'name', why: `it allows ${pattern}, and not ${name}`, fix }
  const further = name.split('.').length - shared
  const why = `the wildcard of ${pattern} matches one label, and ${name} has ${further} in its place`
  return { part: 'name', why, fix: `${fix}, or *.${name.slice(name.indexOf('.') + 1)}` }
}

/** Gives the name the wildcard label of the pattern, if that has one. */
function nameInFormOf(pattern: string, name: string): string {
  return pattern.startsWith('*.') ? name.replace(/^[^.]+/, '*') : name
}

function normalize(name: string): string {
  return name.toLowerCase().replace(/\.$/, '')
}

function countSharedLabels(first: string, second: string): number {
  const [own, other] = [first, second].map((name) => name.split('.').reverse())
  const differing = own?.findIndex((label, at) => label !== other?.[at]) ?? 0
  return differing < 0 ? (own?.length ?? 0) : differing
}
