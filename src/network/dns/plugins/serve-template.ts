/** The template plugin, which builds records from patterns in the Corefile (plugin/template, CoreDNS 1.14). */

import { firstDefined } from '#base/first-defined'
import { compileGoRegexp, type GoMatch, type GoRegexp } from '#base/go-regexp'
import type { Directive } from '../corefile/corefile'
import { canonicalName, fqdn, matchZone, zonesOfOrigin } from '../domain-name'
import { parseRecord } from '../parse-record'
import { type DnsQuestion, type DnsRecord, type DnsReply, emptyReply, type Rcode, withUncertainty } from '../record'
import { type FallthroughZones, fallsThrough, parseFallthrough } from './fallthrough'
import type { DnsHandler, Plugin } from './plugin'
import type { PluginReporter } from './plugin-notes'

export type Template = {
  readonly type: string
  readonly zones: readonly string[]
  readonly patterns: readonly GoRegexp[]
  readonly rcode: Rcode
  readonly answer: readonly string[]
  readonly additional: readonly string[]
  readonly authority: readonly string[]
  readonly fallthrough: FallthroughZones
}

const rcodes = ['NOERROR', 'FORMERR', 'SERVFAIL', 'NXDOMAIN', 'NOTIMP', 'REFUSED'] as const satisfies readonly Rcode[]

/** Returns undefined for a template of a class other than IN. */
export function parseTemplatePlugin(
  directive: Directive,
  serverZones: readonly string[],
  notes: PluginReporter,
): Template | undefined {
  const [group = '', type = '', ...own] = directive.args
  if (!/^(IN|ANY)$/i.test(group)) return undefined
  const argsOf = (name: string): readonly string[] =>
    directive.block.filter((option) => option.name === name).flatMap((option) => option.args)
  const patterns = argsOf('match').flatMap((text) => {
    const pattern = compileGoRegexp(text)
    if (pattern === undefined) notes.bad(directive, `"${text}" is not a pattern that Portolan can read`)
    return pattern === undefined ? [] : [pattern]
  })
  const fall = directive.block.find((option) => option.name === 'fallthrough')
  const word = argsOf('rcode')[0]?.toUpperCase()
  return {
    type: type.toUpperCase(),
    zones: own.length === 0 ? serverZones : own.flatMap(zonesOfOrigin),
    patterns: patterns.length === 0 ? [compileGoRegexp('.*') ?? []].flat() : patterns,
    rcode: rcodes.find((rcode) => rcode === word) ?? 'NOERROR',
    answer: argsOf('answer'),
    additional: argsOf('additional'),
    authority: argsOf('authority'),
    fallthrough: fall === undefined ? [] : parseFallthrough(fall.args),
  }
}

/** Serves a server block's templates in order. `lookUp` resolves the target of a generated CNAME. */
export function serveTemplates(templates: readonly Template[], lookUp: DnsHandler): Plugin {
  return {
    name: 'template',
    serve: (question, next) => {
      const folded = canonicalName(question.name)
      for (const template of templates) {
        const zone = matchZone(folded, template.zones)
        if (zone === undefined || (template.type !== 'ANY' && template.type !== question.type)) continue
        const match = firstMatch(template.patterns, folded)
        if (match !== undefined) return fillReply(question, template, { zone, match, lookUp })
        if (!fallsThrough(template.fallthrough, folded)) {
          return emptyReply('SERVFAIL', 'template', `a template of ${zone} matches no pattern and has no fallthrough`)
        }
      }
      return next(question)
    },
  }
}

type Filling = { readonly zone: string; readonly match: GoMatch; readonly lookUp: DnsHandler }

function firstMatch(patterns: readonly GoRegexp[], name: string): GoMatch | undefined {
  return firstDefined(patterns, (pattern) => pattern.exec(name))
}

function fillReply(question: DnsQuestion, template: Template, { zone, match, lookUp }: Filling): DnsReply {
  const base = emptyReply(template.rcode, 'template', `a template of the Corefile for ${zone}`)
  if (template.rcode === 'SERVFAIL') return base
  const doubts: string[] = []
  const make = (lines: readonly string[]): readonly DnsRecord[] =>
    lines.flatMap((line) => {
      const text = fillTemplate(line, question, { zone, match })
      const record = text === undefined ? undefined : parseRecord(text)
      if (record === undefined) doubts.push(`the template "${line}" makes a record that Portolan cannot read`)
      return record === undefined ? [] : [record]
    })
  const reply: DnsReply = {
    ...base,
    answers: make(template.answer),
    authority: make(template.authority),
    additional: make(template.additional),
    isAuthoritative: true,
  }
  return doubts.reduce(withUncertainty, followAlias(question, reply, lookUp))
}

/** The answer to a CNAME includes its target's records. */
function followAlias(question: DnsQuestion, reply: DnsReply, lookUp: DnsHandler): DnsReply {
  const alias = reply.answers.find((record) => record.type === 'CNAME')
  if (alias?.type !== 'CNAME' || (question.type !== 'A' && question.type !== 'AAAA')) return reply
  const found = lookUp({ ...question, name: fqdn(alias.target) })
  return {
    ...reply,
    answers: [...reply.answers, ...found.answers],
    ...(found.forwarded !== undefined && { forwarded: found.forwarded }),
    ...(found.unsure !== undefined && { unsure: found.unsure }),
  }
}

/** Fills in the common template fields. Returns undefined if the template uses others. */
function fillTemplate(
  line: string,
  { name, type, client }: DnsQuestion,
  { zone, match }: Omit<Filling, 'lookUp'>,
): string | undefined {
  let isUnderstood = true
  const filled = line.replaceAll(/\{\{-?\s*(.*?)\s*-?\}\}/g, (_, expression: string) => {
    const value = fieldOf(expression)
    if (value === undefined) isUnderstood = false
    return value ?? ''
  })
  return isUnderstood ? filled : undefined

  function fieldOf(expression: string): string | undefined {
    const fields: Readonly<Record<string, string | undefined>> = {
      '.Name': canonicalName(name),
      '.Question.Name': name,
      '.Zone': zone,
      '.Class': 'IN',
      '.Type': type,
      '.Remote': client?.address,
    }
    if (expression in fields) return fields[expression]
    const group = /^\.Group\.(\w+)$/.exec(expression)?.[1] ?? /^index \.Group "(\w+)"$/.exec(expression)?.[1]
    if (group !== undefined) return match.named.get(group) ?? match.groups[Number(group)]
    const index = /^index \.Match (\d+)$/.exec(expression)?.[1]
    return index === undefined ? undefined : match.groups[Number(index)]
  }
}
